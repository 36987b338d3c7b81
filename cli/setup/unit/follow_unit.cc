#include "cli/setup/unit/follow_unit.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <filesystem>
#include <print>
#include <thread>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/commands/system_fettled.h"
#include "cli/setup/look.h"
#include "cli/setup/unit/closed_ports.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/unit_start.h"
#include "cli/setup/write.h"
#include "core/repair/unwatched_units.h"
#include "gateway/protocol/json_lines.h"
#include "io/loop/files.h"
#include "io/loop/timer.h"
#include "io/net/line_client.h"

namespace fettle::cli::setup {
namespace {

/// Longer than systemd's watchdog needs to replace a frozen gateway.
constexpr core::Duration kGatewayFollowsWithin = std::chrono::seconds(15);

std::string unwatched_path_of(const std::string& unit) {
  return std::string(core::kUnitStartsFolder) + "/" + unit + core::kUnwatchedEnding;
}

/// It is closed to other users, since a command may hold a secret.
io::Descriptor open_starts_folder() {
  mkdir(core::kUnitStartsFolder, S_IRWXU);
  return io::Descriptor(open(core::kUnitStartsFolder, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

bool is_setup_running() { return flock(open_starts_folder().get(), LOCK_SH | LOCK_NB) != 0; }

/// It runs, or systemd is about to start it.
bool may_respond(const char* unit) {
  Variables now = show_unit(unit, "ActiveState,Job");
  return !has({"inactive", "failed"}, now["ActiveState"]) || !now["Job"].empty();
}

/// Nothing: the gateway has not responded.
std::optional<gateway::Reply> order_gateway(const gateway::ListenAt& order) {
  constexpr core::Duration kRepliesWithin = std::chrono::seconds(2);
  const std::string named = system_configuration().value_or(spec::MemberFile{}).gateway_socket;
  std::optional<gateway::Reply> reply;
  io::Loop loop;
  io::LineClient client(loop, named.empty() ? gateway::kDefaultSocket : named,
                        gateway::kOrderBytesMax, [&](std::string_view line) {
                          if (auto parsed = gateway::parse_reply(line)) reply = *std::move(parsed);
                          loop.stop();
                          return false;
                        });
  io::Timer limit(loop);
  limit.start(kRepliesWithin, [&] { loop.stop(); });
  client.open(gateway::to_line(order));
  loop.run();
  return reply;
}

/// Fettle probes a node as the engine of its spec, and would restart any other.
bool is_other_engine(const std::string& of_spec, const std::string& of_command) {
  const auto& known = spec::builtin_engines();
  return !of_command.empty() && of_spec != of_command && known.contains(of_spec) &&
         !known.at(of_spec).commands.empty();
}

/// Invalid, as a sentence: the gateway does not stand in for the engine.
Status take_addresses_for(const UnitStart& start, std::uint16_t engine_port) {
  constexpr auto kAgainAfter = std::chrono::milliseconds(200);
  const auto refuse = [](const std::string& why) { return fail(Code::Invalid, why + "."); };
  for (const core::Time latest = io::Loop::now() + kGatewayFollowsWithin;;) {
    if (!may_respond(kGatewayUnit)) return refuse("fettle-gateway does not run");
    const auto reply = order_gateway({engine_port, start.listen});
    const bool is_late = io::Loop::now() >= latest;
    if (reply && reply->status && reply->status->config) {
      const std::string& engine = reply->status->config->engine;
      if (is_other_engine(engine, start.profile)) {
        return refuse("Its engine is no longer " + engine +
                      ". Repeat `fettle setup --in-place` with --replace");
      }
      if (reply->status->listen_fails.empty()) return {};
      if (is_late) return refuse("The gateway cannot listen: " + reply->status->listen_fails);
    } else if (reply && reply->not_found) {
      if (is_setup_running()) return {};
      if (is_late || !may_respond("fettled.service"))
        return refuse("fettled has given the gateway no service for it");
    } else if (reply) {
      if (!start.listen) return {};  // it goes on listening where it did
      return refuse("The gateway: " + reply->error);
    } else if (is_late) {
      return refuse("fettle-gateway does not respond");
    }
    std::this_thread::sleep_for(kAgainAfter);
  }
}

/// systemd holds the ports of a gateway that keeps failing, until that is stopped. The other moved
/// engines then need their addresses back too.
void free_addresses_of(const std::string& unit, std::uint16_t engine_port) {
  for (const core::Time latest = io::Loop::now() + kGatewayFollowsWithin;
       may_respond(kGatewayUnit);) {
    if (order_gateway({engine_port, Words{}})) return;
    if (io::Loop::now() < latest) continue;
    std::ignore = run_system_program({"systemctl", "stop", kGatewayUnit});
    for (const std::string& other : find_moved_units()) {
      if (other != unit && why_unit_is_unwatched(other).empty())
        std::ignore = run_system_program({"systemctl", "try-restart", "--no-block", "--", other});
    }
    return;
  }
}

/// The probes get the key with which the engine now starts.
Status renew_key_copy(const EngineUnit& unit, const InPlaceHost& host) {
  const File copy{kSecretsFolder + key_secret_of(unit.files.name),
                  api_key_of(unit.files, host) + "\n", true};
  const std::string before = host.read_file(copy.path);
  if (before.empty() || copy.text == "\n" || copy.text == before) return {};
  FETTLE_CHECK(put_file(copy, copy.text));
  FETTLE_CHECK(run_system_program({"systemctl", "try-reload-or-restart", "--no-block", "fettled"}));
  return {};
}

/// The file keeps its time, or systemd would ask for a reload, which can take containers' GPUs.
/// The next reload or boot is soon enough.
Status renew_drop_in(const EngineUnit& unit, const std::string& program) {
  const auto file = renewed_drop_in(unit, program);
  if (!file) return {};
  std::error_code ignored;
  const auto time = std::filesystem::last_write_time(file->path, ignored);
  FETTLE_CHECK(put_file(*file, file->text));
  std::filesystem::last_write_time(file->path, time, ignored);
  return {};
}

Status publish_start(const std::string& unit, const UnitStart& start) {
  const io::Descriptor folder = open_starts_folder();
  FETTLE_CHECK(io::write_file_atomic(start_variables_path_of(unit), start_variables_text(start),
                                     S_IRUSR | S_IWUSR));
  const std::string report = unwatched_path_of(unit);
  if (start.why_unwatched.empty()) {
    unlink(report.c_str());
    return {};
  }
  const char* state = start.line.empty()
                          ? " does not start. "
                          : " runs at its own address, and Fettle does not watch it. ";
  return io::write_file_atomic(report, unit + state + start.why_unwatched, S_IRUSR | S_IWUSR);
}

int log_failures(std::initializer_list<Status> steps) {
  int code = EXIT_SUCCESS;
  for (const Status& step : steps) {
    if (step) continue;
    std::println(stderr, "fettle: {}", printable(step.error().what));
    code = EXIT_FAILURE;
  }
  return code;
}

}  // namespace

int follow_unit(const Words& arguments) {
  const EngineUnits all = read_moved_units(arguments.empty() ? find_moved_units() : arguments);
  if (arguments.empty()) {
    int code = log_failures({update_follow_unit()});
    for (const auto& [name, unit] : all.by_name)
      code |= log_failures({renew_drop_in(unit, all.program)});
    return code;
  }
  const auto& [name, unit] = *all.by_name.begin();
  // `systemctl start` of a unit that runs starts its dependencies too.
  Variables now = show_unit(name, "MainPID,ControlPID");
  if (now["MainPID"] != "0" || now["ControlPID"] != "0") return EXIT_SUCCESS;
  UnitStart start = plan_start(unit, all);
  const core::Address engine = move_of(unit.files).value_or(Move{}).engine;
  const std::uint16_t engine_port = engine.port;
  if (start.why_unwatched.empty()) {
    if (const Status closed = close_engine_port(engine); !closed)
      start.why_unwatched = closed.error().what;
  }
  if (start.why_unwatched.empty()) {
    if (const Status taken = take_addresses_for(start, engine_port); !taken)
      start.why_unwatched = taken.error().what;
  }
  if (!start.why_unwatched.empty() && engine_port != 0) free_addresses_of(name, engine_port);
  return log_failures({publish_start(name, start), renew_key_copy(unit, all.host),
                       renew_drop_in(unit, all.program)});
}

Status update_follow_unit() {
  const File file{std::string(kUnitFolder) + kFollowUnit};
  const EngineUnits all = read_moved_units({});
  if (!find_moved_units().empty()) {
    const std::string text = follow_unit_text(all.program);
    return all.host.read_file(file.path) == text ? Status{} : put_file(file, text);
  }
  std::error_code ignored;
  std::filesystem::remove_all(core::kUnitStartsFolder, ignored);
  std::filesystem::remove(file.path, ignored);
  return {};
}

io::Descriptor announce_setup() {
  io::Descriptor folder = open_starts_folder();
  flock(folder.get(), LOCK_EX);
  return folder;
}

std::string why_unit_is_unwatched(const std::string& unit) {
  constexpr std::size_t kReportBytesMax = 4096;
  return io::read_file(unwatched_path_of(unit), kReportBytesMax).value_or("");
}

}  // namespace fettle::cli::setup
