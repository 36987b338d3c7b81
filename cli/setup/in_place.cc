#include "cli/setup/in_place.h"

#include <algorithm>
#include <span>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "spec/addresses.h"
#include "spec/part_roles.h"

namespace fettle::cli::setup {
namespace moving {
namespace {

constexpr const char* kNameIt = " Name the clients' address with --listen.";

using Setting = spec::EngineSetting;

using Profile = spec::Engines::value_type;

bool can_be_set(const Setting& setting) {
  return !setting.flags.empty() || !setting.variable.empty();
}

/// How many of `words` name the engine's program, as the two of `vllm serve` do. 0: they begin with
/// another. A script is only a wrapper, unless the profile has its exact name.
std::size_t program_size(const spec::Engine& engine, std::span<const std::string> words) {
  const std::string& word = words.front();
  const std::string program = word.substr(word.rfind('/') + 1);
  const std::string next = words.size() > 1 ? words[1] : "";
  if (word.contains('=') || program.contains(' ')) return 0;
  const std::size_t least = has({"serve", "server"}, next) ? 2 : 1;
  if (word.ends_with(".sh") || word.ends_with(".py"))
    return has(engine.commands, program) ? least : 0;
  for (const std::string& command : engine.commands) {
    const Words wanted = split(command, " ");
    if (!spec::is_one_of({command}, word, next)) continue;
    if (wanted.size() < 3 || (words.size() > 2 && words[2] == wanted[2]))
      return std::min(std::max(least, wanted.size()), words.size());
  }
  return 0;
}

std::unexpected<Error> refusal(const std::string& why, Code code = Code::Invalid) {
  return fail(code, "--in-place: " + printable(why));
}

std::unexpected<Error> immovable(const std::string& why) { return refusal(why, Code::Refused); }

bool is_open_to_network(const std::vector<core::Address>& addresses) {
  return !std::ranges::all_of(addresses,
                              [](const core::Address& at) { return core::is_loopback(at.host); });
}

bool is_ipv6(const std::string& ip) { return ip.contains(':'); }

/// `value`: HOST:PORT, one of the two, or a URL. An empty host is every address.
std::pair<std::string, std::string> host_and_port_in(const std::string& value,
                                                     const core::Address& otherwise) {
  std::string text = joined(split(value, " \"'"), "");
  std::string port = otherwise.port == 0 ? "" : std::to_string(otherwise.port);
  if (text.starts_with("http://")) port = "80";
  if (text.starts_with("https://")) port = "443";
  if (text.contains("://")) text.erase(0, text.find("://") + 3);
  text = text.substr(0, text.find('/'));
  if (text.empty()) return {otherwise.host, port};
  if (text.contains("]:") || std::ranges::count(text, ':') == 1) {
    const std::size_t colon = text.rfind(':');
    if (colon + 1 < text.size()) port = text.substr(colon + 1);
    text.erase(colon);
  }
  return {joined(split(text, "[]"), ""), port};
}

/// A command that runs a known engine, perhaps through others such as `env` or `uv run`.
class KnownCommand {
 public:
  static std::optional<KnownCommand> find(const Words& command, const InPlaceWish& wish,
                                          const InPlaceHost& host) {
    for (std::size_t i = 0; i < command.size(); ++i) {
      for (const Profile& profile : wish.engines) {
        if (!can_be_set(profile.second.port) && !can_be_set(profile.second.address)) continue;
        const std::size_t size = program_size(profile.second, std::span(command).subspan(i));
        if (size > 0) return KnownCommand(profile, command, i + size, host, wish.help);
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] const std::string& profile() const { return profile_; }

  [[nodiscard]] Status check() const {
    if (!value_of(engine_.certificate).empty()) {
      return immovable(
          "the engine serves HTTPS, and the gateway does not. Let a load balancer in front end "
          "TLS, or use --no-gateway.");
    }
    if (value_of(engine_.host).contains(".sock") || value_of(engine_.address).contains(".sock"))
      return immovable("the engine listens on a unix socket, and the gateway cannot. Use a port.");
    const std::string obstacle = settings_.first_of(engine_.immovable_with);
    if (obstacle.empty()) return {};
    return immovable("with " + obstacle +
                     ", the gateway cannot stand in for the engine. Remove that setting, or leave "
                     "--in-place out.");
  }

  /// On loopback, the engine can no longer apply its own rules for the clients' addresses.
  [[nodiscard]] Status check_opening(const std::vector<core::Address>& listen) const {
    FETTLE_CHECK(check_trust(engine_, listen));
    const spec::HostBinding& rules = engine_.binding;
    const std::string reason = settings_.first_of(rules.needs_key_with);
    if (reason.empty() || !is_open_to_network(listen) || !settings_.api_key().key.empty() ||
        !settings_.first_of(rules.needs_no_key_with).empty())
      return {};
    const std::string waiver =
        rules.needs_no_key_with.empty()
            ? ""
            : " On a trusted network, you can set " + rules.needs_no_key_with.front() + ".";
    return immovable("with " + reason + " and no API key, " + engine_.title +
                     " refuses to listen beyond loopback. Give it a key, or listen on 127.0.0.1." +
                     waiver);
  }

  [[nodiscard]] Result<std::vector<core::Address>> addresses(InPlace& plan) const {
    if (const std::string& file = settings_.unread_file(); !file.empty())
      return refusal(file + " cannot be read, and may name the engine's address." + kNameIt);
    auto [hosts, port] = host_and_port_in_force(plan);
    if (port.empty()) port = port_in_help();
    if (port.empty()) {
      const Words& flags = engine_.port.flags;
      return refusal("the engine does not show its default port." +
                     (flags.empty() ? kNameIt : " Give it " + flags.front() + "."));
    }
    const auto parsed = core::parse_address("host:" + port);
    if (!parsed || parsed->port == 0)
      return refusal("the engine's port `" + port + "` is no number from 1 to 65535.");
    FETTLE_TRY(const Words ips, ips_of(hosts));
    std::vector<core::Address> all;
    for (const std::string& ip : ips) {
      all.push_back({ip, parsed->port});
      if (core::parse_address(to_string(all.back())) != all.back())
        return refusal("the engine's host `" + ip + "` is no address that the gateway can take.");
    }
    return all;
  }

  void move(InPlace& plan) const {
    plan.command = program_;
    for (std::size_t i = 0; i < arguments_.size(); ++i) {
      const std::string flag = arguments_[i].substr(0, arguments_[i].find('='));
      if (!has(engine_.host.flags, flag) && !has(engine_.port.flags, flag) &&
          !has(engine_.address.flags, flag)) {
        plan.command.push_back(arguments_[i]);
      } else if (flag == arguments_[i]) {
        ++i;
      }
    }
    assign(engine_.host, plan.engine.host, plan);
    assign(engine_.port, std::to_string(plan.engine.port), plan);
    assign(engine_.address, to_string(plan.engine), plan);
    const std::string former = host_and_port(settings_).first;
    for (const std::string& flag : engine_.binding.inherited_by) {
      if (!settings_.value({flag}) && !former.empty() && former != plan.engine.host)
        assign({.flags = {flag}}, former, plan);
    }
  }

 private:
  /// `first`: the place of the engine's first argument.
  KnownCommand(const Profile& profile, const Words& command, std::size_t first,
               const InPlaceHost& host, std::optional<EngineHelp> known_help)
      : profile_(profile.first),
        engine_(profile.second),
        program_(command.begin(), command.begin() + static_cast<std::ptrdiff_t>(first)),
        arguments_(command.begin() + static_cast<std::ptrdiff_t>(first), command.end()),
        host_(host),
        known_help_(known_help),
        settings_(engine_, command_on(host, command), first) {}

  /// By a flag if there is one, since that wins over the variable.
  static void assign(const Setting& setting, const std::string& value, InPlace& plan) {
    if (!setting.flags.empty()) {
      plan.command.insert(plan.command.end(), {setting.flags.front(), value});
    } else if (!setting.variable.empty()) {
      plan.variables[setting.variable] = value;
      for (std::string& word : plan.command) {
        if (word.starts_with(setting.variable + "=")) word = setting.variable + "=" + value;
      }
    }
  }

  [[nodiscard]] std::pair<std::string, std::string> host_and_port(
      const spec::EngineSettings& from) const {
    if (!can_be_set(engine_.address))
      return {from.value_of(engine_.host), from.value_of(engine_.port)};
    return host_and_port_in(
        from.value_of(engine_.address),
        core::parse_address(engine_.address.otherwise).value_or(core::Address{}));
  }

  /// An older release reads no `config_files`, so their address would open it without their key.
  [[nodiscard]] std::pair<std::string, std::string> host_and_port_in_force(InPlace& plan) const {
    spec::Engine older = engine_;
    older.config_files.clear();
    Words command = program_;
    command.insert(command.end(), arguments_.begin(), arguments_.end());
    auto without = host_and_port({older, command_on(host_, command), program_.size()});
    auto with = host_and_port(settings_);
    if (with == without) return with;
    plan.ignores_files = ignores_files();
    return plan.ignores_files ? without : with;
  }

  /// A release that reads one of `config_files` names it in its help. Without a help, they count.
  [[nodiscard]] bool ignores_files() const {
    if (known_help_) return known_help_->ignores_files;
    const std::string text = help();
    const auto is_named = [&](const std::string& path) {
      return text.contains(path.substr(path.rfind('/') + 1));
    };
    return text.contains("--help") && std::ranges::none_of(engine_.config_files, is_named);
  }

  [[nodiscard]] std::string help() const {
    Words command = program_;
    command.emplace_back("--help");
    return host_.output_of(command);
  }

  [[nodiscard]] std::string value_of(const Setting& setting) const {
    return settings_.value_of(setting);
  }

  /// A profile has no default port if that depends on the release.
  [[nodiscard]] std::string port_in_help() const {
    if (engine_.port.flags.empty()) return "";
    if (known_help_) return std::to_string(known_help_->default_port);
    for (const std::string& line : split(help(), "\r\n")) {
      if (line.starts_with(engine_.port.flags.front() + " ") && line.contains("(default: "))
        return split(line, " )").back();
    }
    return "";
  }

  [[nodiscard]] Words bound_for(const std::string& name) const {
    Words ips = spec::is_numeric(name) ? Words{name} : host_.resolve(name);
    if (!host_.has_ipv6) std::erase_if(ips, is_ipv6);
    if (engine_.binding.names != "first") std::ranges::stable_sort(ips, {}, is_ipv6);
    if (engine_.binding.names != "all" && !ips.empty()) ips.resize(1);
    return ips;
  }

  /// The gateway's `::` also takes IPv4.
  [[nodiscard]] Result<Words> ips_of(const std::string& hosts) const {
    const Words names = split(hosts, ", ");
    if (engine_.binding.wildcard == "both" && (names.empty() || spec::is_wildcard(hosts)))
      return Words{host_.has_ipv6 ? "::" : "0.0.0.0"};
    if (names.empty() || (engine_.binding.names == "ignored" && !spec::is_numeric(hosts)))
      return Words{"0.0.0.0"};
    Words ips;
    for (const std::string& name : names) {
      const Words bound = bound_for(name);
      if (bound.empty()) return refusal("the engine's host `" + name + "` has no address here.");
      for (const std::string& ip : bound) {
        if (!has(ips, ip)) ips.push_back(ip);
      }
    }
    const bool has_all_ipv6 = std::ranges::any_of(
        ips, [](const std::string& ip) { return is_ipv6(ip) && spec::is_wildcard(ip); });
    if (!has_all_ipv6 || (ips.size() == 1 && engine_.binding.wildcard != "own")) return ips;
    if (has(ips, "0.0.0.0")) return Words{"::"};
    return refusal(
        std::string("at `::` the engine takes only IPv6, but the gateway would also take IPv4.") +
        kNameIt);
  }

  const std::string& profile_;
  const spec::Engine& engine_;
  Words program_;  // up to the engine's arguments
  Words arguments_;
  const InPlaceHost& host_;
  std::optional<EngineHelp> known_help_;
  spec::EngineSettings settings_;
};

}  // namespace
}  // namespace moving

Words InPlace::addresses() const {
  Words all;
  for (const core::Address& address : listen) all.push_back(to_string(address));
  return all;
}

std::string with_placeholder(std::string text, std::string_view placeholder,
                             const std::string& value) {
  for (std::size_t at = text.find(placeholder); at != std::string::npos;
       at = text.find(placeholder, at + 1)) {
    if (at == 0 || text[at - 1] != '$') text.replace(at, placeholder.size(), value);
  }
  return text;
}

InPlace fill_placeholders(const Words& command,
                          const std::map<std::string, std::string>& environment,
                          const core::Address& engine) {
  InPlace plan{.engine = engine};
  const std::string port = std::to_string(engine.port);
  for (const std::string& word : command)
    plan.command.push_back(with_placeholder(word, kPortPlaceholder, port));
  for (const auto& [name, value] : environment) {
    // Other programs have templates in variables too, such as VS Code's URLs.
    if ((":" + value).ends_with(":" + std::string(kPortPlaceholder)))
      plan.variables[name] = with_placeholder(value, kPortPlaceholder, port);
  }
  if (plan.command == command && plan.variables.empty()) return plan;
  for (std::string& word : plan.command)
    word = with_placeholder(word, kHostPlaceholder, engine.host);
  for (auto& [name, value] : plan.variables)
    value = with_placeholder(value, kHostPlaceholder, engine.host);
  for (const auto& [name, value] : environment) {
    if (value == kHostPlaceholder) plan.variables[name] = engine.host;
  }
  return plan;
}

core::RunningCommand command_on(const InPlaceHost& host, Words command) {
  return {.arguments = std::move(command),
          .variable =
              [&host](const std::string& name) {
                return host.environment.contains(name) ? host.environment.at(name) : std::string();
              },
          .read_file =
              [&host](const std::string& path) {
                return host.read_file ? host.read_file(path) : std::string();
              },
          .remote_address = [](const std::string& name) { return name; },
          .clients = [](std::uint16_t /*port*/) { return std::set<std::string>(); }};
}

Status check_not_worker(const Words& command, const InPlaceHost& host) {
  for (auto word = command.begin(); word != command.end(); ++word) {
    const auto role = spec::role_of(command_on(host, Words(word, command.end())));
    if (!role || word->contains('=')) continue;
    if (role->kind == spec::PartRole::Kind::Server) break;
    // A worker's program that follows a flag is that flag's value, such as a host's name.
    const bool is_value = word != command.begin() && (word - 1)->starts_with('-');
    if (role->kind != spec::PartRole::Kind::Rank && (is_value || word->starts_with('-'))) continue;
    return fail(Code::Refused,
                "The command runs a worker of a model on several hosts, which serves no API. Run "
                "it by itself, and let Fettle guard it as a part of its head's node "
                "(docs/guide/several-hosts.md).");
  }
  return {};
}

Status check_trust(const spec::Engine& profile, const std::vector<core::Address>& listen) {
  if (!profile.binding.trusts_loopback || !moving::is_open_to_network(listen)) return {};
  return moving::immovable(profile.title +
                           " allows its clients more while it listens on loopback, and the gateway "
                           "would open that to the network. Leave --in-place out, and give the "
                           "gateway an address of its own.");
}

Result<InPlace> plan_in_place(const InPlaceWish& wish, const InPlaceHost& host) {
  FETTLE_CHECK(check_not_worker(wish.command, host));
  InPlace plan =
      fill_placeholders(wish.command, host.environment, {wish.engine_host, wish.free_port});
  if (wish.listen) plan.listen = {*wish.listen};
  const bool has_placeholder = plan.command != wish.command || !plan.variables.empty();
  if (has_placeholder && !wish.listen) {
    return moving::refusal(std::string("with {port}, the former port is not known.") +
                           moving::kNameIt);
  }
  const auto known = moving::KnownCommand::find(plan.command, wish, host);
  if (!known && !has_placeholder) {
    return moving::refusal(
        "the command runs no known engine, so Fettle cannot move it. Write {port} for its port, in "
        "an argument or a variable, as in: fettle up --in-place --listen 127.0.0.1:8000 -- "
        "./serve --host {host} --port {port}");
  }
  if (known) {
    FETTLE_CHECK(known->check());
    if (!wish.listen) {
      FETTLE_TRY(plan.listen, known->addresses(plan));
    }
    FETTLE_CHECK(known->check_opening(plan.listen));
    plan.profile = known->profile();
    known->move(plan);
  }
  if (core::is_loopback(plan.listen.front().host)) return plan;
  plan.warnings.emplace_back(
      "The engine sees this host's address for all remote clients. X-Forwarded-For has theirs.");
  return plan;
}

}  // namespace fettle::cli::setup
