#include "gateway/rules/replay.h"

#include <algorithm>

namespace fettle::gateway {
namespace {

/// A new process has other caches, and another load.
Duration tolerance_of(Duration lead) {
  return std::chrono::seconds(1) + (std::chrono::abs(lead) / 2);
}

enum class Evidence : std::uint8_t { CameLater, HadTokens, HadNoToken, SameLead };

Evidence evidence_against(const Attempt& attempt, const Fault& fault) {
  if (attempt.began > fault.found) return Evidence::CameLater;
  if (attempt.has_moved()) return Evidence::HadTokens;
  const Duration earlier = attempt.earlier_lead.value();
  const bool is_same =
      std::chrono::abs(fault.onset - attempt.began - earlier) <= tolerance_of(earlier);
  return is_same ? Evidence::SameLead : Evidence::HadNoToken;
}

}  // namespace

bool Replay::has_suspect(const Server& server) {
  return server.is_doubted() || std::ranges::any_of(server.running, [](const auto& one) {
           return one.second->earlier_lead && !one.second->has_moved();
         });
}

bool Replay::has_turn(const Server& server, Time now) {
  if (process_.lock() != server.cache) {
    process_ = server.cache;
    opened_ = now;
    turn_of_ = 0;
  }
  if (now - opened_ >= kLineWithin) return true;
  if (turn_of_ == 0) {
    return server.inferences_begun == server.inferences_ended || now - opened_ >= kOthersFirstFor;
  }
  const auto before = server.running.find(turn_of_);
  // A broken attempt has left already, and the check that shows a crash may still run.
  if (before == server.running.end()) return !server.is_doubted();
  return before->second->has_moved() || now > turn_until_;
}

void Replay::begin_turn(const Attempt& attempt, Duration lead) {
  turn_of_ = attempt.id;
  turn_until_ = attempt.began + lead + tolerance_of(lead);
}

bool Replay::has_judged(const Attempt& attempt, const Fault& fault) const {
  // Until a check confirms a crash, each error of the dying engine can bring a new fault.
  const auto judged = judged_.lock();
  return judged && (judged.get() == &fault || judged->is == Fault::Is::Death) &&
         parts_.contains(attempt.id);
}

void Replay::judge(const std::vector<const Attempt*>& replays,
                   const std::shared_ptr<const Fault>& fault) {
  std::map<Evidence, std::vector<const Attempt*>> ranked;
  judged_ = fault;
  parts_.clear();
  for (const Attempt* one : replays) {
    ranked[evidence_against(*one, *fault)].push_back(one);
    parts_[one->id] = Part::Bystander;
  }
  const std::vector<const Attempt*>& likeliest = ranked.rbegin()->second;
  const bool are_equal = std::ranges::all_of(likeliest, [&](const Attempt* one) {
    return one->body_hash == likeliest.front()->body_hash;
  });
  for (const Attempt* one : likeliest)
    parts_[one->id] = are_equal ? Part::Alone : Part::OneOfSeveral;
}

}  // namespace fettle::gateway
