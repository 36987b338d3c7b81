#include "spec/advised_commands.h"

#include <algorithm>
#include <array>

#include "core/model/unit_name.h"
#include "spec/up_service.h"

namespace fettle::spec {
namespace {

constexpr std::string_view kAdvisedProgram = "fettle ";

/// `at` is behind kAdvisedProgram. Empty: that command takes no engine's name.
std::string_view engine_argument(std::string_view text, std::size_t at) {
  constexpr std::array<std::string_view, 11> kVerbs{"accept ",   "drain ", "isolate ", "logs ",
                                                    "maintain ", "nodes ", "restart ", "restore ",
                                                    "start ",    "stop ",  "why "};
  text.remove_prefix(at);
  const auto verb = std::ranges::find_if(kVerbs, [&](auto one) { return text.starts_with(one); });
  if (verb == kVerbs.end()) return {};
  text.remove_prefix(verb->size());
  text = text.substr(0, text.find_first_of(" `,;:)\n"));
  if (text.ends_with('.')) text.remove_suffix(1);
  return text;
}

/// Where the next advised command begins. `fettle up` and `fettle setup` reach no running member.
std::size_t next_command(const std::string& text, std::size_t from) {
  for (auto at = text.find(kAdvisedProgram, std::max<std::size_t>(from, 1));
       at != std::string::npos; at = text.find(kAdvisedProgram, at + 1)) {
    const std::string_view rest = std::string_view(text).substr(at + kAdvisedProgram.size());
    const bool begins_word = text[at - 1] == ' ' || text[at - 1] == '`';
    if (begins_word && !rest.starts_with("up") && !rest.starts_with("setup")) return at;
  }
  return std::string::npos;
}

/// Null if the service's name is also that of a node, since a command would take the node.
const core::ServiceSpec* service_of_only_node(const core::Spec& spec, std::string_view node) {
  const auto found = std::ranges::find_if(spec.services, [&](const core::ServiceSpec& one) {
    return one.nodes.size() == 1 && one.nodes.front().name == node;
  });
  if (found == spec.services.end()) return nullptr;
  const bool is_taken = std::ranges::any_of(spec.services, [&](const core::ServiceSpec& one) {
    return std::ranges::count(one.nodes, found->name, &core::NodeSpec::name) > 0;
  });
  return is_taken ? nullptr : &*found;
}

}  // namespace

std::string with_engine_names(const core::Spec& spec, std::string text) {
  for (auto at = text.find(kAdvisedProgram); at != std::string::npos;
       at = text.find(kAdvisedProgram, at)) {
    at += kAdvisedProgram.size();
    const std::string_view node = engine_argument(text, at);
    const core::ServiceSpec* service = node.empty() ? nullptr : service_of_only_node(spec, node);
    if (service != nullptr) text.replace(text.find(' ', at) + 1, node.size(), service->name);
  }
  return text;
}

std::string with_up_name(const core::Spec& spec, std::string text) {
  for (const std::string& program : up_comments(spec.sources, "cli"))
    return with_program(std::move(text), program);
  for (const std::string& name : up_comments(spec.sources, "name")) {
    for (auto at = next_command(text, 0); at != std::string::npos; at = next_command(text, at)) {
      at += kAdvisedProgram.size();
      if (engine_argument(text, at) != name) text.insert(at, "--name " + name + " ");
    }
  }
  return text;
}

std::string with_program(std::string text, const std::string& program) {
  for (auto at = next_command(text, 0); at != std::string::npos; at = next_command(text, at)) {
    text.replace(at, kAdvisedProgram.size() - 1, program);
    at += program.size();
  }
  return text;
}

std::string with_up_host(const core::Spec& spec, std::string text) {
  const std::string member = std::string(" on ") + core::kUpUnit;
  for (const std::string& host : up_comments(spec.sources, "host")) {
    for (auto at = text.find(member); at != std::string::npos; at = text.find(member, at + 1))
      text.replace(at, member.size(), " on " + host);
  }
  return text;
}

}  // namespace fettle::spec
