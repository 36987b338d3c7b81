#include "daemon/common/log.h"

#include <unistd.h>

#include <atomic>
#include <ctime>

#include "base/check.h"
#include "base/text.h"
#include "core/model/time_share.h"
#include "daemon/common/log_output.h"
#include "io/loop/loop.h"

namespace fettle::daemon::log {
namespace {

std::atomic<LogLevel> lowest_level{LogLevel::Info};

/// Never destroyed: that would wait for a stalled reader.
LogOutput& output() {
  static auto* const one = new LogOutput(STDERR_FILENO);
  return *one;
}

void write_line(LogLevel level, std::string_view text) {
  if (level >= lowest_level) output().write(level, printable(text));
}

}  // namespace

void open(std::string_view level) {
  tzset();
  set_level(level);
  report_broken_invariants_by([](const char* text) {
    error(text);
    flush();
  });
}

void set_level(std::string_view level) {
  lowest_level = level == "trace" || level == "debug" ? LogLevel::Debug
                 : level == "warn"                    ? LogLevel::Warn
                 : level == "error"                   ? LogLevel::Error
                                                      : LogLevel::Info;
}

void debug(std::string_view text) { write_line(LogLevel::Debug, text); }
void info(std::string_view text) { write_line(LogLevel::Info, text); }
void warn(std::string_view text) { write_line(LogLevel::Warn, text); }
void error(std::string_view text) { write_line(LogLevel::Error, text); }

void flush() { output().flush(std::chrono::seconds(2)); }

void fatal(std::string_view text, int exit_code) {
  error(text);
  flush();
  _exit(exit_code);
}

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
  if (event.measurement) line += "; " + to_string(*event.measurement);
  info(line);
}

}  // namespace fettle::daemon::log
