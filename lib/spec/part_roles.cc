#include "spec/part_roles.h"

#include <algorithm>
#include <charconv>

#include "base/text.h"
#include "core/engine/usable.h"
#include "spec/engine_settings.h"
#include "spec/flag_values.h"

namespace fettle::spec {
namespace part_roles {
namespace {

using Words = std::vector<std::string>;
using Kind = PartRole::Kind;

/// From the program on, without a Python before it. A process may have made its arguments one.
Words program_and_arguments(Words words) {
  if (words.size() > 1 && words[1].empty()) words.resize(1);
  if (words.size() == 1) words = split(words.front(), " ");
  const auto is_of_python = [](const std::string& word) {
    return word.starts_with('-') || word.substr(word.rfind('/') + 1).starts_with("python");
  };
  words.erase(words.begin(), std::ranges::find_if_not(words, is_of_python));
  return words;
}

/// Without a port, it has the port 0.
core::Address host_and_port(const std::string& text) {
  return core::parse_address(text).value_or(core::Address{text, 0});
}

class RoleReader {
 public:
  /// The command's arguments begin with its program.
  static std::optional<PartRole> read(const core::RunningCommand& command, const Engine& engine) {
    const Words& words = command.arguments;
    const auto runs = [&](const Words& commands) {
      return is_one_of(commands, words.front(), words.size() > 1 ? words[1] : "");
    };
    if (runs(engine.parts.worker_commands)) return RoleReader(command, engine).worker();
    if (runs(engine.parts.ray_commands)) return RoleReader(command, engine).ray();
    if (runs(engine.commands)) return RoleReader(command, engine).server_or_rank();
    return std::nullopt;
  }

 private:
  RoleReader(const core::RunningCommand& command, const Engine& engine)
      : command_(command), signs_(engine.parts), settings_(engine, command, 1) {}

  [[nodiscard]] std::string value(const Words& flags) const {
    return settings_.value(flags).value_or("");
  }

  [[nodiscard]] std::size_t number(const Words& flags) const {
    const std::string text = value(flags);
    std::size_t read = 0;
    std::from_chars(text.data(), text.data() + text.size(), read);
    return read;
  }

  [[nodiscard]] bool has_any(const Words& conditions) const {
    return !settings_.first_of(conditions).empty();
  }

  /// False: it is this host.
  bool add_host(const std::string& host, PartRole& role) const {
    const std::string address = host.empty() ? "" : command_.remote_address(host);
    if (!address.empty()) role.other_hosts.insert(address);
    return !address.empty();
  }

  [[nodiscard]] PartRole worker() const {
    // A worker reads none of the server's files.
    const std::string text = flag_value(command_.arguments, signs_.worker_port_flags).value_or("");
    const std::uint16_t named = host_and_port("host:" + text).port;
    const std::uint16_t port = named != 0 ? named : signs_.worker_port;
    return {.kind = Kind::Worker, .other_hosts = command_.clients(port), .ports = {port}};
  }

  [[nodiscard]] PartRole ray() const {
    const core::Address head = host_and_port(value(signs_.ray_head_flags));
    PartRole role{.kind = Kind::Ray, .other_hosts = command_.clients(head.port)};
    // In a container with a network of its own, its own address looks like another host's.
    if (role.other_hosts.erase(head.host) == 0) add_host(head.host, role);
    return role;
  }

  [[nodiscard]] PartRole server_or_rank() const {
    PartRole role{.uses_ray = has_any(signs_.ray_with)};
    const bool has_no_api = has_any(signs_.rank_with);
    const bool is_separate = !has_no_api && has_any(signs_.separate_with);
    if (number(signs_.count_flags) > 1 && !is_separate) role.ranks = number(signs_.count_flags);
    if (has_no_api || (role.ranks > 0 && number(signs_.rank_flags) > 0)) {
      role.kind = Kind::Rank;
      add_host(host_and_port(value(signs_.head_flags)).host, role);
    } else if (!is_separate && !role.uses_ray && settings_.value(signs_.local_size_flags)) {
      role.shares_ranks = number(signs_.local_size_flags) < number(signs_.size_flags);
    }
    Words workers =
        split(settings_.value_of({signs_.workers_flags, signs_.workers_variable, ""}), ",");
    workers.resize(std::min(workers.size(), core::kPartsMax));
    for (const std::string& worker : workers) {
      const core::Address at = host_and_port(worker);
      if (!add_host(at.host, role)) role.ports.insert(at.port);
    }
    return role;
  }

  const core::RunningCommand& command_;
  const PartSigns& signs_;
  EngineSettings settings_;
};

std::string unlisted_of_server(const PartRole& server, const std::vector<PartRole>& roles,
                               const std::vector<core::PartSpec>& listed) {
  std::set<std::string> hosts;
  for (const core::PartSpec& part : listed) hosts.insert(part.host);
  const auto are_listed = [&](const PartRole& role) {
    return role.other_hosts.size() < hosts.size();
  };
  const auto hosts_of = [](const PartRole& role) {
    return few({role.other_hosts.begin(), role.other_hosts.end()});
  };
  if (server.ranks > listed.size())
    return "its command names " + std::to_string(server.ranks) + " hosts";
  if (server.shares_ranks && listed.size() < 2 &&
      std::ranges::count(roles, Kind::Rank, &PartRole::kind) == 0)
    return "its command runs only some of its data-parallel ranks";
  if (!are_listed(server)) return "its command names workers at " + hosts_of(server);
  for (const std::uint16_t port : server.ports) {
    const auto has_it = [&](const PartRole& one) {
      return one.kind == Kind::Worker && one.ports.contains(port);
    };
    if (std::ranges::none_of(roles, has_it))
      return "its command names a worker at port " + std::to_string(port) + " of its host";
  }
  const auto ray = std::ranges::find(roles, Kind::Ray, &PartRole::kind);
  if (ray == roles.end()) return server.uses_ray ? "it computes in Ray" : "";
  return are_listed(*ray) ? "" : "its Ray also runs at " + hosts_of(*ray);
}

}  // namespace
}  // namespace part_roles

std::optional<PartRole> role_of(const core::RunningCommand& command) {
  core::RunningCommand program = command;
  program.arguments = part_roles::program_and_arguments(command.arguments);
  if (program.arguments.empty()) return std::nullopt;
  for (const auto& [name, engine] : builtin_engines()) {
    auto role = part_roles::RoleReader::read(program, engine);
    if (!role) continue;
    role->engine = name;
    return role;
  }
  return std::nullopt;
}

bool works_with(const PartRole& server, const PartRole& other) {
  if (server.kind != PartRole::Kind::Server || server.engine != other.engine) return false;
  switch (other.kind) {
    case PartRole::Kind::Rank:
      return (other.ranks == 0 ? server.shares_ranks : server.ranks == other.ranks) &&
             other.other_hosts.empty();
    case PartRole::Kind::Worker:
      return std::ranges::includes(server.ports, other.ports);
    case PartRole::Kind::Ray:
      return server.uses_ray;
    case PartRole::Kind::Server:
      break;
  }
  return false;
}

std::string unlisted_parts(const std::vector<PartRole>& roles,
                           const std::vector<core::PartSpec>& listed) {
  for (const PartRole& role : roles) {
    if (role.kind != PartRole::Kind::Server) continue;
    if (std::string sign = part_roles::unlisted_of_server(role, roles, listed); !sign.empty())
      return printable(sign);
  }
  return "";
}

}  // namespace fettle::spec
