// Whereabouts: the addresses of host names, and which of them are this host's. For checks of files
// and options; a running loop uses resolver.h.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

namespace fettle::io {

/// The numeric addresses of each name; none if it has none. It blocks for at most 2 s, and leaves
/// out the names that have no result by then.
std::map<std::string, std::vector<std::string>> look_up_names(const std::set<std::string>& names);

/// True if a connection to the numeric `ip` stays on this host. It sends nothing, and does not
/// block. Unlike is_own(), it is also right with ip_nonlocal_bind, as beside keepalived.
bool is_here(const std::string& ip);

}  // namespace fettle::io
