#include "daemon/common/log.h"

#include <array>
#include <atomic>
#include <cstdio>
#include <ctime>

#include "base/text.h"
#include "core/model/time_share.h"
#include "io/loop/loop.h"

namespace fettle::daemon::log {
namespace {

enum class Level : std::uint8_t { Debug, Info, Warn, Error };

std::atomic<Level> lowest_level{Level::Info};

/// `2026-01-31T23:59:59.123 info TEXT` in local time. One call writes it, so lines never mix.
void write_line(Level level, const char* name, std::string_view text) {
  if (level < lowest_level) return;
  constexpr long kNanosecondsPerMs = 1'000'000;
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  tm local{};
  localtime_r(&now.tv_sec, &local);
  std::array<char, 64> start{};
  const std::size_t used = std::strftime(start.data(), start.size(), "%Y-%m-%dT%H:%M:%S", &local);
  std::snprintf(&start[used], start.size() - used, ".%03ld %s ", now.tv_nsec / kNanosecondsPerMs,
                name);
  const std::string line = start.data() + printable(text) + '\n';
  std::fwrite(line.data(), 1, line.size(), stderr);
}

}  // namespace

void open(std::string_view level) {
  tzset();
  set_level(level);
}

void set_level(std::string_view level) {
  lowest_level = level == "trace" || level == "debug" ? Level::Debug
                 : level == "warn"                    ? Level::Warn
                 : level == "error"                   ? Level::Error
                                                      : Level::Info;
}

void debug(std::string_view text) { write_line(Level::Debug, "debug", text); }
void info(std::string_view text) { write_line(Level::Info, "info", text); }
void warn(std::string_view text) { write_line(Level::Warn, "warning", text); }
void error(std::string_view text) { write_line(Level::Error, "error", text); }

void of_stranger(const std::string& text) {
  constexpr auto kLineEvery = std::chrono::milliseconds(200);
  thread_local core::TimeShare lines(1, kLineEvery * 100);
  thread_local std::uint64_t left_out = 0;
  const core::Time now = io::Loop::now();
  if (lines.wait(now).count() > 0) {
    ++left_out;
    return;
  }
  lines.spent(now, now + kLineEvery);
  warn(left_out == 0 ? text
                     : text + " (" + std::to_string(left_out) + " such lines were left out)");
  left_out = 0;
}

void event(const core::Event& event) {
  std::string line = event.kind;
  const auto add = [&line](std::string_view key, const std::string& value) {
    if (value.empty()) return;
    line += ' ';
    line += key;
    line += '=';
    line += value;
  };
  add("service", event.service);
  add("node", event.node);
  add("incident", event.incident ? std::to_string(event.incident->value) : "");
  add("run", event.run ? std::to_string(event.run->value) : "");
  add("step", event.step);
  add("value", event.value);
  add("index", std::to_string(event.index.value));
  if (!event.reason.empty()) line += ": " + event.reason;
  info(line);
}

}  // namespace fettle::daemon::log
