// The model of `--profile traffic`: its servers, its requests, and what its HAProxy shows of them.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/detect/signals.h"
#include "directors/haproxy_log.h"
#include "tests/sim/noise/llm_demand.h"
#include "tests/sim/noise/users.h"

namespace fettle::sim::noise::traffic_model_test {
namespace {

/// A plain step takes 0.1 s, and one that reads a whole chunk 1.1 s.
constexpr Machine kSmall{
    .step_s = 0.1, .prefill = 1000, .chunk = 1000, .slots = 2, .kv_tokens = 10'000};

double seconds_of(Instant time) { return double(time.count()) / 1e9; }

void run_until(Clockwork& clock, double second) {
  while (clock.step(seconds(second))) {
  }
}

class Batching : public testing::Test, public Asker {
 protected:
  void answer_begins(std::uint64_t ticket) override { begun.insert(ticket); }
  void answer_grows(std::uint64_t ticket) override {
    tokens[ticket].push_back(seconds_of(clock.now()));
  }
  void answer_ends(std::uint64_t ticket, bool ok) override { ended[ticket] = ok; }

  void ask(std::uint64_t ticket, std::uint32_t prompt, std::uint32_t output) {
    ASSERT_TRUE(server.ask(*this, ticket, {.prompt_tokens = prompt, .output_tokens = output}));
  }
  double metric(const char* name) const { return std::get<double>(server.counters().at(name)); }

  Clockwork clock;
  BatchingServer server{clock, Rng(1), kSmall, {}};
  std::set<std::uint64_t> begun;
  std::map<std::uint64_t, std::vector<double>> tokens;  // when each came
  std::map<std::uint64_t, bool> ended;
};

TEST_F(Batching, TheHeaderComesAtOnceAndTheFirstTokenAfterThePrompt) {
  ask(1, 2500, 3);
  EXPECT_TRUE(begun.contains(1));
  run_until(clock, 10);
  ASSERT_EQ(tokens[1].size(), 3U);
  EXPECT_NEAR(tokens[1][0], 2.5 + 3 * 0.1, 0.01);
  EXPECT_NEAR(tokens[1][2] - tokens[1][0], 2 * 0.1, 0.01);
  EXPECT_TRUE(ended[1]);
}

TEST_F(Batching, ANewPromptPausesARunningStreamOnceForEachChunk) {
  ask(1, 10, 30);
  run_until(clock, 1);
  ask(2, 3000, 1);
  run_until(clock, 10);
  ASSERT_EQ(tokens[1].size(), 30U);
  int pauses = 0;
  for (std::size_t i = 1; i < tokens[1].size(); ++i)
    pauses += tokens[1][i] - tokens[1][i - 1] > 1 ? 1 : 0;
  EXPECT_EQ(pauses, 3);
}

TEST_F(Batching, MetricsChangeOnlyAfterAStepAndTheHeartbeatOnlyWithAToken) {
  ask(1, 2500, 3);
  run_until(clock, 1);
  EXPECT_EQ(metric(core::kRunning) + metric(core::kWaiting) + metric(core::kMemory), 0);
  run_until(clock, 2.5);
  EXPECT_EQ(metric(core::kRunning), 1);
  EXPECT_DOUBLE_EQ(metric(core::kMemory), 0.2);
  EXPECT_EQ(metric(core::kHeartbeat), 0);
  run_until(clock, 10);
  EXPECT_EQ(metric(core::kHeartbeat), 3);
  EXPECT_EQ(metric(core::kRunning) + metric(core::kMemory), 0);
}

TEST_F(Batching, ARequestWaitsForASlotUntilAClientLeaves) {
  for (std::uint64_t ticket = 1; ticket <= 3; ++ticket) ask(ticket, 10, 100);
  run_until(clock, 1);
  EXPECT_EQ(metric(core::kWaiting), 1);
  EXPECT_TRUE(begun.contains(3));
  EXPECT_TRUE(tokens[3].empty());
  server.give_up(*this, 1);
  run_until(clock, 20);
  EXPECT_LT(tokens[3].at(0), 1.3);
  EXPECT_EQ(ended, (std::map<std::uint64_t, bool>{{2, true}, {3, true}}));
}

TEST_F(Batching, ARequestWaitsForRoomInTheCache) {
  ask(1, 6000, 50);
  ask(2, 6000, 1);
  run_until(clock, 30);
  EXPECT_GT(tokens[2].at(0), tokens[1].back() + 6);
}

std::vector<Ask> asks_of(const LlmCase& of, double lasts) {
  Clockwork clock;
  LlmDemand demand(clock, Rng(1), of, 1);
  std::vector<Ask> asks;
  for (Instant at = demand.gap(); at < seconds(lasts); at += demand.gap()) {
    clock.step(at);
    asks.push_back(demand.draw());
  }
  return asks;
}

template <typename Is>
double share_of(const std::vector<Ask>& asks, Is is) {
  return double(std::ranges::count_if(asks, is)) / double(asks.size());
}

TEST(LlmRequests, EachCaseHasItsRateItsPromptsAndItsShares) {
  for (const LlmCase& one : llm_cases()) {
    SCOPED_TRACE(one.name);
    constexpr double kCycles = 40;
    double paced = 0;  // seconds of the trace in a cycle
    for (std::size_t i = 0; i < one.paces.size(); ++i) {
      const double until = i + 1 < one.paces.size() ? one.paces[i + 1].from_s : one.cycle_s;
      paced += one.paces[i].times * (until - one.paces[i].from_s);
    }
    const std::vector<Ask> asks = asks_of(one, kCycles * one.cycle_s);
    EXPECT_NEAR(double(asks.size()) / (kCycles * paced * one.shape.requests_per_s), 1, 0.2);
    EXPECT_NEAR(share_of(asks, [](const Ask& ask) { return !ask.stream; }), one.whole, 0.02);
    EXPECT_NEAR(share_of(asks, [](const Ask& ask) { return ask.fails; }), one.unfit, 0.002);
    for (std::size_t i = 0; i < one.shape.shares.size(); ++i) {
      const double tokens = one.shape.prompt_tokens[i];
      const double share = one.shape.shares[i];
      EXPECT_LT(share_of(asks, [&](const Ask& ask) { return ask.work.prompt_tokens < tokens; }),
                share + 0.02);
      EXPECT_GT(share_of(asks, [&](const Ask& ask) { return ask.work.prompt_tokens <= tokens; }),
                share - 0.02);
    }
  }
}

TEST(LlmRequests, TheOutputComesFromTheTableOfItsPrompt) {
  LlmCase two = llm_case("chat/equal");
  two.shape = {.shares = {0, 1},
               .gap_ms = {100, 100},
               .prompt_tokens = {10, 1000},
               .output_tokens = {{7, 7}, {300, 300}}};
  const std::vector<Ask> asks = asks_of(two, 100);
  EXPECT_NEAR(share_of(asks, [](const Ask& ask) { return ask.work.output_tokens == 7; }), 0.5,
              0.05);
  for (const Ask& ask : asks) {
    if (ask.work.prompt_tokens == 100) continue;  // the geometric middle
    EXPECT_EQ(ask.work.output_tokens, ask.work.prompt_tokens < 100 ? 7U : 300U);
  }
}

/// One request, after a second.
class OneAsk final : public Demand {
 public:
  explicit OneAsk(const Ask& ask) : ask_(ask) {}
  Instant gap() override { return seconds(std::exchange(gap_s_, 1e6)); }
  Ask draw() override { return ask_; }

 private:
  Ask ask_;
  double gap_s_ = 1;
};

class BehindHaproxy : public testing::Test {
 protected:
  void add_server(const Machine& machine, double speed = 1) {
    servers.push_back(
        std::make_unique<BatchingServer>(clock, Rng(1), machine, Flaws{.slower = 1 / speed}));
  }
  void start(std::unique_ptr<Demand> demand) {
    users = std::make_unique<Users>(
        clock, std::move(demand), true, servers, [this](std::string_view line) {
          log.push_back(directors::haproxy::read_log_line(line, 1).value());
        });
    users->start();
  }
  /// The client waits 5 s for the first token, and 2 s for each other.
  void send(bool stream, std::uint32_t prompt, std::uint32_t output) {
    add_server(kSmall);
    start(std::make_unique<OneAsk>(Ask{.stream = stream,
                                       .work = {.prompt_tokens = prompt, .output_tokens = output},
                                       .patience = seconds(5),
                                       .pause = seconds(2)}));
  }
  std::uint64_t bytes_at(double second) {
    run_until(clock, second);
    return users->look(true).requests->running.at(0).answered;
  }
  /// The most requests that one server had in a cycle of the case.
  std::size_t peak_of(const LlmCase& one) {
    for (const double speed : one.speeds) add_server(one.machine, speed);
    start(std::make_unique<LlmDemand>(clock, Rng(1), one, 1));
    std::size_t peak = 0;
    while (clock.step(seconds(one.cycle_s))) peak = std::max(peak, servers.front()->requests());
    return peak;
  }

  Clockwork clock;
  Servers servers;
  std::unique_ptr<Users> users;
  std::vector<core::EndedRequest> log;
};

TEST_F(BehindHaproxy, AStreamShowsOnlyItsHeaderUntilTokensFlowAndThenOutlastsThePatience) {
  send(true, 3000, 100);
  const std::uint64_t header = bytes_at(1.01);
  EXPECT_GT(header, 0U);
  EXPECT_EQ(bytes_at(4), header);
  EXPECT_EQ(users->silence(), seconds(3)) << "a header is no service";
  const std::uint64_t early = bytes_at(5);
  EXPECT_GT(early, header);
  const std::uint64_t late = bytes_at(14);
  EXPECT_GT(late, early);
  run_until(clock, 20);
  ASSERT_EQ(log.size(), 1U);
  EXPECT_EQ(log[0].ending, core::Ending::Whole);
  EXPECT_TRUE(log[0].streamed);
  EXPECT_GT(log[0].bytes, late);
}

TEST_F(BehindHaproxy, AWholeResponseShowsNothingUntilItsEnd) {
  send(false, 10, 30);
  EXPECT_EQ(bytes_at(3.9), 0U);
  run_until(clock, 20);
  ASSERT_EQ(log.size(), 1U);
  EXPECT_EQ(log[0].ending, core::Ending::Whole);
  EXPECT_FALSE(log[0].streamed);
}

TEST_F(BehindHaproxy, AClientThatGetsOnlyTheHeaderLeaves) {
  send(true, 9000, 10);
  run_until(clock, 6.5);
  ASSERT_EQ(log.size(), 1U);
  EXPECT_EQ(log[0].ending, core::Ending::Left);
  EXPECT_EQ(log[0].status, 200);
  EXPECT_EQ(servers[0]->requests(), 0U);
}

TEST_F(BehindHaproxy, ChatKeepsTensOfRequestsAtAServerAndLosesNone) {
  const std::size_t peak = peak_of(llm_case("chat/equal"));
  EXPECT_GE(peak, 10U);
  EXPECT_LT(peak, 100U);
  EXPECT_EQ(users->given_up(), 0U);
}

TEST_F(BehindHaproxy, AnOverloadFillsEverySlot) {
  const LlmCase& overloaded = llm_case("chat/overloaded");
  EXPECT_GT(peak_of(overloaded), overloaded.machine.slots);
}

}  // namespace
}  // namespace fettle::sim::noise::traffic_model_test
