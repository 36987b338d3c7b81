#include "gateway/rules/replay.h"

#include <algorithm>

namespace fettle::gateway {
namespace {

/// A new process has other caches, and another load.
Duration tolerance_of(Duration lead) {
  return std::chrono::seconds(1) + (std::chrono::abs(lead) / 2);
}

enum class Evidence : std::uint8_t { CameLater, HadTokens, HadNoToken, SameLead };

bool has_same_lead(const Attempt& attempt, const Fault& fault) {
  const Duration earlier = attempt.earlier_lead.value();
  return std::chrono::abs(fault.onset - attempt.began - earlier) <= tolerance_of(earlier);
}

Evidence evidence_against(const Attempt& attempt, const Fault& fault) {
  if (attempt.began > fault.found) return Evidence::CameLater;
  if (attempt.has_moved()) return Evidence::HadTokens;
  return has_same_lead(attempt, fault) ? Evidence::SameLead : Evidence::HadNoToken;
}

/// `likeliest` may have had tokens too, unseen, and its lead speaks no more against it than that of
/// one of `streams`, which had tokens. A repeat gets this benefit only once.
bool may_be_beside_fatal_stream(const Attempt& likeliest,
                                const std::vector<const Attempt*>& streams, const Fault& fault) {
  if (likeliest.has_events || likeliest.was_one_of_several) return false;
  return std::ranges::any_of(streams, [&](const Attempt* stream) {
    return stream != &likeliest &&
           (has_same_lead(*stream, fault) || !has_same_lead(likeliest, fault));
  });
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
                   const std::shared_ptr<const Fault>& fault, bool has_peers) {
  std::map<Evidence, std::vector<const Attempt*>> ranked;
  for (const Attempt* one : replays) ranked[evidence_against(*one, *fault)].push_back(one);
  const auto& [evidence, likeliest] = *ranked.rbegin();
  const bool are_equal = std::ranges::all_of(likeliest, [&](const Attempt* one) {
    return one->body_hash == likeliest.front()->body_hash;
  });
  const bool is_certain =
      has_peers || (are_equal && !may_be_beside_fatal_stream(*likeliest.front(),
                                                             ranked[Evidence::HadTokens], *fault));
  const Part among_peers = evidence == Evidence::SameLead ? Part::OneOfSeveral : Part::Alone;
  judged_ = fault;
  parts_.clear();
  for (const Attempt* one : replays) parts_[one->id] = has_peers ? among_peers : Part::Bystander;
  for (const Attempt* one : likeliest)
    parts_[one->id] = is_certain ? Part::Alone : Part::OneOfSeveral;
}

}  // namespace fettle::gateway
