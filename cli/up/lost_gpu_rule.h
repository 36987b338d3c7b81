// What `fettle up` does about a container's lost GPU. Pure.
#pragma once

#include <cstdint>

namespace fettle::cli::up {

struct GpuFacts {
  bool is_lost = false;  // a device is denied, or a start fell to the CPU after one that did not
  bool runs_on_gpu = false;  // a process of the engine has it open, and so goes on working
  bool engine_is_up = false;
  bool restarts = false;    // setup saw a restart policy
  bool has_exited = false;  // for a lost GPU, and no engine has served on one since
};

enum class GpuStep : std::uint8_t { None, Exit, Alert, ForgetExit };

inline GpuStep step_for(const GpuFacts& facts) {
  if (!facts.is_lost) {
    return facts.has_exited && facts.runs_on_gpu && facts.engine_is_up ? GpuStep::ForgetExit
                                                                       : GpuStep::None;
  }
  if (facts.runs_on_gpu) return GpuStep::None;
  return facts.restarts && !facts.has_exited ? GpuStep::Exit : GpuStep::Alert;
}

}  // namespace fettle::cli::up
