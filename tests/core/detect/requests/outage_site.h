// The rig of the tests of OutageJudge.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "core/detect/outage/outage_judge.h"
#include "tests/core/detect/requests/probed.h"

namespace fettle::core::outage_judge_test {

using std::chrono::minutes;
using std::chrono::seconds;

inline constexpr std::uint64_t kHeader = 150, kToken = 200, kComment = 20;

/// A load balancer with its servers, second by second.
class Site {
 public:
  explicit Site(const std::set<std::string>& nodes = {"a"}) {
    for (const std::string& node : nodes) {
      watch.servers[node] = node;
      look.servers[node] = {};
    }
    requests.watch(watch, now);
    poll();
    for (const std::string& node : nodes) canary(node, Outcome::Pass);
  }

  [[nodiscard]] ServiceRecord& record() const { return requests.record(); }
  [[nodiscard]] WorkRecord& node(const std::string& name) const {
    return *record().nodes.find(name);
  }

  void heard(const EndedRequest& request, Time at) const {
    if (WorkRecord* there = record().nodes.find(request.server)) {
      there->balancer.progress.ended(request, at);
      there->balancer.served.ended(request, at);
    }
    record().ended(request, at);
  }
  void ends(const std::string& node, Ending ending, std::uint16_t status,
            Duration took = seconds(1), std::uint64_t bytes = kHeader, bool post = true) {
    if (status >= 500 || ending == Ending::Cut) ++look.unanswered;
    heard({.server = node,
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
    record().probed(
        {.node = node, .outcome = outcome, .at = now, .from = From::Turn, .canary = true}, outcome);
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
    const bool before = !judge.outage().clause.empty();
    for (int passed = 1; seconds(passed) <= limit; ++passed) {
      now = now + seconds(1);
      ++second;
      each_second();
      if (every(5)) read_counters();
      poll();
      if (judge.judge(record(), now).empty() == before) return passed;
    }
    return 0;
  }

  UserRequests requests;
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
  /// The tests choose `stalled`, in the place of the request judge. And their log has all requests.
  void poll() {
    if (!balanced) return record().forget_balancer();
    record().watch(watch, now);
    look.requests = RequestsLook{.running = running};
    for (const auto& [name, server] : look.servers) {
      std::vector<const RequestLook*> list;
      for (const RequestLook& one : running) {
        if (one.server == name) list.push_back(&one);
      }
      node(name).balancer.progress.counted(look, server, now);
      node(name).balancer.progress.listed(list, logged, now);
      if (std::ranges::contains(stalled, name))
        node(name).assessment.requests.stall = node(name).balancer.progress.newest().work;
    }
    record().polled(look, logged, now);
  }
  void read_counters() {
    for (const auto& [node, server] : watch.servers) {
      if (!heartbeat) return;
      enter_counters(record(), {.node = node,
                                .outcome = Outcome::Pass,
                                .at = now,
                                .readings = {{kHeartbeat, *heartbeat},
                                             {kMemory, memory},
                                             {kRunning, double(running.size())}},
                                .from = From::Turn});
    }
  }
};

inline testing::AssertionResult within(int took, int least, int most) {
  if (took >= least && took <= most) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "after " << took << " s (0: never)";
}

}  // namespace fettle::core::outage_judge_test
