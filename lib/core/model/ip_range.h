// Ranges of IP addresses, as a host's allow-list names them: `10.0.0.0/24`, `fd00::/8`, or one
// address. Pure.
#pragma once

#include <string_view>

namespace fettle::core {

bool is_ip_range(std::string_view text);

/// The numeric address `ip` is in the range. An IPv4 address is the same in its IPv6 form.
bool is_in_range(std::string_view ip, std::string_view range);

/// `localhost`, or a numeric loopback address. No name is looked up.
bool is_loopback(std::string_view host);

/// What only the host itself reaches there: its own services, or those of its cloud, which give out
/// the host's rights. Loopback and link-local addresses.
bool is_hosts_own(std::string_view ip);

}  // namespace fettle::core
