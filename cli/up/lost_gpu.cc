#include "cli/up/lost_gpu.h"

#include <unistd.h>

#include <algorithm>

#include "base/text.h"
#include "cli/up/engine_search.h"
#include "cli/up/lost_gpu_rule.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"

namespace fettle::cli::up {
namespace {

/// access() also asks the cgroup's device filter, and unlike open() wakes no GPU.
bool is_usable_device(const std::string& path) { return access(path.c_str(), R_OK | W_OK) == 0; }

}  // namespace

setup::Words gpus_of_container(const Paths& paths) {
  constexpr std::size_t kMarkBytesMax = 4096;
  setup::Words devices{"/dev/kfd"};
  for (const char* pattern : {"/dev/nvidia?", "/dev/nvidia??"})
    std::ranges::copy(io::glob(pattern), std::back_inserter(devices));
  std::erase_if(devices, std::not_fn(is_usable_device));
  if (!devices.empty()) return devices;
  devices = setup::split(io::read_file(paths.exited_for_gpu(), kMarkBytesMax).value_or(""), " ");
  std::erase_if(devices, [](const std::string& path) { return access(path.c_str(), F_OK) != 0; });
  return devices;
}

LostGpu::LostGpu(io::Loop& loop, const Settings& settings, pid_t guard, Events events)
    : settings_(settings), guard_(guard), events_(std::move(events)), timer_(loop) {
  timer_.start_repeating(std::chrono::seconds(1), [this] { check(); });
}

bool LostGpu::take_start(bool is_on_cpu) {
  is_on_cpu_ = is_on_cpu;
  had_good_start_ = had_good_start_ || !is_on_cpu;
  return is_lost();
}

bool LostGpu::is_lost() const {
  return (is_on_cpu_ && had_good_start_) ||
         !std::ranges::all_of(settings_.container_gpus, is_usable_device);
}

void LostGpu::check() {
  const std::string mark = settings_.paths.exited_for_gpu();
  const bool has_exited = access(mark.c_str(), F_OK) == 0;
  const bool lost = is_lost();
  if (!lost) is_reported_ = false;
  if (is_reported_ || (!lost && !has_exited)) return;
  const bool runs_on_gpu =
      !is_on_cpu_ && std::ranges::any_of(io::processes_below(guard_), may_hold_gpu);
  const GpuStep step = step_for(
      {lost, runs_on_gpu, events_.engine_is_up(), settings_.container->restarts, has_exited});
  if (step == GpuStep::ForgetExit) unlink(mark.c_str());
  if (step != GpuStep::Exit && step != GpuStep::Alert) return;
  is_reported_ = true;
  const std::string what = "The container has lost its GPU, which only its restart brings back. ";
  if (step == GpuStep::Exit &&
      io::write_file_atomic(mark, joined(settings_.container_gpus, " "), kPrivateFile)) {
    return events_.on_exit(what + "Fettle exits, so that Docker restarts it.");
  }
  const std::string why_not = has_exited
                                  ? "Fettle has tried that once. To do: check the driver, and "
                                  : "Fettle does not exit for that. To do: ";
  events_.on_alert({OwnAlert::About::Gpu, "lost", what + why_not + "restart the container."});
}

}  // namespace fettle::cli::up
