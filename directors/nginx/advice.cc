#include "directors/nginx/advice.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <ranges>
#include <set>

#include "base/text.h"

namespace fettle::directors::nginx {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
void collect_routes(const Directive& block, Route& around, std::vector<Route>& routes) {
  around.blocks.push_back(&block);
  for (const Directive& one : block.block) {
    if (one.is_block) collect_routes(one, around, routes);
    if (one.name == "proxy_pass") {
      routes.push_back({.pass = &one, .blocks = around.blocks});
    }
  }
  around.blocks.pop_back();
}

std::vector<Route> all_routes(const Directives& config) {
  std::vector<Route> routes;
  Route around;
  const Directive* http = find_directive(config, "http");
  if (http != nullptr) collect_routes(*http, around, routes);
  return routes;
}

/// What `set` in the block or its `if`s, or a `map` there, gives the variable.
// NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
void collect_values(const Directive& block, const std::string& variable,
                    std::vector<std::string>& values) {
  for (const Directive& one : block.block) {
    if (one.name == "if") collect_values(one, variable, values);
    if (one.arguments.size() != 2) continue;
    if (one.name == "set" && one.first() == variable) values.push_back(one.arguments.back().text);
    if (one.name != "map" || one.arguments.back().text != variable) continue;
    for (const Directive& entry : one.block) values.push_back(entry.first());
  }
}

/// Empty: the configuration does not show them.
std::vector<std::string> values_of(const Route& route, const std::string& variable) {
  if (variable == "$request_uri" || variable == "$uri") return {"/"};
  std::vector<std::string> values;
  for (const Directive* block : std::views::reverse(route.blocks)) {
    collect_values(*block, variable, values);
    const bool is_certain = std::ranges::any_of(block->block, [&](const Directive& one) {
      return one.name == "set" && one.first() == variable;
    });
    if (is_certain) break;
  }
  return values;
}

/// Tries each value of each variable in the host. One whose values are not known may be anything.
bool may_pass_to(const Route& route, const std::string& upstream) {
  constexpr std::size_t kTriesMax = 4096;
  constexpr std::string_view kNameLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  std::vector<std::string> urls{route.pass->first()};
  for (std::size_t i = 0; i < urls.size() && i < kTriesMax; ++i) {
    std::string url = urls.at(i);
    if (const auto at = url.find("://"); at != std::string::npos) url.erase(0, at + 3);
    const std::size_t end = std::min(url.find_first_of("/$"), url.size());
    const std::string host = url.substr(0, end);
    if (host == upstream) return true;
    if (!url.substr(end).starts_with('$') || !upstream.starts_with(host)) continue;
    const std::size_t braces = url.substr(end).starts_with("${") ? 1 : 0;
    const std::size_t name = end + 1 + braces;
    const std::size_t after = std::min(url.find_first_not_of(kNameLetters, name), url.size());
    const auto values = values_of(route, "$" + url.substr(name, after - name));
    if (values.empty()) return true;
    for (const std::string& value : values) {
      urls.push_back(std::string(url).replace(end, after + braces - end, value));
    }
  }
  return urls.size() > kTriesMax;
}

void sort_unique(std::vector<std::string>& texts) {
  std::ranges::sort(texts);
  texts.erase(std::ranges::unique(texts).begin(), texts.end());
}

/// `1h 30m`, `300`. Nothing: it has a unit that is not known here.
std::optional<double> seconds_in(std::string_view text) {
  static const std::map<std::string_view, double> kUnits{{"ms", 0.001}, {"", 1},     {"s", 1},
                                                         {"m", 60},     {"h", 3600}, {"d", 86400}};
  double seconds = 0;
  while (!text.empty()) {
    std::uint32_t number = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
    text = {end, text.end()};
    const std::string_view unit = text.substr(0, text.find_first_of("0123456789 "));
    if (error != std::errc{} || !kUnits.contains(unit)) return std::nullopt;
    seconds += number * kUnits.at(unit);
    text.remove_prefix(std::min(text.find_first_not_of(' ', unit.size()), text.size()));
  }
  return seconds;
}

void warn_of_route(const Route& route, const std::string& requests, bool modern,
                   std::vector<std::string>& all) {
  const auto warn = [&](const std::vector<const Directive*>& at, const std::string& text) {
    all.push_back((at.empty() ? route.pass : at.front())->place() + ": " + text);
  };
  constexpr double kDefaultTimeout = 60, kLongEnough = 300;
  const auto timeout = route.inherited("proxy_read_timeout");
  const auto seconds = timeout.empty() ? kDefaultTimeout : seconds_in(timeout.front()->first());
  if (seconds && *seconds < kLongEnough) {
    warn(timeout, "nginx fails a response that is silent for " +
                      (timeout.empty() ? "60s" : timeout.front()->first()) +
                      ", as a long one without streaming is. Set `proxy_read_timeout 10m;`");
  }
  if (requests.empty()) return;
  const auto version = route.inherited("proxy_http_version");
  if (version.empty() ? !modern : version.front()->first() == "1.0") {
    warn(version,
         "with HTTP/1.0 a stream that breaks off looks whole. Set `proxy_http_version 1.1;`");
  }
}

void find_log_gaps(const Route& route, const std::string& requests, std::vector<std::string>& all) {
  const std::string target = std::string(kLogSocket) + requests;
  for (const auto& [log, rest] :
       {std::pair("access_log", " fettle"), std::pair("error_log", " error")}) {
    const std::vector<const Directive*> lines = route.inherited(log);
    const auto is_ours = [&](const Directive* one) {
      return one->first() == target || one->first().starts_with(target + ",");
    };
    const auto is_off = [](const Directive* one) {
      return one->name == "access_log" && one->first() == "off";
    };
    if (std::ranges::any_of(lines, is_ours) && std::ranges::none_of(lines, is_off)) continue;
    std::string text = route.pass->place();
    text.append(": Fettle does not get the `").append(log).append("` of `proxy_pass ");
    text.append(printable(route.pass->first())).append("`. ");
    text.append(std::ranges::any_of(lines, is_off) ? "Replace `access_log off` by `" : "Add `");
    all.push_back(text.append(log)
                      .append(" ")
                      .append(target)
                      .append(",nohostname")
                      .append(rest)
                      .append(";`"));
  }
}

}  // namespace

