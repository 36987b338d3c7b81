#include "core/health/canaries.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "core/health/agreement_hints.h"
#include "core/health/assignment.h"
#include "core/health/standing.h"

namespace fettle::core {
namespace {

/// A node that is slow or full shows that the question is right, or nothing.
CanaryStand stand_of(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  std::size_t passes = 0, fails = 0, silent = 0;
  bool called = false;
  for (const std::string& observer : node.observers) {
    const ClassOpinion* said = said_by(node, observer, kCanary);
    if (said == nullptr || said->outcome == Outcome::Full) continue;
    if (said->blind && !is_bad(said->grade)) continue;  // it cannot ask any more
    const bool on_cpu = state.level >= kGateHostReports && said->outcome == Outcome::Warned &&
                        !said->host.text.empty();
    const bool slow = said->outcome == Outcome::Crawls || on_cpu;
    const bool bad = is_bad(said->grade) && !slow;
    if (slow || (said->grade == Verdict::Healthy && !said->calls)) ++passes;
    if (bad) ++(said->outcome == Outcome::Timeout ? silent : fails);
    called = called || (said->calls && !on_cpu);
  }
  const std::size_t quorum = quorum_of(state, service, node, kCanary);
  using How = CanaryStand::How;
  if (fails >= quorum) return {.how = How::Fails};
  if (silent >= quorum) return {How::Silent, witness_of(state, name).answers};
  if (called) return {.how = How::Called};
  return {.how = passes >= quorum ? How::Passes : How::Unknown};
}

void count(Canaries& all, const CanaryStand& stand, std::uint32_t by) {
  if (stand.how == CanaryStand::How::Passes) all.passes += by;
  if (stand.how == CanaryStand::How::Called) all.called += by;
  if (stand.how == CanaryStand::How::Fails) all.fails += by;
  if (stand.how == CanaryStand::How::Silent) all.silent += by;
  if (stand.answers) all.answers += by;
}
/// Served users outweigh a silent canary for so long.
constexpr Duration kUsersOutweighIt = std::chrono::seconds(60);
constexpr std::uint32_t kLess = ~std::uint32_t{0};  // adds -1

/// What matters of that to a node whose own canary fails: beside one that passes, the others do
/// not, but for those that are asked now.
Canaries essence(const Canaries& all, std::size_t nodes) {
  const auto few = [](std::uint32_t count) { return std::min<std::uint32_t>(count, 2); };
  Canaries rest{.passes = few(all.passes), .called = few(all.called)};
  if (rest.passes == 2) return rest;
  rest.silent = few(all.silent);
  rest.answers = few(all.answers);
  rest.fails = all.fails + 1 >= nodes ? 3 + all.fails : few(all.fails);
  return rest;
}

/// Its probes wait behind users' requests, which may leave it healthy.
bool is_loaded(const State& state, const ServiceSpec& service, const NodeState& node) {
  return node.busy || quorum_finds(state, service, node, kCanary, &Findings::queued);
}

/// Every other node in the traffic is well and not busy: they could take over its work.
bool others_have_room(const State& state, const ServiceSpec& service, const std::string& name) {
  bool some = false;
  for (const NodeSpec& spec : service.nodes) {
    const auto other = state.nodes.find(spec.name);
    if (spec.name == name || other == state.nodes.end()) continue;
    if (other->second.admin != Admin::InService) continue;
    if (other->second.verdict != Verdict::Healthy || is_loaded(state, service, other->second)) {
      return false;
    }
    some = true;
  }
  return some;
}

/// When most of its peers in the traffic will have been well for so long that load explains no
/// silent canary. Later than now: not yet.
Time peers_well_at(const State& state, const ServiceSpec& service, const NodeState& node) {
  if (quorum_finds(state, service, node, kCanary, &Findings::queued)) {
    return state.now + kUsersOutweighIt;
  }
  std::vector<Time> due;
  for (const NodeSpec& spec : service.nodes) {
    const NodeState& other = state.nodes.at(spec.name);
    if (&other == &node || other.admin != Admin::InService) continue;
    const bool well = other.verdict == Verdict::Healthy;
    due.push_back((well ? other.verdict_at : state.now) + kUsersOutweighIt);
  }
  if (due.empty()) return state.now + kUsersOutweighIt;
  const auto most = due.begin() + static_cast<std::ptrdiff_t>(due.size() / 2);
  std::ranges::nth_element(due, most);
  return *most;
}

/// A director says that the node answers none of the requests that it has.
bool users_wait(const NodeState& node) {
  const auto& hosts = lookers_from(node, From::Director);
  return std::ranges::any_of(hosts, [&](const std::string& host) {
    const ClassOpinion* said = said_by(node, host, kUsers);
    return said != nullptr && said->calls;
  });
}

Answer users_of(const State& state, const ServiceSpec& service, const NodeState& node) {
  return count_votes(node, kUsers, quorum_of(state, service, node, kUsers), false);
}

bool users_fail_at(const State& state, const ServiceSpec& service, const NodeState& node) {
  const Answer users = users_of(state, service, node);
  return users.votes > 0 && is_bad(users.verdict) && users.cause == Outcome::BadStatus;
}

bool has_bad_response(const State& state, const ServiceSpec& service, const NodeState& node) {
  return quorum_finds(state, service, node, kCanary, &Findings::bad_response);
}

bool passes_somewhere(const State& state, const ServiceSpec& service) {
  const auto all = state.canaries.find(service.name);
  return all != state.canaries.end() && all->second.passes > 0;
}

/// Judges a failed canary by those of the peers, where users cannot tell.
Answer beside_peers(const State& state, const ServiceSpec& service, const NodeState& node,
                    const Answer& canary) {
  const Answer degraded{Verdict::Degraded, canary.cause, canary.votes};
  const bool in_service = node.admin == Admin::InService;
  const auto found = state.canaries.find(service.name);
  Canaries others = found == state.canaries.end() ? Canaries{} : found->second;
  count(others, node.canary, kLess);
  const bool convicted = node.verdict == Verdict::Down || is_stalled(node);
  if (others.called > 0) return convicted ? canary : degraded;
  if (others.passes > 0) return canary;
  if (canary.cause == Outcome::Timeout) {
    return others.answers > 0 && in_service ? degraded : canary;
  }
  if (others.fails == 0) return canary;  // nobody shows another cause
  if (in_service) return degraded;
  const bool everywhere = others.fails + 1 == service.nodes.size();
  return everywhere ? Answer{Verdict::Healthy, Outcome::Pass, canary.votes} : canary;
}

}  // namespace

bool stand_canary(Applying& ap, const ServiceSpec& service, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  const CanaryStand now = stand_of(ap.state, service, name);
  if (now == node.canary) return false;
  Canaries& all = ap.state.canaries[service.name];
  const Canaries before = essence(all, service.nodes.size());
  const bool did_fail = any_canary_fails(ap.state, service.name);
  if (is_in_doubt(now) != is_in_doubt(node.canary)) ap.watches_changed = true;
  // Another node may be the first to get the agreement questions now.
  if (compares_results(ap.state, service) && !agreement_of(ap.state, service).tried) {
    ap.watches_changed = true;
  }
  count(all, std::exchange(node.canary, now), kLess);
  count(all, now, 1);
  if (any_canary_fails(ap.state, service.name) != did_fail) ap.watches_changed = true;
  return essence(all, service.nodes.size()) != before;
}

void recount_canaries(State& state) {
  state.canaries.clear();
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& spec : service.nodes) {
      NodeState& node = state.nodes.at(spec.name);
      node.canary = stand_of(state, service, spec.name);
      if (!(node.canary == CanaryStand{})) count(state.canaries[service.name], node.canary, 1);
    }
  }
}

