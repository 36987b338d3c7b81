#include "daemon/work/gateway/gateway_service.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "daemon/common/log.h"
#include "gateway/formats/json_spans.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/protocol/model_differences.h"
#include "gateway/protocol/model_name.h"
#include "probes/canary/canary_request.h"
#include "probes/probed_node.h"
#include "spec/engines.h"

namespace fettle::daemon {
namespace {

gateway::HostCheck host_check_of(const std::string& engine) {
  const std::string& word = spec::profile_of(engine).binding.checks_header;
  if (word == "listener") return gateway::HostCheck::Listener;
  return word == "connection" ? gateway::HostCheck::Connection : gateway::HostCheck::None;
}

}  // namespace

GatewayService::GatewayService(const directors::DirectorContext& context,
                               directors::GatewayDirector& director, const GatewayHost& host,
                               std::function<void()> changed)
    : director_(director),
      host_(host),
      changed_(std::move(changed)),
      made_(io::Loop::now()),
      only_reads_(context.only_reads),
      client_(context),
      pause_(context.loop) {}

void GatewayService::watch(const core::DirectorWatch& watch) {
  using Authority = directors::GatewayDirector::Authority;
  const core::Time now = io::Loop::now();
  director_.use_list(host_.knows_spec            ? Authority::Replace
                     : now - made_ >= kAddsAfter ? Authority::Add
                                                 : Authority::None);
  const auto probed = host_.probed.find(watch.service);
  probed_ = probed == host_.probed.end() ? GatewayHost::Probed{} : probed->second;
  outlook_.watch(watch.gateway, probed_.start_period, now);
  starting_.watch(watch.gateway, now);
  sleeping_.watch(watch);
  drain_timeout_ = watch.drain_timeout;
  directors::ServiceList& list = director_.list();
  if (list.servers == watch.servers && list.watch == watch.gateway) return;
  list.servers = watch.servers;
  list.watch = watch.gateway;
  list.host_check = host_check_of(watch.gateway.engine);
  const auto& nodes = list.watch.nodes;
  std::erase_if(list.served, [&](const auto& one) { return !nodes.contains(one.first); });
  if (erred_ && nodes.contains(proving_at_) && !nodes.at(proving_at_).healthy) {
    book_.failed(*erred_, "a node failed after its request", now);
    erred_.reset();
  }
  update_list();
  send_orders();
  prove();
}

void GatewayService::polled(bool responded, const core::Suspicions& judged) {
  judged_ = judged;
  responds_ = responded;
  if (!adopted_ && host_.knows_spec) update_list();
  const std::string& process = director_.last_reply().process;
  if (std::exchange(sent_to_, process) != process) sent_.clear();
  note_refusals();
  yield_slot();
  if (responded) drains_.polled(director_.last_reply(), io::Loop::now());
  watch_models();
  send_orders();
  prove();
}

void GatewayService::watch_models() {
  const std::optional<gateway::ServiceConfig>& saved = director_.saved();
  if (!saved || !responds_ || only_reads_ || host_.probes == nullptr || !host_.knows_spec) return;
  if (!models_) models_.emplace(*host_.probes, [this](bool names) { take_models(names); });
  // The credentials go to the spec's addresses, whatever list the gateway has.
  const gateway::ServiceConfig config = director_.list().config(*saved);
  models_->watch(config.servers, probed_.access);
  director_.list().loaded = models_->loaded();
  const auto before = std::exchange(differences_, gateway::model_differences(config));
  for (const std::string& line : differences_) {
    if (std::ranges::count(before, line) > 0) continue;
    log::warn("gateway.models service=" + name() + ": " + line);
  }
  if (differences_.empty() && !before.empty()) {
    log::info("gateway.models service=" + name() + ": the nodes list the same models again");
  }
  for (const auto& [node, server] : director_.list().servers) {
    const auto canary = host_.canaries.find(node);
    if (canary == host_.canaries.end()) continue;
    host_.probes->memory->join(canary->second.service, node)->routed_by_model = true;
  }
}

void GatewayService::take_models(bool names_changed) {
  director_.list().loaded = models_.value().loaded();
  if (names_changed) {
    director_.list().models = models_.value().names();
    director_.list().remote_models = models_.value().remote();
    update_list();
  }
  send_orders();
  prove();
}

void GatewayService::note_refusals() {
  const gateway::Reply& reply = director_.last_reply();
  if (!reply.status) return;
  const bool are_new = refusals_.has_begun();  // those of the first survey may be of any age
  for (const auto& [reason, count] : refusals_.growth(reply.process, reply.status->refused)) {
    if (are_new) refused_at_[reason] = io::Loop::now();
  }
}

void GatewayService::describe_refusals(api::RequestsHeard& heard) const {
  const std::optional<gateway::ServiceStatus>& status = director_.last_reply().status;
  if (!status) return;
  for (const auto& [reason, count] : status->refused) {
    const gateway::RefusalKind kind = gateway::refusal_named(reason);
    const auto at = refused_at_.find(reason);
    const bool is_recent =
        at != refused_at_.end() && io::Loop::now() - at->second < kShortageFailsFor;
    auto& of_shortage = is_recent ? heard.faults : heard.warnings;
    (kind.is_shortage ? of_shortage : heard.limits)
        .push_back("the gateway has refused " + std::to_string(count) +
                   (count == 1 ? " request" : " requests") +
                   " since it started: " + printable(kind.why));
  }
}

void GatewayService::probed(const core::Sample& sample, core::Outcome counted) {
  const auto state = [&] {
    return std::pair(starting_.contains(sample.node), sleeps(sample.node));
  };
  const auto before = state();
  starting_.probed(sample);
  sleeping_.probed(sample, counted);
  if (state() != before) send_orders();
  if (sample.from != core::From::Turn) return;
  note_canary(sample);
  prove();
}

void GatewayService::note_canary(const core::Sample& sample) {
  const auto watch = host_.canaries.find(sample.node);
  if (watch == host_.canaries.end() || host_.probes == nullptr) return;
  const auto canary = host_.probes->memory->join(watch->second.service, sample.node)->passed_canary;
  if (!canary || sample.outcome != core::Outcome::Pass) return;
  constexpr std::size_t kCandidatesMax = 16;
  std::erase(passed_, sample.node);
  passed_.push_front(sample.node);
  if (passed_.size() > kCandidatesMax) passed_.pop_back();
  if (!sample.canary) return;
  // Nodes may serve different models or revisions if the spec names none.
  std::string served = canary->on_demand ? "" : canary->model;
  if (const auto revision = sample.readings.find("revision"); revision != sample.readings.end()) {
    served += " " + core::to_string(revision->second);
  }
  // Its peers would continue a stream with other weights.
  if (sample.agreement.differs) served.insert(0, "differs:");
  served = beginning(std::move(served), probes::kDetailBytesMax);
  if (std::exchange(director_.list().served[sample.node], served) != served) update_list();
}

void GatewayService::update_list() {
  directors::ServiceList& list = director_.list();
  const std::optional<gateway::ServiceConfig>& saved = director_.saved();
  if (!adopted_ && saved && host_.knows_spec) {
    adopted_ = true;
    std::set<std::string> versions;
    for (const auto& server : saved->servers) {
      versions.insert(directors::declared_part(server.version));
    }
    book_.adopt(saved->continuation, versions);
  }
  if (adopted_) {
    std::set<std::string> listed;
    std::set<std::string> serving;
    for (const auto& [name, node] : list.watch.nodes) {
      const std::string version = directors::declared_version(list.watch, node);
      listed.insert(version);
      if (node.healthy) serving.insert(version);
    }
    book_.use(list.watch.engine, listed, serving);
    list.continuation = book_.result();
    list.proof_ended = !book_.empty() && !book_.is_running();
  }
  if (responds_ && director_.has_news()) changed_();
}

gateway::Suspicions GatewayService::suspicions() const {
  const std::optional<gateway::ServiceConfig>& saved = director_.saved();
  const core::Time now = io::Loop::now();
  auto order = director_.list().suspicions(judged_, saved && outlook_.may_return(*saved, now));
  order.repair_takes = outlook_.takes(now);
  const core::GatewayWatch& watch = director_.list().watch;
  order.stopped = watch.stopped;
  if (watch.stopped_until) {  // in seconds, because each change is sent
    order.starts_in = std::chrono::ceil<std::chrono::seconds>(
        std::chrono::milliseconds(watch.stopped_until->ms - io::Loop::wall_now().ms));
  }
  for (const auto& [node, server] : director_.list().servers) {
    if (host_.avoided.contains(node)) order.avoided.push_back(server);
    if (host_.spare.contains(node)) order.spare.push_back(server);
    if (sleeps(node)) order.asleep.push_back(server);
    if (host_.canaries.contains(node) && starting_.contains(node)) order.starting.push_back(server);
  }
  return order;
}

/// In observe mode, only an operator's order begins a drain.
void GatewayService::send_orders() {
  if (!responds_ || only_reads_ || client_.busy()) return;
  if (!director_.list().watch.observes) send_suspicions();
  if (client_.busy()) return;
  const auto due = drains_.take_due(drain_timeout_, io::Loop::now());
  if (!due) return;
  if (due->is_first) {
    log::info("gateway.vacate service=" + name() + " server=" + printable(due->server) +
              ": its drain nears the deadline, so its requests move to peers if they can");
  }
  client_.command(gateway::SetServer{.service = name(), .server = due->server, .vacate = true},
                  kOrderTimeout, [this](const Status& /*status*/) { send_orders(); });
}

void GatewayService::send_suspicions() {
  const gateway::Order order = suspicions();
  std::string line = gateway::to_line(order);
  const core::Time now = io::Loop::now();
  if (line == sent_ && now - sent_at_ < kRenewEvery) return;
  sent_ = std::move(line);
  sent_at_ = now;
  client_.command(order, kOrderTimeout, [this](const Status& status) {
    if (status) return send_orders();  // they may have changed meanwhile
    sent_.clear();                     // the next poll sends them again
  });
}

void GatewayService::attempt_ended(const gateway::AttemptReport& attempt) {
  if (!attempt.inference) return;
  if (attempt.end == gateway::AttemptEnd::Whole && attempt.origin.path.starts_with("/v1/")) {
    v1_request_ = {attempt.server, attempt.model, io::Loop::now()};
  } else if (v1_request_ && v1_request_->server == attempt.server) {
    v1_request_.reset();
  }
}

/// So an Ollama has loaded the model as a request at `/v1` needs it.
bool GatewayService::has_v1_users(const std::string& node, const std::string& model) const {
  constexpr core::Duration kRecent = std::chrono::minutes(2);
  const auto& servers = director_.list().servers;
  if (!v1_request_ || io::Loop::now() - v1_request_->ended > kRecent || !servers.contains(node))
    return false;
  return servers.at(node) == v1_request_->server &&
         (v1_request_->model == stable_hash(model) ||
          v1_request_->model == stable_hash(gateway::without_default_tag(model)));
}

bool GatewayService::may_prove_at(const std::string& node) const {
  const directors::ServiceList& list = director_.list();
  const auto known = list.watch.nodes.find(node);
  if (known == list.watch.nodes.end() || !known->second.healthy) return false;
  const auto names_it = [&](const std::vector<std::string>& servers) {
    return std::ranges::binary_search(servers, list.servers.at(node));
  };
  return host_.canaries.contains(node) && !names_it(judged_.full) && !names_it(judged_.stalled) &&
         !names_it(judged_.slow) && !names_it(judged_.failing);
}

/// A user's request for another model may have waited for the proof's last one. The next one must
/// not bring the old model back.
bool GatewayService::is_still_loaded(const std::string& node, const std::string& model) {
  constexpr core::Duration kEvictsWithin = std::chrono::milliseconds(100);
  constexpr core::Duration kHoldsFor = std::chrono::seconds(1);
  const core::Time since = std::max(proved_at_ + kEvictsWithin, io::Loop::now() - kHoldsFor);
  return models_ && models_->confirms_loaded(director_.list().servers.at(node), model, since);
}

/// A long request of the proof gives a node's only slot to a user who waits, and is sent again
/// later. It does so only a few times, or a busy service would never be proven.
void GatewayService::yield_slot() {
  constexpr core::Duration kKeepsSlotFor = std::chrono::seconds(5);
  constexpr core::Duration kResumesAfter = std::chrono::seconds(30);
  constexpr int kYieldsMax = 3;
  const core::Time now = io::Loop::now();
  if (now - has_only_slot_since_.value_or(now) < kKeepsSlotFor || yields_ == kYieldsMax) return;
  const auto& status = director_.last_reply().status;
  const auto server = director_.list().servers.find(proving_at_);
  if (!status || server == director_.list().servers.end()) return;
  const auto has_user = [&](const gateway::ServerStatus& one) {
    return one.name == server->second && one.running > 0;
  };
  if (std::ranges::none_of(status->servers, has_user)) return;
  request_.reset();
  has_only_slot_since_.reset();
  ++yields_;
  resumes_at_ = now + kResumesAfter;
}

/// A proof follows a canary of its model, which is not skipped while that proof is missing.
void GatewayService::ask_for_canaries() {
  const core::GatewayWatch& service = director_.list().watch;
  for (const std::string& node : passed_) {
    if (!host_.canaries.contains(node) || !service.nodes.contains(node)) continue;
    const auto record = host_.probes->memory->join(host_.canaries.at(node).service, node);
    const std::string version = directors::declared_version(service, service.nodes.at(node));
    if (std::exchange(record->has_changed, false)) book_.renew(version);
    for (const auto& [model, known] : record->models) {
      if (model.empty() || std::ranges::none_of(known.passed, probes::is_text)) continue;
      record->policy.await_proof(
          model, book_.is_missing({version, model}, has_v1_users(node, model)), io::Loop::now());
    }
  }
}

/// Sends the proof's next request, if one is due. It stays at one node while that will do.
void GatewayService::prove() {
  if (request_ != nullptr || !adopted_ || !responds_ || host_.probes == nullptr) return;
  ask_for_canaries();
  if (io::Loop::now() < resumes_at_) return;
  const core::GatewayWatch& service = director_.list().watch;
  const auto send_to = [&](const std::string& node) {
    if (!may_prove_at(node)) return false;
    const core::Watch& watch = host_.canaries.at(node);
    const auto canary = probes::FollowUp::ready(watch, *host_.probes);
    if (!canary) return false;
    const ProofBook::Key key{directors::declared_version(service, service.nodes.at(node)),
                             canary->model};
    const probes::ProbedNode probed({.node = node, .service = watch.service}, *host_.probes);
    const bool is_missing = book_.is_missing(key, has_v1_users(node, key.model));
    if (!probed.policy().may_prove(key.model, is_missing, canary->one_slot, probed.situation()))
      return false;
    const auto context =
        gateway::spans::integer_of(gateway::spans::member(canary->load_options, "num_ctx"));
    const auto request =
        book_.next(key, io::Loop::now(), context.value_or(0), has_v1_users(node, canary->model));
    if (!request || (canary->on_demand && !is_still_loaded(node, canary->model))) return false;
    if (canary->one_slot) has_only_slot_since_ = io::Loop::now();
    request_ = std::make_unique<probes::FollowUp>(
        watch, *host_.probes, *canary, request->path, request->body,
        [this, key](const Result<io::HttpAnswer>& response) { take_response(key, response); });
    return true;
  };
  if (send_to(proving_at_)) return;
  // One slot that is taken for a moment is no reason to go elsewhere, where results may differ.
  constexpr core::Duration kStaysFor = std::chrono::seconds(3);
  if (book_.is_running() && io::Loop::now() - proved_at_ < kStaysFor) return;
  const auto node = std::ranges::find_if(passed_, send_to);
  if (node != passed_.end()) proving_at_ = *node;
}

void GatewayService::take_response(const ProofBook::Key& key,
                                   const Result<io::HttpAnswer>& response) {
  constexpr int kTooMany = 429, kFirstServerError = 500, kUnavailable = 503;
  proved_at_ = io::Loop::now();
  has_only_slot_since_.reset();
  yields_ = 0;
  const int status = response ? response->status : 0;
  erred_ = status >= kFirstServerError ? std::optional(key) : std::nullopt;
  if (!response && response.error().code == Code::Timeout) {
    book_.timed_out(key, printable(response.error().what), proved_at_);
  } else if (!response) {
    book_.failed(key, printable(response.error().what), proved_at_);
  } else if (status != kTooMany && status != kUnavailable) {  // a full node is asked again later
    const auto type = response->headers.find("content-type");
    book_.responded(key, static_cast<std::uint16_t>(status),
                    type == response->headers.end() ? "" : type->second, response->body,
                    proved_at_);
  }
  // The proof for an evicted model may still be open.
  const bool has_ended = !book_.next(key, proved_at_, 0, has_v1_users(proving_at_, key.model));
  update_list();
  if (has_ended) {
    const std::string proven = gateway::proven_in_words(book_.result());
    log::info("gateway.proof service=" + name() + " model=" + printable(key.model) + ": " +
              (proven.empty() ? "no stream is continued" : "streams continue for " + proven));
  }
  pause_.start(std::chrono::milliseconds(1), [this] {
    request_.reset();
    prove();
  });
}

std::string GatewayService::why_unproven() const {
  if (book_.is_running()) return "the test for continuing them has not ended yet";
  if (!book_.empty()) return "this model failed the test for continuing them";
  const bool asks = std::ranges::any_of(director_.list().servers, [this](const auto& server) {
    return host_.canaries.contains(server.first);
  });
  if (asks) return "the proof begins when a node has passed a canary of chat or completions";
  return "the proof follows a canary, and this host sends none. Set the service's `engine`, or "
         "raise its `observers`";
}

void GatewayService::describe(api::RequestsHeard& heard) const {
  if (!responds_) return;
  const std::string& version = director_.last_reply().version;
  if (version != FETTLE_VERSION) {
    heard.warnings.push_back("the gateway has version " + printable(version) + ", and fettled " +
                             FETTLE_VERSION
                             ". To upgrade it without cutting a stream: systemctl "
                             "reload fettle-gateway");
  }
  const gateway::ServiceConfig saved = director_.saved().value_or(gateway::ServiceConfig{});
  const std::string proven = gateway::proven_in_words(saved.continuation);
  if (proven.empty()) {
    heard.limits.push_back("a crash cuts running responses: " + why_unproven());
  } else if (!gateway::continues_chat(saved.continuation)) {
    heard.limits.emplace_back(book_.is_running() ? "the proof that chats can be continued goes on"
                                                 : "the gateway continues no chat that is cut in "
                                                   "its text, as the model answers by default");
  } else {
    heard.passed.push_back("the gateway continues cut streams. It is proven for " + proven +
                           (book_.is_running() ? "; the proof goes on" : ""));
  }
  if (saved.proof_ended) {
    for (const std::string& line : gateway::proven_as_table(saved.continuation, saved.hold_back)) {
      heard.details.push_back(printable(line));
    }
  }
  for (const std::string& limit : book_.limits()) heard.details.push_back(printable(limit));
  heard.warnings.insert(heard.warnings.end(), differences_.begin(), differences_.end());
  describe_refusals(heard);
}

std::optional<api::GatewayMetrics> GatewayService::metrics() const {
  const std::optional<gateway::ServiceStatus>& status = director_.last_reply().status;
  if (!responds_ || !status) return std::nullopt;
  api::GatewayMetrics metrics{status->requests, status->saved, status->lost, status->waiting,
                              status->refused};
  // A counter that begins at zero shows its first increase.
  for (int how = 0; how <= static_cast<int>(gateway::Saved::Waited); ++how) {
    metrics.saved.try_emplace(std::string(name_of(static_cast<gateway::Saved>(how))), 0);
  }
  for (int why = 0; why <= static_cast<int>(gateway::Lost::Shutdown); ++why) {
    metrics.lost.try_emplace(std::string(name_of(static_cast<gateway::Lost>(why))), 0);
  }
  for (const gateway::RefusalKind& kind : gateway::kRefusalKinds) {
    metrics.refused.try_emplace(std::string(kind.name), 0);
    if (kind.is_shortage) metrics.lost.try_emplace(std::string(kind.name), 0);
  }
  return metrics;
}

}  // namespace fettle::daemon
