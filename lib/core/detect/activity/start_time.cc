#include "core/detect/activity/start_time.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>

namespace fettle::core {
namespace {

struct ReadyLine {
  std::string_view after;  // an earlier line, or the command, has this
  std::string_view text;
};

/// A line about the port is not among these, because llama.cpp, SGLang and others listen first.
constexpr std::array<ReadyLine, 5> kReadyLines{{
    {"", "main: model loaded"},
    {"", "llama_server: model loaded"},
    {"", "The server is fired up and ready to roll"},
    {"vllm serve", "Application startup complete"},
    {"Starting vLLM", "Application startup complete"},
}};

constexpr std::string_view kOllamaListens = "msg=\"Listening on ";

/// Rounded up.
std::optional<Duration> ollama_load_in(std::string_view line) {
  for (const std::string_view words : {"llama-server started in ", "llama runner started in "}) {
    const std::size_t at = line.find(words);
    if (at == std::string_view::npos) continue;
    const std::string_view number = line.substr(at + words.size());
    std::uint16_t seconds = 0;
    if (std::from_chars(number.begin(), number.end(), seconds).ec == std::errc{})
      return std::chrono::seconds(seconds + 1);
  }
  return std::nullopt;
}

}  // namespace

void StartTime::take(WallTime written, std::string_view line) {
  for (std::size_t row = 0; row < kReadyLines.size(); ++row) {
    const auto& [after, text] = kReadyLines.at(row);
    if (line.contains(after)) expected_.insert(row);
    if (expected_.contains(row) && line.contains(text) && seen_.insert(row).second)
      ready_ = std::max(ready_, {written});
  }
  if (!listened_ && line.contains(kOllamaListens)) listened_ = written;
  longest_load_ = std::max(longest_load_, ollama_load_in(line));
}

void StartTime::take(const ReadyNotice& notice) {
  // A script or gunicorn may notify at once. A later notice has waited for something.
  constexpr Duration kHasWaited = std::chrono::seconds(10);
  if (notice.by_server || notice.after >= kHasWaited) notified_ = notice.after;
}

std::optional<Duration> StartTime::since(WallTime began) const {
  const auto until = [began](WallTime at) { return std::chrono::milliseconds(at.ms - began.ms); };
  std::optional<Duration> took = notified_;
  if (ready_) took = std::max<std::optional<Duration>>(took, until(*ready_));
  if (listened_) {
    if (!longest_load_) return std::nullopt;
    took = std::max<Duration>(until(*listened_), notified_.value_or(Duration{0})) + *longest_load_;
  }
  if (!took) return std::nullopt;
  return std::max(std::chrono::ceil<std::chrono::seconds>(*took), std::chrono::seconds(1));
}

}  // namespace fettle::core
