// The benchmark `judge`: what does it cost to judge many running requests? It feeds RequestJudge
// with streams in virtual time, and measures the CPU time. One node hangs, and must be suspected.
#include <algorithm>
#include <cstdio>
#include <ctime>

#include "core/detect/requests/request_judge.h"

namespace fettle::core {
namespace {

constexpr std::uint64_t kRequestsPerNode = 250;
constexpr Duration kPoll = std::chrono::milliseconds(200);
constexpr std::uint64_t kPollsPerRequest = 100;
constexpr std::uint64_t kHangsAtPoll = 300, kPolls = 320;

struct Figures {
  double ms_per_poll = 0;
  double found_after_s = -1;
};

/// Every request is listed at every poll, and 1% of them fail.
Figures measure(std::uint64_t running) {
  DirectorWatch watch{.diverts = true};
  DirectorLook look{.process = "1", .requests = RequestsLook{}};
  std::vector<RequestLook>& requests = look.requests->running;
  std::uint64_t ids = 0;
  for (; ids < running; ++ids) {
    const std::string server = "s" + std::to_string(ids / kRequestsPerNode);
    watch.servers[server] = server;
    ++look.servers[server].running;
    requests.push_back({.id = ids, .server = server, .speaks = true});
  }
  RequestJudge judge;
  Time now{1'000'000'000'000};
  judge.watch(watch, now);
  Figures figures;
  const std::clock_t began = std::clock();
  for (std::uint64_t poll = 0; poll < kPolls; ++poll) {
    now = now + kPoll;
    for (std::uint64_t i = poll < kHangsAtPoll ? 0 : kRequestsPerNode; i < running; ++i) {
      RequestLook& request = requests[i];
      request.answered += 1000;
      if ((i + poll) % kPollsPerRequest != 0) continue;
      const Ending ending = ++ids % 101 == 0 ? Ending::Failed : Ending::Whole;
      judge.ended(request.server,
                  {.client = ids % 1000,
                   .kind = 1,
                   .ending = ending,
                   .speaks = true,
                   .took = kPoll * kPollsPerRequest,
                   .bytes = request.answered,
                   .streamed = true},
                  true, now);
      request.id = ids;
      request.answered = 0;
    }
    const bool found = judge.polled(look, true, now).at("s0").suspected == DivertCause::Waiting;
    if (found && figures.found_after_s < 0)
      figures.found_after_s = seconds_in(kPoll) * (double(poll + 1) - kHangsAtPoll);
  }
  figures.ms_per_poll = 1000 * double(std::clock() - began) / CLOCKS_PER_SEC / kPolls;
  return figures;
}

}  // namespace
}  // namespace fettle::core

int main() {
  std::puts(
      "| running requests | CPU for a poll | for each request | a hang is suspected after "
      "|\n|---|---|---|---|");
  double least = 1e9, most = 0;
  bool found = true;
  for (const unsigned running : {1'000U, 5'000U, 25'000U}) {
    const auto [ms, after] = fettle::core::measure(running);
    std::printf("| %u | %.2f ms | %.2f µs | %.1f s |\n", running, ms, 1000 * ms / running, after);
    least = std::min(least, ms / running);
    most = std::max(most, ms / running);
    found = found && after > 0 && after <= 3;
  }
  const bool linear = most <= 2 * least;
  std::puts(!found    ? "broken  a hang was not suspected within 3 s"
            : !linear ? "broken  the cost of a request has more than doubled"
                      : "ok");
  return found && linear ? 0 : 1;
}
