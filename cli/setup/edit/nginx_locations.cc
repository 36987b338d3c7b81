#include "cli/setup/edit/nginx_locations.h"

#include <algorithm>
#include <functional>
#include <map>

#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

namespace nginx = directors::nginx;
using NginxBlocks = std::vector<const nginx::Directive*>;

/// Calls `visit` for each directive below the last of `around`, with the blocks around it.
// NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
void visit_below(NginxBlocks& around,
                 const std::function<void(const nginx::Directive&, const NginxBlocks&)>& visit) {
  for (const nginx::Directive& one : around.back()->block) {
    visit(one, around);
    around.push_back(&one);
    visit_below(around, visit);
    around.pop_back();
  }
}

/// `pool` of `$pool/v1` or `${pool}`.
std::string variable_at(std::string_view text) {
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
  text.remove_prefix(std::min(text.find_first_not_of("${"), text.size()));
  return std::string(text.substr(0, text.find_first_not_of(kLetters)));
}

/// What the `set` and `map` directives in a block assign, by variable.
std::map<std::string, Words> values_in(const nginx::Directive& block) {
  std::map<std::string, Words> values;
  NginxBlocks around{&block};
  visit_below(around, [&](const nginx::Directive& one, const NginxBlocks& blocks) {
    const nginx::Directive& parent = *blocks.back();
    if (parent.name == "map" && parent.arguments.size() == 2 && !one.arguments.empty()) {
      values[variable_at(parent.arguments.back().text)].push_back(one.first());
    } else if (one.name == "set" && one.arguments.size() == 2) {
      values[variable_at(one.first())].push_back(one.arguments.back().text);
    }
  });
  return values;
}

class UpstreamFinder {
 public:
  UpstreamFinder(const nginx::Directives& config, const nginx::Directive& http)
      : values_(values_in(http)) {
    for (const nginx::Directive* one : nginx::upstreams_in(config)) all_.insert(one->first());
    take_http_ = all_;
    NginxBlocks around{&http};
    visit_below(around, [&](const nginx::Directive& one, const NginxBlocks& /*blocks*/) {
      if (one.name.ends_with("_pass") && one.name != "proxy_pass") {
        take_http_.erase(nginx::target_of(one));
      }
    });
  }

  /// Adds the upstreams that the URL of a `proxy_pass` may name.
  void add(const std::string& url, NginxLocation& location) const {
    const std::string host = host_in(url);
    if (!host.starts_with('$')) return add_named(host, location);
    const std::map<std::string, Words> own = values_in(location.block());
    const std::string variable = variable_at(host);
    const std::map<std::string, Words>& values = own.contains(variable) ? own : values_;
    if (!values.contains(variable)) return add_named(host, location);
    for (const std::string& value : values.at(variable)) add_named(host_in(value), location);
  }

 private:
  static std::string host_in(std::string url) {
    if (const auto at = url.find("://"); at != std::string::npos) url.erase(0, at + 3);
    return url.substr(0, url.find('/'));
  }

  /// A variable in `host` stands for any text.
  void add_named(const std::string& host, NginxLocation& location) const {
    const std::string known = host.substr(0, host.find('$'));
    if (all_.contains(known)) {
      location.upstreams.insert(known);
    } else if (known != host) {
      for (const std::string& name : take_http_) {
        if (name.starts_with(known)) location.upstreams.insert(name);
      }
    }
  }

  std::map<std::string, Words> values_;
  std::set<std::string> all_;
  std::set<std::string> take_http_;
};

}  // namespace

std::vector<NginxLocation> locations_in(const nginx::Directives& config) {
  std::vector<NginxLocation> locations;
  const nginx::Directive* http = nginx::find_directive(config, "http");
  if (http == nullptr) return locations;
  const UpstreamFinder finder(config, *http);
  std::map<const nginx::Directive*, std::size_t> known;
  NginxBlocks around{http};
  visit_below(around, [&](const nginx::Directive& one, const NginxBlocks& inner) {
    if (one.name != "proxy_pass") return;
    NginxBlocks blocks = inner;  // without an `if` around the proxy_pass
    while (!blocks.empty() && blocks.back()->name != "location") blocks.pop_back();
    if (blocks.empty()) return;
    const auto [at, fresh] = known.emplace(blocks.back(), locations.size());
    if (fresh) {
      nginx::Route& route = locations.emplace_back().route;
      route.pass = &one;
      route.blocks = blocks;
    }
    finder.add(one.first(), locations.at(at->second));
  });
  std::erase_if(locations, [](const NginxLocation& one) { return one.upstreams.empty(); });
  return locations;
}

}  // namespace fettle::cli::setup
