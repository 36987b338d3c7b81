// Reads from a response of /v1/members at which addresses the other members are. Pure.
#pragma once

#include <optional>
#include <string>

#include "io/host/port_filter.h"

namespace fettle::api {

struct MemberAddresses {
  io::MemberIps links;       // an entry for each member, which is empty if it has no link
  io::MemberIps configured;  // the voters' own addresses
  bool is_complete = true;   // each other member that is in contact has an address
};

/// Absent: the text is no such response.
std::optional<MemberAddresses> read_member_addresses(const std::string& members_view,
                                                     const std::string& self);

}  // namespace fettle::api
