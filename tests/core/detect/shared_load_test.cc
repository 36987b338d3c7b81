// One observer and four nodes: probes that wait at one node, and at all of them.
#include <gtest/gtest.h>

#include "core/detect/judge.h"

namespace fettle::core::shared_load_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Question kHealth{FaultClass::Service, From::Each};
constexpr std::array kNodes{"a", "b", "c", "d"};

class SharedLoads : public ::testing::Test {
 protected:
  SharedLoads() {
    const auto probe = [](const char* name, Question question) {
      return ProbeSpec{.name = name,
                       .from = question.from,
                       .fault_class = question.fault_class,
                       .fall = 2,
                       .rise = 1};
    };
    std::vector<Watch> watches;
    watches.reserve(kNodes.size());
    for (const char* node : kNodes) {
      watches.push_back({.service = "chat",
                         .node = node,
                         .probes = {probe("live", kHealth), probe("progress", kProgress),
                                    probe("canary", kCanary)}});
    }
    judge_.watch(watches);
    for (int i = 0; i < 3; ++i) {
      for (const char* node : kNodes) {
        sees(node, "live", Outcome::Pass);
        sees(node, "canary", Outcome::Pass);
      }
    }
  }
  void sees(const char* node, const char* probe, Outcome outcome,
            Duration took = milliseconds(100)) {
    judge_.observe({.node = node, .probe = probe, .outcome = outcome, .at = now_, .latency = took},
                   {});
  }
  /// Calls `round` every 10 s.
  void during(Duration length, const auto& round) {
    for (const Time end = now_ + length; now_ < end; now_ = now_ + seconds(10)) round();
  }
  void engine_works(const char* node) {
    judge_.observe({.node = node,
                    .probe = "progress",
                    .outcome = Outcome::Pass,
                    .at = now_,
                    .readings = {{kHeartbeat, double(now_.ns)}, {kRunning, 8.0}}},
                   {});
  }
  void peers_time_out() {
    for (const char* node : {"b", "c"}) sees(node, "live", Outcome::Timeout);
  }
  [[nodiscard]] ClassOpinion of_a(Question question) const {
    const auto classes = judge_.table(now_).at(0).classes;
    const auto found = std::ranges::find(classes, question, &ClassOpinion::question);
    return found == classes.end() ? ClassOpinion{} : *found;
  }

 private:
  Judge judge_;
  Time now_{1};
};

TEST_F(SharedLoads, ATimeoutIsQueuedOnlyWhileHalfOfThePeersWaitToo) {
  const auto times_out = [this] { sees("a", "live", Outcome::Timeout); };
  sees("b", "live", Outcome::Timeout);
  during(seconds(20), times_out);
  EXPECT_FALSE(of_a(kHealth).findings.queued) << "one peer of three";
  peers_time_out();
  during(seconds(50), times_out);
  EXPECT_TRUE(of_a(kHealth).findings.queued);
  EXPECT_EQ(of_a(kHealth).grade, Verdict::Down) << "the whole service may hang";
  during(seconds(30), times_out);
  EXPECT_FALSE(of_a(kHealth).findings.queued) << "its peers have not waited for a minute";
}

TEST_F(SharedLoads, ExplainAProbeThatWaitsForAsLongAsTheyLast) {
  const auto all_time_out = [this] {
    peers_time_out();
    sees("a", "live", Outcome::Timeout);
  };
  during(std::chrono::hours(1), all_time_out);
  EXPECT_TRUE(of_a(kHealth).findings.queued);
}

TEST_F(SharedLoads, ANodeDoesNotBeginToCrawlBesidePeersThatTimeOut) {
  const auto is_slow = [this] { sees("a", "canary", Outcome::Pass, seconds(5)); };
  const auto all_are_slow = [&] {
    peers_time_out();
    is_slow();
  };
  during(seconds(120), all_are_slow);
  EXPECT_EQ(of_a(kCanary).grade, Verdict::Healthy);
  during(seconds(120), is_slow);
  EXPECT_EQ(of_a(kCanary).outcome, Outcome::Crawls);
  during(seconds(120), all_are_slow);
  EXPECT_EQ(of_a(kCanary).outcome, Outcome::Crawls) << "that is no good news of it";
}

TEST_F(SharedLoads, AFullNodeIsHealthyWhileItsEngineWorks) {
  const auto all_are_full = [this] {
    for (const char* node : kNodes) sees(node, "canary", Outcome::Full);
  };
  during(seconds(300), [&] {
    engine_works("a");
    all_are_full();
  });
  EXPECT_EQ(of_a(kCanary).grade, Verdict::Healthy);
  during(seconds(90), all_are_full);
  EXPECT_EQ(of_a(kCanary).grade, Verdict::Degraded);
}

}  // namespace fettle::core::shared_load_test
