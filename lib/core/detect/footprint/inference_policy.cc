#include "core/detect/footprint/inference_policy.h"

#include <algorithm>

#include "core/detect/engine_counters.h"

namespace fettle::core {

bool canary_yields(const ProbeSpec& canary) {
  constexpr Duration kShortestUsualInterval = std::chrono::seconds(15);
  if (canary.options.contains("yields")) return flag_option(canary.options, "yields");
  return canary.interval >= kShortestUsualInterval &&
         integer_option(canary.options, "every_requests", 0) == 0;
}

bool NodeSituation::is_suspect() const {
  return canary_in_doubt || hints.in_doubt || users.unanswered > 0 ||
         users.outcome == Outcome::Crawls;
}

bool NodeSituation::has_users() const {
  return users.unanswered > 0 || users.running > 0 ||
         (users.outcome != Outcome::Nothing && users.outcome != Outcome::CannotProbe);
}

InferencePolicy::Model& InferencePolicy::model(const std::string& name) {
  if (models_.size() == kModelsMax && !models_.contains(name)) models_.clear();
  return models_[name];
}

void InferencePolicy::follow_users(const NodeSituation& node) {
  using Users = CanaryHints::Users;
  const UserActivity& here = node.users.activity;
  if (here.used_at != Time{}) used_at_ = std::max(used_at_, {here.used_at});
  if (here.used_at != Time{} && here.is_checked)
    checked_at_ = std::max(checked_at_, {here.used_at});
  if (node.hints.users >= Users::Served) used_at_ = node.now;
  if (node.hints.users == Users::Checked) checked_at_ = node.now;
  has_other_observers_ = node.hints.users != Users::Unknown;
  const bool has_balancer = has_other_observers_ || node.users.outcome != Outcome::CannotProbe;
  if (!has_balancer) checked_at_.reset();
  const bool is_blind = !has_balancer && !is_within(sees_work_at_, kIdleGap, node.now);
  if (is_blind || may_be_used_at_ == kNever) may_be_used_at_ = node.now;
  may_be_used_at_ = std::max(may_be_used_at_, used_at_.value_or(Time{}));
}

/// Counters show users that pass by the load balancer, unless a probe may have moved them.
void InferencePolicy::read_counters(const Sample& sample, const CounterRecord& record) {
  constexpr Duration kCountersLag = std::chrono::seconds(1);
  const EngineCounters counters = EngineCounters::in(sample.readings);
  if (counters.heartbeat && counters.waiting) sees_work(sample.at);
  const bool may_be_own = record.read_before() - kCountersLag <= own_work_until_;
  const bool is_used =
      may_be_own ? counters.requests() > 2 : record.has_changed() || counters.requests() > 0;
  if (is_used && !has_other_observers_) used_at_ = sample.at;
}

bool InferencePolicy::is_needed(const Canary& canary, const NodeSituation& node) {
  const Sent& sent = canaries_[canary.probe];
  const Model& asked = model(canary.model);
  const UserActivity& users = node.users.activity;
  const bool is_suspected = sent.is_needed || node.is_suspect() || node.hints.must_prove ||
                            node.hints.has_work || users.is_suspected ||
                            users.stands_for >= kStandsFor ||
                            users.trouble.concerns(canary.model, asked.asked_at) ||
                            std::max(users.doubted_at, users.failed_at) > sent.passed_at;
  const bool is_owed = canary.is_awaited || node.is_untimed || asked.passes < kFirstCanaries ||
                       node.now < asked.proof_waits_until ||
                       !is_within(sent.compared_at, kComparesEvery, node.now);
  return !canary.yields || !node.hints.may_skip || is_suspected || is_owed;
}

/// The trial needs a load balancer, since the counters that would show a user are not read.
bool InferencePolicy::is_on_sleep_trial(const NodeSituation& node) const {
  const Duration unused_for = node.now - may_be_used_at_;
  const bool has_balancer = has_other_observers_ || node.users.outcome != Outcome::CannotProbe;
  return node.may_sleep && !stays_awake_ && has_balancer && unused_for >= kIdleAfter;
}

/// Each request restarts the node's idle time. Where users are not seen, the pauses between
/// canaries double until one is long enough for it to fall asleep.
bool InferencePolicy::would_keep_awake(const NodeSituation& node) {
  constexpr Duration kFirstPause = std::chrono::minutes(1), kPauseMax = std::chrono::hours(1);
  if (!node.sleeps || node.hints.must_prove || node.is_suspect() || node.has_users()) return false;
  if (node.users.outcome == Outcome::Nothing || node.now < quiet_until_) return true;
  quiet_for_ = std::clamp(quiet_for_ * 2, kFirstPause, kPauseMax);
  quiet_until_ = node.now + quiet_for_;
  return false;
}

InferencePolicy::Decision InferencePolicy::canary(const Canary& canary, const NodeSituation& node) {
  using enum Decision::Is;
  follow_users(node);
  if (node.changes_model && !node.hints.must_prove) return {Rest, "a user waits for another model"};
  const Model asked = model(canary.model);
  // The proof is best made before the first user comes, even if the node then sleeps later.
  const bool precedes_proof = node.users.activity.is_checked && asked.passes < kFirstCanaries &&
                              canaries_[canary.probe].at <= canaries_[canary.probe].passed_at;
  if (!precedes_proof && would_keep_awake(node))
    return {Rest, "the node is idle, and a canary would keep it from sleeping"};
  stays_awake_ = stays_awake_ || node.now - may_be_used_at_ >= kIdleAfter + kSleepTrial;
  if (is_needed(canary, node)) return {};
  if (asked.evicts && is_within(checked_at_, kIdleAfter, node.now))
    return {Skip, "users' responses stand in for it"};
  if (canary.takes_turn && node.users.activity.waits &&
      node.now - canaries_[canary.probe].at < kTurnGap)
    return {Skip, "users' requests come first"};
  if (!is_idle(node.now)) return {};
  const Duration pause = node.now - std::max(canaries_[canary.probe].at, used_at_.value_or(Time{}));
  return is_on_sleep_trial(node) || pause < kIdleGap * node.observers
             ? Decision{Skip, "nobody uses the node"}
             : Decision{};
}

InferencePolicy::Decision InferencePolicy::canary(const Canary& canary, ExpiringModel model,
                                                  const NodeSituation& node) {
  using enum Decision::Is;
  if (model.is_new && !node.is_suspect())
    return {Rest, "the model is new there, and may still be loading"};
  const Decision decision = this->canary(canary, node);
  // A model that hangs does not look used: its expiry stands still.
  const bool is_wanted =
      node.is_suspect() || node.now < first_canaries_until_ ||
      node.users.activity.trouble.concerns(canary.model, this->model(canary.model).asked_at) ||
      node.users.activity.doubted_at > canaries_[canary.probe].at;
  if (decision.is != Send || model.is_held || is_wanted) return decision;
  return {Wait, "nobody uses the loaded model now, and a canary would keep it loaded"};
}

InferencePolicy::Tests InferencePolicy::send(const Canary& canary, bool evicts,
                                             const NodeSituation& node) {
  Sent& sent = canaries_[canary.probe];
  model(canary.model).evicts = evicts;
  model(canary.model).asked_at = node.now;
  own_work_until_ = kNever;
  sent.at = node.now;
  sent.model = canary.model;
  sent.yields = canary.yields;
  sent.allowed = {};
  if (!canary.yields) return sent.allowed;
  if (evicts && is_within(used_at_, kIdleAfter, node.now)) {
    sent.allowed = {!is_within(sent.compared_at, kComparesEvery, node.now), false};
  } else if (node.hints.may_skip && is_idle(node.now)) {
    const bool are_due =
        sent.tested_at < used_at_ || !is_within(sent.tested_at, kComparesEvery, node.now);
    sent.allowed = {are_due, are_due};
  }
  return sent.allowed;
}

bool InferencePolicy::may_prove(const std::string& name, bool is_missing, bool one_slot,
                                const NodeSituation& node) {
  follow_users(node);
  if (node.hints.paused || node.hints.in_doubt || node.hints.has_work || node.changes_model)
    return false;
  // Each gateway's host makes its own proof of a new version, which would then look slower.
  if (node.users.activity.is_compared) return false;
  if (slow_needs_quiet_ || node.now < first_canaries_until_ || (one_slot && node.users.running > 0))
    return false;
  return is_missing || !model(name).evicts || is_idle(node.now);
}

bool InferencePolicy::may_read_counters(bool is_router, const NodeSituation& node) const {
  constexpr Duration kWorthReadingAfter = std::chrono::seconds(2);
  if (node.changes_model) return false;
  if (node.is_suspect() || !node.hints.may_skip) return true;
  if (is_router && node.users.activity.is_checked)
    return node.users.activity.silent_for >= kWorthReadingAfter;
  return !is_on_sleep_trial(node) || node.has_users();
}

bool InferencePolicy::excuses_silence(const NodeSituation& node) const {
  return node.now < own_prompt_until_ && node.users.running == 0;
}

void InferencePolicy::probed(const Question& question, const Sample& sample,
                             const Judgement& judgement, const CounterRecord& counters, Time now) {
  if (is_canary(question)) return take_canary(sample, judgement, now);
  // Once the health path has failed `fall` times, the judge forgets what the canary has found.
  const bool health_fails =
      question.from == From::Each &&
      (judgement.counted == Outcome::Timeout || judgement.counted == Outcome::BadStatus) &&
      !judgement.confirm;
  if (health_fails || is_death(judgement.counted) || judgement.counted == Outcome::NoProgress ||
      judgement.needs.canary)
    call();
  if (is_progress(question) && sample.outcome == Outcome::Pass) read_counters(sample, counters);
}

void InferencePolicy::take_canary(const Sample& sample, const Judgement& judgement, Time now) {
  constexpr Duration kNextFollowsWithin = std::chrono::seconds(3);
  Sent& sent = canaries_[sample.probe];
  if (sample.sent) own_work_until_ = now;
  if (sample.skipped) return;
  if (sample.canary) slow_needs_quiet_ = judgement.speed_check.canary_in > Duration{0};
  const bool passed = judgement.seen == Outcome::Pass;
  sent.is_needed = (!passed && judgement.seen != Outcome::Nothing) || judgement.confirm ||
                   judgement.speed_check.is_slow;
  first_canaries_until_ = {};
  if (!passed) return;
  own_prompt_until_ = judgement.confirm ? own_prompt_until_ : Time{};
  sent.passed_at = sent.at;
  if (sent.allowed.compares) sent.compared_at = sent.at;
  if (sent.allowed.checks_depth) sent.tested_at = sent.at;
  Model& asked = model(sent.model);
  asked.passes = std::min(asked.passes + 1, kFirstCanaries);
  if (!asked.evicts || !sent.yields || asked.passes == kFirstCanaries) return;
  hurries_ = true;
  first_canaries_until_ = now + kNextFollowsWithin;
}

void InferencePolicy::call() {
  for (auto& [probe, sent] : canaries_) sent.is_needed = true;
}

bool InferencePolicy::take_hurry(const UsersSay& users) {
  const bool doubts =
      std::exchange(hurried_for_, users.activity.doubted_at) < users.activity.doubted_at;
  const bool stands = users.activity.stands_for >= kStandsFor;
  const bool begins_to_stand = !std::exchange(stood_, stands) && stands;
  const auto evicts = [](const auto& one) { return one.second.evicts; };
  return std::exchange(hurries_, false) ||
         ((doubts || begins_to_stand) && std::ranges::any_of(models_, evicts));
}

void InferencePolicy::await_proof(const std::string& name, bool waits, Time now) {
  constexpr Duration kRepeatedWithin = std::chrono::seconds(3);
  model(name).proof_waits_until = waits ? now + kRepeatedWithin : Time{};
}

}  // namespace fettle::core
