// The limits that can confirm a hang, and so allow a restart while requests still wait. Any one row
// is enough. The shorter times of the judges and the gateway only divert, copy a request or alert.
// `fettle why` prints the row that applies to a node (health/hang_limit.h).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "core/model/gates.h"
#include "core/model/time.h"

namespace fettle::core {

/// The rows of kHangLimits. Opinions store them, so append only.
enum class HangLimit : std::uint8_t {
  Silence,
  NoClient,
  Counters,
  Steps,
  Idle,
  IdleStart,
  SharedGpu,
  // These have no rows of their own (row_of()).
  Computing,
  Preparing,
  SpinningStart
};
constexpr HangLimit enum_last(HangLimit /*any*/) { return HangLimit::SpinningStart; }

struct HangLimitRow {
  std::string_view name;      // in the API and the manual
  Duration length;            // by default
  std::string_view key;       // of the spec, which changes the length; empty: there is none
  std::string_view evidence;  // what must last that long
};

inline constexpr auto kHangLimits = std::to_array<HangLimitRow>({
    // Where a node's host has no limit, health/hangs.h applies the first three.
    {"silence", std::chrono::minutes(10), "hang_after", "a request waits, and nothing progresses"},
    {"no_client", std::chrono::minutes(2), "hang_after",
     "nothing completes, and no client still waits"},
    // Each row about counters lasts for at least kStepsOfAHang steps.
    {"counters", std::chrono::minutes(2), "longest_prefill",
     "it has work, and no counter or response shows progress"},
    {"steps", std::chrono::seconds(40), "longest_prefill",
     "it has work, its counters do not move, and its host sees no cause"},
    {"idle", std::chrono::seconds(20), "", "it has work, and its processes are idle or stopped"},
    {"start", std::chrono::seconds(60), "", "its start loads nothing more"},
    {"shared_gpu", std::chrono::seconds(100), "longest_prefill",
     "it has work, its counters do not move, and a neighbour may be using its GPU"},
});
inline constexpr int kStepsOfAHang = 5;

constexpr const HangLimitRow& row_of(HangLimit limit) {
  if (limit == HangLimit::Computing) limit = HangLimit::Counters;
  if (limit == HangLimit::Preparing) limit = HangLimit::Silence;
  if (limit == HangLimit::SpinningStart) limit = HangLimit::IdleStart;
  return kHangLimits.at(static_cast<std::size_t>(limit));
}

inline constexpr Duration kHangAfter = row_of(HangLimit::Silence).length;
inline constexpr Duration kHangsWithoutClient = row_of(HangLimit::NoClient).length;
inline constexpr Duration kHangsAfterNoProgress = row_of(HangLimit::Counters).length;
inline constexpr Duration kIdleStartFor = row_of(HangLimit::IdleStart).length;
/// The least limit of a start that spins and may have a reason to be slow: the first one after a
/// boot, or one beside a neighbour on its GPU. Below kGateAssessment every start gets it.
inline constexpr Duration kSpinningStartFor = std::chrono::minutes(3);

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

/// The limits of a node's present start. The cluster sets them from the node's earlier starts
/// (health/starts.h), and each of its hosts applies them (detect/activity/start_activity.h).
/// A limit of zero does not apply.
struct StartLimits {
  Duration idle{0};        // without any work
  Duration idle_age{0};    // no younger start is hung by `idle`
  Duration stall{0};       // without loading or compiling
  Duration shared_gpu{0};  // replaces `stall` once a neighbour has computed on the node's GPU
  bool waits = false;      // another node is loading on the same GPU, so the time does not count
  friend bool operator==(const StartLimits&, const StartLimits&) = default;
};

template <typename Archive>
void fields(Archive& archive, StartLimits& limits) {
  archive(limits.idle, limits.idle_age, limits.stall, limits.shared_gpu, limits.waits);
}

/// What a node's host needs to know of the service to apply these limits.
struct HangSettings {
  Duration hang_after = kHangAfter;
  bool has_canary = true;
  bool judges_work = false;        // ServiceSpec::judges_work
  bool hang_after_is_set = false;  // by the operator
  /// Nothing: the cluster is below kGateAssessment, and judges starts itself.
  std::optional<StartLimits> start;
};

template <typename Archive>
void fields(Archive& archive, HangSettings& settings) {
  archive(settings.hang_after, settings.has_canary, settings.judges_work);
  since(archive, kGateOwnObserver, settings.hang_after_is_set);
  since(archive, kGateAssessment, settings.start);
}

}  // namespace fettle::core
