// The half of Exchange that decides where and whether an attempt starts.
#include "gateway/rules/exchange.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/rules/bounds.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

Origin origin_of(const Request& request) {
  constexpr std::size_t kBytesMax = 200;
  const auto plain = [](std::string_view text) {
    return beginning(printable(text.substr(0, kBytesMax)), kBytesMax);
  };
  return {.client = plain(request.head.client),
          .method = request.head.method,
          .path = plain(request.head.path()),
          .bytes = request.head.length.value_or(request.body.size()),
          .agent = plain(value_of(request.head.headers, "user-agent"))};
}

/// A client makes up a new boundary each time that it sends a form.
std::string without_boundary(std::string_view body, std::string_view content_type) {
  const bool is_form = is_word(content_type.substr(0, content_type.find('/')), "multipart");
  const std::string_view boundary = is_form ? body.substr(0, body.find("\r\n")) : "";
  std::string same;
  constexpr std::size_t kBoundaryBytesMax = 72;  // RFC 2046, with its two dashes
  while (boundary.size() <= kBoundaryBytesMax && boundary.starts_with("--") &&
         body.contains(boundary)) {
    const std::size_t at = body.find(boundary);
    same += body.substr(0, at);
    body.remove_prefix(at + boundary.size());
  }
  return same.append(body);
}

}  // namespace

Exchange::Exchange(Service& service, Request request, ClientPort& client)
    : service_(service),
      client_(&client),
      request_(std::move(request)),
      origin_(origin_of(request_)),
      began_(service.outside().now()),
      uploading_(!request_.whole),
      sent_at_(began_),
      commented_at_(began_) {}

void Exchange::begin() {
  if (request_.route.is == Route::Is::Inference) {
    // The body of a request that is not kept is gone when its server dies.
    if (!request_.whole || service_.suspects.has_length(request_.body.size())) {
      earlier_deaths_ = service_.suspects.deaths_of(key(), began_);
    }
    if (earlier_deaths_ >= kDeathsMax) return fail(Lost::Refused);
  }
  if (uploading_) client_->hold_upload(true);
  queued_ = true;
  try_to_start();
  if (queued_) service_.queue(*this);
}

const Suspects::Key& Exchange::key() {
  if (key_) return *key_;
  const std::string_view body = request_.body;
  const std::uint64_t length = request_.whole ? body.size() : request_.head.length.value_or(0);
  const std::string same =
      without_boundary(request_.whole ? body : body.substr(0, kAlwaysKeptBytes),
                       value_of(request_.head.headers, "content-type"));
  return key_.emplace(length, service_.outside().keyed_hash(same));
}

bool Exchange::is_repeatable() const {
  return request_.route.is == Route::Is::Inference && request_.whole && !request_.facts.stateful;
}

bool Exchange::has_live() const { return std::ranges::any_of(attempts_, &Attempt::is_live); }

bool Exchange::has_tokens() const { return answer_ ? answer_->has_tokens() : progressed_; }

Need::Is Exchange::need_is() const {
  if (deaths_ + earlier_deaths_ > 0 && !has_tokens()) return Need::Is::Suspect;
  return sent_ > 0 ? Need::Is::Rescue : Need::Is::New;
}

std::pair<Need::Is, std::size_t> Exchange::place_in_queue() const {
  const Need::Is is = need_is();
  if (is == Need::Is::New) return {is, 0};
  return {is, request_.body.size() + (answer_ ? answer_->kept_bytes() : 0)};
}

Need Exchange::need() const {
  Need need{.is = need_is(),
            .conversation = request_.facts.conversation,
            .bytes = origin_.bytes,
            .second = has_live()};
  if (may_rest_anew_ == false) need.version = version_;
  for (const auto& attempt : attempts_) need.excluded.push_back(attempt->server.get());
  for (const auto& server : tried_) need.tried.push_back(server.get());
  return need;
}

