#include "cli/setup/engine_ports.h"

#include <algorithm>

#include "base/text.h"
#include "spec/engines.h"

namespace fettle::cli::setup {
namespace {

/// The profile of a program that can serve a model by itself and speaks only HTTP. Empty: none.
std::string http_program_of(const Listener& listener) {
  const Words words = split(listener.command, " =");
  if (words.empty()) return "";
  const std::string engine = spec::engine_started_by(words[0], words.size() > 1 ? words[1] : "");
  return spec::profile_of(engine).only_http ? engine : "";
}

/// It is no router.
bool is_llama_server_with_model(const Listener& listener) {
  const Words words = split(listener.command, " =");
  const Words flags{"-m",   "--model",   "-mu", "--model-url",  "-hf",
                    "-hfr", "--hf-repo", "-dr", "--docker-repo"};
  return http_program_of(listener) == "llamacpp" &&
         std::ranges::find_first_of(words, flags) != words.end();
}

/// A script may start one server in the background and then become another with `exec`. So a server
/// with a fixed model has no children of its own, and only a swapper starts an Ollama.
bool is_managed_by(const Listener& listener, const Listener& ancestor) {
  if (!is_started_by(listener, ancestor)) return false;
  const std::string parent = http_program_of(ancestor);
  if (parent.empty() || spec::profile_of(parent).judges_work ||
      is_llama_server_with_model(ancestor))
    return false;
  return parent == "generic" || http_program_of(listener) != "ollama";
}

bool is_parent_of_llama_server(const Listener& listener, const Listener& child) {
  return !child.ancestors.empty() && has(listener.pids, child.ancestors.front()) &&
         is_llama_server_with_model(child) && http_program_of(listener).empty() &&
         !is_proxy(listener.command) && !names_chat_engine(listener.command);
}

}  // namespace

std::set<std::uint16_t> usual_ports() {
  std::set<std::uint16_t> ports;
  for (const auto& [name, engine] : spec::builtin_engines())
    ports.insert(engine.ports.begin(), engine.ports.end());
  return ports;
}

bool may_be_engine(const Listener& listener) {
  if (listener.command.empty() || is_proxy(listener.command)) return false;
  const std::uint16_t number = listener.address.port;
  const std::string port = std::to_string(number);
  if (const std::string program = http_program_of(listener); !program.empty())
    return std::ranges::count(spec::profile_of(program).other_ports, number) == 0;
  if (number == listener.configured_port) return true;
  if (has({"80", "3000", "8080"}, port)) return names_engine(listener.command);
  if (usual_ports().contains(number)) return true;
  const std::string command = joined(split(listener.command, " ="), " ") + " ";
  return names_engine(command) && (command.contains(" --port " + port + " ") ||
                                   command.contains(" --http-port " + port + " "));
}

bool is_started_by(const Listener& listener, const Listener& ancestor) {
  return std::ranges::find_first_of(listener.ancestors, ancestor.pids) != listener.ancestors.end();
}

std::vector<const Listener*> listeners_to_query(const std::vector<Listener>& all) {
  std::vector<const Listener*> engines;
  for (const Listener& one : all) {
    if (may_be_engine(one)) engines.push_back(&one);
  }
  std::vector<const Listener*> chosen;
  for (const Listener& one : all) {
    const auto leads_to_it = [&](const Listener* engine) {
      return engine == &one || is_parent_of_llama_server(one, *engine);
    };
    const auto manages_it = [&](const Listener& other) { return is_managed_by(one, other); };
    if (std::ranges::any_of(engines, leads_to_it) && std::ranges::none_of(all, manages_it)) {
      chosen.push_back(&one);
    }
  }
  return chosen;
}

Words unexplained_ports(const std::vector<Listener>& all, const std::set<std::uint16_t>& queried) {
  Words ports;
  for (const Listener& one : all) {
    if (!names_engine(one.command) || is_proxy(one.command)) continue;
    const auto explains_it = [&](const Listener& other) {
      return queried.contains(other.address.port) &&
             (other.pids == one.pids || is_started_by(one, other) || is_started_by(other, one) ||
              (!one.unit.empty() && other.unit == one.unit));
    };
    const std::string port = std::to_string(one.address.port);
    if (std::ranges::none_of(all, explains_it) && !has(ports, port)) ports.push_back(port);
  }
  return ports;
}

std::string config_file_in(const std::string& command) {
  const Words words = split(command, " =");
  const auto flag = std::ranges::find(words, "--config");
  if (!names_engine(command) || words.end() - flag < 2) return "";
  const std::string& file = *(flag + 1);
  return file.ends_with(".yaml") || file.ends_with(".yml") ? file : "";
}

std::uint16_t port_in_config(std::string_view yaml) {
  for (const std::string& line : split(yaml, "\r\n")) {
    const Words words = split(line, " \t\"'");
    if (!line.starts_with("port:") || words.size() < 2) continue;
    if (const auto address = core::parse_address("host:" + words[1])) return address->port;
  }
  return 0;
}

}  // namespace fettle::cli::setup
