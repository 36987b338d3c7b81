#include "core/detect/canary_speed.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {

void CanarySpeed::keep(const std::map<std::string, std::uint64_t>& versions) {
  std::erase_if(nodes_, [&](const auto& node) {
    const auto stays = versions.find(node.first);
    return stays == versions.end() || stays->second != node.second.version;
  });
  for (const auto& [name, version] : versions) nodes_[name].version = version;
}

std::vector<const CanarySpeed::Node*> CanarySpeed::peers_of(const std::string& node) const {
  std::vector<const Node*> peers;
  auto next = nodes_.upper_bound(node);
  for (std::size_t left = std::min(nodes_.size() - 1, kPeersMax); left > 0; --left, ++next) {
    if (next == nodes_.end()) next = nodes_.begin();
    if (next->second.passed > 0) peers.push_back(&next->second);
  }
  return peers;
}

bool CanarySpeed::crawls(const Sample& sample) {
  Node& node = nodes_[sample.node];
  Timing timing = timing_of(sample);
  const bool passed = timing.complete;
  if (passed) node.work = timing.of;
  timing.of = node.work;  // one that timed out does not name its model
  newest_ = sample.at;
  const std::vector<const Node*> peers = peers_of(sample.node);
  const double load = explaining_load(
      node.load.value_or(0), most_peers_reach(peers, [](const Node& peer) { return peer.load; }));
  const double took = seconds_in(sample.latency);
  const auto slowdown_at = [&](double at) {
    return took / std::max(node.usual.expected(timing, at).value_or(took), 1e-3);
  };
  const double unexplained = slowdown_at(load);
  node.slowdown = slowdown_at(0);
  if (passed) {
    if (unexplained < kSlowAt) node.usual.learn(timing, load);
    node.fastest = node.passed++ == 0 ? took : std::min(node.fastest, took);
    time_tokens(node, sample);
  }
  const std::optional<double> theirs =
      most_peers_reach(peers, [](const Node& peer) { return peer.slowdown; });
  double times = std::min(unexplained, node.slowdown / std::max(theirs.value_or(1), 1.0));
  if (FETTLE_MUTANT(judge_slower_gpu_crawls)) {
    times = took /
            most_peers_reach(peers, [](const Node& peer) { return peer.fastest; }).value_or(took);
  }
  node.judged = {Measurement::Of::Slowdown, times, 1, node.crawls ? kSlowAt : kCrawlsAt};
  node.crawls = theirs && sample.latency >= kCrawlsFrom && times >= node.judged.limit;
  return node.crawls;
}

std::optional<Measurement> CanarySpeed::measurement(const std::string& node) const {
  const auto found = nodes_.find(node);
  if (found == nodes_.end() || !found->second.crawls) return std::nullopt;
  return found->second.judged;
}

/// The time for a token leaves out the wait in a queue. A canary without tokens has only its whole
/// time, which counts while the node has no other work.
void CanarySpeed::time_tokens(Node& node, const Sample& sample) {
  const auto tpot = reading_in<Duration>(sample.readings, "tpot");
  const bool has_tokens = tpot > Duration{0};
  if (!node.load || (!has_tokens && *node.load > 0)) return;
  constexpr Duration kJitter = std::chrono::milliseconds(10);
  const Timing timing{
      .of = {Work::CanaryTokens, node.work.id, has_tokens ? 1 : 0},
      .began = sample.at,
      .took = std::max(has_tokens ? tpot.value_or(kJitter) : sample.latency, kJitter)};
  // A batch shares its steps, so a token's time grows far less than the number of requests.
  const double load = std::sqrt(*node.load + 1) - 1;
  const std::optional<double> usual = node.usual.expected(timing, load);
  const bool slow =
      usual && seconds_in(timing.took) >= kSlowAt * *usual && sample.latency >= kCrawlsFrom;
  node.slow_tokens = slow ? std::min(node.slow_tokens + 1, kWarnAfter) : node.slow_tokens / 2;
  node.slow = node.slow_tokens == kWarnAfter || (node.slow && node.slow_tokens > 0);
  node.timed_at = sample.at;
  if (!slow) node.usual.learn(timing, load);
}

std::map<std::string, std::string> CanarySpeed::warnings(const std::string& service) const {
  std::map<std::string, std::string> found;
  // A node that is down, asleep or without gauges cannot tell.
  constexpr Duration kRecent = std::chrono::minutes(5);
  std::size_t timed = 0, slow = 0;
  for (const auto& [name, node] : nodes_) {
    if (!node.timed_at || newest_ - *node.timed_at > kRecent) continue;
    ++timed;
    if (node.slow) ++slow;
  }
  if (slow == timed && timed * 2 > nodes_.size() && !FETTLE_MUTANT(judge_all_slow_is_untold)) {
    found[""] = "every node of " + service +
                " has become at least three times slower, and load does not explain it. " +
                "Restart one to see if that helps. If the new speed is right: fettle accept " +
                service;
  }
  for (const auto& [name, node] : nodes_) {
    if (node.passed < 3 * kWarnAfter || node.fastest < seconds_in(kCrawlsFrom)) continue;
    const auto theirs =
        most_peers_reach(peers_of(name), [](const Node& peer) { return -peer.fastest; });
    if (!theirs || node.fastest < kCrawlsAt * -*theirs) continue;
    found[name].append(name).append(" of ").append(service).append(
        " has always been over ten times slower than its peers. It keeps its traffic. Check that "
        "it uses its GPU");
  }
  return found;
}

}  // namespace fettle::core