bool any_canary_fails(const State& state, const std::string& service) {
  const auto all = state.canaries.find(service);
  return all != state.canaries.end() &&
         all->second.called + all->second.fails + all->second.silent > 0;
}

bool canary_ever_passed(const State& state, const ServiceSpec& service) {
  return std::ranges::any_of(
      service.nodes, [&](const NodeSpec& spec) { return state.nodes.at(spec.name).canary_passed; });
}

bool is_not_taken(const State& state, const ServiceSpec& service, const NodeState& node) {
  const auto held = node.answers.find(kCanary);
  if (state.level < kGateCanaryHints || held == node.answers.end()) return false;
  const auto [verdict, cause] = held->second;
  const bool errs =
      is_bad(verdict) && (cause == Outcome::BadStatus || has_bad_response(state, service, node));
  // Out of traffic it could not return, if the canary is wrong after all.
  const bool took_it = state.level >= kGateBrokenStreams && node.admin == Admin::InService &&
                       quorum_finds(state, service, node, kCanary, &Findings::broken_stream);
  return errs && !took_it && !users_fail_at(state, service, node) &&
         !canary_ever_passed(state, service);
}

void watch_silence(const State& state, const ServiceSpec& service, NodeState& node,
                   bool queue_moves) {
  const auto all = state.canaries.find(service.name);
  const auto engine = node.answers.find({FaultClass::Progress, From::Turn});
  const bool goes_on = engine != node.answers.end() && engine->second.verdict == Verdict::Healthy;
  const bool alone = node.canary.how == CanaryStand::How::Silent && all != state.canaries.end() &&
                     all->second.passes > 0 && !goes_on;
  if (!alone || (state.level >= kGateAssessment && queue_moves)) {
    node.mute = false;
    node.mute_at = kNever;
  } else if (!node.mute && node.mute_at == kNever) {
    node.mute_at = state.now + kUsersOutweighIt;
  } else if (node.mute_at <= state.now) {
    const Time due = peers_well_at(state, service, node);
    node.mute = due <= state.now;
    node.mute_at = node.mute ? kNever : due;
  }
}