std::vector<const Directive*> Route::inherited(std::string_view name) const {
  std::vector<const Directive*> found;
  for (const Directive* block : std::views::reverse(blocks)) {
    for (const Directive& one : block->block) {
      if (one.name == name) found.push_back(&one);
    }
    if (!found.empty()) break;
  }
  return found;
}

std::string target_of(const Directive& pass) {
  std::string target = pass.first();
  if (const auto at = target.find("://"); at != std::string::npos) target.erase(0, at + 3);
  return target.substr(0, target.find_first_of("/$"));
}

std::vector<Route> routes_to(const Directives& config, const std::string& upstream) {
  std::vector<Route> routes = all_routes(config);
  std::erase_if(routes, [&](const Route& route) { return target_of(*route.pass) != upstream; });
  return routes;
}

std::vector<Route> possible_routes_to(const Directives& config, const std::string& upstream) {
  std::vector<Route> routes = all_routes(config);
  std::erase_if(routes, [&](const Route& route) { return !may_pass_to(route, upstream); });
  return routes;
}

std::vector<const Directive*> upstreams_in(const Directives& config) {
  std::vector<const Directive*> upstreams;
  const Directive* http = find_directive(config, "http");
  if (http == nullptr) return upstreams;
  for (const Directive& one : http->block) {
    if (one.name == "upstream" && one.is_block) upstreams.push_back(&one);
  }
  return upstreams;
}

Advice advice_for(const Directives& config, const std::string& upstream,
                  const std::string& requests, bool modern) {
  Advice advice;
  std::vector<std::string>& all = advice.warnings;
  if (const Directive* cuts = find_directive(config, "worker_shutdown_timeout")) {
    all.push_back(cuts->place() +
                  ": after each reload, `worker_shutdown_timeout` cuts every "
                  "response that runs longer, and each of Fettle's changes is a reload. Remove it");
  }
  for (const Route& route : possible_routes_to(config, upstream)) {
    warn_of_route(route, requests, modern, all);
    if (!requests.empty()) find_log_gaps(route, requests, advice.log_gaps);
  }
  sort_unique(all);
  sort_unique(advice.log_gaps);
  return advice;
}

std::vector<std::string> warnings_for(const Directives& config, const std::string& upstream,
                                      const std::string& requests) {
  Advice advice = advice_for(config, upstream, requests, false);
  std::ranges::move(advice.log_gaps, std::back_inserter(advice.warnings));
  sort_unique(advice.warnings);
  return std::move(advice.warnings);
}

std::vector<const Directive*> request_log_lines(const Directives& config,
                                                const std::string& upstream) {
  std::vector<const Directive*> all;
  for (const Route& route : possible_routes_to(config, upstream)) {
    for (const Directive* access : route.inherited("access_log")) {
      if (!access->first().starts_with(kLogSocket) ||
          !access->arguments.back().text.starts_with("fettle"))
        continue;
      const std::string socket = access->first().substr(0, access->first().find(','));
      all.push_back(access);
      std::ranges::copy_if(
          route.inherited("error_log"), std::back_inserter(all),
          [&](const Directive* error) { return error->first().starts_with(socket); });
    }
  }
  return all;
}

std::vector<std::string> warnings_for(const Listing& listing,
                                      const std::map<std::string, std::string>& servers_at,
                                      const std::string& requests) {
  std::set<std::string_view> known;
  for (const auto& [numeric, server] : servers_at) known.insert(server);
  std::vector<std::string> at_nginx;
  std::vector<std::string> here;
  for (const Listed& server : listing.servers) {
    if (server.unresolved) at_nginx.push_back(server.address);
    if (!server.unresolved && !known.contains(server.address)) here.push_back(server.address);
  }
  std::vector<std::string> all;
  if (!at_nginx.empty()) {
    all.push_back("nginx could not resolve " + few(at_nginx) +
                  ". Such a server gets no requests until its name resolves");
  }
  if (!here.empty() && !requests.empty()) {
    all.push_back(
        std::string(kLogNotMatched) + few(here) +
        ": nginx logs IP addresses, and this host cannot resolve such a name. Give the "
        "node of a container `port` in the place of `address`, or list a fixed IP address");
  }
  return all;
}

}  // namespace fettle::directors::nginx
