#include "cli/up/engine_command.h"

#include <algorithm>

#include "base/text.h"
#include "cli/setup/engine_ports.h"
#include "core/act/confidences.h"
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

setup::Words with_variables(setup::Words environment,
                            const std::map<std::string, std::string>& variables) {
  std::erase_if(environment, [&](const std::string& entry) {
    return variables.contains(entry.substr(0, entry.find('=')));
  });
  for (const auto& [name, value] : variables) environment.push_back((name + "=").append(value));
  return environment;
}

std::string gpu_request_in(const setup::Words& arguments, const setup::Words& environment) {
  const auto flag = [&](const char* name) { return value_in_command(arguments, name); };
  if (!flag("--rpc").empty() || flag("--device") == "none" || flag("-dev") == "none") return "";
  for (const char* name : {"-ngl", "--n-gpu-layers", "--gpu-layers", "LLAMA_ARG_N_GPU_LAYERS"}) {
    const std::string layers = value_in_command(*name == '-' ? arguments : environment, name);
    if (!layers.empty() && layers != "auto") return layers == "0" ? "" : name;
  }
  for (const char* name : {"CUDA_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES"}) {
    if (!setup::has({"", "-1"}, value_in_command(environment, name))) return name;
  }
  return "";
}

std::string gpu_error_in(const std::string& line) {
  if (line.contains("no usable GPU")) return "no usable GPU";
  return line.contains("inference compute") && line.contains("library=cpu") ? "library=cpu" : "";
}

bool may_be_gpu(const std::string& path) {
  const setup::Words others{"null", "zero", "random", "urandom", "tty", "pts", "shm", "nvidiactl"};
  const setup::Words parts = setup::split(path, "/");
  return parts.size() > 1 && parts[0] == "dev" && !setup::has(others, parts[1]);
}

std::string shown_command(const setup::Words& command, const std::string& api_key,
                          std::size_t bytes_max) {
  setup::Words shown;
  bool follows_secret_flag = false;  // vLLM's --api-key takes several values
  for (const std::string& word : command) {
    const bool is_flag = word.starts_with('-');
    if (is_flag)
      follows_secret_flag = word.ends_with("key") || word.ends_with("token") || word == "-hft";
    const bool is_secret =
        (follows_secret_flag && !is_flag) || (!api_key.empty() && word.contains(api_key));
    shown.push_back(is_secret ? "***" : setup::shell_word(word));
  }
  return first_words(core::without_confidences(joined(shown, " ")), bytes_max);
}

std::vector<core::Address> addresses_to_ask(const std::vector<setup::Listener>& listeners) {
  constexpr std::uint16_t kTorchPort = 29500;  // the kernel's own choices lie above it too
  std::vector<const setup::Listener*> chosen = setup::listeners_to_query(listeners);
  const bool is_known =
      std::ranges::any_of(listeners, setup::names_chat_engine, &setup::Listener::command);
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
