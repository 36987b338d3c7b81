#include "io/host/drm_usage.h"

#include <charconv>

#include "io/host/proc_files.h"

namespace fettle::io {
namespace {

std::optional<std::uint64_t> drm_number(std::string_view value, std::string_view unit) {
  std::uint64_t number = 0;
  const char* end = value.data() + value.size();
  const auto parsed = std::from_chars(value.data(), value.data() + value.size(), number);
  if (parsed.ec != std::errc{} || std::string_view(parsed.ptr, end) != unit) return std::nullopt;
  return number;
}

void add_drm_key(std::string_view key, std::string_view value, DrmUsage& usage) {
  const auto add_counter = [&](std::string_view prefix, std::string_view unit, auto counter) {
    if (!key.starts_with(prefix) || usage.engines.size() == DrmUsage::kEnginesMax) return;
    if (const auto number = drm_number(value, unit)) {
      usage.engines[std::string(key.substr(prefix.size()))].*counter = *number;
    }
  };
  if (key == "drm-driver") usage.driver = value;
  if (key == "drm-client-id") usage.client = drm_number(value, "");
  // drm-engine-capacity-* has no unit.
  add_counter("drm-engine-", " ns", &DrmUsage::Engine::nanoseconds);
  add_counter("drm-cycles-", "", &DrmUsage::Engine::cycles);
  add_counter("drm-total-cycles-", "", &DrmUsage::Engine::total_cycles);
}

}  // namespace

DrmUsage parse_drm_usage(std::string_view fdinfo) {
  DrmUsage usage;
  for (const std::string_view line : split_at(fdinfo, '\n')) {
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos) continue;
    const std::size_t value = line.find_first_not_of(" \t", colon + 1);
    if (value != std::string_view::npos)
      add_drm_key(line.substr(0, colon), line.substr(value), usage);
  }
  return usage;
}

}  // namespace fettle::io
