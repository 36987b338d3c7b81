#include "io/host/amd_gpu.h"

#include <unistd.h>

#include <charconv>

#include "io/loop/files.h"

namespace fettle::io {

core::GpuUse amd_gpu_use(const std::string& device) {
  constexpr std::size_t kValueBytesMax = 64;
  const std::string load = device + "/gpu_busy_percent";
  if (access(load.c_str(), F_OK) != 0) return core::GpuUse::Unknown;
  // Reading the load of a suspended GPU would wake it.
  if (read_file(device + "/power/runtime_status", kValueBytesMax).value_or("") == "suspended\n") {
    return core::GpuUse::Idle;
  }
  const std::string text = read_file(load, kValueBytesMax).value_or("");
  unsigned percent = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), percent).ec != std::errc{}) {
    return core::GpuUse::Unknown;
  }
  return percent == 0 ? core::GpuUse::Idle : core::GpuUse::Busy;
}

}  // namespace fettle::io
