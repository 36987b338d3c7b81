// The port filter: Fettle's own table in nftables. It drops new connections to the ports of moved
// engines, unless they come from this host or from a member of its cluster. The owner's firewall
// knows only the engines' former ports. The table accepts nothing, so that firewall still applies.
//
// Each start of such an engine puts the table in force (cli/setup/unit/closed_ports.h), and fettled
// keeps it current (daemon/work/firewall_keeper.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "core/model/model.h"

namespace fettle::io {

inline constexpr const char* kPortFilterTable = "fettle_engines";
inline constexpr const char* kMemberIpsPath = "/var/lib/fettle/member-addresses";

/// The IP addresses of each member, by its name.
using MemberIps = std::map<std::string, std::set<std::string>>;

/// True if Fettle has chosen this port, and the engine listens there beyond loopback.
bool needs_port_filter(const core::Address& engine);

/// The ports that need the filter, by Fettle's drop-ins below this folder. It blocks.
std::set<std::uint16_t> read_filtered_ports(const std::string& units = "/etc/systemd/system");

/// Absent: there is no such file. It blocks.
std::optional<MemberIps> load_member_ips(const std::string& path = kMemberIpsPath);
/// It blocks.
Status store_member_ips(const MemberIps& members, const std::string& path = kMemberIpsPath);

enum class OtherMembers : std::uint8_t { Kept, Removed };

/// The arguments with which `nft` puts the filter in force, in one transaction. Ports that it has
/// already stay. A text that is no IP address is left out. Pure.
std::vector<std::string> port_filter_arguments(const std::set<std::uint16_t>& ports,
                                               const MemberIps& members, OtherMembers others);

/// The absolute path of `nft`. It blocks.
Result<std::string> find_nft();

/// It grows by one with each transaction on any table. Absent: it cannot be read. It blocks.
std::optional<std::uint32_t> read_ruleset_generation();

}  // namespace fettle::io
