// Ask: setup's questions to HAProxy and to model servers. They change nothing. All calls block, and
// each answer is bounded in time and size.
#pragma once

#include <map>

#include "base/result.h"
#include "cli/setup/found.h"

namespace fettle::cli::setup {

/// The answer to one command at HAProxy's socket: a path, or host:port.
Result<std::string> ask_haproxy(const std::string& socket, const std::string& command);

struct Reached {
  Identity identity;
  core::Address numeric;  // port 0: the name has no address
};

/// With the options of each one's `server` line at HAProxy, if it has one.
using Servers = std::map<core::Address, ServerOptions>;

/// Asks each server the questions(), many servers at a time. It uses TLS where the options say so,
/// or where the server does not take plain HTTP. `api_key` is sent as a bearer token, unless it is
/// empty or the server's certificate was not verified.
std::map<core::Address, Reached> ask_servers(
    const Servers& servers, const std::string& api_key = "",
    const spec::Engines& engines = spec::builtin_engines());

}  // namespace fettle::cli::setup
