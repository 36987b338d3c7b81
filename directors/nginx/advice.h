// What an nginx configuration needs for Fettle, and what in it harms long responses. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "directors/files/listing.h"
#include "directors/nginx/config.h"

namespace fettle::directors::nginx {

/// The text of `log_format fettle`. directors/nginx/request_log.h reads such lines.
inline constexpr std::string_view kLogFormat =
    "fettle1|$nginx_version|$connection|$remote_addr|$status|$request_completion|$body_bytes_sent|"
    "$upstream_addr|$upstream_status|$upstream_header_time|$upstream_response_time|$proxy_host|"
    "$request_method|$request_uri";
/// May stand before kLogFormat, to add the size of each request.
inline constexpr std::string_view kLogSize = "size=$request_length ";

/// A `proxy_pass` to an upstream.
struct Route {
  const Directive* pass = nullptr;
  std::vector<const Directive*> blocks;  // around it, from `http` inwards

  /// The directives of this name that apply: those of the innermost block that has any.
  [[nodiscard]] std::vector<const Directive*> inherited(std::string_view name) const;
};

/// `chat` of `http://chat/v1/` or `http://chat$request_uri`; empty if a variable names the host.
std::string target_of(const Directive& pass);
/// They point into `config`.
std::vector<Route> routes_to(const Directives& config, const std::string& upstream);
/// The `upstream` blocks inside `http`.
std::vector<const Directive*> upstreams_in(const Directives& config);
/// Each begins with its file and line. `requests`: the socket of the request log, or empty.
std::vector<std::string> warnings_for(const Directives& config, const std::string& upstream,
                                      const std::string& requests);
/// Of the servers' names. `servers_at`: the servers by the addresses that this host resolves.
std::vector<std::string> warnings_for(const Listing& listing,
                                      const std::map<std::string, std::string>& servers_at,
                                      const std::string& requests);

}  // namespace fettle::directors::nginx
