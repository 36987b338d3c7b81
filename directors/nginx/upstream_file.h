// The file with one `upstream` block that Fettle edits. Only `down`, `weight=`, a prefix before a
// name, the lines of replicas, and Fettle's own last lines change; every other byte stays. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "directors/files/listing.h"

namespace fettle::directors::nginx {

/// An error names `file` and the line.
Result<Listing> parse_upstream(const std::string& text, const std::string& file);
/// `read_back`: the port of a `server` that returns the generation; 0: there is none.
Result<std::string> render_upstream(const std::string& text, const std::string& file,
                                    const Listing& listing, std::uint16_t read_back);
/// The text of a file of log directives, with its lines for a `syslog:` socket commented out, or
/// with exactly those back.
std::string with_request_log(std::string_view text, bool on);
/// A reload needs a name server.
bool names_a_host(const Listing& listing);
/// The server whose name nginx could not resolve, by the error of its test or reload; or empty.
std::string unresolved_server(const Error& error, const Listing& listing);

}  // namespace fettle::directors::nginx
