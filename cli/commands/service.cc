#include "cli/commands/service.h"

#include <unistd.h>

#include <filesystem>
#include <thread>

#include "cli/commands/systemd_reload.h"
#include "io/host/process.h"
#include "io/loop/timer.h"

namespace fettle::cli {

Result<std::string> run_system_program(std::vector<std::string> argv,
                                       const std::vector<std::string>& environment,
                                       std::size_t output_bytes_max) {
  constexpr core::Duration kRunMax = std::chrono::minutes(3);  // a unit may stop for two
  const std::string command = "`" + joined(argv, " ") + "`";
  for (const char* folder :
       {"/usr/sbin/", "/usr/bin/", "/bin/", "/usr/local/sbin/", "/usr/local/bin/", "/snap/bin/"}) {
    if (access((folder + argv[0]).c_str(), X_OK) != 0) continue;
    argv[0] = folder + argv[0];
    break;
  }
  if (!argv[0].starts_with('/')) return fail(Code::Io, argv[0] + " is not installed");
  io::Loop loop;
  io::Processes processes(loop);
  std::optional<io::ProcessEnd> end;
  const auto process =
      processes.start({argv, environment, output_bytes_max}, [&](io::ProcessEnd ended) {
        end = std::move(ended);
        loop.stop();
      });
  if (!process) return std::unexpected(process.error());
  io::Timer limit(loop);
  limit.start(kRunMax, [&] { loop.stop(); });
  loop.run();
  if (!end) return fail(Code::Io, command + " did not end within " + core::to_string(kRunMax));
  while (end->output.ends_with('\n')) end->output.pop_back();
  if (end->how == io::ProcessEnd::How::Exited && end->value == 0) return end->output;
  std::ranges::replace(end->output, '\n', ' ');
  return fail(Code::Io, command + " failed: " + printable(end->output));
}

Result<std::string> find_own_program(const std::string& name) {
  std::error_code failed;
  const auto bin = std::filesystem::read_symlink("/proc/self/exe", failed).parent_path();
  const auto sbin = bin.parent_path() / "sbin";
  for (const auto& folder : {bin, sbin}) {
    if (!failed && access((folder / name).c_str(), X_OK) == 0) return (folder / name).string();
  }
  return fail(Code::Io, name + " is neither in " + bin.string() + " nor in " + sbin.string() +
                            ". Install Fettle's three programs together.");
}

Status start_service(const Common& common) {
  constexpr core::Duration kReadyWithin = std::chrono::seconds(90);
  constexpr auto kAskEvery = std::chrono::milliseconds(100);
  if (access("/run/systemd/system", F_OK) != 0) {
    return fail(Code::Io,
                "systemd does not run on this host. Start the daemon yourself: "
                "fettled --config /etc/fettle/fettled.yaml");
  }
  unlink(kUninstalledMark);
  FETTLE_CHECK(change_boot_start("enable", "fettled"));
  FETTLE_CHECK(run_system_program({"systemctl", "restart", "fettled"}));
  Client client({.socket = common.socket});
  const core::Time latest = io::Loop::now() + kReadyWithin;
  for (;;) {
    const auto ready = client.get_text("/readyz");
    if (ready) return {};
    if (io::Loop::now() >= latest) {
      return fail(Code::Timeout, "fettled is not ready after " + core::to_string(kReadyWithin) +
                                     " (" + ready.error().what + "). See: journalctl -u fettled");
    }
    std::this_thread::sleep_for(kAskEvery);
  }
}

}  // namespace fettle::cli
