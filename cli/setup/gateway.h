// Gateway: offers Fettle's own gateway, and with --gateway sends each service's traffic through it.
// Pure.
#pragma once

#include "cli/setup/plan.h"

namespace fettle::cli::setup {

/// What --gateway would be for a member that steers the gateway and no other load balancer.
/// Absent: it is not such a member.
std::optional<std::string> gateway_in_use(const spec::MemberFile& member);

/// What clients use for this listener. `own_host` takes the place of a wildcard.
std::string client_url(core::Address listen, const std::string& own_host);

/// True if the plan has services, and no load balancer is or may be in front of any.
bool lacks_balancer(const Found& found, const Plan& plan);

/// With `options.gateway`, after the services were chosen: gives each a listener, takes back all
/// that would steer another load balancer, and says what to change there.
Status use_gateway(const Found& found, const Options& options, Plan& plan);

/// Takes back all that would steer another load balancer.
void leave_balancers(Plan& plan);

/// For a plan without the gateway: says what Fettle does for services that have no load balancer.
void note_unbalanced_services(Plan& plan);

/// Without the flag: says what it would bring.
void offer_gateway(Plan& plan);

}  // namespace fettle::cli::setup
