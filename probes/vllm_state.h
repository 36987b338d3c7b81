// What vLLM tells of its memory and its sleep beyond the series of its profile. That differs by
// release: 0.9.1 has the memory only under another name, 0.10 has no series for its sleep, sleep
// level 0 shows only as "not awake", and a pause shows in no series.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>

#include "probes/asker.h"
#include "probes/metrics_page.h"
#include "probes/probed_node.h"

namespace fettle::probes {

/// The options of the `engine` probe name vLLM's series for `asleep`.
bool reads_vllm_sleep(const core::Options& options);
/// Adds the other series to those of vLLM that are wanted.
void want_vllm_series(MetricsPage::Wanted& wanted);
/// Turns what was found of them into the readings `kv` and `asleep`.
void fold_vllm_series(core::Values& found);
/// False only if the engine counts the pictures and sounds that it gets, and has had none. Call it
/// before fold_vllm_series().
bool may_get_media(const core::Values& found);

/// Before fold_vllm_series().
void note_corrupted_requests(const core::Values& found, NodeRecord& record);
/// Its counter keeps growing, and those of its peers stand. So neither the model nor a request is
/// the cause.
bool alone_corrupts_requests(const ProbedNode& node);

/// Asks /is_sleeping and /is_paused. A server has them only if it can be put to rest over HTTP, so
/// one that lacks a path is seldom asked for it again.
class VllmSleep {
 public:
  /// vLLM answers between two steps, and never while it hangs.
  static constexpr core::Duration kTimeout = std::chrono::seconds(1);
  static constexpr core::Duration kAskAgainAfter = std::chrono::minutes(10);

  /// `node` outlives it.
  VllmSleep(const Target& target, const ProbedNode& node, ProbeContext& context);

  /// Calls `done` once, within kTimeout, and at once if there is nothing to ask. Without a response
  /// the previous one stands.
  void ask(std::function<void(bool asleep)> done);

 private:
  struct Flag {
    const char* name;  // of its path, and of the field in its response
    bool absent = false;
    bool set = false;
  };
  void ask_from(std::size_t first);

  const ProbedNode& node_;
  std::array<Flag, 2> flags_{{{.name = "is_sleeping"}, {.name = "is_paused"}}};
  std::uint32_t interruptions_ = 0;  // of the node, and the time, when `absent` was last cleared
  core::Time cleared_;
  std::string body_;
  Asker asker_;
};

}  // namespace fettle::probes
