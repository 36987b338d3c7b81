#include "tests/sim/noise/old/evidence.h"

#include <algorithm>
#include <cmath>
#include <utility>
#include <vector>

namespace fettle::core::old {
namespace {

/// Requests that failed at the server, or had to be repeated.
std::uint64_t failures(const ServerCounts& c) {
  return c.not_connected + c.not_answered + c.repeated + c.moved + c.broken_off;
}

/// Somebody set the counters back.
bool fell(const ServerCounts& before, const ServerCounts& now) {
  return now.answers < before.answers || now.refusals < before.refusals ||
         now.given_up < before.given_up || failures(now) < failures(before);
}

}  // namespace

void EvidenceJudge::watch(const std::map<std::string, std::string>& servers) {
  std::map<std::string, Node> kept;
  for (const auto& [name, server] : servers) {
    const auto old = nodes_.find(name);
    const bool same = old != nodes_.end() && old->second.server == server;
    kept.emplace(name,
                 same ? std::move(old->second) : Node{.server = server, .not_peers = all_gave_});
  }
  nodes_ = std::move(kept);
  by_server_.clear();
  for (const auto& [name, node] : nodes_) by_server_.emplace(node.server, name);
}

/// True: the suspicion is new, or it is another one now: what died after it was slow begins anew.
bool EvidenceJudge::suspect(Node& node, Outcome outcome, Time at) {
  const bool refuses = is_death(outcome);
  if (!suspects()) forget_requests();  // those of an earlier suspicion went on until now
  if (!node.suspicion) forget_gone(node);
  if (node.suspicion && (node.suspicion->refuses || !refuses)) return false;
  Suspicion fresh{.since = at, .refuses = refuses};
  if (node.suspicion) {
    fresh.probes = std::move(node.suspicion->probes);
    fresh.verdict = node.suspicion->verdict;
  }
  node.suspicion = std::move(fresh);
  node.pause_since.reset();  // the suspicion is no pause between two answers
  return true;
}

bool EvidenceJudge::probed(const std::string& name, const std::string& probe, Outcome outcome,
                           Time at) {
  const auto found = nodes_.find(name);
  if (found == nodes_.end() || outcome == Outcome::CannotProbe) return false;
  Node& node = found->second;
  if (outcome == Outcome::Pass || outcome == Outcome::Nothing) {
    if (!node.suspicion) return false;
    node.suspicion->probes.erase(probe);
    end_if_over(node);
    return false;
  }
  const bool begins = suspect(node, outcome, at);
  node.suspicion->probes[probe] = at;
  return begins;
}

void EvidenceJudge::end_if_over(Node& node) {
  if (node.suspicion->probes.empty() && !node.suspicion->verdict) node.suspicion.reset();
}

void EvidenceJudge::judged(const std::map<std::string, Outcome>& bad, Time at) {
  for (auto& [name, node] : nodes_) {
    const auto verdict = bad.find(name);
    if (verdict != bad.end()) {
      suspect(node, verdict->second, at);
      node.suspicion->verdict = verdict->second;
    } else if (node.suspicion) {
      node.suspicion->verdict.reset();
      end_if_over(node);
    }
  }
}

bool EvidenceJudge::suspects() const {
  return std::ranges::any_of(nodes_,
                             [](const auto& node) { return node.second.suspicion.has_value(); });
}

bool EvidenceJudge::needs_requests() const {
  return std::ranges::any_of(nodes_, [](const auto& entry) {
    const auto& suspicion = entry.second.suspicion;
    if (!suspicion) return false;
    const bool clear = suspicion->refuses && suspicion->failed;
    return !suspicion->looked || (entry.second.has_requests && !clear);
  });
}

void EvidenceJudge::ended(const std::string& server, const EndedRequest& request, Time at) {
  Node* node = node_at(server);
  if (node == nullptr || !request.speaks || request.ending != Ending::Whole) return;
  count_answers(*node, 1, at);
  if (node->suspicion) return answered(*node, at - request.took >= node->suspicion->since, at);
  const Duration unseen = at - looked_;
  learn_rhythm(*node, at, unseen > kUnseen ? unseen : Duration{0});
}

std::optional<Time> EvidenceJudge::last_response(const std::string& name) const {
  const auto node = nodes_.find(name);
  return node == nodes_.end() ? std::nullopt : node->second.gave;
}

bool EvidenceJudge::has_backup(const DirectorLook& look) const {
  return std::ranges::any_of(look.servers, [&](const auto& server) {
    const auto& [name, at] = server;
    return at.view.backup && at.view.sends && !at.check_fails && !by_server_.contains(name);
  });
}

std::map<std::string, ServerView> EvidenceJudge::take(const DirectorLook& look, Time at,
                                                      bool logged) {
  if (look.process != process_) begin_process(look.process);
  unseen_ = at - std::exchange(looked_, at);
  logged_ = logged;
  forget_old_failures(at);
  if (unseen_ > kUnseen) prolong_signs(unseen_, at);
  for (auto& [name, node] : nodes_) {
    const auto server = look.servers.find(node.server);
    if (server != look.servers.end()) take_counts(node, server->second, at);
  }
  wait_for_requests(at);
  if (look.requests && suspects()) take_requests(*look.requests, at);
  std::map<std::string, ServerView> views;
  for (auto& [name, node] : nodes_) {
    const auto server = look.servers.find(node.server);
    if (server == look.servers.end()) continue;
    ServerView view = server->second.view;
    view.idle = view.admin != ServerAdmin::Ready && server->second.running == 0 && !look.older_runs;
    if (node.suspicion) {
      const bool answers = node.gave && at - *node.gave <= kLately;
      if (answers && !node.suspicion->refuses) node.late = at;
      view.evidence = evidence_of(node, at);
    }
    views.emplace(name, std::move(view));
  }
  return views;
}

Evidence EvidenceJudge::evidence_of(const Node& node, Time at) const {
  const Suspicion& suspicion = *node.suspicion;
  if (speaks_still(node, suspicion.answered, at)) return Evidence::Answers;
  const bool clear = suspicion.refuses && suspicion.failed;
  if (!clear && speaks_still(node, suspicion.moved, at)) return Evidence::Answers;
  if (suspicion.failed) return Evidence::Fails;
  if (is_as_its_peers(node, at) || pauses(node, at)) return Evidence::Answers;
  return suspicion.waited ? Evidence::Waits : Evidence::None;
}

void EvidenceJudge::forget_old_failures(Time at) {
  for (auto& [name, node] : nodes_) {
    if (!node.suspicion) continue;
    std::erase_if(node.suspicion->probes,
                  [&](const auto& probe) { return at - probe.second > kOver; });
    end_if_over(node);
  }
}

/// Nobody looked for so long, perhaps because this host stood still: that was no silence of a node.
void EvidenceJudge::prolong_signs(Duration unseen, Time at) {
  if (any_answered_) any_answered_ = std::min(at, *any_answered_ + unseen);
  for (auto& [name, node] : nodes_) {
    if (!node.suspicion) continue;
    for (std::optional<Time>* sign : {&node.suspicion->answered, &node.suspicion->moved}) {
      if (*sign) **sign = std::min(at, **sign + unseen);
    }
  }
}

void EvidenceJudge::begin_process(const std::string& process) {
  process_ = process;
  forget_requests();
  for (auto& [name, node] : nodes_) node.counts.reset();
}

void EvidenceJudge::forget_gone(Node& node) {
  node.slow = node.quick = {};
  node.gone_began_since = true;
}

void EvidenceJudge::forget_requests() {
  requests_.clear();
  requests_at_ = {};
  whole_at_.reset();
  for (auto& [name, node] : nodes_) forget_gone(node);
}

void EvidenceJudge::take_counts(Node& node, const ServerLook& look, Time at) {
  ServerCounts before = node.counts.value_or(look.counts);
  if (fell(before, look.counts)) before = look.counts;
  node.counts = look.counts;
  node.sends = look.view.sends;
  const bool had_requests =
      std::exchange(node.has_requests, look.running > 0 || look.counts != before);
  if (!had_requests) node.busy_since = at;
  if (node.suspicion) {
    Suspicion& suspicion = *node.suspicion;
    suspicion.looked = true;
    suspicion.asked = suspicion.asked && node.has_requests;
    if (look.check_fails || failures(look.counts) > failures(before)) suspicion.failed = true;
    if (!logged_) count_gone(node, before, at);
    return;
  }
  const std::uint64_t answers = look.counts.answers - before.answers;
  if (answers > 0) others_answered_ = at;
  if (answers > 0 && !logged_) {
    count_answers(node, answers, at);
    learn_rhythm(node, at, unseen_);  // when in that time it answered is not known
  }
  if (!node.has_requests) {
    node.pause_since.reset();
  } else if (!node.pause_since) {
    node.pause_since = at;
  }
}

/// Were requests answered that looks no longer had? A full server refuses at once, which says
/// nothing of those that had waited.
void EvidenceJudge::count_gone(Node& node, const ServerCounts& before, Time at) {
  const ServerCounts& now = *node.counts;
  const std::uint64_t failed = failures(now) - failures(before) + now.given_up - before.given_up;
  const std::uint64_t refused = now.refusals - before.refusals;
  const std::uint64_t answers = node.slow.follow(failed) + node.quick.follow(failed + refused);
  if (answers == 0) return;
  count_answers(node, answers, at);
  answered(node, std::exchange(node.gone_began_since, true), at);
}

std::uint64_t EvidenceJudge::Balance::follow(std::uint64_t failed) {
  now += static_cast<std::int64_t>(std::exchange(gone, 0)) - static_cast<std::int64_t>(failed);
  const std::int64_t highest = std::max({*std::ranges::max_element(lately), since, before});
  if (lately.size() == kLately) lately.pop_front();
  lately.push_back(now);
  since = std::max(since, now);
  return static_cast<std::uint64_t>(std::max<std::int64_t>(now - highest, 0));
}

void EvidenceJudge::answered(Node& node, bool began_since, Time at) {
  Suspicion& suspicion = *node.suspicion;
  const Time last = std::max(suspicion.answered.value_or(suspicion.since),
                             suspicion.moved.value_or(suspicion.since));
  if (suspicion.asked) node.rhythm.follow(at - last, at);
  (began_since ? suspicion.answered : suspicion.moved) = at;
  suspicion.waited = false;
  any_answered_ = node.gave = at;
  node.not_peers = all_gave_;
  if (began_since) suspicion.failed = false;
}

void EvidenceJudge::Rhythm::follow(Duration next, Time now) {
  const double halves = double((now - std::exchange(at, now)).count()) / double(kHalves.count());
  const Duration before{static_cast<std::int64_t>(double(pause.count()) * std::exp2(-halves))};
  pause = std::max(std::min<Duration>(next, kRhythmMax), before);
  heard = std::min(heard + 1, kKnown);
}

Duration EvidenceJudge::Rhythm::patience() const {
  return std::clamp<Duration>(pause * kPauses, kPauseMin, kSilence);
}

Duration EvidenceJudge::Rhythm::waits() const {
  return heard < kKnown ? kRhythmMax : std::min<Duration>(pause * kWaitsFactor, kRhythmMax);
}

/// `unseen`: so long of the pause nobody looked.
void EvidenceJudge::learn_rhythm(Node& node, Time at, Duration unseen) {
  if (node.pause_since) node.rhythm.follow(at - *node.pause_since - unseen, at);
  node.pause_since = node.gave = at;
  node.not_peers = all_gave_;
}

void EvidenceJudge::count_answers(Node& by, std::uint64_t answers, Time at) {
  if (any_answered_) rhythm_.follow(at - *any_answered_, at);
  any_answered_ = at;
  all_gave_ += answers;
  by.not_peers += answers;
}

/// An answer that nobody asked for is not missed.
void EvidenceJudge::wait_for_requests(Time at) {
  const bool asked =
      std::ranges::any_of(nodes_, [](const auto& entry) { return entry.second.has_requests; });
  if (!asked && any_answered_) any_answered_ = at;
}

/// Load explains its silence: most peers are late too, or those that answer had requests all the
/// time and gave few answers.
bool EvidenceJudge::is_as_its_peers(const Node& node, Time at) const {
  const Duration outage =
      logged_ ? std::min<Duration>(3 * rhythm_.patience(), kLately) : Duration(kLately);
  const bool anybody = any_answered_ && at - *any_answered_ < outage;
  if (!anybody || node.suspicion->refuses || peers_gave(node) >= kAlike * nodes_.size())
    return false;
  std::size_t peers = 0, late = 0, busy = 0;
  for (const auto& [name, other] : nodes_) {
    if (&other == &node || !other.sends) continue;
    ++peers;
    if (other.late && at - *other.late <= kSilence) ++late;
    const bool answers = node.gave && other.gave && *other.gave > *node.gave;
    if (answers && other.has_requests && other.busy_since <= *node.gave) ++busy;
  }
  const bool rush = late * 2 > peers && peers_gave(node) < kAlike * peers;
  const bool slow = busy > 0 && peers_gave(node) < kFew * busy && at - *node.gave < kFewFor;
  return rush || slow;
}

/// Its newest answer came less than five of its longest pauses ago.
bool EvidenceJudge::pauses(const Node& node, Time at) {
  const Duration long_ago = std::min<Duration>(Rhythm::kPauses * node.rhythm.pause, kSilence);
  return !node.suspicion->refuses && node.gave && at - *node.gave < long_ago;
}

/// A busy node keeps its rhythm; one that answered just before it hung does not.
bool EvidenceJudge::speaks_still(const Node& node, std::optional<Time> sign, Time at) {
  if (!sign) return false;
  return at - *sign < (node.suspicion->asked ? node.rhythm.patience() : kSilence);
}

void EvidenceJudge::take_requests(const RequestsLook& look, Time at) {
  std::map<std::uint64_t, Request> running;
  for (const RequestLook& one : look.running) {
    Request request{one.server, whole_at_, at, one.answered, one.speaks};
    const auto known = requests_.find(one.id);
    const bool same = known != requests_.end() && known->second.server == one.server;
    const std::uint64_t answered = same ? known->second.answered : 0;
    if (same) {
      request.not_before = known->second.not_before;
      request.seen = known->second.seen;
    }
    // How far an answer was before the first look at it is not known.
    if (one.answered > answered && (same || request.not_before)) {
      take_progress(request, answered == 0, at);
    }
    if (known != requests_.end()) requests_.erase(known);
    running.emplace(one.id, std::move(request));
  }
  if (look.whole) {
    for (const auto& [id, request] : requests_) take_gone(request, at);
  }
  requests_ = std::move(running);
  const Time before = std::exchange(requests_at_, at);
  whole_at_ = look.whole ? std::optional(at) : std::nullopt;
  for (auto& [name, node] : nodes_) {
    if (!node.suspicion) continue;
    node.slow.looked_at_requests();
    node.quick.looked_at_requests();
    if (before >= node.suspicion->since) node.suspicion->compared = true;
    node.suspicion->asked = std::ranges::any_of(requests_, [&](const auto& entry) {
      return entry.second.speaks && entry.second.server == node.server;
    });
  }
  find_waiting(at);
}

/// More of an answer is here than at the last look.
void EvidenceJudge::take_progress(const Request& request, bool first_byte, Time at) {
  Node* node = node_at(request.server);
  if (node == nullptr || !request.speaks) return;
  if (!node->suspicion) {
    node->gave = at;
    if (!first_byte || !request.not_before) return;
    if (took_.size() >= kTookMax) took_.pop_front();
    took_.push_back({at, at - *request.not_before});
    return;
  }
  if (requests_at_ < node->suspicion->since) return;  // it may have been before
  answered(*node, began_since(request, *node->suspicion), at);
}

void EvidenceJudge::take_gone(const Request& request, Time at) {
  Node* node = node_at(request.server);
  if (node == nullptr || !request.speaks) return;
  if (!node->suspicion) return take_progress(request, request.answered == 0, at);
  if (logged_ || requests_at_ < node->suspicion->since) return;  // the log tells of each answer
  ++(at - request.seen < kRefusedBy ? node->quick : node->slow).gone;
  node->gone_began_since = node->gone_began_since && began_since(request, *node->suspicion);
}

bool EvidenceJudge::began_since(const Request& request, const Suspicion& suspicion) {
  return request.not_before && *request.not_before >= suspicion.since;
}

void EvidenceJudge::find_waiting(Time at) {
  std::map<std::string, Duration> waits;  // by server: the longest for an answer that has not begun
  for (const auto& [id, request] : requests_) {
    if (!request.speaks || request.answered > 0) continue;
    Duration& longest = waits[request.server];
    longest = std::max(longest, at - request.seen);
  }
  const auto usual = others_take(waits, at);
  if (!usual) return;
  for (auto& [name, node] : nodes_) {
    const auto wait = waits.find(node.server);
    const Duration limit =
        std::max<Duration>({*usual * kWaitsFactor, node.rhythm.waits(), kWaitsMin});
    const bool compared = node.suspicion && node.suspicion->compared;
    if (compared && wait != waits.end() && wait->second > limit) node.suspicion->waited = true;
  }
}

/// How long the unsuspected nodes take now until an answer begins: the median of what was seen, and
/// no less than even the best of them lets a request wait. Nothing: none of them answers.
std::optional<Duration> EvidenceJudge::others_take(const std::map<std::string, Duration>& waits,
                                                   Time at) const {
  if (!others_answered_ || at - *others_answered_ > kNow) return std::nullopt;
  std::optional<Duration> best;
  for (const auto& [name, node] : nodes_) {
    if (node.suspicion) continue;
    const auto wait = waits.find(node.server);
    const Duration own = wait == waits.end() ? Duration{0} : wait->second;
    best = best ? std::min(*best, own) : own;
  }
  std::vector<Duration> took;
  for (const Took& one : took_) {
    if (at - one.at <= kNow) took.push_back(one.took);
  }
  if (!best || took.empty()) return best;  // answers that two looks do not see are quick
  const auto middle = took.begin() + static_cast<std::ptrdiff_t>(took.size() / 2);
  std::ranges::nth_element(took, middle);
  return std::max(*best, *middle);
}

EvidenceJudge::Node* EvidenceJudge::node_at(const std::string& server) {
  const auto name = by_server_.find(server);
  return name == by_server_.end() ? nullptr : &nodes_.at(name->second);
}

}  // namespace fettle::core::old