/// Nothing: a new attempt may start.
std::optional<Lost> Exchange::why_not_move() {
  if (deaths_ + earlier_deaths_ >= kDeathsMax) return has_tokens() ? Lost::TwoDeaths : Lost::Fatal;
  if (sent_ == 0) return std::nullopt;
  if (!is_repeatable()) return Lost::NotRepeatable;
  if (head_sent_ && !answer_) return Lost::NotContinuable;
  if (sent_ >= kAttemptsMax) return Lost::Attempts;
  if (answer_ && !may_rest_anew_ && !no_rest_) {
    const auto rest = answer_->rest(request_.body, service_.config()->continuation);
    if (rest) may_rest_anew_ = !rest->body;
    if (!rest) no_rest_ = rest.error() == NoRest::Unproven ? Lost::Unproven : Lost::NotContinuable;
  }
  if (may_rest_anew_ == false && !service_.pool.has_version(version_)) return Lost::NotContinuable;
  return no_rest_;
}

Choice Exchange::choose() {
  const std::string* home = service_.stored.find(request_.stored_id());
  auto server = home == nullptr ? nullptr : service_.pool.find(*home);
  if (server && server->admin != Admin::Maint) {
    return {.server = server->is_reachable() ? server : nullptr};
  }
  return service_.pool.choose(need(), service_.config()->last_node, service_.outside().now());
}

void Exchange::try_to_start() {
  if (!queued_) return;
  const bool second = has_live();
  if (const auto why = why_not_move()) {
    queued_ = false;
    if (!second) fail(*why);
    return;
  }
  if (second && service_.pool.most_hang()) return;
  const Choice choice = choose();
  if (choice.server) return start(choice);
  if (!second) wait_for_server(choice);
}

void Exchange::wait_for_server(const Choice& choice) {
  const Time now = service_.outside().now();
  if (!waits_since_ && sent_ == 0 && !service_.may_wait()) return fail(Lost::NoServer);
  waits_since_ = waits_since_.value_or(now);
  const Time until = choice.paced ? *waits_since_ + std::max(service_.config()->wait, kTurnWithin)
                                  : service_.waits_until(*waits_since_);
  if (now >= until) fail(Lost::NoServer);
}

void Exchange::start(const Choice& choice) {
  std::optional<std::string> rest;
  if (answer_) {
    auto asked = answer_->rest(request_.body, service_.config()->continuation);
    may_rest_anew_.reset();
    if (!asked) return;  // the proof has changed, which the next try finds
    rest = std::move(asked->body);
  }
  const Need::Is is = need_is();
  Outside& outside = service_.outside();
  if (!rescue_ && waits_since_ && outside.now() - *waits_since_ >= kTick) {
    rescue_ = RescueReport{.result = Saved::Waited};
    in_trouble_ = true;
  }
  queued_ = false;
  const AttemptReport report{.service = service_.config()->name,
                             .origin = origin_,
                             .inference = request_.route.is == Route::Is::Inference};
  Attempt& attempt =
      *attempts_.emplace_back(std::make_unique<Attempt>(*this, choice.server, report, outside));
  attempt.id = service_.next_attempt_id();
  attempt.config = service_.config();
  attempt.continues = rest.has_value();
  attempt.request_bytes = rest ? rest->size() : origin_.bytes;
  attempt.rest = std::move(rest);
  if (is != Need::Is::New) {
    attempt.pace(is == Need::Is::Suspect && choice.last);
    service_.watch(*this);
  }
  // The server may close an idle connection just as it is used, which only a repeat makes up for.
  attempt.port = outside.open(choice.server->config, request_.head,
                              request_.whole ? attempt.request_bytes : request_.head.length,
                              !is_repeatable() || sent_ > 0 || !tried_.empty(), attempt);
  attempt.reused = attempt.port->is_connected();
  if (attempt.reused) connected(attempt);
}

void Exchange::connected(Attempt& attempt) {
  attempt.note_sent();
  ++sent_;
  attempt.port->send(attempt.rest ? *attempt.rest : request_.body, !uploading_);
  attempt.rest.reset();
  if (request_.whole) return;
  request_.body = std::string();
  request_.body.shrink_to_fit();
  request_.kept.set(0);
  client_->hold_upload(uploading_ && attempt.port->is_behind());
}

void Exchange::upload(std::string_view bytes, bool last) {
  if (is_done()) return;
  uploading_ = !last;
  if (!request_.head.length) origin_.bytes += bytes.size();
  if (sent_ == 0) {
    request_.body += bytes;  // what was already read when the upload was held
    return;
  }
  if (!has_live()) return;
  Attempt& attempt = *attempts_.front();
  attempt.port->send(bytes, last);
  attempt.moved_at = service_.outside().now();
  client_->hold_upload(!last && attempt.port->is_behind());
}

