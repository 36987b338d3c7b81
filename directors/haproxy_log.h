// One line of HAProxy's request log (`option httplog`; Configuration Manual 8.2.3, seen with 2.6),
// read into what our rules know. Pure. Every byte counts as hostile: whoever can write to the
// socket can send anything, and a client chooses its path.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/detect/ended_request.h"

namespace fettle::directors::haproxy {

/// Nothing: it is no such line, or no server had the request. `salt` is mixed into the hashes of
/// the client's address and of the path.
std::optional<core::EndedRequest> read_log_line(std::string_view line, std::uint64_t salt);

}  // namespace fettle::directors::haproxy
