#include "cli/commands/system_fettled.h"

#include <unistd.h>

#include "cli/commands/service.h"
#include "cli/commands/stored_history.h"
#include "core/model/model.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"
#include "io/loop/service.h"

namespace fettle::cli {
namespace {

std::string unit_property(const std::string& properties, const std::string& name) {
  for (const std::string_view one : io::split_at(properties, '\n')) {
    if (one.starts_with(name + "=")) return printable(one.substr(name.size() + 1));
  }
  return "";
}

std::string end_of_unit(const std::string& properties) {
  const std::string result = unit_property(properties, "Result");
  const std::string status = unit_property(properties, "ExecMainStatus");
  const std::string time = unit_property(properties, "ExecMainExitTimestamp");
  const std::string at = time.empty() ? "" : " at " + time;
  if (result == "exit-code") return "It failed" + at + ", with exit code " + status + ".";
  if (result == "signal" || result == "core-dump")
    return "It was killed" + at + ", by signal " + status + ".";
  if (result != "success") return "It failed" + at + " (" + result + ").";
  // systemd forgets the times of a stopped unit that is not enabled.
  return time.empty() ? "It was stopped, or has not been started." : "It was stopped" + at + ".";
}

std::string stored_service_names(const std::string& data_dir) {
  const auto read = read_history(data_dir, "/v1/services");
  const auto view = ordered_json::parse(read ? read->response.body : "", nullptr, false);
  if (!view.contains("services")) return "";
  std::vector<std::string> names;
  for (const ordered_json& service : view["services"]) names.push_back(cell(service.at("name")));
  return few(names);
}

}  // namespace

std::optional<spec::MemberFile> system_configuration() {
  constexpr std::size_t kConfigBytesMax = std::size_t{1} << 20U;
  if (access(kSystemConfig, F_OK) != 0 && errno == ENOENT) return std::nullopt;
  const std::string text = io::read_file(kSystemConfig, kConfigBytesMax).value_or("");
  return spec::parse_member({kSystemConfig, text}, io::host_name())
      .member.value_or(spec::MemberFile{});
}

std::string about_fettled_unit(const std::string& properties) {
  if (unit_property(properties, "LoadState") != "loaded")
    return std::string("\nStart it, as root: fettled --config ") + kSystemConfig;
  const std::string state = unit_property(properties, "ActiveState");
  const std::string log = "\nIts log: sudo journalctl -u fettled";
  if (state == "inactive" || state == "failed")
    return " " + end_of_unit(properties) + "\nStart it: sudo systemctl start fettled" + log;
  const bool has_failed = unit_property(properties, "Result") != "success";
  return (has_failed ? " " + end_of_unit(properties) : "") +
         (state == "deactivating" ? " systemd is stopping it." : " systemd is starting it.") + log;
}

std::string about_stopped_fettled(const spec::MemberFile& configuration) {
  if (access(kUninstalledMark, F_OK) == 0) {
    return "Fettle was uninstalled, so it watches no engine on this host.\n"
           "To set it up again: sudo fettle setup --in-place";
  }
  const auto properties =
      run_system_program({"systemctl", "show", "fettled", "-p",
                          "LoadState,ActiveState,Result,ExecMainStatus,ExecMainExitTimestamp"});
  const std::string services = stored_service_names(configuration.data_dir);
  return "The system's fettled does not run" +
         (services.empty() ? "." : ", so it does not watch " + services + ".") +
         about_fettled_unit(properties.value_or(""));
}

}  // namespace fettle::cli
