#include "cli/setup/named_servers.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "base/text.h"
#include "cli/setup/ask.h"
#include "cli/setup/engine_ports.h"
#include "io/loop/files.h"
#include "io/net/tls.h"
#include "io/net/whereabouts.h"
#include "spec/forms.h"
#include "spec/surroundings.h"

namespace fettle::cli::setup {
namespace {

using ServerUrls = std::vector<spec::ServerUrl>;

/// They get no API key, since anything may listen at such a port.
std::map<core::Address, Reached> ask_at_usual_ports(const ServerUrls& urls) {
  Servers asked;
  for (const spec::ServerUrl& url : urls) {
    if (url.address.port != 0) continue;
    for (const std::uint16_t port : usual_ports()) asked[{url.address.host, port}] = {};
  }
  return ask_servers(asked);
}

Result<ServerUrls> servers_at(const std::string& host,
                              const std::map<core::Address, Reached>& reached) {
  ServerUrls servers;
  Words ports;
  bool has_address = false;
  for (const std::uint16_t port : usual_ports()) {
    const auto& [is, numeric] = reached.at({host, port});
    const bool serves = !is.engine.empty() || is.needs_key || is.starting;
    if (serves && !is.is_gateway) servers.push_back({{host, port}, is.tls.has_value()});
    has_address = has_address || numeric.port != 0;
    ports.push_back(std::to_string(port));
  }
  if (!servers.empty()) return servers;
  const std::string why =
      has_address ? "no inference server responds at " + joined(ports) : "that name has no address";
  return fail(Code::Invalid,
              "The port of '" + host + "' is missing, and " + why + ". Write http://HOST:PORT.");
}

Status check_no_loop(const ServerUrls& servers, const core::Address& listen) {
  std::set<std::string> hosts;
  for (const spec::ServerUrl& server : servers) {
    if (server.address.port == listen.port) hosts.insert(server.address.host);
  }
  const auto reaches = [&](const std::string& ip) {
    return spec::reaches_listener(ip, io::is_here(ip), listen.host);
  };
  for (const auto& [host, ips] : io::look_up_names(hosts)) {
    if (std::ranges::none_of(ips, reaches)) continue;
    return fail(Code::Invalid, to_string(core::Address{host, listen.port}) +
                                   " is where the gateway itself would listen (" +
                                   to_string(listen) +
                                   "). The URLs name your inference servers. Give --listen another "
                                   "port, for your clients.");
  }
  return {};
}

}  // namespace

Result<ServerUrls> resolve_servers(const ServerUrls& urls,
                                   const std::optional<core::Address>& listen) {
  const std::map<core::Address, Reached> reached = ask_at_usual_ports(urls);
  ServerUrls servers;
  for (const spec::ServerUrl& url : urls) {
    if (url.address.port != 0) {
      servers.push_back(url);
      continue;
    }
    FETTLE_TRY(const ServerUrls found, servers_at(url.address.host, reached));
    for (const spec::ServerUrl& one : found) {
      const bool named = std::ranges::count(urls, one.address, &spec::ServerUrl::address) > 0;
      if (!named) servers.push_back(one);
    }
  }
  if (listen) FETTLE_CHECK(check_no_loop(servers, *listen));
  return servers;
}

Status check_surroundings(const core::Spec& spec, const spec::MemberFile& member, Words& notes) {
  const spec::Unresolved found =
      spec::check_surroundings(spec, member, {io::look_up_names, io::is_here});
  for (const spec::Diagnostic& one : found.warnings) notes.push_back(to_string(one));
  if (found.errors.empty()) return {};
  std::string text = "The spec cannot work on this host.";
  for (const spec::Diagnostic& one : found.errors) text += "\n" + to_string(one);
  return fail(Code::Invalid, text);
}

Result<std::string> read_api_key(const std::string& file) {
  constexpr std::size_t kKeyBytesMax = 8192;
  const char* variable = std::getenv(kKeyVariable);
  std::string key = variable == nullptr ? "" : variable;
  if (!file.empty()) {
    const auto text = io::read_file(file, kKeyBytesMax);
    if (!text) return fail(Code::Invalid, "--api-key-file: " + text.error().what);
    key = *text;
  }
  key = spec::read_key(std::move(key));
  const std::string source = file.empty() ? kKeyVariable : "--api-key-file " + printable(file);
  if (has_control(key) || key.size() > kKeyBytesMax || (key.empty() && !file.empty())) {
    return fail(Code::Invalid, source + " must hold one line: the servers' API key.");
  }
  return key;
}

Result<std::string> absolute_ca(const std::string& file) {
  if (file.empty()) return "";
  std::error_code failed;
  std::string path = std::filesystem::absolute(file, failed).lexically_normal();
  const auto loaded = io::TlsContext::load_client({.ca = path});
  if (!loaded) return fail(Code::Invalid, "--tls-ca: " + loaded.error().what);
  return path;
}

}  // namespace fettle::cli::setup
