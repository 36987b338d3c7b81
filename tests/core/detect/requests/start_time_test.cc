// What a log or a unit shows of a start that Fettle has not watched.
#include "core/detect/activity/start_time.h"

#include <gtest/gtest.h>

#include <vector>

namespace fettle::core::start_time_test {

using std::chrono::seconds;

/// The seconds of the start, or 0. Each line has its seconds since the process began.
int took(const std::vector<std::pair<int, const char*>>& log,
         std::optional<ReadyNotice> notice = {}) {
  constexpr WallTime kBegan{1'000'000};
  StartTime signs;
  if (notice) signs.take(*notice);
  for (const auto& [at, line] : log) signs.take({kBegan.ms + (at * 1000LL)}, line);
  return static_cast<int>(signs.since(kBegan).value_or(Duration{0}) / seconds(1));
}

constexpr const char* kUvicorn = "INFO:     Application startup complete.";
constexpr const char* kOllama =
    R"msg(level=INFO msg="Listening on [::]:11434 (version 0.33.0)")msg";
constexpr const char* kLlamaCpp = "0.00.053.999 I srv  llama_server: model loaded";

TEST(StartTime, ItEndsWhenTheModelIsLoadedAndNotWhenThePortOpens) {
  const char* listens = "main: HTTP server is listening, hostname: 0.0.0.0, port: 8080";
  EXPECT_EQ(took({{1, listens}}), 0);
  EXPECT_EQ(took({{1, listens}, {200, "main: model loaded"}}), 200);
  EXPECT_EQ(took({{0, kLlamaCpp}, {9000, kLlamaCpp}}), 1);
}

TEST(StartTime, UvicornsLineCountsOnlyAtVllm) {
  const char* sglang = "The server is fired up and ready to roll!";
  EXPECT_EQ(took({{0, "python3 app.py"}, {2, kUvicorn}}), 0);
  EXPECT_EQ(took({{0, "python3 /usr/bin/vllm serve chat"}, {300, kUvicorn}}), 300);
  EXPECT_EQ(took({{299, "Starting vLLM API server 0 on :8000"}, {300, kUvicorn}}), 300);
  EXPECT_EQ(took({{0, "Starting vLLM or SGLang"}, {100, kUvicorn}, {400, sglang}}), 400);
}

TEST(StartTime, AtOllamaItIsTheTimeUntilItListensPlusItsLongestLoad) {
  EXPECT_EQ(took({{3, kOllama}, {5, kLlamaCpp}}, ReadyNotice{seconds(3), true}), 0);
  EXPECT_EQ(took({{3, kOllama},
                  {5000, kLlamaCpp},
                  {5000, R"(msg="llama-server started in 2.01 seconds")"},
                  {7000, R"(msg="llama runner started in 140.52 seconds")"},
                  {8000, R"(msg="llama-server started in 9.00 seconds")"}}),
            3 + 141);
  EXPECT_EQ(took({{5000, R"(msg="llama-server started in 2.01 seconds")"}}), 0) << "a rotated log";
}

TEST(StartTime, AQuickNoticeCountsOnlyFromTheServerItself) {
  EXPECT_EQ(took({}, ReadyNotice{seconds(2), false}), 0);
  EXPECT_EQ(took({}, ReadyNotice{seconds(2), true}), 2);
  EXPECT_EQ(took({}, ReadyNotice{seconds(120), false}), 120);
  EXPECT_EQ(took({{200, kLlamaCpp}}, ReadyNotice{seconds(120), true}), 200);
}

}  // namespace fettle::core::start_time_test
