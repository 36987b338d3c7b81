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

/// Before the path in a log directive.
inline constexpr std::string_view kLogSocket = "syslog:server=unix:";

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
/// Also those that may name it by a variable, as far as `set` and `map` do not rule that out.
std::vector<Route> possible_routes_to(const Directives& config, const std::string& upstream);
/// The log directives of these routes that write to Fettle, once for each route.
std::vector<const Directive*> request_log_lines(const Directives& config,
                                                const std::string& upstream);
/// The `upstream` blocks inside `http`.
std::vector<const Directive*> upstreams_in(const Directives& config);
/// Each sentence begins with its file and line.
struct Advice {
  std::vector<std::string> warnings;
  std::vector<std::string> log_gaps;  // routes whose requests Fettle would not see
};
/// `requests`: the socket of the request log as nginx sees it, or empty. `modern`: as
/// has_modern_defaults() in processes.h.
Advice advice_for(const Directives& config, const std::string& upstream,
                  const std::string& requests, bool modern);
/// All of that advice in one list.
std::vector<std::string> warnings_for(const Directives& config, const std::string& upstream,
                                      const std::string& requests);
/// Of the servers' names. `servers_at`: the servers by the addresses that this host resolves.
std::vector<std::string> warnings_for(const Listing& listing,
                                      const std::map<std::string, std::string>& servers_at,
                                      const std::string& requests);

}  // namespace fettle::directors::nginx