void Exchange::server_caught_up() {
  if (uploading_) client_->hold_upload(false);
}

void Exchange::wake_service() { service_.wake(); }

void Exchange::queue() {
  if (!std::exchange(queued_, true)) service_.queue(*this);
}

/// After an attempt has failed. One that is left may still serve the request.
void Exchange::move_on() {
  if (!attempts_.empty() || close_stream()) return;
  if (const auto why = why_not_move()) return fail(*why);
  queue();
}

void Exchange::retire(Attempt& attempt, AttemptEnd how) {
  attempt.close(how);
  if (present_ == &attempt) present_ = nullptr;
  if (std::ranges::find(tried_, attempt.server) == tried_.end()) tried_.push_back(attempt.server);
  const auto found = std::ranges::find(attempts_, &attempt, &std::unique_ptr<Attempt>::get);
  service_.discard(std::move(*found));
  attempts_.erase(found);
}

void Exchange::note_failure(const Attempt& attempt) {
  in_trouble_ = true;
  service_.watch(*this);
  if (rescue_ && !rescue_->server.empty()) return;
  rescue_ = RescueReport{
      .server = attempt.server->config.name, .result = Saved::Moved, .had_begun = has_tokens()};
}

void Exchange::count_death(Attempt& attempt) {
  if (request_.route.is != Route::Is::Inference || attempt.death_counted) return;
  attempt.death_counted = service_.outside().now();
  ++deaths_;
  service_.watch(*this);
  if (!has_tokens())
    service_.suspects.note(key(), deaths_ + earlier_deaths_, *attempt.death_counted);
}

/// The suspicion was wrong: its server has worked since.
void Exchange::take_death_back(Attempt& attempt) {
  attempt.death_counted.reset();
  --deaths_;
  if (!key_) return;
  service_.suspects.clear(*key_);
  if (deaths_ + earlier_deaths_ == 0 || has_tokens()) return;
  service_.suspects.note(*key_, deaths_ + earlier_deaths_, service_.outside().now());
}

/// A server has worked on the request, so it is no suspect.
void Exchange::acquit(Attempt& attempt) {
  if (attempt.death_counted) take_death_back(attempt);
  if (key_ && !progressed_) service_.suspects.clear(*key_);
  earlier_deaths_ = 0;
}

void Exchange::broke(Attempt& attempt) {
  if (last_event_at_) return complete(attempt);
  const bool is_unanswered = attempt.status() == 0 && !attempt.death_counted;
  if (attempt.reused && is_unanswered && attempts_.size() == 1 &&
      service_.outside().now() - attempt.began < kClosedIdleWithin) {
    return reconnect(attempt);
  }
  attempt.server->doubt();
  service_.wake();
  note_failure(attempt);
  if (!attempt.sent && !attempt.reconnects) {
    retire(attempt, AttemptEnd::NotConnected);
    return move_on();
  }
  attempt.close(attempt.status() == 0 ? AttemptEnd::Failed : AttemptEnd::Cut);
  attempt.hold("");
  attempt.is_broken = true;
  review_held();
}

/// Either the server has closed an idle connection just as it was used, or it has died. A new
/// connection shows which.
void Exchange::reconnect(Attempt& attempt) {
  const Choice same{.server = attempt.server};
  retire(attempt, AttemptEnd::Dropped);
  --sent_;
  start(same);
  attempts_.back()->reconnects = true;
}

void Exchange::end_attempts_at(const Server& server) {
  const auto found = std::ranges::find_if(
      attempts_, [&](const auto& one) { return one->is_live() && one->server.get() == &server; });
  if (found == attempts_.end()) return;
  Attempt& attempt = **found;
  if (last_event_at_) return complete(attempt);
  note_failure(attempt);
  if (attempt.sent) count_death(attempt);
  retire(attempt, AttemptEnd::Dropped);
  move_on();
}

void Exchange::review_held() {
  const Time now = service_.outside().now();
  for (std::size_t i = 0; i < attempts_.size();) {
    if (!attempts_[i]->held_since || !review(*attempts_[i], now)) ++i;
  }
}

