// Resolves the names that a verb has noted with Chosen::takes(), before its act runs.
#include "cli/verbs/verbs.h"

namespace fettle::cli {
namespace {

Status resolve_names_of(Chosen& chosen) {
  const auto services = read_services(chosen.common);
  for (const NameArgument& argument : chosen.names) {
    if (!services) {
      // A name that was given may still work, as at an agent that reaches no voter.
      if (argument.name->empty() || services.error().code == Code::Unreachable)
        return std::unexpected(services.error());
      chosen.node.for_user = *argument.name;
      continue;
    }
    FETTLE_TRY(const ResolvedName found, resolve_name(*services, *argument.name, argument.takes));
    *argument.name = found.name;
    chosen.node.for_user = found.for_user;
  }
  return {};
}

}  // namespace

void Chosen::takes(std::string& name, Takes what) {
  const bool is_filter = what == Takes::NodeFilter || what == Takes::ServiceFilter;
  if (!is_filter || !name.empty()) names.push_back({&name, what});
}

void resolve_names_before_act(Chosen& chosen) {
  if (chosen.names.empty()) return;
  chosen.act = [&chosen, act = chosen.act] {
    const Status resolved = resolve_names_of(chosen);
    return resolved ? act() : say(resolved.error());
  };
}

}  // namespace fettle::cli
