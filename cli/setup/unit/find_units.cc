#include "cli/setup/unit/find_units.h"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/ask.h"
#include "cli/setup/unit/follow_unit.h"
#include "cli/setup/unit/unit_start.h"
#include "core/model/unit_name.h"
#include "io/loop/files.h"
#include "io/net/whereabouts.h"
#include "spec/addresses.h"
#include "spec/document.h"

namespace fettle::cli::setup {
namespace {

/// In the order of their precedence.
constexpr std::array kUnitSearchPath{
    "/etc/systemd/system.control/", "/run/systemd/system.control/",   "/etc/systemd/system/",
    "/run/systemd/system/",         "/usr/local/lib/systemd/system/", "/lib/systemd/system/",
    "/usr/lib/systemd/system/"};

/// Any user can name a pipe or a file of the kernel, which would block.
std::string read_if_regular(const std::string& path) {
  struct stat entry{};
  if (stat(path.c_str(), &entry) != 0 || !S_ISREG(entry.st_mode) || entry.st_size == 0) return "";
  return io::read_file(path, spec::kFileBytesMax).value_or("");
}

bool is_readable_by_all(const std::string& path) {
  std::error_code failed;
  std::filesystem::path at = std::filesystem::canonical(path, failed);
  for (mode_t needed = S_IROTH; at.has_relative_path(); needed = S_IXOTH, at = at.parent_path()) {
    struct stat entry{};
    if (stat(at.c_str(), &entry) != 0 || (entry.st_mode & needed) == 0) return false;
  }
  return !failed;
}

/// By this credential, a drop-in of 0.7.0 passes a private unit file to the unit's user.
std::string credential_for(std::string path) {
  std::ranges::replace_if(
      path, [](unsigned char c) { return std::isalnum(c) == 0 && c != '.' && c != '-'; }, '_');
  return "fettle" + path;
}

Result<UnitFile> read_unit_file(const std::string& unit, const std::string& path) {
  auto text = io::read_file(path, spec::kFileBytesMax);
  if (!text) {
    auto passed =
        io::read_file("/run/credentials/" + unit + "/" + credential_for(path), spec::kFileBytesMax);
    if (!passed) return std::unexpected(text.error());
    text = std::move(passed);
  }
  return UnitFile{path, std::move(*text), !is_readable_by_all(path)};
}

/// `vllm@.service` for an instance of it, and otherwise the name itself.
std::string template_of(const std::string& unit) {
  return unit.contains('@') ? unit.substr(0, unit.find('@')) + "@.service" : unit;
}

/// The names of the folders that may hold the unit's drop-ins, the most specific first.
Words drop_in_folders_of(const std::string& unit) {
  Words folders{unit + ".d"};
  if (unit.contains('@')) folders.push_back(template_of(unit) + ".d");
  const std::string prefix = unit.substr(0, unit.find('@'));
  for (std::size_t size = prefix.size(); size > 1; --size) {
    if (prefix[size - 1] == '-') folders.push_back(prefix.substr(0, size) + ".service.d");
  }
  return folders;
}

std::string find_unit_file(const std::string& unit) {
  for (const std::string& name : {unit, template_of(unit)}) {
    for (const char* folder : kUnitSearchPath) {
      struct stat entry{};
      if (lstat((folder + name).c_str(), &entry) == 0) return folder + name;
    }
  }
  return "";
}

/// The paths by file name, which is their order. Of equal names, the first that is found counts.
Result<std::map<std::string, std::string>> find_drop_ins(const std::string& unit) {
  std::map<std::string, std::string> paths;
  for (const Words& names : {drop_in_folders_of(unit), Words{"service.d"}}) {
    for (const char* root : kUnitSearchPath) {
      for (const std::string& name : names) {
        const std::string folder = root + name;
        if (access(folder.c_str(), R_OK | X_OK) != 0 && errno == EACCES)
          return fail(Code::Io, folder + " cannot be read");
        // A backslash in a name, as in `my\x2dchat`, must not count as the pattern's escape.
        for (const std::string& path : io::glob(joined(split(folder, "\\"), "\\\\") + "/*.conf"))
          paths.try_emplace(path.substr(path.rfind('/') + 1), path);
      }
    }
  }
  return paths;
}

EngineUnit read_engine_unit(const std::string& name) {
  EngineUnit unit{.files = {.name = name}, .properties = show_unit(name, kUnitProperties)};
  for (std::string slice = unit.properties["Slice"]; slice.size() > std::size("-.slice") - 1;) {
    unit.properties["IPAddressDeny"] += show_unit(slice, "IPAddressDeny")["IPAddressDeny"];
    slice = slice.contains('-') ? slice.substr(0, slice.rfind('-')) + ".slice" : "";
  }
  auto files = read_unit_files(name);
  if (!files) {
    unit.problem = files.error().what;
    return unit;
  }
  unit.files = std::move(*files);
  const std::string user = setting_of(unit.files, "User");
  if (const passwd* account = getpwnam(core::with_specifiers(user, name).value_or("").c_str()))
    unit.home = account->pw_dir;
  std::error_code unknown;
  const std::string& path = unit.files.files.front().path;
  if (!std::filesystem::equivalent(path, unit.properties["FragmentPath"], unknown))
    unit.problem = "systemd has not loaded it from " + path + ". Run `systemctl daemon-reload`";
  if (!unit.files.drop_in && access(drop_in_path_of(name).c_str(), F_OK) == 0)
    unit.problem = drop_in_path_of(name) + " is not from setup. Give that file another name";
  return unit;
}

/// Where the process or container that responds at `address` listens on that port.
std::vector<core::Address> addresses_of_server(const Found& found, const core::Address& address,
                                               const std::string& unit) {
  std::vector<core::Address> all;
  for (const Listener& listener : found.listeners) {
    if (listener.unit == unit && listener.address.port == address.port)
      all.push_back(listener.address);
  }
  for (const Container& container : found.containers) {
    for (const PublishedPort& port : container.ports) {
      if (container.unit == unit && port.host.port == address.port) all.push_back(port.host);
    }
  }
  const auto on = [&](const char* host) {
    return std::ranges::count(all, host, &core::Address::host);
  };
  if (on("::") > 0) return {{"::", address.port}};  // the gateway's also takes IPv4
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all).begin(), all.end());
  return all;
}

