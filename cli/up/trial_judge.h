// Decides from fettled's API whether a command on trial has served. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "core/model/time.h"

namespace fettle::cli::up {

struct Judgement {
  enum class Is : std::uint8_t { Open, Served, Failed };
  Is is = Is::Open;
  std::string text;  // why it has failed, or what it waits for; may be empty
};

/// Each `node` is a response of /v1/nodes/NAME, and each `run` one of /v1/runs/ID.
class TrialJudge {
 public:
  /// A healthy node whose canary shows no new result for so long has served. A hang is found
  /// sooner.
  static constexpr core::Duration kCanaryAwaitedFor = std::chrono::minutes(2);

  /// Until the new command starts. The results so far do not speak for it.
  void note_old_command(const nlohmann::ordered_json& node);
  /// For a start without a planned restart. The verdict may be of the old command.
  Judgement judge_start(const nlohmann::ordered_json& node, core::Time now);
  /// `node` was read after `run`, the planned restart.
  Judgement judge_restart(const nlohmann::ordered_json& run, const nlohmann::ordered_json& node,
                          core::Time now);

 private:
  nlohmann::ordered_json old_results_ = nlohmann::ordered_json::array();
  core::Time fit_since_ = core::kNever;
};

bool is_open_run(const nlohmann::ordered_json& run);
/// It is healthy, or degraded, which is better than none.
bool is_fit(const nlohmann::ordered_json& node);

}  // namespace fettle::cli::up
