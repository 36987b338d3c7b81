#include "core/health/hangs.h"

#include <algorithm>

#include "core/health/assignment.h"
#include "core/health/hang_limit.h"
#include "core/health/host_reports.h"
#include "core/health/observed.h"
#include "core/health/serving.h"
#include "core/health/standing.h"

namespace fettle::core {
namespace {

bool says_503(const State& state, const ServiceSpec& service, const NodeState& node) {
  return node.cause == Outcome::BadStatus &&
         quorum_finds(state, service, node, node.cause_of, &Findings::unavailable);
}

bool is_canary_silent(const NodeState& node) {
  return answer_to(node, kCanary) == HeldAnswer{Verdict::Down, Outcome::Timeout};
}

/// The newest canary of at least one observer timed out.
bool a_canary_waits(const NodeState& node) {
  return std::ranges::any_of(node.observers, [&](const std::string& observer) {
    const ClassOpinion* said = said_by(node, observer, kCanary);
    return said != nullptr && (said->late || said->findings.queued ||
                               (is_bad(said->grade) && said->outcome == Outcome::Timeout));
  });
}

/// The node is healthy and serves its users. No quorum has more against it than probes that are
/// queued, or a health path that blocks.
bool only_probes_wait(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool well =
      node.verdict == Verdict::Healthy && node.admin == Admin::InService && !node.incident;
  if (state.level < kGateFindings || !well || !witness_of(state, name).answers) return false;
  return std::ranges::all_of(node.answers, [&](const auto& entry) {
    const Question& question = entry.first;
    const bool may_block =
        may_block_in_requests(state, question) && node.convicted == Conviction::None;
    if (!is_bad(entry.second.verdict)) return true;
    const auto against = std::ranges::count_if(voters_on(node, question), [&](const auto& member) {
      const ClassOpinion* said = said_by(node, member, question);
      return said != nullptr && is_bad(said->grade) &&
             !(said->outcome == Outcome::Timeout && (said->findings.queued || may_block));
    });
    return static_cast<std::size_t>(against) < quorum_of(state, service, node, question);
  });
}

/// An observer's newest probe of the health path was accepted, and got no response in time.
bool a_health_probe_waits(const NodeState& node) {
  return std::ranges::any_of(node.opinions, [](const auto& held) {
    return std::ranges::any_of(held.second.classes,
                               [](const ClassOpinion& said) { return said.findings.accepted; });
  });
}

/// A quorum's probes fail, and not by waiting on a connection that was accepted.
bool quorum_fails_otherwise(const State& state, const ServiceSpec& service, const NodeState& node,
                            const Question& question) {
  const auto failing = std::ranges::count_if(node.observers, [&](const std::string& observer) {
    const ClassOpinion* said = said_by(node, observer, question);
    return said != nullptr && (said->grade == Verdict::Down || said->late) &&
           !said->findings.accepted;
  });
  return static_cast<std::size_t>(failing) >= quorum_of(state, service, node, question);
}

/// All that its port and its health path show against the node is that it accepts connections and
/// does not respond. A host that is gone accepts none. Observers see a stall end one by one, or are
/// replaced, so it takes a quorum to make more of it.
bool only_blocks(const State& state, const ServiceSpec& service, const NodeState& node) {
  return std::ranges::all_of(node.answers, [&](const auto& entry) {
    const auto& [question, answer] = entry;
    if (question.from != From::Each || answer.verdict != Verdict::Down) return true;
    if (is_stalled(node)) return !quorum_fails_otherwise(state, service, node, question);
    return quorum_finds(state, service, node, question, &Findings::accepted);
  });
}

/// Its health path blocks, and users' requests or a load may be the cause.
bool health_path_waits(const State& state, const ServiceSpec& service, const std::string& name,
                       Pending pending) {
  const NodeState& node = state.nodes.at(name);
  if (state.level < kGateNoHarm) return false;
  const bool requests_run = pending == Pending::Unknown
                                ? is_stalled(node) || witness_of(state, name).waits
                                : pending != Pending::None;
  return (requests_run || is_working(state, service, node)) && only_blocks(state, service, node);
}

/// A process that has served gives 503 at its health path, or blocks there in turn, while its host
/// sees it work.
bool works_behind_503(const State& state, const ServiceSpec& service, const NodeState& node) {
  const Question& health = node.cause_of;
  if (!node.start.served || health.from != From::Each || !is_working(state, service, node))
    return false;
  const std::size_t lives = count_finding(node, health, &Findings::unavailable) +
                            count_finding(node, health, &Findings::accepted);
  // Observers see a stall end one by one.
  if (state.level >= kGateEndingStalls && is_stalled(node)) return lives > 0;
  return lives >= quorum_of(state, service, node, health);
}

/// Its canary times out or crawls, and other work of the engine may be the cause.
bool canary_waits(const State& state, const ServiceSpec& service, const NodeState& node,
                  Outcome cause, Pending pending) {
  const bool no_harm = state.level >= kGateNoHarm;
  if (cause == Outcome::Crawls) {
    // The first canary after a compilation has waited for it.
    if (state.level >= kGateActivity && is_working(state, service, node) &&
        count_finding(node, kCanary, &Findings::host_cause) > 0)
      return true;
    // A long prompt slows the canary down. Only users' responses show the node's own speed.
    const bool users_silent = no_harm && answer_to(node, kUsers).cause != Outcome::Crawls;
    return pending != Pending::None && (users_silent || a_canary_waits(node));
  }
  // Counters that move show a request that passed by the load balancer.
  const bool works = answer_to(node, kProgress).verdict == Verdict::Healthy;
  const bool loads = no_harm && is_working(state, service, node);
  return cause == Outcome::Timeout && (pending != Pending::None || works || loads);
}

/// The probes that would make the node down may only wait behind its work.
bool probes_wait(const State& state, const ServiceSpec& service, const std::string& name,
                 const Question& question, Outcome cause, Pending pending) {
  const NodeState& node = state.nodes.at(name);
  if (node.verdict == Verdict::Down) return false;
  const bool blocks = question.from == From::Each && cause == Outcome::Timeout;
  const bool waits = is_canary(question)
                         ? canary_waits(state, service, node, cause, pending)
                         : blocks && health_path_waits(state, service, name, pending);
  return (waits || works_behind_503(state, service, node)) && !is_hung(state, service, name);
}

}  // namespace

std::optional<Duration> longest_prefill_of(const ServiceSpec& service) {
  const auto probe = std::ranges::find(service.probes, kProgress, &ProbeSpec::question);
  return probe == service.probes.end() ? std::nullopt : longest_prefill_in(probe->options);
}

Duration hang_after_of(const ServiceSpec& service) {
  return service.hang_after > Duration{0} ? service.hang_after : kHangAfter;
}

bool is_working(const State& state, const ServiceSpec& service, const NodeState& node) {
  if (state.level < kGateNoDeadEnd) return false;
  const bool prepares = count_finding(node, kProcess, &Findings::preparing) > 0;
  if (state.level < kGateActivity) return prepares && !longest_prefill_of(service);
  const ActivityReport activity = activity_of(state, node);
  if (!prepares && !activity.works) return false;
  const auto probe = std::ranges::find(service.probes, kProgress, &ProbeSpec::question);
  return activity.is == Activity::Progress || !longest_prefill_of(service) ||
         goes_by_steps(probe->options);
}

bool awaits_reply(const State& state, const NodeState& node) {
  if (state.level < kGateAwaitedReply) return false;
  const ActivityReport activity = activity_of(state, node);
  return activity.is == Activity::Idle && activity.works && !activity.limit;
}

Patience patience_with(const State& state, const ServiceSpec& service, const NodeState& node) {
  // An observer needs a canary's timeout and a reading of the counters before it begins to count.
  constexpr Duration kCountsAfter = std::chrono::seconds(20);
  const Patience longest{hang_after_of(service), "hang_after"};
  if (is_working(state, service, node)) {
    const ActivityReport activity = activity_of(state, node);
    const std::optional<AppliedLimit>& limit = activity.limit;
    // Nobody knows when busy CPUs will be free.
    const bool sooner = limit && limit->length + kCountsAfter < longest.length &&
                        !activity.signs.contains(ActivitySign::CpuNeighbour);
    return sooner ? Patience{limit->length + kCountsAfter, "longest_prefill"} : longest;
  }
  if (answer_to(node, kProgress).cause == Outcome::NoProgress) {
    Duration prefill = longest_prefill_of(service).value_or(kHangsAfterNoProgress) + kCountsAfter;
    if (const auto limit = state.level >= kGateStepTimes ? reported_limit(node) : std::nullopt) {
      if (limit->row == HangLimit::Silence) return longest;
      prefill = limit->length + kCountsAfter;
    }
    return prefill < longest.length ? Patience{prefill, "longest_prefill"} : longest;
  }
  // Without a load balancer, responses may complete unseen.
  const bool is_set = service.hang_after > Duration{0};
  return is_set || service.traffic.kind.empty() ? longest
                                                : Patience{kHangsWithoutClient, "hang_after"};
}

bool is_hung(const State& state, const ServiceSpec& service, const std::string& name) {
  return !proof_of_hang(state, service, name).empty();
}

bool may_block_in_requests(const State& state, const Question& question) {
  return state.level >= kGateRequestJudge && question.from == From::Each;
}

bool is_gone(const NodeState& node) {
  return standing_of(node) == Standing::Dead && !is_canary(node.cause_of);
}

std::string proof_of_hang(const State& state, const ServiceSpec& service, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const bool works = is_working(state, service, node);
  if (!works && quorum_finds(state, service, node, kProgress, &Findings::frozen)) {
    return "its heartbeat stands still while it has work";
  }
  if (node.start.hangs)
    return node.start.spins ? "its start loads nothing more" : "its start shows no work";
  if (has_idle_processes(node)) {
    if (const ActivityReport activity = activity_of(state, node); activity.is != Activity::None)
      return "it has work, and makes no progress (" + to_string(activity) + ")";
    return count_finding(node, kProcess, &Findings::frozen) > 0
               ? "it has work, and its counters have stopped"
               : "its processes have work, and use neither CPU nor GPU";
  }
  if (node.hung_at <= state.now) return "nothing has moved there for `hang_after`";
  if (works || pending_at(state, name) != Pending::Hung) return "";
  return state.level >= kGateNoDeadEnd ? "its requests have stood still for too long"
                                       : "nothing has moved there for `hang_after`";
}

Answer weigh_waiting(State& state, const ServiceSpec& service, const std::string& name,
                     const Question& question, Answer worst) {
  if (state.level < kGateProofOfHang) return worst;
  NodeState& node = state.nodes.at(name);
  const bool down = worst.verdict == Verdict::Down;
  const bool silent = down && worst.cause == Outcome::Timeout;
  const Pending pending = down ? pending_at(state, name) : Pending::Unknown;
  if (!silent || activity_of(state, node).is == Activity::Progress || pending == Pending::Running ||
      awaits_reply(state, node)) {
    node.hung_at = kNever;
  } else if (node.hung_at == kNever) {
    node.hung_at = state.now + hang_after_of(service);
  }
  const bool users_wait = !down && node.convicted == Conviction::Stalled;
  // The proof lasts although the requests are ended meanwhile.
  const bool proven = users_wait && state.level >= kGateNoDeadEnd &&
                      node.canary.how != CanaryStand::How::Passes &&
                      (node.verdict == Verdict::Down || is_hung(state, service, name));
  const bool by_users = users_wait && !proven;
  if (proven) worst.verdict = Verdict::Down;
  const bool stalled =
      by_users || (down && probes_wait(state, service, name, question, worst.cause, pending));
  if (!stalled) node.stalled_at = Time{};
  if (stalled && !is_stalled(node)) node.stalled_at = state.now;
  if (stalled) {
    worst.verdict = Verdict::Degraded;
  } else if (worst.verdict == Verdict::Degraded && only_probes_wait(state, service, name)) {
    worst.verdict = Verdict::Healthy;
  }
  const bool waits = by_users || a_canary_waits(node) || (state.level >= kGateNoHarm && stalled);
  if (worst.verdict == Verdict::Degraded && node.waits_until.ns == 0 && waits) {
    node.waits_until = state.now + hang_after_of(service);
  }
  return worst;
}

bool has_waiting_work(const NodeState& node) { return is_stalled(node) || a_canary_waits(node); }

bool hangs_for_users(const State& state, const std::string& name) {
  return is_canary_silent(state.nodes.at(name)) && pending_at(state, name) == Pending::Hung;
}

Answer weigh_ranks(const State& state, const ServiceSpec& service, const std::string& name,
                   Answer progress) {
  const NodeState& node = state.nodes.at(name);
  if (!quorum_finds(state, service, node, kProgress, &Findings::rank_frozen)) return progress;
  // Without a request at any director, the gauge of the rank's work may only be out of date.
  if (node.verdict == Verdict::Down || pending_at(state, name) != Pending::None) {
    progress.verdict = Verdict::Down;
  }
  return progress;
}

std::optional<Outcome> pending_matters(const State& state, const NodeState& node) {
  if (is_gone(node)) return std::nullopt;
  if (is_unfit(node)) return node.cause;
  const bool bad = is_bad(node.verdict);
  if (bad && is_canary_silent(node)) return Outcome::Timeout;
  if (bad && node.cause == Outcome::NoProgress) return node.cause;
  // Already before the verdict, which depends on it.
  const bool blocks = state.level >= kGateNoHarm && a_health_probe_waits(node);
  return blocks ? std::optional(Outcome::Timeout) : std::nullopt;
}

Time waiting_due(const State& state, const NodeState& node) {
  return std::min(is_stalled(node) ? node.hung_at : kNever,
                  node.waits_until > state.now ? node.waits_until : kNever);
}

Time quiet_until(const NodeState& node, const Incident& incident) {
  const bool only_slow = node.verdict != Verdict::Degraded || is_slowness(node.cause);
  return only_slow && incident.verdict != Verdict::Down ? node.waits_until : Time{};
}

bool may_be_loading(const State& state, const NodeState& node) {
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (state.level < kGateProofOfHang || service == nullptr) return false;
  if (is_convicted(node)) return node.convicted == Conviction::Unavailable;
  if (answer_to(node, node.cause_of).verdict == Verdict::Healthy) return true;
  // Observers do not all see the end of a start at the same moment.
  const auto sees_it_pass = [&](const std::string& observer) {
    const ClassOpinion* said = said_by(node, observer, node.cause_of);
    return said != nullptr && said->grade == Verdict::Healthy;
  };
  if (state.level >= kGateParts && node.start.phase == NodeStart::Phase::Loading &&
      node.cause_of.from == From::Each && std::ranges::any_of(node.observers, sees_it_pass))
    return true;
  const bool has_passed = state.level >= kGateNoDeadEnd &&
                          quorum_finds(state, *service, node, node.cause_of, &Findings::has_served);
  return says_503(state, *service, node) && !has_passed && !node.start.served;
}

bool may_only_pause(const State& state, const ServiceSpec& service, const NodeState& node) {
  const bool blocks = state.level >= kGateActivity && is_working(state, service, node) &&
                      node.cause_of.from == From::Each;
  return ((is_canary(node.cause_of) || blocks) && node.cause == Outcome::Timeout) ||
         says_503(state, service, node);
}

bool fails_users_in_traffic(const State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  const auto diversion = state.diversions.find(name);
  const bool diverted = diversion != state.diversions.end() && diversion->second.active &&
                        !only_observes(state, node.service);
  if (diverted || !gets_traffic(state, name)) return false;
  if (!is_stalled(node)) return node.cause_of == kUsers && node.cause == Outcome::BadStatus;
  const bool stands = answer_to(node, kProgress).cause == Outcome::NoProgress &&
                      pending_at(state, name) == Pending::Running;
  return stands || node.convicted == Conviction::Stalled ||
         witness_of(state, name).against(Standing::Silent);
}

Duration users_waited(const State& state, const NodeState& node) {
  Duration longest{0};
  if (state.level < kGateNoDeadEnd || !is_slowness(node.cause)) return longest;
  for (const std::string& member : lookers_from(node, kUsers.from)) {
    const ClassOpinion* said = said_by(node, member, kUsers);
    if (said == nullptr || !said->calls) continue;
    longest = std::max(longest, said->age + (state.now - node.opinions.at(member).at));
  }
  return longest;
}

}  // namespace fettle::core
