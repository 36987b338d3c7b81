#include "spec/part_roles.h"

#include <algorithm>
#include <charconv>
#include <functional>

#include "base/text.h"
#include "core/engine/usable.h"
#include "spec/engines.h"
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
  RoleReader(const core::RunningCommand& command, const Words& words, const Engine& engine)
      : command_(command), words_(words), engine_(engine), signs_(engine.parts) {}

  std::optional<PartRole> read() {
    if (runs(signs_.worker_commands)) return worker();
    if (runs(signs_.ray_commands)) return ray();
    if (!runs(engine_.commands)) return std::nullopt;
    if (const auto file = flag_value(words_, engine_.config_flags))
      config_ = command_.read_file(*file);
    return server_or_rank();
  }

 private:
  [[nodiscard]] bool runs(const Words& commands) const {
    return is_one_of(commands, words_.front(), words_.size() > 1 ? words_[1] : "");
  }

  [[nodiscard]] std::string value(const Words& flags) const {
    return flag_value(words_, flags).value_or(config_value(config_, flags).value_or(""));
  }

  [[nodiscard]] std::size_t number(const Words& flags) const {
    const std::string text = value(flags);
    std::size_t read = 0;
    std::from_chars(text.data(), text.data() + text.size(), read);
    return read;
  }

  /// `sign`: `--flag`, or `--flag=VALUE`.
  [[nodiscard]] bool has(const std::string& sign) const {
    const std::string flag = sign.substr(0, sign.find('='));
    if (flag != sign) return value({flag}) == sign.substr(flag.size() + 1);
    return std::ranges::count(words_, flag) > 0 || config_value(config_, {flag}) == "true";
  }

  [[nodiscard]] bool has_any(const Words& signs) const {
    return std::ranges::any_of(signs, std::bind_front(&RoleReader::has, this));
  }

  /// False: it is this host.
  bool add_host(const std::string& host, PartRole& role) const {
    const std::string address = host.empty() ? "" : command_.remote_address(host);
    if (!address.empty()) role.other_hosts.insert(address);
    return !address.empty();
  }

  [[nodiscard]] PartRole worker() const {
    const auto named = static_cast<std::uint16_t>(number(signs_.worker_port_flags));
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
    if (number(signs_.count_flags) > 1 && !has_any(signs_.separate_with)) {
      role.ranks = number(signs_.count_flags);
      if (number(signs_.rank_flags) > 0) {
        role.kind = Kind::Rank;
        add_host(host_and_port(value(signs_.head_flags)).host, role);
      }
    }
    std::string list = value(signs_.workers_flags);
    if (list.empty() && !signs_.workers_variable.empty())
      list = command_.variable(signs_.workers_variable);
    Words workers = split(list, ",");
    workers.resize(std::min(workers.size(), core::kPartsMax));
    for (const std::string& worker : workers) {
      const core::Address at = host_and_port(worker);
      if (!add_host(at.host, role)) role.ports.insert(at.port);
    }
    return role;
  }

  const core::RunningCommand& command_;
  const Words& words_;
  const Engine& engine_;
  const PartSigns& signs_;
  std::string config_;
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
  const part_roles::Words words = part_roles::program_and_arguments(command.arguments);
  if (words.empty()) return std::nullopt;
  for (const auto& [name, engine] : builtin_engines()) {
    auto role = part_roles::RoleReader(command, words, engine).read();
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
      return server.ranks == other.ranks && other.other_hosts.empty();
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
