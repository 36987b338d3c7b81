// Reads a container's output through Docker's API. That has one log for all starts, so the times of
// the container's ends divide it.
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <ranges>

#include "actions/container_log.h"
#include "cli/commands/system_fettled.h"
#include "cli/logs/sources.h"
#include "io/clients/container_api.h"

namespace fettle::cli::logs {
namespace {

/// The host configuration may name one.
std::vector<std::string> runtime_sockets() {
  const auto member = system_configuration();
  return io::container_sockets(member ? member->container_socket : "");
}

bool is_too_large(const Result<std::string>& body) {
  return !body && body.error().code == Code::Corrupt;
}

class ContainerOutput {
 public:
  explicit ContainerOutput(const std::string& name) : api_(loop_, runtime_sockets(), name) {}

  Result<io::Container> inspect() {
    return await<Result<io::Container>>([&](auto done) { api_.inspect(done); });
  }

  /// Prints at most `lines` of those after `position`, and returns the next position.
  Result<std::string> print_new(const io::Container& container, const std::string& position,
                                std::size_t lines) {
    const actions::ContainerLog log(position,
                                    actions::log_begins(container.started, container.finished));
    // One line is needed for the position. Lines with whole prompts may make a response too large.
    for (std::size_t asked = std::max<std::size_t>(lines, 1);; asked /= 2) {
      const auto body = await<Result<std::string>>(
          [&](auto done) { api_.stamped_log(asked, log.since(), done); });
      if (is_too_large(body) && asked > 1) continue;
      if (!body) return std::unexpected(body.error());
      const auto print = [lines](core::WallTime /*written*/, const std::string& line) {
        if (lines > 0) print_line(line);
      };
      return log.read(*body, print).position;
    }
  }

  /// The API takes the last lines of the whole log before it applies a time. So this reads
  /// backwards in spans of time, each as long as a response allows.
  Status print_previous(const io::Container& container, std::size_t lines) {
    constexpr int kRequestsMax = 60;
    constexpr std::int64_t kSecondMs = 1000, kGrowth = 8;
    const core::WallTime first = start_before(container);
    core::WallTime end = actions::log_begins(container.started, container.finished);
    std::deque<std::string> last;
    std::int64_t span = kGrowth * kSecondMs;
    for (int i = 0; i < kRequestsMax && end > first && last.size() <= lines; ++i) {
      const core::WallTime begin = std::max(first, core::WallTime{end.ms - span});
      const auto body = await<Result<std::string>>(
          [&](auto done) { api_.stamped_log_between(begin, {end.ms + kSecondMs}, done); });
      if (is_too_large(body) && span > kSecondMs) {
        span /= kGrowth;
        continue;
      }
      if (!body) return std::unexpected(body.error());
      std::vector<std::string> found;
      io::LineSplitter splitter;
      for (const auto& [stamp, text] : io::parse_stamped_log(*body)) {
        if (stamp >= begin && stamp < end)
          splitter.finish(text, [&](const std::string& line) { found.push_back(line); });
      }
      last.insert(last.begin(), found.begin(), found.end());
      end = begin;
      span *= kGrowth;
    }
    if (last.empty()) return no_previous_start();
    for (const std::string& line :
         last | std::views::drop(last.size() - std::min(lines, last.size())))
      print_line(line);
    return {};
  }

 private:
  template <typename T>
  T await(const auto& ask) {
    std::optional<T> result;
    ask([&](const T& response) {
      result = response;
      loop_.stop();
    });
    loop_.run();
    return *std::move(result);
  }

  /// The previous start began after this. Zero: the runtime's events no longer show that.
  core::WallTime start_before(const io::Container& container) {
    const auto events = await<io::ContainerEvents>([&](auto done) { api_.events({1}, done); });
    return events.died > container.started ? events.earlier_deaths[1] : events.earlier_deaths[0];
  }

  io::Loop loop_;
  io::ContainerApi api_;
};

}  // namespace

Status print_of_container(const std::string& name, const Options& options) {
  ContainerOutput output(name);
  Result<io::Container> container = output.inspect();
  if (!container) {
    const bool may_lack_rights = geteuid() != 0 && container.error().code != Code::NotFound;
    return fail(container.error().code,
                container.error().what + (may_lack_rights ? ". You may need sudo." : ""));
  }
  if (options.previous) return output.print_previous(*container, options.lines);
  FETTLE_TRY(std::string position, output.print_new(*container, "", options.lines));
  while (options.follow) {
    FETTLE_CHECK(await_more());
    container = output.inspect();  // it may be replaced, or its runtime may restart
    if (container) {
      position = output.print_new(*container, position, actions::ContainerLog::kLinesMax)
                     .value_or(position);
    }
  }
  return {};
}

}  // namespace fettle::cli::logs
