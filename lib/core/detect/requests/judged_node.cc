#include "core/detect/requests/judged_node.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "core/detect/activity/assess.h"
#include "core/detect/activity/explain_waits.h"
#include "core/detect/activity/waiting_parts.h"
#include "core/model/hang_limits.h"

namespace fettle::core {
namespace {

template <typename Value>
std::optional<Value> value_of(const std::string& node, const std::map<std::string, Value>& all) {
  const auto found = all.find(node);
  return found == all.end() ? std::nullopt : std::optional(found->second);
}

/// The share of Failed among the newest results. Zero: too few clients got them.
double newest_failed_share(const RequestTable& table) {
  constexpr double kResults = 10;
  using enum RequestTable::Result;
  double failed = 0, all = 0;
  std::set<std::uint64_t> clients;
  for (const RequestTable::Row& row : table.by_end() | std::views::reverse) {
    if ((row.result == Served || row.result == Failed) && ++all > kResults) break;
    if (row.result == Failed) ++failed;
    if (row.result == Failed) clients.insert(row.client);
  }
  return clients.size() < kManyClients ? 0 : failed / kResults;
}

std::optional<Measurement> measurement_behind(const NodeFindings& found, Outcome outcome) {
  if (outcome == Outcome::BadStatus || outcome == Outcome::Warned)
    return measurement_of(found, DivertCause::Failures);
  if (outcome != Outcome::Slow && outcome != Outcome::Crawls) return std::nullopt;
  const bool crawls = outcome == Outcome::Crawls;
  return Measurement{Measurement::Of::Slowdown, found.slowness.times, 1,
                     crawls ? kCrawlsAt : found.setting.outlier.latency,
                     crawls ? "" : "outlier.latency"};
}

}  // namespace

void JudgedNode::watch(const DirectorWatch& watch, const std::map<std::string, Outcome>& bad,
                       Time at) {
  const std::uint64_t version = value_of(name_, watch.versions).value_or(version_);
  if (std::exchange(version_, version) != version) {
    slowness_ = {};
    responses_ = {};
  }
  const std::uint32_t restarts = value_of(name_, watch.restarts).value_or(restarts_);
  if (std::exchange(restarts_, restarts) != restarts) begin_life(at);
  const std::optional<Outcome> cause = value_of(name_, bad);
  if (cause == Outcome::Refused || cause == Outcome::Exited) port_closed_.insert("");
  if (!cause && port_closed_.erase("") > 0) begin_life(at);
  std::optional<FailureStreak>& verdicts = requests().verdicts;
  if (!cause) verdicts.reset();
  if (cause) (verdicts ? *verdicts : verdicts.emplace()).add(*cause, at, at);
  pending_.judged(value_of(name_, watch.unfit), at);
}

/// Evidence belongs to one life of a process. The breaker's back-off and what is usual outlive it.
void JudgedNode::begin_life(Time at) {
  found_.restarted_at = at;
  table().forget_ended();
  canaries_.forget();
  pending_.restarted(at);
  slowness_.forget_spell();
  responses_.restarted();
  progress().excuse();
  progress().worked(at);
  found_.errors = {};
}

void JudgedNode::polled(const DirectorLook& look, const ServerLook* seen,
                        std::span<const RequestLook* const> list, const BalancerSetting& setting,
                        Time at) {
  const bool in_traffic = seen != nullptr && seen->view.sends;
  if (!std::exchange(found_.in_traffic, in_traffic) && in_traffic) returned_at_ = at;
  if (seen == nullptr) return;
  // An agent check may undo a diversion at any time.
  if (!std::exchange(found_.diverted, in_traffic && seen->view.diverted) || seen->view.steered)
    diverted_at_ = at;
  backup_ = seen->view.backup;
  may_run_ = seen->may_run || !look.counts_running;
  progress().counted(look, *seen, at);
  if (look.counts_running) table().counted(seen->running, at);
  slowness_.loaded(double(progress().running()), progress().waits().begun,
                   of_peers(&JudgedNode::slowness_), at);
  const bool listed = look.counts_running && (look.requests || seen->running == 0);
  if (listed) {
    requests().served.listed(list);
    for (const Timing& timing : progress().listed(list, setting.logged, at)) time(timing, setting);
    slowness_.reads_prompts(progress().prompt_time(progress().unread_bytes(at)), at);
  }
  // A list leaves out requests that are no inference, such as a monitor's.
  responses_.polled(look.requests && look.requests->whole ? list.size() : seen->running, list, at);
  if (look.requests && !look.requests->whole && list.empty()) progress().not_listed();
  if (listed || !look.counts_running) silence_.update(*record_, at);
}

bool JudgedNode::time(const Timing& timing, const BalancerSetting& setting) {
  const bool slow =
      slowness_.timed(timing, of_peers(&JudgedNode::slowness_), setting.outlier.latency);
  if (setting.rescues && timing.waited < timing.took)
    responses_.writes_slower(slowness_.writes_slower(), timing.began + timing.took);
  return slow;
}

/// A canary whose stream stalled names no model. It is compared with those that passed, unless a
/// user's long prompt may have held it up.
void JudgedNode::time_canary(const Sample& canary, const BalancerSetting& setting) {
  Timing timing = timing_of(canary);
  if (timing.complete) canary_work_ = timing.of;
  const bool ran_alone = progress().running() == 0 && !may_run_ && table().newest_end() < canary.at;
  if (canary.outcome == Outcome::Crawls && ran_alone) timing.of = canary_work_.value_or(timing.of);
  time(timing, setting);
}

std::optional<Loss> JudgedNode::ended(const EndedRequest& request, const BalancerSetting& setting,
                                      ProbeCalls& calls, Time at) {
  const bool stands = found_.silence.level >= TestFinding::Suspect;
  // Its process has ended, though its report comes only now.
  const bool outlived = at - request.took < found_.restarted_at;
  // An overtaken attempt adds to the node's pause, so that work can still refute it. Beside another
  // model or rank that works there is no pause, and it has failed.
  const bool works = request.overtaken ? found_.silence.overdue && !found_.silence.stalled
                                       : progress().running() > 0 && !stands;
  if (!outlived) table().ended(request, works, at);
  // A new process may get requests before a probe notices it, so a good response always counts.
  if (!outlived || request.ending == Ending::Whole) progress().ended(request, at);
  if (!outlived && (request.speaks || !setting.logged)) responses_.ended(request, at);
  const bool whole = request.ending == Ending::Whole;
  const bool failed = request.ending == Ending::Failed || request.ending == Ending::Cut;
  const bool closed = request.is_attempt && (request.killed || request.ending == Ending::Left);
  if (closed && request.speaks && request.took < kCallGap) pending_.left_between_polls(at);
  if (request.speaks && (whole || failed)) result_at_ = at;
  // A request may have been on its way while the load balancer was changed.
  const bool start_known =
      request.speaks ? request.ending != Ending::Repeated && request.ending != Ending::Left
                     : progress().running() == 0;
  if (found_.diverted && breaker_.is_open() && start_known &&
      at - request.took > diverted_at_ + kCallGap)
    bound_at_ = at;

  constexpr Duration kFullFor = std::chrono::seconds(10);
  if (is_overload(request)) full_at_ = at;
  if (is_overload(request) && request.ending == Ending::Refused) queue_until_ = at + kQueueLastsFor;
  const bool paced = whole && canaries_.count_response() && at - full_at_ >= kFullFor;
  // Counters do not show which 5xx it was, and a canary does.
  const bool unclear = !setting.logged && request.ending == Ending::Refused && is_overload(request);
  // The gateway holds an error only briefly, and a canary shows at once whose fault it is.
  const bool held = request.is_attempt && failed && !breaker_.is_open();
  if (paced || unclear || held) calls.try_emplace({name_, kCanary}, kCallGap);
  // What became of such an attempt's request is told apart.
  if (request.is_attempt && (failed || request.overtaken)) return std::nullopt;
  if (failed) return request.ending == Ending::Cut ? Loss::Cut : Loss::Failed;
  const bool left = request.ending == Ending::Left;
  // The first clients give up before any test knows that the node stands still.
  const bool in_vain = request.speaks && request.took >= Progress::kPatienceMin &&
                       progress().newest().work <= at - request.took;
  if (left && (stands || (in_vain && !request.streamed)))
    return request.streamed ? Loss::Cut : Loss::Failed;
  const bool late = whole ? request.took > Duration{0} && time(timing_of(request, at), setting)
                          : left && found_.slowness.level >= TestFinding::Suspect;
  return late ? std::optional(Loss::Late) : std::nullopt;
}

bool JudgedNode::probed(const Sample& sample, Outcome counted, const BalancerSetting& setting) {
  const Time at = sample.at + sample.latency;
  if (sample.skipped) {
    canaries_.skipped(sample);
    return false;
  }
  silence_.probed(sample, counted, requests());
  // What a node's host reports is no request, and comes as a verdict.
  if (sample.from == From::Host) return false;
  const bool newly_fails = failure_onset(*record_).at == at;
  // An observer that is overloaded itself does not count what it saw.
  const bool doubted = counted == Outcome::CannotProbe && sample.outcome != counted;
  if (sample.canary && (doubted || sample.at < found_.restarted_at)) return newly_fails;
  if (counted != Outcome::Nothing || !sample.canary) progress().probed(sample);
  if (const std::optional<double> queued = EngineCounters::of(sample).waiting) {
    // Requests wait for a moment behind any prompt, which is no reason to spare the node a canary.
    if (std::exchange(queued_, *queued > 0) && queued_) full_at_ = at;
    queue_until_ = queued_ ? at + kQueueLastsFor : at;
  }
  if (sample.from == From::Each && counted == Outcome::Refused) port_closed_.insert(sample.probe);
  if (counted == Outcome::Pass && port_closed_.erase(sample.probe) > 0) begin_life(at);
  if (!sample.canary) return newly_fails;
  canaries_.take(sample, counted);
  if (!sample.untimed && (sample.outcome == Outcome::Pass || counted == Outcome::Crawls))
    time_canary(sample, setting);
  const bool fails = canaries_.worst(at)->says > CanaryRecord::Says::Passes;
  return fails || breaker_.is_open() || newly_fails;
}

void JudgedNode::find(const BalancerSetting& setting, Time now) {
  auto responses = double(table().served());
  found_.peers_served_at = {};
  for (const JudgedNode* peer : peers_) {
    responses += double(peer->table().served());
    found_.peers_served_at = std::max(found_.peers_served_at, peer->progress().newest().responded);
  }
  // The test for errors walks many rows, so it runs only on news, or once a second.
  const bool news = table().newest_end() >= tested_at_;
  const bool matters = found_.errors.level > TestFinding::None || found_.errors.common;
  if ((news && !found_.errors.common) || (matters && now - tested_at_ >= kCallGap)) {
    Peers<RequestTable> theirs;
    for (const JudgedNode* peer : peers_) theirs.push_back(&peer->table());
    found_.errors = find_errors(table(), theirs, setting.outlier);
    tested_at_ = now;
  }
  found_.canary = canaries_.worst(now);
  note_pauses(setting, now);
  found_.silence = silence_.find(*record_, of_peers(&JudgedNode::silence_), responses, setting,
                                 found_.has_canary(), returned_at_, now);
  found_.slowness =
      slowness_.find(of_peers(&JudgedNode::slowness_), responses, setting.outlier.latency, now);
  const auto fail = most_peers_reach(peers_, [now](const JudgedNode& peer) {
    using enum CanaryRecord::Says;
    const auto says = peer.canaries_.worst(now).value_or(CanaryRecord::Result{}).says;
    return says == Nothing ? std::nullopt : std::optional<double>(says >= Rejected);
  });
  found_.peers_canaries_fail = fail ? std::optional(*fail > 0) : std::nullopt;
  found_.setting = setting;
  found_.bound = bound_at_ != Time{} && now - bound_at_ < CircuitBreaker::kHoldMax;
  // Without a log, users' 429 looks like any other 4xx. A canary sees which it is.
  const bool is_full = found_.canary && found_.canary->full && progress().running() > 0;
  // A node that is busy with others turns requests away for lack of room, as with a repair's
  // backlog.
  const bool is_busy = progress().running() > 0 &&
                       (is_full || queued_ || now - progress().newest().served < kPausesFrom);
  found_.may_be_full =
      (is_full && !setting.logged) || ((may_run_ || is_busy) && table().rejects_as_full());
  found_.running = progress().running();
  found_.all_time_out = all_time_out(now);
  found_.served_at = progress().newest().responded;
  found_.served_began = setting.logged ? progress().newest().served_began : found_.served_at;
}

void JudgedNode::review(const BalancerSetting& setting, ProbeCalls& calls, Time now) {
  find(setting, now);
  const bool waited = breaker_.cause() == DivertCause::Waiting;
  const auto before = std::pair(breaker_.cause(), breaker_.conviction());
  breaker_.review(signs_of(found_, breaker_, now), now);
  if (before != std::pair(breaker_.cause(), breaker_.conviction())) {
    measurement_ = measurement_of(found_, breaker_.cause());
    if (breaker_.conviction() == Conviction::Stalled) {
      measurement_ = {Measurement::Of::Pause, found_.silence.in_all, found_.silence.usual,
                      seconds_in(SilenceTest::kProofAfter)};
    }
  }
  follow_standstill(now);
  const bool resumes = waited && breaker_.state() == CircuitBreaker::State::HalfOpen;
  if (resumes) slowness_.resumed(now);
  if (resumes || are_all_overtaken(now)) {
    progress().excuse();
    requests().pauses.measured.reset();
    record_->assessment = assess(*record_);
    silence_.update(*record_, now);
    found_.silence = {};
  }
  if (found_.in_traffic || breaker_.state() == CircuitBreaker::State::Failed)
    call_probes(calls, now);
  if (const auto gap = calls.find({name_, kProgress}); gap != calls.end())
    silence_.expect_counters(requests().pauses, now + gap->second);
}

void JudgedNode::suspect(Suspicions& all, const std::string& server, Time now) const {
  // While it is named, the node's new requests have no fair chance. So without a canary that could
  // refute a stall, it ends with its sign.
  if (found_.silence.overdue || (found_.silence.stalled && found_.has_canary()))
    all.stalled.push_back(server);
  // A slow node's first sign may be a pause, and the breaker keeps that cause.
  const bool goes_on_slowly =
      breaker_.cause() == DivertCause::Waiting && found_.is_slow_since(breaker_.since());
  if (breaker_.cause() == DivertCause::Slow || goes_on_slowly) all.slow.push_back(server);
  const bool canary_fails =
      found_.canary_says() == CanaryRecord::Says::Error && found_.peers_canaries_fail != true;
  if (breaker_.cause() == DivertCause::Failures || canary_fails) all.failing.push_back(server);
  if (now < queue_until_) all.full.push_back(server);
  if (progress().batches()) all.batching.push_back(server);
  if (record_->prepares() || record_->elsewhere.prepare()) all.preparing.push_back(server);
  all.dropped.append_range(explain_waits(*record_, now).dropped);
}

/// A canary has passed all requests, which have long had no byte. So they show no stall of the
/// node, and are left to explain_waits(). A canary after each pause would hide whether its
/// processes rest.
bool JudgedNode::are_all_overtaken(Time now) const {
  const bool has_just_passed =
      found_.canary_says() == CanaryRecord::Says::Passes && now - found_.canary->ended <= kCallGap;
  return has_just_passed && found_.setting.rescues && !breaker_.is_open() &&
         progress().all_silent_since(found_.canary->began - Progress::kLastingFrom);
}

/// If the peers' requests time out too, that may be an overload. Without peers it takes more
/// requests than one client's retries.
bool JudgedNode::all_time_out(Time now) const {
  constexpr std::uint64_t kRequestsMin = 5;
  if (may_run_ || !record_->assessment.requests.given_up) return false;
  return peers_.empty() ? progress().unanswered().abandoned >= kRequestsMin
                        : breaker_.failed_trial() && found_.stands_alone(now);
}

void JudgedNode::note_pauses(const BalancerSetting& setting, Time now) const {
  RequestPauses& pauses = requests().pauses;
  pauses.is_singled_out = !peers_.empty() || breaker_.is_open();
  pauses.given_up_after = progress().clients_gave_up(now) ? setting.given_up_after : Duration{0};
  pauses.missed_at = setting.missed_at;
  pauses.hang_after = setting.hang_after;
}

/// A trial does not end it, unless no request comes for so long that nothing is known any more.
void JudgedNode::follow_standstill(Time now) const {
  Time& stands_since = requests().pauses.stands_since;
  const bool unused = !breaker_.is_open() && progress().running() == 0 &&
                      now - std::max(breaker_.since(), table().newest_end()) >= kQuietAfter;
  if (unused || progress().newest().work > stands_since) stands_since = kNever;
  const bool alone = peers_.empty() && found_.silence.level >= TestFinding::Suspect;
  if ((alone || breaker_.cause() == DivertCause::Waiting) && stands_since == kNever)
    stands_since = now - in_duration(found_.silence.in_all);
}

/// A doubt is cheap to check: errors by a canary, and silence by the engine's counters.
void JudgedNode::call_probes(ProbeCalls& calls, Time now) const {
  const bool open = breaker_.is_open();
  const Duration gap = open && now - breaker_.since() >= CircuitBreaker::kProbation
                           ? CircuitBreaker::kFirstHold
                           : kCallGap;
  // The gateway acts on a stall at once, so a healthy engine must get to show its work sooner.
  const bool rescues = found_.setting.rescues, silent = found_.silence.level >= TestFinding::Doubt;
  const bool stands = rescues && silent && progress().counters_stand();
  if (silent || (rescues && now < queue_until_)) calls[{name_, kProgress}] = gap;
  if (stands || now - (gap / 2) >= progress().waits().next_token)
    calls[{name_, kProgress}] = gap / 2;
  if (!found_.canary) return;
  const CanaryRecord::Result& canary = *found_.canary;
  const bool passes = canary.says == CanaryRecord::Says::Passes;
  if (!open) {
    const bool unchecked =
        found_.errors.shows(TestFinding::Doubt) && canary.began < found_.errors.last;
    // A first token is nearly overdue, unless the canary finds that its model is not loaded.
    const bool late =
        now - (3 * gap) >= progress().waits().first_token && silence_.for_users().unexplained() > 0;
    if (unchecked || stands || late || found_.silence.overdue) calls[{name_, kCanary}] = gap;
    return;
  }
  // One that has waited through a pause does not show how fast the node is now.
  const bool outdated =
      canary.began < breaker_.since() ||
      (passes && breaker_.cause() == DivertCause::Waiting && canary.began < found_.served_at);
  const bool misses_fault = passes && breaker_.cause() == DivertCause::Failures;
  if (outdated || (!misses_fault && now - canary.ended >= gap))
    calls[{name_, kCanary}] = outdated ? kCallGap / 10 : gap;
}

void JudgedNode::describe(ServerView& view, bool runs, const BalancerSetting& setting, Time now) {
  view.evidence =
      evidence_at(*record_, silence_, of_peers(&JudgedNode::silence_), found_.peers_served_at, now);
  view.queue_moves = view.evidence == Evidence::Answers && queue_moves_at(*record_);
  note_pauses(setting, now);
  pending_.describe({.at = now,
                     .runs = runs,
                     .uncounted = may_run_,
                     .has_peers = !peers_.empty(),
                     .drain_timeout = setting.drain_timeout},
                    view);
  // Where clients stick, a server may hold their conversations, which a pause is not worth.
  const bool is_pause =
      breaker_.cause() == DivertCause::Waiting || breaker_.cause() == DivertCause::Slow;
  const bool proven =
      found_.silence.shows(TestFinding::Proof) || found_.slowness.shows(TestFinding::Proof);
  const bool keeps_clients = setting.sticky && is_pause && !proven;
  view.suspected = found_.in_traffic && !keeps_clients ? breaker_.cause() : DivertCause::None;
  view.convicted = breaker_.conviction();
  const bool is_accused = view.suspected != DivertCause::None || view.convicted != Conviction::None;
  if (is_accused) view.measurement = measurement_;
  view.work = record_->shared(shared_, now);
  view.work.parts = find_waiting_parts(*record_, now).report;
  shared_ = view.work;
  view.serving =
      !breaker_.is_open() && found_.served_at != Time{} && now - found_.served_at < kQuietAfter;
}

UserActivity JudgedNode::activity() const {
  UserActivity activity = responses_.activity();
  activity.is_checked = found_.setting.rescues && found_.setting.logged;
  const bool has_new_errors = found_.errors.shows(TestFinding::Doubt) && found_.canary &&
                              found_.canary->began < found_.errors.last;
  // Without a peer to move to, a stall of a few seconds is not worth a user's cache.
  activity.is_suspected =
      breaker_.is_open() || has_new_errors || (found_.silence.overdue && !peers_.empty());
  activity.waits = progress().waits().open > 0;
  activity.silent_for = in_duration(silence_.for_users().seconds);
  // A picture's bytes may explain hours, but a hang is confirmed in time only with canaries.
  const SilenceTest::Pause& pause = silence_.in_work();
  Duration explains_at_most = found_.setting.hang_after / 2;
  if (progress().counters().newest().heartbeat)
    explains_at_most = std::min(explains_at_most, kHangsAfterNoProgress);
  activity.stands_for =
      std::max(in_duration(pause.unexplained()), in_duration(pause.seconds) - explains_at_most);
  if (activity.stands_for >= ResponseWatch::kChangeOfModelTakes) activity.next_model.reset();
  return activity;
}

/// Out of traffic a node has no users, so only silence goes on speaking against it there.
UsersSay JudgedNode::say(Time now) const {
  const auto& [errors, slowness] = std::tie(found_.errors, found_.slowness);
  const bool stands = found_.stands_alone(now);
  const Duration waited = in_duration(stands ? found_.silence.seconds : 0);
  const auto as = [&](Outcome outcome, const char* why) {
    return UsersSay{
        outcome,
        why,
        stands ? found_.silence.requests : 0,
        progress().running(),
        std::chrono::floor<std::chrono::milliseconds>(waited),
        measurement_behind(found_, outcome),
        found_.setting.rescues ? std::optional(progress().waits().prepares) : std::nullopt,
        /*counts_running=*/false,
        activity(),
        found_.setting.rescues ? std::optional(progress().unread_bytes(now)) : std::nullopt};
  };
  const auto is_recent = [&](Time at) {
    return found_.in_traffic && at > returned_at_ && now - at < kQuietAfter;
  };
  const double failed = newest_failed_share(table());
  const bool many_clients_fail = failed >= 0.9;
  const bool canary_fails = found_.canary_says() >= CanaryRecord::Says::Error;
  // Five different requests in a row count also if they have one address, as behind a front end.
  // The canary may not have passed before, if their model was seldom loaded.
  const bool model_fails = (canary_fails || (found_.canary && found_.canary->has_server_error)) &&
                           !many_clients_fail && record_->failing_model(now).has_value();
  if (model_fails ||
      (canary_fails && breaker_.cause() == DivertCause::Failures && found_.diverted)) {
    return as(Outcome::BadStatus, "requests fail here, and so does its canary");
  }
  if (errors.shows(TestFinding::Proof) && errors.failures >= kVerdictFailures &&
      !errors.rejections && errors.last > returned_at_ &&
      is_recent(std::max(errors.last, found_.peers_served_at))) {
    return errors.clients < kManyClients
               ? as(Outcome::Warned, "requests of one or two clients fail here")
               : as(Outcome::BadStatus, "requests fail here, and not at its peers");
  }
  if (slowness.shows(TestFinding::Proof) &&
      is_recent(std::max(slowness.slow_until, slowness.quick_until))) {
    return slowness.times >= kCrawlsAt
               ? as(Outcome::Crawls, "requests take ten times as long as usual")
               : as(Outcome::Slow, "requests take far longer than usual");
  }
  if (stands && (found_.silence.stalled || found_.all_time_out))
    return as(Outcome::NoProgress, "it has requests and answers none, and its peers do");
  if (stands || !is_recent(result_at_))
    return as(Outcome::Nothing, "no request for inference has ended there lately");
  if (many_clients_fail)
    return as(Outcome::BadStatus, "nearly all requests fail here, and at its peers too");
  if (failed >= 0.5)
    return as(Outcome::Nothing,
              "half of the requests fail here, and no peer shows whose fault it is");
  return as(Outcome::Pass, "");
}

}  // namespace fettle::core
