#include "gateway/rules/race.h"

#include <algorithm>

#include "base/bytes.h"
#include "core/model/request_kind.h"
#include "gateway/protocol/model_name.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

/// Embeddings and reranking write nothing: the response comes when the input is read.
bool only_reads(const Request& request) {
  const core::RequestKind kind = core::request_kind_of(request.head.path());
  return kind == core::RequestKind::Embeddings || kind == core::RequestKind::Rerank;
}

Demand demand_of(const Request& request) {
  const std::string_view model = without_default_tag(request.facts.model);
  return {.model = model,
          .kind = stable_hash(model) + std::to_underlying(request.route.api),
          .streams = request.facts.streams,
          .is_prompt = only_reads(request) ||
                       (request.facts.streams && request.facts.due == TokensDue::FromStart)};
}

}  // namespace

Race::Race(Service& service, Request& request, ClientStream& stream, SecondOpinion& opinion)
    : blame(service, request, stream),
      service_(service),
      request_(request),
      stream_(stream),
      opinion_(opinion),
      demand_(demand_of(request)) {}

void Race::recognise_conversation() {
  demand_.reading =
      service_.pool.conversations.recognise(request_.facts.prompt, service_.outside().now());
}

void Race::note_reader(const Server& server) {
  if (request_.route.is != Route::Is::Inference) return;
  service_.pool.conversations.note(request_.facts.prompt, server, service_.outside().now());
}

bool Race::has_live() const { return std::ranges::any_of(attempts_, &Attempt::is_live); }

/// Attempts that a server may have worked on, or still works on.
std::size_t Race::runs() const {
  return ran_ + static_cast<std::size_t>(std::ranges::count_if(attempts_, &Attempt::sent));
}

Need::Is Race::need_is() const {
  if (has_stall_or_death(blame.faults()) && !stream_.has_tokens()) return Need::Is::Suspect;
  return runs() > 0 ? Need::Is::Rescue : Need::Is::New;
}

Need Race::need() const {
  Need need{.is = need_is(),
            .demand = demand_,
            .second = has_live(),
            .was_held = waits_since_.has_value(),
            .is_in_backlog = is_in_backlog(),
            .is_inference = request_.route.is == Route::Is::Inference && !request_.route.is_own_api,
            .goes_once = request_.route.is == Route::Is::Inference && !request_.is_repeatable()};
  if (paced_since_) need.paced_for = service_.outside().now() - *paced_since_;
  const auto may_live = [](const auto& attempt) {
    return attempt->is_live() && !attempt->server->is_ending();
  };
  const auto is_only_slow = [](const auto& attempt) {
    return attempt->is_live() && !attempt->server->is_stalled();
  };
  need.harmless = std::ranges::any_of(attempts_, may_live);
  need.free_slot = need.harmless && (yields_ > 0 || std::ranges::any_of(attempts_, is_only_slow));
  if (opinion_.is_urgent()) need.free_slot = false;
  for (const auto& fault : blame.faults()) {
    if (fault->is == Fault::Is::Refuted || std::ranges::count(need.only, fault->server) > 0)
      continue;
    need.only.push_back(fault->server);
  }
  // A server at which a suspect still queues may be its next victim.
  for (const auto& attempt : attempts_) {
    const std::string& name = attempt->server->config.name;
    const bool is_at_risk =
        need.is == Need::Is::Suspect && attempt->is_live() && !attempt->has_moved();
    if (is_at_risk && std::ranges::count(need.only, name) == 0) need.only.push_back(name);
  }
  if (need.only.size() < kDeathsMax) need.only.clear();
  if (stream_.needs_continuation()) need.version = stream_.version();
  for (const auto& attempt : attempts_) need.excluded.push_back(attempt->server.get());
  for (const auto& server : without_model_) need.excluded.push_back(server.get());
  for (const auto& server : tried_) need.tried.push_back(server.get());
  return need;
}

/// Nothing: a new attempt may start.
std::optional<Lost> Race::why_not_move() {
  if (blame.is_fatal()) {
    return blame.is_banned() ? Lost::Fatal : Lost::TwoDeaths;
  }
  if (!sent_ || (runs() == 0 && !stream_.has_head() && request_.may_be_sent_twice()))
    return std::nullopt;
  if (!request_.is_repeatable()) return Lost::NotRepeatable;
  if (stream_.has_head() && !stream_.has_events()) return Lost::NotContinuable;
  if (runs() >= kAttemptsMax) return blame.was_bystander() ? Lost::TwoDeaths : Lost::Attempts;
  return stream_.why_no_rest();
}

Choice Race::choose() {
  const std::string* home = service_.stored.find(request_.stored_id());
  auto server = home == nullptr ? nullptr : service_.pool.find(*home);
  if (server && server->admin != Admin::Maint) {
    return {.server = server->is_reachable() ? server : nullptr};
  }
  const Need wanted = need();
  if (wanted.harmless && yields_ >= kYieldsMax) return {};
  return service_.pool.choose(wanted, service_.config()->last_node, service_.outside().now());
}

