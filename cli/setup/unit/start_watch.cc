#include "cli/setup/unit/start_watch.h"

#include <charconv>

namespace fettle::cli::setup {

Status StartWatch::update(Variables properties, core::Time now) {
  constexpr std::uint64_t kProgressNs = 1'000'000'000;  // responding to probes takes less
  if (properties.contains("InvocationID") &&
      (properties["InvocationID"] != invocation_ ||
       has({"failed", "inactive"}, properties["ActiveState"]) ||
       properties["SubState"].starts_with("auto-restart"))) {
    return fail(Code::Io, "it ended during its start");
  }
  const std::string& text = properties["CPUUsageNSec"];
  std::uint64_t cpu_ns = 0;
  const bool is_counted =
      std::from_chars(text.data(), text.data() + text.size(), cpu_ns).ec == std::errc();
  if (!is_counted || cpu_ns >= cpu_ns_ + kProgressNs) {
    cpu_ns_ = cpu_ns;
    progressed_ = now;
  }
  if (now - progressed_ >= kIdleMax)
    return fail(Code::Timeout, "its start made no progress for " + core::to_string(kIdleMax));
  if (now - began_ >= kStartMax)
    return fail(Code::Timeout, "it did not serve within " + core::to_string(kStartMax));
  return {};
}

}  // namespace fettle::cli::setup
