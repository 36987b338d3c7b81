#include "cli/setup/steps.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <unistd.h>

#include <cstdio>
#include <thread>

#include "cli/commands/service.h"
#include "cli/commands/systemd_reload.h"
#include "cli/setup/cluster.h"
#include "cli/setup/look.h"
#include "cli/setup/named_servers.h"

namespace fettle::cli::setup {
namespace {

std::vector<Interface> find_interfaces() {
  std::vector<Interface> interfaces;
  ifaddrs* first = nullptr;
  if (getifaddrs(&first) != 0) return interfaces;
  for (const ifaddrs* one = first; one != nullptr; one = one->ifa_next) {
    const bool usable = one->ifa_addr != nullptr && one->ifa_addr->sa_family == AF_INET &&
                        (one->ifa_flags & IFF_UP) != 0;
    std::array<char, NI_MAXHOST> ip{};
    if (usable && getnameinfo(one->ifa_addr, sizeof(sockaddr_in), ip.data(), ip.size(), nullptr, 0,
                              NI_NUMERICHOST) == 0) {
      interfaces.push_back({one->ifa_name, ip.data()});
    }
  }
  freeifaddrs(first);
  return interfaces;
}

}  // namespace

Result<std::string> find_own_address() {
  return choose_own_address(find_interfaces(), read_proc("/proc/net/route"));
}

Status take_urls(const Words& urls, Options& options) {
  if (urls.empty()) return {};
  options.gateway = options.gateway.value_or("");
  std::optional<core::Address> listen;
  if (!options.gateway->empty()) {
    FETTLE_TRY(listen, spec::read_listen_option("--listen", *options.gateway));
  }
  FETTLE_TRY(auto named, spec::read_server_urls(urls));
  FETTLE_TRY(named, resolve_servers(named, listen));
  for (const spec::ServerUrl& server : named) {
    options.nodes.push_back(to_string(server.address));
    if (server.https) options.tls_nodes.push_back(options.nodes.back());
  }
  options.only_nodes = true;
  return {};
}

bool can_ask_operator(const Common& common) {
  return common.format == Format::Table && isatty(STDIN_FILENO) == 1;
}

Status ask_operator(const Common& common, const std::string& question, const std::string& flags) {
  if (!can_ask_operator(common)) {
    return fail(Code::Invalid,
                "Nothing was written. Pass " + flags + " to accept without a question.");
  }
  std::fprintf(stderr, "%s [y/N] ", question.c_str());
  std::array<char, 256> line{};
  const bool read = std::fgets(line.data(), line.size(), stdin) != nullptr;
  const std::string answer = joined(split(lower_case(line.data()), " \r\n"));
  if (read && has({"y", "yes"}, answer)) return {};
  return fail(Code::Cancelled, "Nothing was written.");
}

/// Not wrapped: a line of configuration in an item must stay whole for copying.
void print_items(const std::string& title, const Words& items) {
  if (!items.empty()) std::printf("\n%s\n", bold(title).c_str());
  for (const std::string& item : items) std::printf("  - %s\n", printable(item).c_str());
}

Status start_gateway() {
  if (access("/run/systemd/system", F_OK) != 0) {
    return fail(Code::Io,
                "systemd does not run on this host. Start both programs yourself: fettle-gateway, "
                "and fettled --config /etc/fettle/fettled.yaml");
  }
  FETTLE_CHECK(change_boot_start("enable", kGatewayUnit));
  FETTLE_CHECK(run_system_program({"systemctl", "start", kGatewayUnit}));
  return {};
}

void await_verdicts(Client& client, const Words& nodes) {
  constexpr core::Duration kVerdictsWithin = std::chrono::seconds(30);
  constexpr auto kAskEvery = std::chrono::milliseconds(100);
  const core::Time latest = io::Loop::now() + kVerdictsWithin;
  for (const std::string& node : nodes) {
    while (io::Loop::now() < latest) {
      const auto seen = client.get("/v1/nodes/" + url_part(node));
      if (seen && !has({"unknown", "starting"}, seen->value("verdict", "unknown"))) break;
      std::this_thread::sleep_for(kAskEvery);
    }
  }
}

}  // namespace fettle::cli::setup
