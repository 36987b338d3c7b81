// Names: turns the name that a user typed into the node or service that a command needs. A service
// with one node is one engine, so either name means it, and an only engine needs no name.
#pragma once

#include <string>

#include "cli/client/client.h"

namespace fettle::cli {

/// What a command needs. A filter that was not given means all, and is not resolved.
enum class Takes : std::uint8_t { Node, NodeOrService, NodeFilter, ServiceFilter };

struct ResolvedName {
  std::string name;      // for the API
  std::string for_user;  // for the next command that is printed
};

/// `services`: the list in the response of /v1/services. An unknown name stays as it is, so the
/// daemon refuses it. Invalid: a name is needed. Conflict: the service has several nodes.
Result<ResolvedName> resolve_name(const ordered_json& services, const std::string& given,
                                  Takes takes);

bool has_name(const ordered_json& services, const std::string& name);

/// That list, as the member last knew it. It needs no leader.
Result<ordered_json> read_services(const Daemon& daemon);

}  // namespace fettle::cli
