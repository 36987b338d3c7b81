#include "core/health/votes.h"

#include <algorithm>
#include <map>

#include "core/health/assignment.h"
#include "core/health/liveness.h"

namespace fettle::core {
namespace {

/// The most frequent outcome among those that hold the grade; ties go to the smaller one.
Outcome common_outcome(const std::map<Outcome, std::size_t>& outcomes) {
  Outcome best = Outcome::Pass;
  std::size_t most = 0;
  for (const auto& [outcome, count] : outcomes) {
    if (count > most) {
      best = outcome;
      most = count;
    }
  }
  return best;
}

/// It has nothing to say: there is nothing to see for it, or it can't look any more. A bad word
/// stands until somebody could look again; a good one from before holds nothing back.
bool has_no_vote(const NodeState& node, const std::string& member, const Question& question) {
  const ClassOpinion* said = said_by(node, member, question);
  if (said == nullptr || is_bad(said->grade)) return false;
  const bool blind = said->blind && question.from != From::Each;
  const bool nothing = said->grade == Verdict::Unknown && said->outcome == Outcome::Nothing;
  return blind || nothing;
}

}  // namespace

const ClassOpinion* find_answer(const HeldOpinion& held, const Question& question) {
  const auto found = std::ranges::find(held.classes, question, &ClassOpinion::question);
  return found == held.classes.end() ? nullptr : &*found;
}

const ClassOpinion* said_by(const NodeState& node, const std::string& member,
                            const Question& question) {
  const auto held = node.opinions.find(member);
  return held == node.opinions.end() ? nullptr : find_answer(held->second, question);
}

std::vector<std::string> voters_on(const NodeState& node, const Question& question) {
  std::vector<std::string> voters = lookers_from(node, question.from);
  std::erase_if(voters, [&](const auto& member) { return has_no_vote(node, member, question); });
  return voters;
}

std::size_t quorum_of(const State& state, const ServiceSpec& service, const NodeState& node,
                      const Question& question) {
  if (question.from == From::Host) return 1;
  const bool only_live = state.level >= kGateWhatIsLeft;
  const bool lone = is_on_site(question.from) ||
                    (only_live ? live_count(state) : state.members.size()) == 1 ||
                    service.observers == 1 || service.nodes.at(node.place).follows_container;
  const std::size_t majority = voters_on(node, question).size() / 2 + 1;
  return lone ? majority : std::max<std::size_t>(majority, 2);
}

std::size_t count_finding(const NodeState& node, const Question& question, bool Findings::* which) {
  return static_cast<std::size_t>(
      std::ranges::count_if(lookers_from(node, question.from), [&](const std::string& member) {
        const ClassOpinion* said = said_by(node, member, question);
        return said != nullptr && said->findings.*which;
      }));
}

bool quorum_finds(const State& state, const ServiceSpec& service, const NodeState& node,
                  const Question& question, bool Findings::* which) {
  const std::size_t found = state.level < kGateFindings ? 0 : count_finding(node, question, which);
  return found > 0 && found >= quorum_of(state, service, node, question);
}

Answer count_votes(const NodeState& node, const Question& question, std::size_t quorum,
                   bool waits) {
  std::size_t down = 0;
  std::size_t bad = 0;
  std::size_t healthy = 0;
  std::map<Outcome, std::size_t> down_outcomes;
  std::map<Outcome, std::size_t> bad_outcomes;
  const std::vector<std::string> voters = voters_on(node, question);
  for (const std::string& member : voters) {
    const ClassOpinion* opinion = said_by(node, member, question);
    if (opinion == nullptr) continue;
    // One probe's warning sign is no news of a fault that another one cannot see now.
    const bool partial =
        question.from == From::Host && opinion->blind && opinion->grade == Verdict::Degraded;
    if (partial && answer_to(node, question).verdict == Verdict::Down) continue;
    const bool silent = opinion->late && waits;
    const Verdict grade = silent ? Verdict::Down : opinion->grade;
    const Outcome outcome = silent ? Outcome::Timeout : opinion->outcome;
    if (grade == Verdict::Healthy) ++healthy;
    if (grade == Verdict::Down) {
      ++down;
      ++down_outcomes[outcome];
    }
    if (is_bad(grade)) {
      ++bad;
      ++bad_outcomes[outcome];
    }
  }
  const auto before = node.answers.find(question);
  Answer view;
  if (before != node.answers.end()) view = {before->second.verdict, before->second.cause};
  // Each host of a node sees only its own part, so one of them cannot end another's fault.
  if (question.from == From::Host && is_bad(view.verdict) && healthy < voters.size()) healthy = 0;
  if (down >= quorum) {
    view = {Verdict::Down, common_outcome(down_outcomes), down};
  } else if (bad >= quorum) {
    view = {Verdict::Degraded, common_outcome(bad_outcomes), bad};
  } else if (healthy >= quorum) {
    view = {Verdict::Healthy, Outcome::Pass, healthy};
  } else if (is_bad(view.verdict)) {
    view.votes = bad;
  }
  return view;
}

HeldAnswer answer_to(const NodeState& node, const Question& question) {
  const auto held = node.answers.find(question);
  return held == node.answers.end() ? HeldAnswer{} : held->second;
}

}  // namespace fettle::core