/// True: the attempt is gone.
bool Exchange::review_broken(Attempt& attempt, Time now) {
  const Server& server = *attempt.server;
  const bool is_dead = server.may_be_dead();
  if (!is_dead && server.is_doubted() && now - *attempt.held_since < kCheckWithin) return false;
  if (is_dead || server.is_doubted()) count_death(attempt);
  retire(attempt, AttemptEnd::Failed);
  move_on();
  return true;
}

bool Exchange::review(Attempt& attempt, Time now) {
  if (attempt.is_broken) return review_broken(attempt, now);
  const Server& server = *attempt.server;
  const bool is_full = attempt.was_turned_down();
  if (is_full && (deaths_ > 0 || head_sent_)) {
    --sent_;  // the peers are often full after a death, and the request waits for its turn again
    retire(attempt, AttemptEnd::Refused);
    move_on();
    return true;
  }
  const bool is_dead = !server.check_fails().empty();
  const bool is_suspected = (server.fails || server.may_hang()) && !is_full;
  const bool may_try_peer = is_suspected || (is_full && !tried_for_room_);
  if (is_dead || (may_try_peer && !why_not_move() && service_.pool.has_room(need(), now))) {
    tried_for_room_ = tried_for_room_ || (is_full && !is_dead);
    if (!is_full) count_death(attempt);
    retire(attempt, AttemptEnd::Failed);
    move_on();
    return true;
  }
  const bool is_final = attempt.status() == status::kTooMany && !attempt.port;
  if (!is_final && now - *attempt.held_since < kErrorHeldFor) return false;
  if (attempts_.size() > 1) {
    retire(attempt, AttemptEnd::Failed);
  } else {
    pass_error(attempt);
  }
  return true;
}

/// A hang counts as a death, but closes nothing.
void Exchange::watch_silence(Time now) {
  const auto is_silent = [now](const auto& attempt) {
    return attempt->sent && attempt->is_live() && now - attempt->moved_at >= kSilentFor &&
           attempt->server->may_be_dead();
  };
  const bool may_pause = client_behind_ || uploading_ || last_event_at_;
  if (may_pause || !std::ranges::all_of(attempts_, is_silent)) {
    queued_ = false;
    return;
  }
  for (const auto& attempt : attempts_) count_death(*attempt);
  if (queued_ || close_stream()) return;
  if (!why_not_move() && !service_.pool.most_hang()) queue();
}

void Exchange::tick(Time now) {
  if (now - began_ >= kRequestWithin) return fail(Lost::Shutdown);
  if (last_event_at_ && now - *last_event_at_ >= kErrorHeldFor) return complete(*present_);
  for (const auto& attempt : attempts_) {
    attempt->tick(now);
    const bool lives = attempt->death_counted && attempt->is_live() &&
                       !attempt->server->may_hang() &&
                       attempt->server->worked_at() > *attempt->death_counted;
    if (lives) take_death_back(*attempt);
    const bool holds_error = attempt->held_since && !attempt->is_broken;
    if (holds_error && attempt->status() != status::kTooMany) attempt->server->want_check();
  }
  review_held();
  if (!attempts_.empty()) watch_silence(now);
  if (!is_done()) count_kept();
  if (is_done()) return;
  const bool waits = in_trouble_ && present_ == nullptr && framing_ == Framing::ServerSentEvents;
  if (waits && now - std::max(sent_at_, commented_at_) >= kCommentEvery) {
    commented_at_ = now;
    send(": waiting for a server\n\n");
  }
}

bool Exchange::is_calm() const {
  return !in_trouble_ && !queued_ && !last_event_at_ && attempts_.size() == 1 &&
         attempts_.front()->is_calm();
}

void Exchange::count_kept() {
  std::size_t bytes = request_.body.size() + (answer_ ? answer_->kept_bytes() : 0);
  for (const auto& attempt : attempts_) bytes += attempt->kept_bytes();
  request_.kept.set(bytes);
  if (request_.kept.must_end()) fail(Lost::Shutdown);
}

void Exchange::list_attempts(std::vector<RunningAttempt>& into, Time now) const {
  for (const auto& attempt : attempts_) {
    if (!attempt->is_live()) continue;
    into.push_back(attempt->running(now));
    const bool upload_is_slow = uploading_ && attempt->sent && !attempt->port->is_behind();
    into.back().client_paced = client_behind_ || upload_is_slow;
  }
}

}  // namespace fettle::gateway
