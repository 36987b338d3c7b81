#include "cli/setup/in_place.h"

#include <algorithm>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "spec/addresses.h"
#include "spec/engines.h"

namespace fettle::cli::setup {
namespace moving {
namespace {

constexpr const char* kLoopback = "127.0.0.1";
constexpr const char* kOllamaHost = "OLLAMA_HOST";
constexpr const char* kNameIt = " Name the clients' address with --listen.";

using Setting = spec::EngineSetting;

struct Engine {
  std::string profile;
  Setting host, port, certificate;
};

/// `next` is the word after it.
std::optional<Engine> engine_named(const std::string& word, const std::string& next) {
  if (word.ends_with(".sh") || word.ends_with(".py") || word.contains('=') ||
      word.substr(word.rfind('/') + 1).contains(' '))
    return std::nullopt;
  const std::string name = spec::engine_started_by(word, next);
  const spec::Engine& known = spec::profile_of(name);
  if (name != "ollama" && (known.host.flags.empty() || known.port.flags.empty()))
    return std::nullopt;
  return Engine{name, known.host, known.port, known.certificate};
}

std::unexpected<Error> refusal(const std::string& why) {
  return fail(Code::Invalid, "--in-place: " + printable(why));
}

bool is_ipv6(const std::string& ip) { return ip.contains(':'); }

/// As Ollama reads its variable. An empty host is every address.
std::pair<std::string, std::string> host_and_port_of_ollama(const std::string& value) {
  std::string text = joined(split(value, " \"'"), "");
  std::string port = "11434";
  if (text.starts_with("http://")) port = "80";
  if (text.starts_with("https://")) port = "443";
  if (text.contains("://")) text.erase(0, text.find("://") + 3);
  text = text.substr(0, text.find('/'));
  if (text.empty()) return {kLoopback, port};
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
  static std::optional<KnownCommand> find(const Words& command, const InPlaceHost& host) {
    for (auto word = command.begin(); word != command.end(); ++word) {
      const std::string next = word + 1 == command.end() ? "" : *(word + 1);
      const auto engine = engine_named(*word, next);
      if (!engine) continue;
      const auto rest = word + (has({"serve", "server"}, next) ? 2 : 1);
      return KnownCommand(*engine, {command.begin(), rest}, {rest, command.end()}, host);
    }
    return std::nullopt;
  }

  [[nodiscard]] const std::string& profile() const { return engine_.profile; }

  [[nodiscard]] Status check() const {
    if (!value_of(engine_.certificate).empty()) {
      return refusal(
          "the engine serves HTTPS, and the gateway does not. Let a load balancer in front end "
          "TLS, or use --no-gateway.");
    }
    if (flag_value({"--uds"}) || value_of(engine_.host).contains(".sock"))
      return refusal("the engine listens on a unix socket, and the gateway cannot. Use a port.");
    return {};
  }

  [[nodiscard]] Result<std::vector<core::Address>> addresses() const {
    if (const auto file = flag_value({"--config"}); file && config_.empty())
      return refusal(*file + " cannot be read, and may name the engine's address." + kNameIt);
    auto [hosts, port] = profile() == "ollama"
                             ? host_and_port_of_ollama(variable(kOllamaHost).value_or(""))
                             : std::pair(value_of(engine_.host), value_of(engine_.port));
    if (port.empty()) port = port_in_help();
    if (port.empty()) return refusal("the engine does not show its default port. Give it --port.");
    const auto parsed = core::parse_address("host:" + port);
    if (!parsed || parsed->port == 0)
      return refusal("the engine's port `" + port + "` is no number from 1 to 65535.");
    FETTLE_TRY(const Words ips, ips_of(hosts));
    std::vector<core::Address> all;
    for (const std::string& ip : ips) all.push_back({ip, parsed->port});
    return all;
  }

  void move(InPlace& plan) const {
    plan.command = program_;
    for (std::size_t i = 0; i < arguments_.size(); ++i) {
      const std::string flag = arguments_[i].substr(0, arguments_[i].find('='));
      if (!has(engine_.host.flags, flag) && !has(engine_.port.flags, flag)) {
        plan.command.push_back(arguments_[i]);
      } else if (flag == arguments_[i]) {
        ++i;
      }
    }
    if (profile() != "ollama") {
      plan.command.insert(plan.command.end(),
                          {engine_.host.flags.front(), kLoopback, engine_.port.flags.front(),
                           std::to_string(plan.engine.port)});
      return;
    }
    const std::string assigns = std::string(kOllamaHost) + "=";
    plan.variables[kOllamaHost] = to_string(plan.engine);
    for (std::string& word : plan.command) {
      if (word.starts_with(assigns)) word = assigns + to_string(plan.engine);
    }
  }

 private:
  KnownCommand(Engine engine, Words program, Words arguments, const InPlaceHost& host)
      : engine_(std::move(engine)),
        program_(std::move(program)),
        arguments_(std::move(arguments)),
        host_(host) {
    if (const auto file = flag_value({"--config"})) config_ = host.read_file(*file);
  }

  /// The last one wins.
  [[nodiscard]] std::optional<std::string> flag_value(const Words& flags) const {
    std::optional<std::string> value;
    for (std::size_t i = 0; i < arguments_.size(); ++i) {
      const std::size_t equals = arguments_[i].find('=');
      if (!has(flags, arguments_[i].substr(0, equals))) continue;
      if (equals != std::string::npos) {
        value = arguments_[i].substr(equals + 1);
      } else if (i + 1 < arguments_.size()) {
        value = arguments_[i + 1];
      }
    }
    return value;
  }

  [[nodiscard]] std::optional<std::string> variable(const std::string& name) const {
    std::optional<std::string> value;
    if (host_.environment.contains(name)) value = host_.environment.at(name);
    for (const std::string& word : program_) {
      if (word.starts_with(name + "=")) value = word.substr(name.size() + 1);
    }
    return value;
  }

  /// The YAML file of vLLM and SGLang has the flags as its top-level keys.
  [[nodiscard]] std::string value_of(const Setting& setting) const {
    if (const auto value = flag_value(setting.flags)) return *value;
    for (const std::string& line : split(config_, "\r\n")) {
      const Words words = split(line, " \t\"'");
      if (words.size() > 1 && has(setting.flags, "--" + line.substr(0, line.find(':'))))
        return words[1];
    }
    return variable(setting.variable).value_or(setting.otherwise);
  }

  /// The default of llama.cpp depends on its release.
  [[nodiscard]] std::string port_in_help() const {
    Words command = program_;
    command.emplace_back("--help");
    for (const std::string& line : split(host_.output_of(command), "\r\n")) {
      if (line.starts_with("--port ") && line.contains("(default: "))
        return split(line, " )").back();
    }
    return "";
  }

  /// Of a name's addresses, SGLang binds all, llama.cpp the first, and the others prefer IPv4.
  [[nodiscard]] Words bound_for(const std::string& name) const {
    Words ips = spec::is_numeric(name) ? Words{name} : host_.resolve(name);
    if (!host_.has_ipv6) std::erase_if(ips, is_ipv6);
    if (profile() != "llamacpp") std::ranges::stable_sort(ips, {}, is_ipv6);
    if (profile() != "sglang" && !ips.empty()) ips.resize(1);
    return ips;
  }

  /// The gateway's `::` also takes IPv4, as Ollama's `0.0.0.0` also takes IPv6.
  [[nodiscard]] Result<Words> ips_of(const std::string& hosts) const {
    const Words names = split(hosts, ", ");
    if (profile() == "ollama" && (names.empty() || spec::is_wildcard(hosts)))
      return Words{host_.has_ipv6 ? "::" : "0.0.0.0"};
    if (names.empty() || (profile() == "tgi" && !spec::is_numeric(hosts))) return Words{"0.0.0.0"};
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
    if (!has_all_ipv6 || (ips.size() == 1 && profile() != "sglang")) return ips;
    if (has(ips, "0.0.0.0")) return Words{"::"};
    return refusal(
        std::string("at `::` the engine takes only IPv6, but the gateway would also take IPv4.") +
        kNameIt);
  }

  Engine engine_;
  Words program_;  // up to the engine's arguments
  Words arguments_;
  const InPlaceHost& host_;
  std::string config_;
};

/// `${port}` belongs to a shell.
std::string with_port(std::string text, std::uint16_t port) {
  for (std::size_t at = text.find(kPortPlaceholder); at != std::string::npos;
       at = text.find(kPortPlaceholder, at + 1)) {
    if (at == 0 || text[at - 1] != '$')
      text.replace(at, kPortPlaceholder.size(), std::to_string(port));
  }
  return text;
}

}  // namespace
}  // namespace moving

Words InPlace::addresses() const {
  Words all;
  for (const core::Address& address : listen) all.push_back(to_string(address));
  return all;
}

InPlace fill_placeholders(const Words& command,
                          const std::map<std::string, std::string>& environment,
                          std::uint16_t port) {
  InPlace plan{.engine = {moving::kLoopback, port}};
  for (const std::string& word : command) plan.command.push_back(moving::with_port(word, port));
  for (const auto& [name, value] : environment) {
    // Other programs have templates in variables too, such as VS Code's URLs.
    if ((":" + value).ends_with(":" + std::string(kPortPlaceholder)))
      plan.variables[name] = moving::with_port(value, port);
  }
  return plan;
}

Result<InPlace> plan_in_place(const InPlaceWish& wish, const InPlaceHost& host) {
  InPlace plan = fill_placeholders(wish.command, host.environment, wish.free_port);
  plan.warnings.emplace_back(
      "The engine now sees every connection come from 127.0.0.1, so its checks by a client's "
      "address no longer work. X-Forwarded-For has that address.");
  if (wish.listen) plan.listen = {*wish.listen};
  const bool has_placeholder = plan.command != wish.command || !plan.variables.empty();
  if (has_placeholder && !wish.listen) {
    return moving::refusal(std::string("with {port}, the former port is not known.") +
                           moving::kNameIt);
  }
  const auto known = moving::KnownCommand::find(plan.command, host);
  if (!known && !has_placeholder) {
    return moving::refusal(
        "the command runs no known engine, so Fettle cannot move it. Write {port} for its port, in "
        "an argument or a variable, as in: fettle up --in-place --listen 127.0.0.1:8000 -- "
        "./serve --host 127.0.0.1 --port {port}");
  }
  if (!known) {
    if (!core::is_loopback(plan.listen.front().host)) {
      plan.warnings.emplace_back(
          "{port} moves only the port. Let the command listen on 127.0.0.1, or clients can "
          "bypass the gateway.");
    }
    return plan;
  }
  FETTLE_CHECK(known->check());
  if (!wish.listen) {
    FETTLE_TRY(plan.listen, known->addresses());
  }
  plan.profile = known->profile();
  known->move(plan);
  return plan;
}

}  // namespace fettle::cli::setup
