// Surroundings: what the members' names and the nodes' addresses in a spec refer to, as one member
// sees them. It is no part of parsing, which must give the same result on every host. Pure: the
// caller looks addresses up.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "spec/diagnostic.h"
#include "spec/member_file.h"

namespace fettle::spec {

/// By host name: its numeric addresses. A name whose lookup did not end in time is left out.
using HostAddresses = std::map<std::string, std::vector<std::string>>;

struct Network {
  std::function<HostAddresses(const std::set<std::string>& names)> look_up;
  std::function<bool(const std::string& ip)> is_here;  // it is an address of this host
};

struct Unresolved {
  std::vector<Diagnostic> errors;    // it cannot work as it is written
  std::vector<Diagnostic> warnings;  // it works once a host joins
};

/// Finds names of members that refer to nothing, and nodes at a gateway's own address. It looks up
/// only the host names that decide this.
Unresolved check_surroundings(const core::Spec& spec, const MemberFile& member,
                              const Network& network);

/// A warning for each host name of a node that has no address now. It looks all of them up.
std::vector<Diagnostic> check_host_names(const core::Spec& spec, const Network& network);

}  // namespace fettle::spec
