// Gateway: offers Fettle's own gateway, and with --gateway sends each service's traffic through it.
// Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// As `traffic.listen` is read. An error names `option`.
Result<core::Address> read_listen_address(const std::string& option, const std::string& text);

/// `0.0.0.0` or `::`.
bool is_wildcard(const std::string& ip);

/// What --gateway would be for a member that steers the gateway and no other load balancer.
/// Absent: it is not such a member.
std::optional<std::string> gateway_in_use(const spec::MemberFile& member);

/// For the flag --gateway, after the services were chosen: gives each a listener, takes back all
/// that would steer another load balancer, and says what to change there. `wanted`: the first
/// address; empty: any on loopback.
Status use_gateway(const Found& found, const std::string& wanted, Plan& plan);

/// Without the flag: says what it would bring.
void offer_gateway(Plan& plan);

}  // namespace fettle::cli::setup
