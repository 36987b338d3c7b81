// Which threads' waits for a core count against a node.
#include "io/host/core_wait.h"

#include <gtest/gtest.h>

namespace fettle::io::core_wait_test {

using namespace std::chrono_literals;

double of_one_second(const CoreWait::Thread& each, pid_t count) {
  CoreWait wait;
  EXPECT_FALSE(wait.take({{1, {}}, {99, {5s, 5s}}}, core::Time{}));  // the second one ends
  CoreWait::Threads threads;
  for (pid_t id = 1; id <= count; ++id) threads[id] = each;
  return wait.take(threads, core::Time{} + 1s).value();
}

TEST(CoreWait, AddsUpOnlyThreadsThatCompute) {
  EXPECT_NEAR(of_one_second({.ran = 900ms, .waited = 100ms}, 8), 0.8, 0.001);
  EXPECT_NEAR(of_one_second({.ran = 100us, .waited = 100ms}, 8), 0.1, 0.001);
  EXPECT_NEAR(of_one_second({.ran = 1ms, .waited = 990ms}, 1), 0.99, 0.001);
}

}  // namespace fettle::io::core_wait_test
