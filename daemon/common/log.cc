#include "daemon/common/log.h"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include "base/text.h"
#include "core/model/time_share.h"
#include "io/loop/loop.h"

namespace fettle::daemon::log {

void open(std::string_view level) {
  auto logger = spdlog::stderr_logger_mt("fettled");
  logger->set_pattern("%Y-%m-%dT%H:%M:%S.%e %l %v");
  logger->flush_on(spdlog::level::trace);
  spdlog::set_default_logger(std::move(logger));
  set_level(level);
}

void set_level(std::string_view level) {
  const auto chosen = spdlog::level::from_str(std::string(level));
  const bool unknown = chosen == spdlog::level::off && level != "off";
  spdlog::set_level(unknown ? spdlog::level::info : chosen);
}

void debug(std::string_view text) {
  if (spdlog::should_log(spdlog::level::debug)) spdlog::debug("{}", printable(text));
}
void info(std::string_view text) { spdlog::info("{}", printable(text)); }
void warn(std::string_view text) { spdlog::warn("{}", printable(text)); }
void error(std::string_view text) { spdlog::error("{}", printable(text)); }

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
