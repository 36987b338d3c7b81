#include "cli/setup/engine_ports.h"

#include <algorithm>

#include "base/llama_command.h"
#include "base/text.h"
#include "spec/addresses.h"

namespace fettle::cli::setup {
namespace {

/// The programs that can serve a model by themselves and speak only HTTP.
enum class ServerProgram : std::uint8_t {
  Other,
  LlamaServer,
  LlamaRouter,
  Ollama,
  LlamaSwap,
  LmStudio
};

/// A program's file may have a suffix, as in `llama-server-cuda` or `ollama-linux-amd64`.
ServerProgram server_program_of(const Listener& listener) {
  const Words words = split(listener.command, " =");
  if (words.empty()) return ServerProgram::Other;
  const std::string name = lower_case(words.front().substr(words.front().rfind('/') + 1));
  const auto has_any = [&](const Words& wanted) {
    return std::ranges::find_first_of(words, wanted) != words.end();
  };
  if (is_llama_server(name, words.size() > 1 ? words[1] : "")) {
    const bool has_model = has_any({"-m", "--model", "-mu", "--model-url", "-hf", "-hfr",
                                    "--hf-repo", "-dr", "--docker-repo"});
    return has_model ? ServerProgram::LlamaServer : ServerProgram::LlamaRouter;
  }
  if (name.starts_with("ollama") && has_any({"serve", "start"})) return ServerProgram::Ollama;
  if (name.starts_with("llama-swap")) return ServerProgram::LlamaSwap;
  if (name.starts_with("lm-studio") || name == "llmster") return ServerProgram::LmStudio;
  return ServerProgram::Other;
}

/// A script may start one server in the background and then become another with `exec`. So a
/// llama-server with a model has no children of its own, and only a swapper starts an Ollama.
bool is_managed_by(const Listener& listener, const Listener& ancestor) {
  if (!is_started_by(listener, ancestor)) return false;
  const ServerProgram parent = server_program_of(ancestor);
  if (parent == ServerProgram::Other || parent == ServerProgram::LlamaServer) return false;
  return parent == ServerProgram::LlamaSwap || server_program_of(listener) != ServerProgram::Ollama;
}

bool is_parent_of_llama_server(const Listener& listener, const Listener& child) {
  return !child.ancestors.empty() && has(listener.pids, child.ancestors.front()) &&
         server_program_of(child) == ServerProgram::LlamaServer &&
         server_program_of(listener) == ServerProgram::Other && !is_proxy(listener.command) &&
         !names_engine(listener.command);
}

}  // namespace

bool may_be_engine(const Listener& listener) {
  if (listener.command.empty() || is_proxy(listener.command)) return false;
  const std::uint16_t number = listener.address.port;
  const std::string port = std::to_string(number);
  const ServerProgram program = server_program_of(listener);
  if (program == ServerProgram::LmStudio) {
    const Words control_ports{"41343", "52993", "16141", "39414", "22931"};  // for `lms`
    return !has(control_ports, port);
  }
  if (program != ServerProgram::Other || number == listener.configured_port) return true;
  if (has({"80", "3000", "8080"}, port)) return names_engine(listener.command);
  if (std::ranges::count(spec::kUsualPorts, number, &spec::UsualPort::port) > 0) return true;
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