Answer beside_others(const State& state, const ServiceSpec& service, const std::string& name,
                     Answer canary) {
  const NodeState& node = state.nodes.at(name);
  if (!is_bad(canary.verdict)) {
    return canary;
  }
  if (is_not_taken(state, service, node)) return {Verdict::Healthy, Outcome::Pass, canary.votes};
  const Answer users = users_of(state, service, node);
  if (canary.cause == Outcome::Crawls) {
    // An observer may hold it down since earlier canaries that got no answer in time.
    const bool users_crawl = is_bad(users.verdict) && users.cause == Outcome::Crawls;
    // A canary that only waits in a queue shows nothing of why users' requests stand still.
    const bool users_stuck = state.level >= kGateNoDeadEnd && users_wait(node) &&
                             !quorum_finds(state, service, node, kCanary, &Findings::queued);
    const bool both = users_crawl || users_stuck;
    // Out of traffic it has no users, and its peers have more to do. Neither is good news of it.
    const bool unfit = state.level >= kGateNoHarm ? is_unfit(node) : node.verdict == Verdict::Down;
    const bool stays = state.level >= kGateFindings && unfit && node.cause == Outcome::Crawls &&
                       node.admin != Admin::InService;
    // A restart cures no neighbour and no heat. A diversion spares such a node's users.
    const bool has_host_cause =
        state.level >= kGateStepTimes && count_finding(node, kCanary, &Findings::host_cause) > 0;
    const bool down = stays || (both && !has_host_cause && others_have_room(state, service, name));
    canary.verdict = down ? Verdict::Down : Verdict::Degraded;
    return canary;
  }
  const Answer degraded{Verdict::Degraded, canary.cause, canary.votes};
  if (canary.verdict != Verdict::Down || canary.cause == Outcome::Full) return degraded;

  const bool silent = canary.cause == Outcome::Timeout;
  const bool can_tell = users_can_tell(canary.cause);
  if (can_tell && !silent && users_fail_at(state, service, node)) return canary;  // two witnesses
  const bool hidden = !can_tell || has_bad_response(state, service, node);  // behind status 200
  const bool served = !hidden && users.verdict == Verdict::Healthy && users.votes > 0 &&
                      !(silent && (node.mute || users_wait(node)));
  // The question may be wrong, unless the peers or the users show that the node is.
  const bool nobody_answered = silent && (users_wait(node) || witness_of(state, name).waits);
  const bool shown = (hidden && passes_somewhere(state, service)) || nobody_answered;
  const bool never_passed = !node.canary_passed && node.admin == Admin::InService &&
                            !(state.level >= kGateFindings && shown);
  return never_passed || served ? degraded : beside_peers(state, service, node, canary);
}

}  // namespace fettle::core
