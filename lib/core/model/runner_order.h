// How an action and the probes replace a hung runner together. The probes know the engine, and only
// an action may end a process.
#pragma once

#include <cstdint>
#include <functional>

#include "core/model/task.h"

namespace fettle::core {

struct RunnerOrder {
  using Done = std::function<void(TaskResult)>;

  std::string service;
  std::string node;
  Duration within{0};
  /// Called at most once. It reports in a later turn of the loop.
  std::function<void(std::int32_t pid, Done)> end_process;
};

}  // namespace fettle::core