Choice Race::choose_in_queue(bool in_line) {
  const Time now = service_.outside().now();
  Choice choice = now < starts_after_ ? Choice{.paced = true} : choose();
  if (choice.server && in_line && !service_.replay.has_turn(*choice.server, now))
    choice = {.paced = true};
  if (choice.server && blame.must_run_alone() && Replay::has_suspect(*choice.server) &&
      now - paced_since_.value_or(now) < Replay::kAloneWithin)
    choice = {.paced = true};
  if (!choice.paced && !choice.server) paced_since_.reset();
  if (choice.paced && !paced_since_) paced_since_ = now;
  return choice;
}

Time Race::wait(const Choice& choice) {
  waits_since_ = waits_since_.value_or(service_.outside().now());
  if (!choice.paced) {
    found_no_server_ = true;
    return service_.waits_until(std::max(*waits_since_, waits_anew_));
  }
  if (choice.frozen || blame.must_run_alone()) {
    waits_anew_ = service_.outside().now();
    // The server's own queue has no limit either, and it may be at one long job.
    return choice.frozen ? core::kNever : *paced_since_ + Replay::kAloneWithin + kTurnWithin;
  }
  // A backlog may take any time, as long as it shrinks.
  const Time since = std::max(*paced_since_, is_in_backlog() ? service_.pool.worked_at() : Time{});
  return since + std::max(service_.config()->wait, kTurnWithin);
}

Attempt& Race::open(Exchange& exchange, const Choice& choice, const Origin& origin,
                    std::optional<std::string> rest) {
  const Need::Is is = need_is();
  Outside& outside = service_.outside();
  const bool is_copy = has_live();
  if (!is_copy) note_reader(*choice.server);
  const bool may_load = !choice.server->has_loaded(model(), outside.now());
  const bool is_inference = request_.route.is == Route::Is::Inference;
  is_remote_ = is_inference && choice.server->serves_remotely(model(), service_.config()->engine);
  const AttemptReport report{
      .service = service_.config()->name,
      .origin = origin,
      .inference = is_inference && !is_remote_,
      .due = may_load ? std::min(request_.facts.due, TokensDue::AfterFirst) : request_.facts.due,
      .model = stable_hash(request_.facts.model),
      .remote = is_remote_,
      .load_options = request_.facts.load_options};
  const auto plan = Estimate(service_.pool.servers, demand_, outside.now()).plan_at(*choice.server);
  Attempt& attempt = *attempts_.emplace_back(std::make_unique<Attempt>(
      exchange, choice.server, service_.next_attempt_id(), report, plan, outside));
  if (is_copy) attempt.mark_as_copy();
  attempt.config = service_.config();
  attempt.needs_preparing = request_.facts.needs_preparing;
  attempt.is_opaque = request_.route.is_own_api ||
                      (attempt.config->transparent && request_.route.is == Route::Is::Closed);
  attempt.earlier_lead = blame.first_lead();
  attempt.was_one_of_several = blame.was_one_of_several();
  attempt.body_hash = blame.body_hash();
  attempt.continues = rest.has_value();
  attempt.request_bytes = rest ? rest->size() : origin.bytes;
  attempt.rest = std::move(rest);
  exchange.trace().started(attempt);
  if (is != Need::Is::New) {
    attempt.pace(is == Need::Is::Suspect && choice.last);
    service_.watch(exchange);
  }
  // With this header llama.cpp writes on after a connection is closed, so no copy could yield.
  if (is_copy) {
    std::erase_if(request_.head.headers,
                  [](const Header& one) { return is_word(one.name, "x-conversation-id"); });
  }
  // The server may close an idle connection just as it is used, which only a repeat makes up for.
  attempt.port = outside.open(choice.server->config, request_.head,
                              request_.whole ? attempt.request_bytes : request_.head.length,
                              !request_.may_be_sent_twice() || sent_ || !tried_.empty(), attempt);
  attempt.reused = attempt.port->is_connected();
  return attempt;
}

void Race::make_present(Attempt& attempt) {
  present_ = &attempt;
  stream_.has_events() ? stream_.switch_to(attempt) : stream_.begin(attempt);
}

/// A slow server's next token would always beat a peer that has to read the prompt first. So its
/// stream waits meanwhile, and goes on without loss if the second attempt fails.
void Race::update_reading() {
  if (present_ == nullptr || !present_->port) return;
  const Server& server = *present_->server;
  const bool was_paused = present_->paused;
  present_->paused = attempts_.size() > 1 && !opinion_.is_open() &&
                     attempts_.front().get() == present_ && present_->has_moved() &&
                     server.sheds_requests();
  if (was_paused && !present_->paused) present_->moved_at = service_.outside().now();
  if (stream_.is_behind() || was_paused != present_->paused) {
    present_->port->hold_response(stream_.is_behind() || present_->paused);
  }
}

void Race::retire(Attempt& attempt, AttemptEnd how) {
  attempt.close(how);
  if (present_ == &attempt) present_ = nullptr;
  if (opinion_.doubts(attempt)) opinion_.close();
  if (std::ranges::find(tried_, attempt.server) == tried_.end()) tried_.push_back(attempt.server);
  const auto found = std::ranges::find(attempts_, &attempt, &std::unique_ptr<Attempt>::get);
  service_.discard(std::move(*found));
  attempts_.erase(found);
  update_reading();
}

}  // namespace fettle::gateway
