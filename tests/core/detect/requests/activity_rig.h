// A node's host, which samples an engine once a second.
#pragma once

#include <functional>

#include "core/detect/activity/activity_recorder.h"
#include "core/detect/engine_reading.h"
#include "core/detect/host_readings.h"
#include "core/detect/record/service_record.h"

namespace fettle::core::activity_test {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Each = std::function<void(ProcessSample&, int second)>;

constexpr std::uint64_t kMiB = 1U << 20U;
constexpr Duration kBusy = milliseconds(900);

enum class Step : std::uint8_t { Writes, Reads, ReadsUntimed };

/// An engine that has served, and is sampled once a second.
struct Engine {
  explicit Engine(Duration cpu_at_first = kBusy) {
    now.requests_run = true;
    run(3, cpu_at_first);
    now.requests_run = false;
  }

  /// After how many seconds is_hung() first changed; 0: it did not.
  int run(int length, Duration cpu = milliseconds(1), const Each& each = nullptr) {
    const bool before = is_hung();
    int changed = 0;
    for (int second = 1; second <= length; ++second) {
      now.at = now.at + seconds(1);
      now.cpu += cpu;
      if (each) each(now, second);
      read_slots();
      sample = {.outcome = Outcome::Pass,
                .at = now.at,
                .host = {.life = life, .start = {.sight = sight}},
                .processes = {now}};
      needs = rule.read(sample);
      if (needs.canary) ++canaries;
      if (changed == 0 && is_hung() != before) changed = second;
    }
    return changed;
  }
  /// Its slots stop in such a step, on this GPU.
  Engine& stands(GpuUse gpu = GpuUse::NoGpu, Step step = Step::Writes) {
    now.gpu = gpu;
    rule.watch({.probes = {{.from = From::Turn, .fault_class = kProgress.fault_class}}});
    if (step != Step::ReadsUntimed) record.counters.steps.canary({.latency = milliseconds(1)});
    slots = Sample{.outcome = Outcome::Pass,
                   .readings = {{kHeartbeat, 1.0}, {kRunning, 1.0}},
                   .step = {.from_slots = true, .prompt_tokens = step == Step::Writes ? 0.0 : 9.0}};
    read_slots();
    return *this;
  }
  void read_slots() {
    if (!slots) return;
    slots->at = now.at;
    record.counters.take(*slots);
  }
  void restart() {
    ++life;
    slots.reset();
    record.counters.begin_anew();
    run(1);
  }
  void health(Outcome outcome) {
    const Question question{FaultClass::Service, From::Each};
    const Sample probe{.probe = "live", .at = now.at, .readings = {{"status", 503.0}}};
    record.probed(question, probe, outcome);
    rule.probed(question, probe, outcome);
  }
  /// For how many more seconds the report says that it works, up to 20 minutes.
  int works_for(Duration cpu, const Each& each = nullptr) {
    int second = 0;
    for (run(1, cpu, each); second < 1200 && rule.report().works; run(1, cpu, each)) ++second;
    return second;
  }
  [[nodiscard]] bool is_hung() const { return sample.outcome == Outcome::NoProgress; }
  template <typename Type>
  [[nodiscard]] Type reading(const char* name) const {
    return std::get<Type>(sample.readings.at(name));
  }

  ServiceRecord service;
  WorkRecord& record = *service.nodes.join("");
  ActivityRecorder rule{record};
  ProcessSample now{
      .at = Time{} + seconds(1000), .has_details = true, .gpu = GpuUse::NoGpu, .port_open = true};
  std::optional<Sample> slots;  // as each reading shows them
  Sample sample;
  ActivityNeeds needs;
  std::uint64_t life = 1;
  Sight sight = Sight::None;
  int canaries = 0;
};

}  // namespace fettle::core::activity_test
