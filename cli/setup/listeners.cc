#include "cli/setup/listeners.h"

#include <arpa/inet.h>

#include <array>
#include <charconv>
#include <functional>

#include "base/text.h"
#include "core/model/unit_name.h"
#include "spec/engine_settings.h"

namespace fettle::cli::setup {
namespace {

template <typename Number>
bool read_hex(std::string_view text, Number& into) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), into, 16);
  return error == std::errc() && end == text.data() + text.size();
}

/// `0100007F:1F40`. The kernel prints each four bytes of the address as a number.
std::optional<core::Address> kernel_address(const std::string& text) {
  constexpr std::size_t kDigits = 8;
  std::array<std::uint32_t, 4> numbers{};
  const std::size_t colon = text.find(':');
  if (colon != kDigits && colon != kDigits * numbers.size()) return std::nullopt;
  for (std::size_t i = 0; i < colon / kDigits; ++i) {
    if (!read_hex(text.substr(i * kDigits, kDigits), numbers[i])) return std::nullopt;
  }
  std::uint16_t port = 0;
  if (!read_hex(text.substr(colon + 1), port)) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> host{};
  inet_ntop(colon == kDigits ? AF_INET : AF_INET6, numbers.data(), host.data(), host.size());
  return core::Address{host.data(), port};
}

/// It listens on the host for a container's published port.
bool forwards_port(const Words& arguments) {
  const Words names{"docker-proxy", "conmon",      "rootlessport",
                    "rootlesskit",  "slirp4netns", "pasta"};
  return std::ranges::any_of(names,
                             [&](const auto& name) { return runs_program(arguments, name); });
}

bool runs_compose(const Words& arguments) {
  return has(arguments, "compose") || runs_program(arguments, "docker-compose") ||
         runs_program(arguments, "podman-compose");
}

}  // namespace

std::string engine_named_in(const std::string& text) {
  const std::string lower = lower_case(text);
  const Words words = split(lower, " \t\n;&\"'");
  std::optional<std::tuple<bool, std::size_t, std::string>> best;
  for (const auto& [name, profile] : spec::builtin_engines()) {
    std::size_t place = std::string::npos;
    for (const std::string& word : profile.names) place = std::min(place, lower.find(word));
    const auto start =
        std::ranges::adjacent_find(words, std::bind_front(&spec::Engine::is_started_by, &profile));
    if (start != words.end()) place = std::min(place, lower.find(*start));
    const std::tuple found(profile.judges_work, place, name);
    if (place != std::string::npos && (!best || found < *best)) best = found;
  }
  return best ? std::get<std::string>(*best) : "";
}

bool names_engine(const std::string& text) { return !engine_named_in(text).empty(); }

bool names_chat_engine(const std::string& text) {
  const std::string engine = engine_named_in(text);
  return !engine.empty() && !spec::profile_of(engine).judges_work;
}

bool is_proxy(const std::string& command) {
  const std::string program = command.substr(0, command.find_first_of(" :"));
  if (runs_program(split(command, " "), "litellm")) return true;
  return has({"haproxy", "nginx", "envoy", "caddy", "traefik", "apache2", "httpd", "socat", "ssh",
              "sshd", "dockerd", "fettle-gateway"},
             program.substr(program.rfind('/') + 1));
}

bool is_runtime_unit(const std::string& unit) {
  const Words names{"docker",     "podman",     "podman-restart", "podman-auto-update",
                    "containerd", "cri-docker", "crio",           "snap.docker.dockerd"};
  return std::ranges::any_of(names, [&](const auto& name) {
    return core::systemd_unit_of(unit).name == name + ".service";
  });
}

bool is_container_client(const Words& arguments) {
  return (runs_program(arguments, "docker") || runs_program(arguments, "podman")) &&
         (has(arguments, "run") || has(arguments, "start")) && !runs_compose(arguments);
}

std::string key_source_in(const std::string& command, const Words& variables) {
  const core::RunningCommand known{
      .arguments = split(command, " ="),
      .variable = [&](const std::string& name) { return has(variables, name) ? name : ""; },
      .read_file = [](const std::string& /*path*/) { return std::string(); }};
  return spec::EngineSettings::of(known).api_key().source;
}

std::map<std::string, core::Address> parse_listening(std::string_view table) {
  constexpr std::size_t kLocal = 1, kState = 3, kInode = 9;
  std::map<std::string, core::Address> sockets;
  for (const std::string& line : split(table, "\n")) {
    if (!line.contains(" 0A ")) continue;  // a busy host has thousands of other rows
    const Words row = split(line, " ");
    if (row.size() <= kInode || row[kState] != "0A") continue;
    if (const auto address = kernel_address(row[kLocal])) sockets[row[kInode]] = *address;
  }
  return sockets;
}

std::string unit_in(std::string_view cgroup) {
  for (const std::string& line : split(cgroup, "\n")) {
    if (!line.starts_with("0::/") && !line.contains(":name=systemd:/")) continue;
    for (const std::string& part : split(line.substr(line.find('/')), "/")) {
      if (part.ends_with(".slice") && part != "user.slice") continue;
      return part.ends_with(".service") && core::is_unit(part) ? part : "";
    }
  }
  return "";
}

std::string user_unit_in(std::string_view cgroup) {
  for (const std::string& line : split(cgroup, "\n")) {
    if (!line.starts_with("0::/") && !line.contains(":name=systemd:/")) continue;
    const Words parts = split(line.substr(line.find('/')), "/");
    if (parts.size() < 4 || parts[0] != "user.slice") continue;
    const Words manager = split(parts[2], "@.");  // user@1000.service
    const std::string unit = unit_in("0::/" + joined({parts.begin() + 3, parts.end()}, "/"));
    if (manager.size() == 3 && manager[0] == "user" && !unit.empty())
      return manager[1] + "/" + unit;
  }
  return "";
}

const Listener* listener_at(const std::vector<Listener>& listeners, const core::Address& own) {
  const char* any = own.host.contains(':') ? "::" : "0.0.0.0";
  for (const std::string& host : Words{own.host, "::ffff:" + own.host, any, "::"}) {
    const auto at = std::ranges::find(listeners, core::Address{host, own.port}, &Listener::address);
    if (at != listeners.end()) return &*at;
  }
  return nullptr;
}

bool runs_program(const Words& arguments, const std::string& name) {
  for (const std::string& argument : arguments) {
    const std::string path = argument.substr(0, argument.find(':'));  // `nginx: master process`
    const std::string program = path.substr(path.rfind('/') + 1);
    if (!program.starts_with("python") && !program.starts_with('-')) return program == name;
  }
  return false;
}

bool owns_unit(const Listener& listener, const std::string& main_pid,
               const std::string& main_command) {
  if (listener.unit.empty() || is_proxy(listener.command)) return false;
  const Words main = split(main_command, " ");
  if (is_runtime_unit(listener.unit) || runs_compose(main)) return false;
  if (forwards_port(split(listener.command, " "))) {  // the unit may run further containers
    return has(listener.pids, main_pid) || is_container_client(main);
  }
  return has(listener.pids, main_pid) || names_engine(core::systemd_unit_of(listener.unit).name) ||
         names_engine(main_command);
}

std::string gpu_model_in(std::string_view information) {
  constexpr std::string_view kKey = "Model:";
  for (const std::string& line : split(information, "\n")) {
    if (line.starts_with(kKey)) return ascii(joined(split(line.substr(kKey.size()), " \t"), " "));
  }
  return "NVIDIA GPU";
}

}  // namespace fettle::cli::setup
