// HostReport: what the member on a node's own host has learned from the kernel, the service manager
// or the GPU driver. It is part of an opinion, so each change costs a log entry: it holds no live
// numbers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "core/model/gates.h"
#include "core/model/part_report.h"
#include "core/model/time.h"

namespace fettle::core {

/// What ends a fault, from the mildest to the most drastic. None: no remedy is known.
enum class Remedy : std::uint8_t { None, Restart, Reset, Reboot, Replace };
constexpr Remedy enum_last(Remedy /*any*/) { return Remedy::Replace; }
std::string_view to_string(Remedy remedy);
/// `A restart will not help: the host needs a reboot`. Empty for None and Restart.
std::string_view advice_on(Remedy remedy);

/// Who ended or started a node's process (detect/stop_judge.h). Of several parts the last counts.
enum class StopSign : std::uint8_t {
  None,
  Awaited,      // it has not run since this member started, and may be about to
  Starting,     // somebody started or resumed it a short while ago, and no restart policy did
  RuntimeAway,  // its container runtime has just stopped responding
  ByItself,     // it ended without an order, or could not be started
  Pending,      // it has ended, and its runtime may still name an order
  Paused,
  Stopped  // or being stopped, or removed
};
constexpr StopSign enum_last(StopSign /*any*/) { return StopSign::Stopped; }
/// Planned work may fail users for this long without an alert. A start may take at least as long.
inline constexpr Duration kPlannedGrace = std::chrono::seconds(60);

/// A GPU that a node uses.
struct NodeGpu {
  std::uint32_t index = 0;  // as nvidia-smi numbers it
  std::string uuid;
  std::string name;  // of the product
  bool faulty = false;
  friend bool operator==(const NodeGpu&, const NodeGpu&) = default;
};

/// How much of a node its host can see in the processes of its unit or container.
enum class Sight : std::uint8_t {
  None,    // they may be only a wrapper
  Engine,  // the engine computes in them
  Port     // they own the node's port
};
constexpr Sight enum_last(Sight /*any*/) { return Sight::Port; }

/// Hashes of what a node starts, each with the dates of the files that it names. 0: not known.
struct StartRecipe {
  std::uint64_t command = 0;    // of its unit
  std::uint64_t arguments = 0;  // of the engine, or of what a start script runs
  friend bool operator==(const StartRecipe&, const StartRecipe&) = default;
};
template <typename Archive>
void fields(Archive& ar, StartRecipe& v) {
  ar(v.command, v.arguments);
}

/// A start that has loaded nothing for kIdleStartFor, and that one of its StartLimits will end.
struct StartStall {
  Duration limit{0};
  Duration left{0};    // of `limit`, rounded up; zero: the start is hung
  bool rests = false;  // its processes show no work at all
  friend bool operator==(const StartStall&, const StartStall&) = default;
};
template <typename Archive>
void fields(Archive& ar, StartStall& v) {
  ar(v.limit, v.left, v.rests);
}

/// What a host knows of a node's newest start (health/starts.h).
struct StartReport {
  std::uint64_t boot = 0;  // it differs after each boot of the host; 0: not known
  Sight sight = Sight::None;
  bool idle = false;         // below kGateAssessment: it has shown no work for kIdleStartFor
  bool port_taken = false;   // the node has no process, yet its port accepts connections
  bool memory_kill = false;  // a process of the host was killed for memory during the start
  bool served = false;       // it has served a request, or without a canary its health path
  Duration took{0};       // at most: its age when it was first seen to serve, or what its log shows
  bool advances = false;  // it has loaded, downloaded or compiled within kIdleStartFor
  /// Below kGateAssessment: for how long it has not, rounded down; zero below kIdleStartFor.
  Duration spun{0};
  StartRecipe recipe{};
  Duration loaded{0};  // once it has served: for how much of its start it was seen to load
  std::optional<StartStall> stall;
  friend bool operator==(const StartReport&, const StartReport&) = default;
};
template <typename Archive>
void fields(Archive& ar, StartReport& v) {
  ar(v.boot, v.sight, v.idle, v.port_taken, v.memory_kill);
  since(ar, kGateActivity, v.served, v.took, v.advances, v.spun, v.recipe);
  since(ar, kGateAssessment, v.loaded, v.stall);
}

struct HostReport {
  static constexpr std::size_t kTextBytesMax = 200;
  static constexpr std::size_t kGpusMax = 32;

  /// The fault, as a clause that names no node: `GPU 3 of gpu2 fell off the bus (Xid 79)`.
  std::string text;
  Remedy remedy = Remedy::None;
  std::vector<NodeGpu> gpus;       // also while there is no fault
  StopSign stop = StopSign::None;  // the same
  /// The same. It differs after each boot of the host and each start of the node; 0: not known.
  std::uint64_t life = 0;
  StartReport start{};  // also while there is no fault
  PartReport part{};    // the same, of a node with several parts
  friend bool operator==(const HostReport&, const HostReport&) = default;
};

/// The report within its bounds, with printable texts.
HostReport bounded(HostReport report);

template <typename Archive>
void fields(Archive& ar, NodeGpu& v) {
  ar(v.index, v.uuid, v.name, v.faulty);
}
template <typename Archive>
void fields(Archive& ar, HostReport& v) {
  prose(ar, v.text);
  ar(v.remedy, v.gpus);
  since(ar, kGatePlannedStops, v.stop);
  since(ar, kGateWhatIsLeft, v.life);
  since(ar, kGateKeepTrying, v.start);
  since(ar, kGateParts, v.part);
}

}  // namespace fettle::core
