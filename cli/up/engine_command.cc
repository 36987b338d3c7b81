#include "cli/up/engine_command.h"

#include <algorithm>

#include "base/text.h"
#include "cli/setup/engine_ports.h"
#include "spec/addresses.h"

namespace fettle::cli::up {

Status check_command(const setup::Words& command) {
  const std::string& first = command.front();
  const std::string name = first.substr(first.rfind('/') + 1);
  if (setup::has({"docker", "docker-compose", "podman", "podman-compose", "systemctl"}, name)) {
    return fail(Code::Invalid, "What `" + name +
                                   "` starts is no child of this command, so `fettle up` could not "
                                   "stop it. Start it yourself, and run `fettle setup`.");
  }
  if (name == "sudo") {
    return fail(Code::Invalid,
                "`fettle up` could not stop what `sudo` starts. Put `sudo` before `fettle`.");
  }
  if (first.find('=') < first.find('/')) {
    return fail(Code::Invalid, "No shell reads the command. Put " +
                                   printable(first.substr(0, first.find('='))) +
                                   "=... before `fettle`.");
  }
  return {};
}

std::string value_in_command(const setup::Words& command, const std::string& flag) {
  for (std::size_t i = 0; i < command.size(); ++i) {
    if (command[i].starts_with(flag + "=")) return command[i].substr(flag.size() + 1);
    if (command[i] == flag && i + 1 < command.size()) return command[i + 1];
  }
  return "";
}

std::vector<core::Address> addresses_to_ask(const std::vector<setup::Listener>& listeners) {
  constexpr std::uint16_t kTorchPort = 29500;  // the kernel's own choices lie above it too
  std::vector<const setup::Listener*> chosen = setup::listeners_to_query(listeners);
  const bool is_known =
      std::ranges::any_of(listeners, setup::names_engine, &setup::Listener::command);
  for (const setup::Listener& one : listeners) {
    const std::uint16_t port = one.address.port;
    const bool is_named = setup::has(setup::split(one.command, " =:"), std::to_string(port));
    if (!is_known && (port < kTorchPort || is_named)) chosen.push_back(&one);
  }
  std::ranges::stable_sort(chosen, {}, [](const auto* one) { return one->ancestors.size(); });
  std::vector<core::Address> addresses;
  for (const setup::Listener* one : chosen) {
    const auto add = [&](const std::string& host) {
      const core::Address at{host, one->address.port};
      if (std::ranges::count(addresses, at) == 0) addresses.push_back(at);
    };
    add(spec::is_wildcard(one->address.host) ? "127.0.0.1" : one->address.host);
    if (one->address.host == "::") add("::1");
  }
  return addresses;
}

}  // namespace fettle::cli::up
