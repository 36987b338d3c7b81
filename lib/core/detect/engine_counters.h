// EngineCounters: one reading of the counters of an engine, or of one of its ranks. All judges ask
// it whether the engine has moved.
#pragma once

#include <optional>

#include "core/detect/engine_reading.h"

namespace fettle::core {

/// Each is missing where the engine has no such number.
struct EngineCounters {
  std::optional<double> heartbeat, memory, running, waiting;

  static EngineCounters in(const Values& readings) {
    const auto number = [&](const char* name) { return reading_in<double>(readings, name); };
    return {number(kHeartbeat), number(kMemory), number(kRunning), number(kWaiting)};
  }
  /// Empty for a sample of another probe.
  static EngineCounters of(const Sample& sample) {
    return sample.from == From::Turn ? in(sample.readings) : EngineCounters{};
  }

  [[nodiscard]] double requests() const { return running.value_or(0) + waiting.value_or(0); }
  /// While an engine reads a long prompt its heartbeat may rest, and its memory grows. A hung one
  /// may still reserve memory for new requests, and free it for those that leave.
  [[nodiscard]] bool moved_since(const EngineCounters& before) const {
    return heartbeat != before.heartbeat || (memory > before.memory && running == before.running);
  }
};

}  // namespace fettle::core