void try_own_key(const core::Address& address, const InPlaceHost& host, EngineUnit& unit) {
  const std::string key = api_key_of(unit.files, host);
  if (key.empty()) return;
  const Identity with_key = ask_servers({{address, {}}}, key).at(address).identity;
  if (!with_key.answers || with_key.needs_key) return;
  unit.with_key = with_key;
  unit.api_key = key;
}

core::Address reached_on_this_host(const core::Address& listen) {
  return {spec::is_wildcard(listen.host) ? "127.0.0.1" : listen.host, listen.port};
}

}  // namespace

Result<UnitFiles> read_unit_files(const std::string& unit) {
  Words paths{find_unit_file(unit)};
  if (paths.front().empty()) return fail(Code::NotFound, "its unit file was not found");
  FETTLE_TRY(const auto drop_ins, find_drop_ins(unit));
  for (const auto& [name, path] : drop_ins) paths.push_back(path);
  UnitFiles files{.name = unit};
  for (const std::string& path : paths) {
    auto file = read_unit_file(unit, path);
    if (path == drop_in_path_of(unit)) {  // it may be closed to the unit's user
      if (file && file->text.starts_with(kMoveHeading)) files.drop_in = file->text;
      continue;
    }
    if (!file) return std::unexpected(file.error());
    files.files.push_back(std::move(*file));
  }
  return files;
}

Variables show_unit(const std::string& unit, const std::string& properties) {
  const auto shown = run_system_program({"systemctl", "show", "-p", properties, "--", unit});
  Variables values;
  for (const std::string& line : split(shown.value_or(""), "\n"))
    values[line.substr(0, line.find('='))] = line.substr(line.find('=') + 1);
  return values;
}

Words find_moved_units() {
  Words units;
  for (const std::string& folder : io::glob(std::string(kUnitFolder) + "*.service.d")) {
    const std::string name = std::filesystem::path(folder).stem();
    if (read_if_regular(drop_in_path_of(name)).starts_with(kMoveHeading)) units.push_back(name);
  }
  return units;
}

EngineUnits read_moved_units(const Words& names) {
  std::error_code unknown;
  EngineUnits units{.program = std::filesystem::read_symlink("/proc/self/exe", unknown),
                    .host = this_host()};
  units.host.read_file = read_if_regular;
  units.host.output_of = [](const Words&) { return std::string(); };
  for (const std::string& name : names) units.by_name[name] = read_engine_unit(name);
  return units;
}

Options with_moved_engines(const Found& found, Options options) {
  for (const auto& [name, unit] : found.units.by_name) {
    const auto move = move_of(unit.files);
    if (!move) continue;
    const bool listens = listener_at(found.listeners, move->engine) != nullptr ||
                         container_at(found.containers, move->engine, true) != nullptr;
    if (!listens) continue;
    std::erase_if(options.nodes, [&](const std::string& node) {
      const core::Address named = core::parse_address(node).value_or(core::Address{});
      return std::ranges::any_of(move->listen, [&](const core::Address& at) {
        return at == named ||
               (at.port == named.port && spec::is_wildcard(at.host) && io::is_here(named.host));
      });
    });
    options.nodes.push_back(to_string(move->engine));
  }
  return options;
}

void add_engine_units(Found& found) {
  for (const auto& [address, asked] : std::map(found.servers)) {
    if (asked.unit.empty() || core::unit_kind(asked.unit) != core::UnitKind::System) continue;
    if (!found.units.by_name.contains(asked.unit))
      found.units.by_name[asked.unit] = read_engine_unit(asked.unit);
    EngineUnit& unit = found.units.by_name.at(asked.unit);
    unit.engine = asked.identity.engine;
    if (asked.identity.needs_key) try_own_key(address, found.units.host, unit);
    const auto move = move_of(unit.files);
    if (!move || move->engine != address) {
      if (unit.listening.empty()) unit.listening = addresses_of_server(found, address, asked.unit);
      continue;
    }
    unit.is_moved = true;
    unit.listening = move->listen;
    const core::Address former = reached_on_this_host(move->listen.front());
    found.servers.erase(address);
    const bool is_listed = !found.servers.insert_or_assign(former, asked).second;
    if (is_listed) std::erase(found.loose, address);  // a load balancer names it
    std::ranges::replace(found.loose, address, former);
  }
}

Words changes_of_moved_units() {
  if (geteuid() != 0) return {};  // only root reads all of their files
  const EngineUnits units = read_moved_units();
  Words changes;
  for (const auto& [name, unit] : units.by_name) {
    if (!why_unit_is_unwatched(name).empty()) continue;  // fettled reports that
    std::ranges::copy(changes_since_move(unit, units), std::back_inserter(changes));
  }
  return changes;
}

void add_unit_checks(ordered_json& doctor) {
  for (const std::string& text : changes_of_moved_units()) {
    doctor["checks"].push_back({{"about", "fettle"},
                                {"well", nullptr},
                                {"text", text},
                                {"warning", true},
                                {"pending", false}});
  }
}

}  // namespace fettle::cli::setup
