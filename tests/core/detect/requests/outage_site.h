// The rig of the tests of OutageJudge.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "core/detect/outage/outage_judge.h"

namespace fettle::core::outage_judge_test {

using std::chrono::minutes;
using std::chrono::seconds;

inline constexpr std::uint64_t kHeader = 150, kToken = 200, kComment = 20;

/// A load balancer with its servers, second by second.
class Site {
 public:
  explicit Site(const std::set<std::string>& nodes = {"a"}) {
    judge.keep(nodes);
    for (const std::string& node : nodes) {
      watch.servers[node] = node;
      look.servers[node] = {};
      canary(node, Outcome::Pass);
    }
  }

  void ends(const std::string& node, Ending ending, std::uint16_t status,
            Duration took = seconds(1), std::uint64_t bytes = kHeader, bool post = true) {
    if (status >= 500 || ending == Ending::Cut) ++look.unanswered;
    judge.ended({.server = node,
                 .ending = ending,
                 .speaks = post,
                 .took = took,
                 .bytes = bytes,
                 .status = status},
                now);
  }
  void serves(const std::string& node) { ends(node, Ending::Whole, 200); }
  void fails(const std::string& node) { ends(node, Ending::Failed, 500); }
  void canary(const std::string& node, Outcome outcome) {
    judge.probed({.node = node, .outcome = outcome, .at = now, .from = From::Turn, .canary = true},
                 outcome);
  }
  /// Streams that have their header.
  void begin(const std::string& node, int count) {
    for (int i = 0; i < count; ++i) {
      running.push_back({.id = ++ids, .server = node, .answered = kHeader, .speaks = true});
    }
    look.servers.at(node).running += static_cast<std::uint64_t>(count);
  }
  void gives_up(std::size_t index, Duration after) {
    const RequestLook request = running.at(index);
    running.erase(running.begin() + std::ptrdiff_t(index));
    --look.servers.at(request.server).running;
    ends(request.server, Ending::Left, 200, after, request.answered);
  }
  void each_response_grows(std::uint64_t bytes) {
    for (RequestLook& request : running) request.answered += bytes;
  }
  [[nodiscard]] bool every(int period) const { return second % period == 0; }

  /// The seconds until the judge's answer changes; 0: it does not within `limit`.
  int until_change(Duration limit, const std::function<void()>& each_second = [] {}) {
    const bool before = !judge.judge(now).empty();
    for (int passed = 1; seconds(passed) <= limit; ++passed) {
      now = now + seconds(1);
      ++second;
      each_second();
      if (every(5)) read_counters();
      look.requests.reset();
      if (judge.needs_requests(now)) look.requests = RequestsLook{.running = running};
      if (balanced) judge.polled(watch, look, logged, stalled, now);
      if (judge.judge(now).empty() == before) return passed;
    }
    return 0;
  }

  OutageJudge judge;
  DirectorWatch watch;
  DirectorLook look{.process = "7"};
  std::vector<RequestLook> running;
  std::vector<std::string> stalled;
  std::optional<double> heartbeat = 1;  // of every engine; nothing: they have no counters
  double memory = 0;
  bool balanced = true;
  bool logged = true;
  Time now = Time{} + minutes(10);
  int second = 0;
  std::uint64_t ids = 0;

 private:
  void read_counters() {
    for (const auto& [node, server] : watch.servers) {
      if (!heartbeat) return;
      judge.probed({.node = node,
                    .outcome = Outcome::Pass,
                    .at = now,
                    .readings = {{kHeartbeat, *heartbeat},
                                 {kMemory, memory},
                                 {kRunning, double(running.size())}},
                    .from = From::Turn},
                   Outcome::Pass);
    }
  }
};

inline testing::AssertionResult within(int took, int least, int most) {
  if (took >= least && took <= most) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "after " << took << " s (0: never)";
}

}  // namespace fettle::core::outage_judge_test
