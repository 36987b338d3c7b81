#include "core/health/verdicts.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/health/agreement.h"
#include "core/health/agreement_hints.h"
#include "core/health/assignment.h"
#include "core/health/backlog.h"
#include "core/health/canaries.h"
#include "core/health/canary_hints.h"
#include "core/health/diagnoses.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/measurements.h"
#include "core/health/part_reports.h"
#include "core/health/planned_stops.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/health/votes.h"

namespace fettle::core {
namespace {

/// A playbook's condition can match a verdict's reason, so a stored log replays only with the words
/// of its level.
const char* by_vocabulary(const State& state, const char* before, const char* since_gate) {
  return state.level < kGateVocabulary ? before : since_gate;
}

/// `2 of 3 observers`, `reported by gpu1`.
std::string who_says(const State& state, const NodeState& node, std::size_t votes) {
  const Question& question = node.cause_of;
  const std::vector<std::string> voters = voters_on(node, question);
  const bool on_site = is_on_site(question.from);
  const std::string some = std::to_string(votes) + " of " + std::to_string(voters.size());
  const std::string reported_by = by_vocabulary(state, "witness: ", "reported by ");
  if (voters.size() == 1 && on_site) return reported_by + voters.front();
  for (const std::string& host : voters) {
    const ClassOpinion* said =
        question.from == From::Host ? said_by(node, host, question) : nullptr;
    if (said != nullptr && is_bad(said->grade)) return reported_by + host;
  }
  if (voters.size() == 1) return "seen from " + voters.front() + " only";
  return some + (on_site ? by_vocabulary(state, " witnesses", " observers") : " observers");
}

/// `connection refused at 10.0.0.11:8000 (2 of 3 observers)`.
std::string reason_of(const Applying& ap, const std::string& name, const NodeState& node,
                      const Answer& worst) {
  if (worst.verdict == Verdict::Healthy) return "";
  if (worst.verdict == Verdict::Unknown) {
    return is_unobserved(ap.state, node) ? "its host is lost, and no other member reaches it"
                                         : kNoViewYet;
  }
  const NodeSpec* spec = ap.node_spec(name);
  std::string text(in_plain_words(worst.cause, ap.state.level));
  if (is_convicted(node) && node.convicted == Conviction::Stalled) {
    if (worst.verdict == Verdict::Down && worst.cause == Outcome::NoProgress) {
      return "it hangs: users' requests get no response";
    }
    return std::string("stalled: users' requests ") +
           by_vocabulary(ap.state, "stand still", "make no progress") +
           " there; it hangs, or writes a long response";
  }
  if (is_convicted(node)) {
    return std::string("users' requests fail there") +
           (node.convicted == Conviction::Unavailable ? " with 503 or a 4xx" : "") +
           ", and its peers serve them";
  }
  const bool alone = ap.state.level >= kGateShortAlerts && ap.state.members.size() == 1;
  const std::string who = alone ? "" : " (" + who_says(ap.state, node, worst.votes) + ")";
  const ClassOpinion* differs = reported_difference(ap.state, name);
  if (worst.cause == Outcome::Differs && differs != nullptr) return differs->agreement.text + who;
  if (const std::string& fault = node.fault.text; !fault.empty()) {
    const bool names_models = ap.state.level >= kGateNoDeadEnd &&
                              worst.cause == Outcome::WrongModel &&
                              node.fault.remedy == Remedy::None;
    if (names_models) return text + ": " + fault + who;
    const bool follows = worst.verdict == Verdict::Down && node.cause_of.from != From::Host;
    return follows ? fault + "; now: " + text + who : fault + who;
  }
  if (spec != nullptr) text += " at " + to_string(spec->address);
  text += who;
  if (!node.proven) {
    constexpr std::size_t kClockAt = 11, kClockSize = 5;  // of `2026-01-01T11:07:00.000Z`
    const std::string since = to_string(node.watched_since).substr(kClockAt, kClockSize);
    const bool answers = standing_of(node) == Standing::Faulty;
    const bool plain = ap.state.level >= kGateShortAlerts;  // a playbook may match these words
    const char* faulty = plain ? "never healthy since " : "never well since ";
    return (answers ? faulty : "never answered since ") + since + " UTC: " + text;
  }
  if (is_stalled(node)) return "stalled: " + text + "; it hangs, or writes a long response";
  if (worst.verdict == Verdict::Down && is_slowness(worst.cause)) {
    const std::string proof = proof_of_hang(ap.state, *ap.service(node.service), name);
    if (!proof.empty()) return text + "; " + proof;
  }
  return node.busy ? "busy: " + text + ", but it answers requests" : text;
}

std::set<Question> questions_of(const State& state, const ServiceSpec& service,
                                const NodeState& node) {
  std::set<Question> questions;
  for (const ProbeSpec& probe : service.probes) {
    if (probe.affects != Affects::None) questions.insert(probe.question());
  }
  add_host_questions(state, node, questions);
  return questions;
}

bool is_listed(const ServiceSpec& service, const Question& question) {
  return std::ranges::any_of(service.probes, [&](const ProbeSpec& probe) {
    return probe.question() == question && probe.affects != Affects::None;
  });
}

/// Most of those who can tell could not look, or there is nobody to ask.
bool is_blind(const NodeState& node, const Question& question) {
  if (is_nobodys(node, question.from)) return true;
  const auto& lookers = lookers_from(node, question.from);
  const auto blind = std::ranges::count_if(lookers, [&](const std::string& member) {
    const ClassOpinion* said = said_by(node, member, question);
    return said != nullptr && said->blind;
  });
  return static_cast<std::size_t>(blind) > lookers.size() / 2;
}

/// A canary that is stopped has an incident of its own.
void watch_blindness(const State& state, const ServiceSpec& service, NodeState& node) {
  const bool blind =
      std::ranges::any_of(questions_of(state, service, node), [&](const Question& question) {
        if (!is_canary(question)) return is_blind(node, question);
        return !is_canary_stopped(state, service.name) &&
               (is_blind(node, question) || is_not_taken(state, service, node));
      });
  if (!blind) {
    node.blind_since = Time{};
  } else if (node.blind_since.ns == 0) {
    node.blind_since = state.now;
  }
}

/// All answers about a node together.
struct Whole {
  Answer worst{Verdict::Healthy};
  Question question;       // that it answers
  bool by_quorum = false;  // of now, not what is remembered of older looks
  bool awaits_canary = false;
  bool passed = false;  // all that is asked of it but in turn, by the looks of now
};

/// Nobody has an answer now, and none is needed: there is nothing to see, or too few could look. A
/// canary that failed must pass first; so must one that a node turns away after it was down.
bool is_left_out(const State& state, const ServiceSpec& service, const NodeState& node,
                 const Question& question) {
  const auto& lookers = lookers_from(node, question.from);
  if (lookers.empty() || question.from == From::Each) return false;
  const std::vector<std::string> voters = voters_on(node, question);
  if (voters.size() == lookers.size()) return false;
  const auto before = node.answers.find(question);
  const bool failed = before != node.answers.end() && is_bad(before->second.verdict);
  const bool well = !voters.empty() && std::ranges::all_of(voters, [&](const std::string& member) {
    const ClassOpinion* said = said_by(node, member, question);
    return said != nullptr && said->grade == Verdict::Healthy;
  });
  const bool blind = is_blind(node, question);
  const bool returns = is_canary(question) && !blind && node.verdict == Verdict::Down;
  if (!well && (returns || (failed && (is_canary(question) || blind)))) return false;
  return voters.empty() || voters.size() < quorum_of(state, service, node, question);
}

/// Nobody who can look there has a word: the only one is lost, or is back and has not looked yet.
/// That makes a healthy node no worse.
bool is_unheard(const NodeState& node, const Question& question) {
  const auto& lookers = lookers_from(node, question.from);
  if (lookers.empty()) return true;
  if (!is_on_site(question.from) || node.verdict != Verdict::Healthy) return false;
  return std::ranges::none_of(lookers, [&](const std::string& member) {
    return said_by(node, member, question) != nullptr;
  });
}

/// A good answer that is only remembered is of the process that has ended. So one observer whose
/// probes of the new process fail is enough to keep the node down.
Answer after_exit(const NodeState& node, const Question& question, const Answer& remembered) {
  const bool has_exited = node.verdict == Verdict::Down && node.cause == Outcome::Exited;
  if (!has_exited || question.from != From::Each || remembered.verdict != Verdict::Healthy)
    return remembered;
  const Answer by_one = count_votes(node, question, 1, false);
  return by_one.verdict == Verdict::Down ? by_one : remembered;
}

/// Keeps each answer. While the only one who can look is lost, a bad answer is remembered, and
/// another one says nothing.
Whole weigh_all(const State& state, const ServiceSpec& service, const std::string& name,
                NodeState& node, bool waits) {
  Whole whole;
  bool known = false;
  bool unknown = false;
  bool failed = false;
  bool gone = false;  // its port or its health path fails: a canary from before says nothing
  const std::set<Question> questions = questions_of(state, service, node);
  const bool host_reports = state.level >= kGateHostReports;
  for (const Question& question : {kProcess, kHardware}) {
    if (host_reports && !questions.contains(question)) node.answers.erase(question);
  }
  for (const Question& question : questions) {
    const bool canary = is_canary(question);
    const bool is_script =
        state.level >= kGateTriggers && question == Question{FaultClass::Quality, From::Host};
    if (is_nobodys(node, question.from) || is_left_out(state, service, node, question) ||
        ((canary || is_script) && gone)) {
      node.answers.erase(question);
      continue;
    }
    const std::size_t quorum = quorum_of(state, service, node, question);
    const auto calls_down = [&](const ProbeSpec& probe) {
      return probe.question() == question && probe.affects == Affects::Down;
    };
    const bool late_is_down = waits && !is_on_site(question.from) &&
                              (canary || std::ranges::any_of(service.probes, calls_down));
    Answer answer = count_votes(node, question, quorum, late_is_down);
    if (question == kHardware && answer.verdict != Verdict::Down &&
        awaits_lost_host(state, service, name)) {
      answer = {Verdict::Down, answer_to(node, question).cause};
    }
    if (question == kProcess && answer.verdict != Verdict::Down &&
        replaced_part(state, service.nodes.at(node.place)) != nullptr)
      answer = {Verdict::Down, Outcome::Exited, 1};
    if (state.level >= kGateNewProcess && answer.votes < quorum)
      answer = after_exit(node, question, answer);
    node.answers[question] = {answer.verdict, answer.cause};
    answer = weigh_warning(state, service, node, question, answer);
    const bool outweighed = responses_outweigh(state, name, question, answer);
    if (outweighed) answer = {Verdict::Healthy, Outcome::Pass, quorum};
    const bool by_quorum = answer.votes >= quorum;
    // That a process lives and its hardware is sound does not show that the node serves.
    const bool of_host = host_reports && question.from == From::Host;
    if (of_host && !is_bad(answer.verdict) && !is_listed(service, question)) continue;
    const bool passed = answer.verdict == Verdict::Healthy && by_quorum;
    gone = gone || (question.from == From::Each && answer.verdict == Verdict::Down);
    if (canary) {
      whole.awaits_canary = answer.verdict == Verdict::Unknown;
      node.canary_passed = node.canary_passed || (passed && !outweighed);
      if (!hangs_for_users(state, name)) answer = beside_others(state, service, name, answer);
      answer = weigh_difference(state, name, answer);
    }
    if (is_progress(question)) answer = weigh_ranks(state, service, name, answer);
    known = known || answer.verdict != Verdict::Unknown;
    if (is_unheard(node, question) && !is_bad(answer.verdict)) continue;
    whole.passed = whole.passed || passed;
    failed = failed || (!passed && question.from != From::Turn);
    unknown = unknown || answer.verdict == Verdict::Unknown;
    // Its host knows the cause, where others see only the effect.
    const bool newer = answer.verdict == whole.worst.verdict && by_quorum &&
                       (!whole.by_quorum || (of_host && is_bad(answer.verdict)));
    if (answer.verdict <= whole.worst.verdict && !newer) continue;
    whole.worst = answer;
    whole.question = question;
    whole.by_quorum = by_quorum;
  }
  whole.passed = whole.passed && !failed;
  if (whole.worst.verdict == Verdict::Healthy &&
      (unknown || !known || is_unobserved(state, node))) {
    whole.worst = {Verdict::Unknown};
  }
  return whole;
}

void record(Applying& ap, const std::string& name, NodeState& node, Verdict verdict,
            std::string reason) {
  const Verdict before = std::exchange(node.verdict, verdict);
  node.reason = std::move(reason);
  if (before == verdict) return;
  node.since = ap.state.wall;
  node.verdict_at = ap.state.now;
  node.verdict_index = ap.index;
  ap.happened({.kind = "verdict.changed",
               .service = node.service,
               .node = name,
               .incident = node.incident,
               .value = std::string(to_string(verdict)),
               .reason = node.reason.empty() ? "its probes pass" : node.reason,
               .measurement = verdict_measurement(ap.state, name)});
}

/// `starting after a pause; now: connection refused`.
std::string planned_reason(const NodeState& node, Verdict verdict, std::uint32_t level) {
  const bool effect =
      node.planned_stop.starting && is_bad(verdict) && node.cause != Outcome::Exited;
  return planned_stop_in_words(node) +
         (effect ? "; now: " + std::string(in_plain_words(node.cause, level)) : "") +
         failing_script_in_words(node, level);
}

/// Gives the node its verdict. `keeps_reason`: nobody has anything newer to say of it.
void conclude(Applying& ap, const ServiceSpec& service, const std::string& name, const Whole& whole,
              bool keeps_reason) {
  NodeState& node = ap.state.nodes.at(name);
  const Verdict verdict = whole.worst.verdict;
  // A fault that follows a planned stop begins now.
  const bool was_planned = is_planned_stop(node);
  const Verdict before = was_planned ? Verdict::Unknown : node.verdict;
  const std::uint64_t life = node.start.life;
  const bool had_fault = needs_diagnosis(ap.state, node);
  follow_start(ap, service, name, verdict);
  update_planned_stop(ap, service, name, verdict, whole.passed, life != node.start.life);
  if (is_planned_stop(node)) {
    ap.watches_changed = ap.watches_changed || had_fault;
    return record(ap, name, node, verdict, planned_reason(node, verdict, ap.state.level));
  }
  record(ap, name, node, verdict,
         keeps_reason && !was_planned ? node.reason : reason_of(ap, name, node, whole.worst));
  ap.watches_changed = ap.watches_changed || needs_diagnosis(ap.state, node) != had_fault;
  if (before != verdict) verdict_changed(ap, name, before);
}

}  // namespace

bool is_stale(const State& state, const NodeState& node) {
  const ServiceSpec* service = find_service(state.spec, node.service);
  if (service == nullptr || node.verdict == Verdict::Unknown || is_convicted(node)) return false;
  const bool bad = is_bad(node.verdict);
  const std::set<Question> questions = questions_of(state, *service, node);
  if (bad && !questions.contains(node.cause_of)) return true;  // nobody asks that any more
  return std::ranges::any_of(questions, [&](const Question& question) {
    const bool decides = bad && question == node.cause_of;
    const auto& lookers = lookers_from(node, question.from);
    const bool optional = state.level >= kGateHostReports && question.from == From::Host;
    if (!decides && (bad || optional || lookers.empty())) return false;
    const auto [verdict, cause] = answer_to(node, question);
    const std::string& name = service->nodes.at(node.place).name;
    if (!bad && responses_outweigh(state, name, question, {verdict, cause})) return false;
    const auto views = std::ranges::count_if(lookers, [&](const std::string& member) {
      return said_by(node, member, question) != nullptr;
    });
    return static_cast<std::size_t>(views) < quorum_of(state, *service, node, question);
  });
}

bool is_unobserved(const State& state, const NodeState& node) {
  return state.level >= kGateWhatIsLeft && node.observers.empty() && !state.lost.empty();
}

bool is_starting(const State& state, const NodeState& node) { return node.start_until > state.now; }

namespace {

void date_unfitness(const State& state, NodeState& node) {
  if (state.level < kGateNoDeadEnd) return;
  if (!is_unfit(node)) node.unfit_since = Time{};
  if (!is_unfit(node) || node.unfit_since.ns != 0) return;
  std::int64_t age_ms = 0;
  for (const Vote& vote : votes_of(state, node)) {
    if (vote.opinion == Verdict::Down) age_ms = std::max(age_ms, vote.age_ms);
  }
  node.unfit_since = std::max(state.now - std::chrono::milliseconds(age_ms), Time{1});
}

Answer answer_of(Conviction conviction) {
  return conviction == Conviction::Stalled ? Answer{Verdict::Degraded, Outcome::NoProgress, 1}
                                           : Answer{Verdict::Down, Outcome::BadStatus, 1};
}

/// Waiting requests have confirmed a probe's first timeout, and that probe has not passed since.
/// So the node has not recovered, even if the gateway has moved those requests to a peer.
bool still_times_out(const State& state, const ServiceSpec& service, const NodeState& node) {
  if (state.level < kGateLateProbes || !is_bad(node.verdict) || node.cause != Outcome::Timeout)
    return false;
  const std::size_t quorum = quorum_of(state, service, node, node.cause_of);
  return count_votes(node, node.cause_of, quorum, true).verdict == Verdict::Down;
}

void weigh_node(Applying& ap, const ServiceSpec& service, const std::string& name) {
  NodeState& node = ap.state.nodes.at(name);
  ap.news.nodes.insert(name);
  const bool asked = has_canary(service);
  const CanaryHints hints = asked ? hints_for(ap.state, name) : CanaryHints{};
  const bool start_reports = needs_start_reports(node);
  const bool was_stalled = is_stalled(node);
  const bool was_down = node.verdict == Verdict::Down;
  follow_backlog(ap.state, node);
  Witness witness = witness_of(ap.state, name);
  watch_silence(ap.state, service, node, witness.queue_moves);
  witness.answers = witness.answers && !node.mute;
  Whole whole = weigh_all(ap.state, service, name, node, witness.waits && !witness.answers);
  follow_wrong_result(ap.state, service, node);
  watch_blindness(ap.state, service, node);
  Answer& worst = whole.worst;
  node.convicted = conviction_of(ap.state, service, name);
  // What fewer than a quorum see only keeps up a fault that probes have found. Without one, it
  // neither hides a conviction nor takes the node down. A stall counts only for its own probe.
  const bool same_stall =
      was_stalled && (ap.state.level < kGateNoHarm || whole.question == node.cause_of);
  const bool found_by_probes = (was_down || same_stall) && node.cause_of != kUsers;
  const bool needs_quorum =
      ap.state.level >= kGateNoDeadEnd && !whole.by_quorum && !found_by_probes;
  if (node.convicted != Conviction::None && (worst.verdict != Verdict::Down || needs_quorum)) {
    whole = {.worst = answer_of(node.convicted), .question = kUsers, .by_quorum = true};
  }
  const auto by_part =
      update_part_fault(ap.state, service.nodes.at(node.place), worst.verdict, worst.cause);
  const bool new_fault =
      by_part ? *by_part : update_fault(ap.state, node, whole.question, worst.verdict);
  // A node that was down is well once its canary has passed, too.
  // A healthy one stays so: observers forget its canaries while load delays its health path.
  const bool stays =
      is_bad(node.verdict) || (ap.state.level >= kGateFindings && node.canary_passed &&
                               node.verdict == Verdict::Healthy && (whole.passed || node.busy));
  const bool awaits_probe = worst.verdict == Verdict::Healthy && !witness.answers &&
                            still_times_out(ap.state, service, node);
  if (awaits_probe || (worst.verdict == Verdict::Unknown && whole.awaits_canary && stays)) {
    weigh_waiting(ap.state, service, name, whole.question, worst);
    worst = {node.verdict, node.cause};
    conclude(ap, service, name, whole, true);
    date_unfitness(ap.state, node);
    if (was_stalled) ap.count_again(name);
    return take_turns(ap, service, name);
  }
  const bool now_differs = is_wrong_after_start(ap.state, worst.cause) && node.cause != worst.cause;
  if (is_bad(worst.verdict)) {
    node.cause = worst.cause;
    node.cause_of = whole.question;
  }
  // Before its first verdict, a remembered answer is of the present spec too. One is needed if an
  // observer starts anew between two probes, as a node's host does when it begins to report.
  const bool first = ap.state.level >= kGateHostReports && node.verdict_index == Index{};
  node.proven = node.proven || whole.passed || (first && worst.verdict == Verdict::Healthy);
  const bool late = worst.verdict == Verdict::Down && worst.cause == Outcome::Timeout;
  // Without a quorum's view of now it stays what it was: absence makes nothing worse.
  if (whole.by_quorum) node.busy = witness.answers;
  node.busy = node.busy && late;
  if (node.busy) worst.verdict = Verdict::Degraded;
  if (!whole.by_quorum && node.verdict != Verdict::Unknown) {
    const Verdict before = is_stalled(node) && !needs_quorum ? Verdict::Down : node.verdict;
    worst.verdict = std::min(worst.verdict, before);
  }
  // The probes notice a new process one after another. A closed port is no recovery.
  if (ap.state.level >= kGateOneStory && was_down && worst.verdict == Verdict::Degraded &&
      is_death(worst.cause) && is_being_restarted(ap.state, name))
    worst.verdict = Verdict::Down;
  worst = weigh_waiting(ap.state, service, name, whole.question, worst);
  if (is_stalled(node) != was_stalled) ap.count_again(name);
  const bool nobody_left =
      is_bad(worst.verdict) && worst.verdict == node.verdict && worst.votes == 0;
  const bool same_verdict = node.verdict == worst.verdict;
  conclude(ap, service, name, whole, nobody_left);
  date_unfitness(ap.state, node);
  const bool new_remedy = new_fault && node.fault.remedy != Remedy::None;
  if (same_verdict && (new_remedy || now_differs)) fault_changed(ap, name);
  count_canary_death(ap, service, name);
  if (asked && hints_for(ap.state, name) != hints) ap.watches_changed = true;
  if (!asked && needs_start_reports(node) != start_reports) ap.watches_changed = true;
  if (was_down != (node.verdict == Verdict::Down) && compares_results(ap.state, service)) {
    ap.watches_changed = true;
  }
  take_turns(ap, service, name);
}

}  // namespace

void update_verdict(Applying& ap, const std::string& name) {
  const auto found = ap.state.nodes.find(name);
  if (found == ap.state.nodes.end()) return;
  const ServiceSpec* service = ap.service(found->second.service);
  if (service == nullptr) return;
  const bool tells_of_others = stand_canary(ap, *service, name);
  weigh_node(ap, *service, name);
  if (!tells_of_others) return;
  for (const NodeSpec& other : service->nodes) {
    const auto node = ap.state.nodes.find(other.name);
    if (other.name == name || node == ap.state.nodes.end()) continue;
    const CanaryStand::How how = node->second.canary.how;
    const bool suspected = how == CanaryStand::How::Fails || how == CanaryStand::How::Silent;
    if (suspected) weigh_node(ap, *service, other.name);
  }
}

command::ReportOpinions news_of(const State& state, const command::ReportOpinions& report) {
  command::ReportOpinions news{report.observer, report.incarnation, {}};
  for (const Opinion& opinion : report.opinions) {
    const auto node = state.nodes.find(opinion.node);
    if (node == state.nodes.end()) continue;
    if (!looks_at(node->second, report.observer)) continue;
    const auto revision = watch_revision_of(state, opinion.node, report.observer);
    if (revision != opinion.watch_revision) continue;
    const auto held = node->second.opinions.find(report.observer);
    if (held != node->second.opinions.end() && held->second.incarnation == report.incarnation &&
        held->second.sequence >= opinion.sequence) {
      continue;
    }
    news.opinions.push_back(opinion);
  }
  return news;
}

void take_opinions(Applying& ap, const command::ReportOpinions& report) {
  const auto member = ap.state.members.find(report.observer);
  if (member == ap.state.members.end()) return;
  if (member->second.incarnation != report.incarnation) return;
  std::vector<std::string> changed;
  std::set<std::string> new_results;  // services
  for (const Opinion& opinion : report.opinions) {
    const auto found = ap.state.nodes.find(opinion.node);
    if (found == ap.state.nodes.end()) continue;
    NodeState& node = found->second;
    const auto revision = watch_revision_of(ap.state, opinion.node, report.observer);
    if (revision != opinion.watch_revision) continue;
    if (!looks_at(node, report.observer)) continue;
    const bool had_work = has_waiting_work(node);
    const auto users = users_at(ap.state, node);
    const NodeSpec& spec = *spec_of(ap.state, opinion.node);
    const PartsWatch parts = parts_watch(ap.state, spec, spec.host);
    HeldOpinion& held = node.opinions[report.observer];
    if (held.incarnation == report.incarnation && held.sequence >= opinion.sequence) continue;
    if (take_agreement(ap, report.observer, opinion)) new_results.insert(node.service);
    held = {report.incarnation, opinion.sequence, opinion.classes, ap.state.now, ap.state.wall};
    if (ap.state.level >= kGateCauses) held.diagnosis = opinion.diagnosis;
    if (ap.state.level >= kGateTriggers) held.firings = opinion.firings;
    if (ap.state.level >= kGateTrueReports)
      held.waited = std::clamp<Duration>(opinion.waited, Duration{0}, std::chrono::days(1));
    for (const ClassOpinion& c : opinion.classes) {
      if (c.ends_start) node.start_until = Time{};
    }
    if (ap.state.level >= kGateHostReports && has_waiting_work(node) != had_work) {
      ap.watches_changed = true;
    }
    if (users_at(ap.state, node) != users || parts_watch(ap.state, spec, spec.host) != parts)
      ap.watches_changed = true;
    ap.touched.insert(node.service);
    changed.push_back(opinion.node);
  }
  for (const std::string& service : new_results) vet_baselines(ap, service);
  // To weigh one node may mean to weigh its peers, of which the same report tells something new.
  for (const std::string& node : changed) {
    update_verdict(ap, node);
    update_diagnosis(ap, node);
    follow_head(ap, node);
  }
}

std::vector<Vote> votes_of(const State& state, const NodeState& node) {
  std::vector<Vote> votes;
  for (const std::string& observer : lookers_from(node, node.cause_of.from)) {
    Vote vote{.observer = observer};
    const auto held = node.opinions.find(observer);
    if (held != node.opinions.end()) {
      if (const ClassOpinion* c = find_answer(held->second, node.cause_of); c != nullptr) {
        const bool silent = c->late && node.verdict == Verdict::Down;
        vote.opinion = silent ? Verdict::Down : c->grade;
        vote.outcome = silent ? Outcome::Timeout : c->outcome;
        const Duration age = (silent ? Duration{0} : c->age) + (state.now - held->second.at);
        vote.age_ms = std::chrono::duration_cast<std::chrono::milliseconds>(age).count();
      }
    }
    votes.push_back(std::move(vote));
  }
  return votes;
}

}  // namespace fettle::core
