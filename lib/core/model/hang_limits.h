// The limits that can confirm a hang, and so allow a restart while requests still wait. Any one row
// is enough. The shorter times of the judges and the gateway only divert, copy a request or alert.
// `fettle why` prints the row that applies to a node (health/hang_limit.h).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "core/model/time.h"

namespace fettle::core {

/// The rows of kHangLimits. Opinions store them, so append only.
enum class HangLimit : std::uint8_t { Silence, NoClient, Counters, Steps, Idle, IdleStart };
constexpr HangLimit enum_last(HangLimit /*any*/) { return HangLimit::IdleStart; }

struct HangLimitRow {
  std::string_view name;      // in the API and the manual
  Duration length;            // by default
  std::string_view key;       // of the spec, which changes the length; empty: there is none
  std::string_view evidence;  // what must last that long
};

inline constexpr auto kHangLimits = std::to_array<HangLimitRow>({
    // Measured by detect/requests/pending.h, and without a load balancer by health/hangs.h.
    {"silence", std::chrono::minutes(10), "hang_after", "a request waits, and nothing progresses"},
    // Measured by detect/requests/pending.h and repair/next/restart_policy.h.
    {"no_client", std::chrono::minutes(2), "hang_after",
     "nothing completes, and no client still waits"},
    // These two are measured by detect/signals.h, and last for at least kStepsOfAHang steps.
    {"counters", std::chrono::minutes(2), "longest_prefill",
     "it has work, and its counters do not move"},
    {"steps", std::chrono::seconds(40), "longest_prefill",
     "it has work, its counters do not move, and its host sees no cause"},
    // These two are measured on the node's host, from a ProcessSample (detect/idle_processes.h).
    {"idle", std::chrono::seconds(20), "", "it has work, and its processes are idle"},
    {"idle_start", std::chrono::seconds(60), "", "its start shows no work"},
});
inline constexpr int kStepsOfAHang = 5;

constexpr const HangLimitRow& row_of(HangLimit limit) {
  return kHangLimits.at(static_cast<std::size_t>(limit));
}

inline constexpr Duration kHangAfter = row_of(HangLimit::Silence).length;
inline constexpr Duration kHangsWithoutClient = row_of(HangLimit::NoClient).length;
inline constexpr Duration kHangsAfterNoProgress = row_of(HangLimit::Counters).length;
inline constexpr Duration kIdleStartFor = row_of(HangLimit::IdleStart).length;

/// A row, with its length at one node.
struct AppliedLimit {
  HangLimit row = HangLimit::Silence;
  Duration length{0};
  friend bool operator==(const AppliedLimit&, const AppliedLimit&) = default;
};

template <typename Archive>
void fields(Archive& archive, AppliedLimit& limit) {
  archive(limit.row, limit.length);
}

}  // namespace fettle::core
