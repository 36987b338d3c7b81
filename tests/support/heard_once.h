// Two checks that the contract tests of all kinds share: there is one answer, in time and never
// from within the call, and there is none after the asked object was destroyed.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <utility>

#include "io/loop/timer.h"

namespace fettle {

inline constexpr std::chrono::milliseconds kContractTime(150);
inline constexpr std::chrono::seconds kContractSlack(2);  // of a busy machine

/// Asks with a callback, and stays a while to hear whether there is a second answer.
template <typename T, typename Ask>
T heard_once(io::Loop& loop, Ask ask) {
  int answers = 0;
  std::optional<T> heard;
  bool within = true;
  io::Timer wait(loop);
  const core::Time began = io::Loop::now();
  ask([&](auto&& answer) {
    EXPECT_FALSE(within) << "answered from within the call";
    ++answers;
    heard.emplace(std::forward<decltype(answer)>(answer));
    EXPECT_LE(io::Loop::now() - began, kContractTime + kContractSlack);
    wait.start(std::chrono::milliseconds(20), [&loop] { loop.stop(); });
  });
  within = false;
  loop.run();
  EXPECT_EQ(answers, 1);
  return *std::move(heard);
}

/// Asks, destroys the one who was asked, and waits past the answer's time.
template <typename Asked, typename Ask>
void hears_nothing(io::Loop& loop, std::unique_ptr<Asked> asked, Ask ask) {
  ask(*asked, [](auto&&...) { ADD_FAILURE() << "answered after its end"; });
  asked.reset();
  io::Timer wait(loop);
  wait.start(kContractTime * 2, [&loop] { loop.stop(); });
  loop.run();
}

}  // namespace fettle
