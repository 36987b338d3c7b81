// Reads nginx's upstreams, and says what the operator must change so that Fettle can steer them.
#include <fnmatch.h>

#include <filesystem>
#include <functional>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/look.h"
#include "directors/nginx/advice.h"
#include "directors/nginx/upstream_file.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

namespace nginx = directors::nginx;
using nginx::Directive;
using nginx::Directives;

constexpr const char* kUsualPidFile = "/run/nginx.pid";

/// Calls `visit` for each directive, at any depth.
void walk(const Directives& directives, const std::function<void(const Directive&)>& visit) {
  for (const Directive& one : directives) {
    visit(one);
    walk(one.block, visit);
  }
}

bool has_argument(const Directive& directive, std::string_view text) {
  return std::ranges::count(directive.arguments, text, &nginx::Word::text) > 0;
}

Server upstream_server(const Directive& line) {
  Server server{.name = line.first(), .options = {.backup = has_argument(line, "backup")}};
  if (server.name.starts_with("unix:")) return server;
  server.address = core::parse_address(server.name);
  if (!server.address) server.address = core::parse_address(server.name + ":80");
  return server;
}

class NginxReader {
 public:
  NginxReader(std::string path, Directives config)
      : path_(std::move(path)), folder_(folder_of(path_)), config_(std::move(config)) {}

  Result<Balancer> read() {
    Balancer balancer{.kind = "nginx", .title = "nginx", .config = path_};
    const Directive* http = nginx::find_directive(config_, "http");
    if (http == nullptr) {
      return fail(Code::Invalid, path_ + ":1: no `http` block; expected nginx's main file");
    }
    FETTLE_CHECK(read_sources());
    upstreams_ = nginx::upstreams_in(config_);
    if (upstreams_.size() > kProxiesMax) return fail(Code::Invalid, path_ + ": too many upstreams");
    walk(http->block, [&](const Directive& one) { take_pass(one, balancer); });
    advise_format(*http, balancer.changes);
    if (!pid_file().starts_with('/')) {
      balancer.changes.push_back({path_ + ": no `pid` line has an absolute path. If nginx's pid " +
                                  "file is not " + kUsualPidFile + ", set `traffic.pid_file`."});
    }
    for (const Directive* upstream : upstreams_) {
      FETTLE_TRY(Pool pool, pool_for(*upstream));
      balancer.pools.push_back(std::move(pool));
    }
    return balancer;
  }

 private:
  /// The text of each file, and its `include` lines, which the tree no longer has.
  Status read_sources() {
    Words paths{path_};
    while (!paths.empty()) {  // read_config() has bounded the includes
      const std::string path = paths.back();
      paths.pop_back();
      if (texts_.contains(path)) continue;
      FETTLE_TRY(texts_[path], io::read_file(path, nginx::kConfigBytesMax));
      FETTLE_TRY(const Directives own, nginx::parse_config(texts_[path], path));
      walk(own, [&](const Directive& one) {
        if (one.name != "include" || one.arguments.size() != 1) return;
        const std::string pattern = std::filesystem::path(folder_) / one.first();
        includes_[path_from("/", pattern)] = one.place();
        std::ranges::copy(io::glob(pattern), std::back_inserter(paths));
      });
    }
    return {};
  }

  /// As it stands in its file.
  std::string source_of(const Directive& one) {
    const std::string& text = texts_[one.file];
    return text.substr(std::min(one.begin, text.size()), one.end - one.begin);
  }

  std::string pid_file() const {
    const Directive* pid = nginx::find_directive(config_, "pid");
    return pid == nullptr ? "" : pid->first();
  }

  void take_pass(const Directive& one, Balancer& balancer) {
    if (!one.name.ends_with("_pass")) return;
    const std::string target = nginx::target_of(one);
    if (one.name != "proxy_pass") {
      not_http_.insert(target);
    } else if (target.empty()) {
      passes_by_variable_ = true;
    } else if (std::ranges::count(upstreams_, target, &Directive::first) == 0) {
      const Server server = server_at_url(one.first().substr(0, one.first().find('$')));
      if (server.address && !is_hosted(server))
        balancer.direct.emplace(*server.address, one.place());
    }
  }

  static void advise_format(const Directive& http, std::vector<Change>& changes) {
    const std::string line = "log_format fettle '" + std::string(nginx::kLogFormat) + "';";
    for (const Directive& one : http.block) {
      if (one.name != "log_format" || one.first() != "fettle") continue;
      std::string format;
      for (std::size_t i = 1; i < one.arguments.size(); ++i) format += one.arguments[i].text;
      if (format == nginx::kLogFormat) return;
      changes.push_back({one.place() + ": Fettle cannot read this format. Replace it by:", {line}});
      return;
    }
    changes.push_back({http.place() + ": add this at the top of the `http` block:", {line}});
  }

  /// A location's own log lines replace those that it inherited, so these are repeated.
  void advise_logs(const nginx::Route& route, const std::string& socket, Pool& pool) {
    nginx::Route outer = route;  // without an `if` around the proxy_pass
    while (outer.blocks.size() > 1 && outer.blocks.back()->name != "location") {
      outer.blocks.pop_back();
    }
    const Directive& location = *outer.blocks.back();
    const std::string target = "syslog:server=unix:" + socket + ",nohostname";
    Change change{location.place() + ": add this inside the `location` block:"};
    for (const std::string name : {"access_log", "error_log"}) {
      std::vector<const Directive*> logs = outer.inherited(name);
      if (logs.empty()) {
        for (const Directive& one : config_) {
          if (one.name == name) logs.push_back(&one);
        }
      }
      const auto is_ours = [&](const Directive* log) { return log->first().contains(socket); };
      if (std::ranges::any_of(logs, is_ours)) continue;
      const bool own = nginx::find_directive(location.block, name) != nullptr;
      for (const Directive* log : logs) {
        const bool off = name == "access_log" && log->first() == "off";
        if (off && own) pool.changes.push_back({log->place() + ": remove `access_log off;`."});
        if (!off && !own) change.lines.push_back(joined(split(source_of(*log), "\t\r\n"), " "));
      }
      if (logs.empty())
        change.lines.push_back("# To keep nginx's default " + name + ", name it here.");
      change.lines.push_back(
          joined({name, target, name == "access_log" ? "fettle;" : "error;"}, " "));
    }
    if (!change.lines.empty()) pool.changes.push_back(std::move(change));
  }

  /// Fails, with file and line, if Fettle cannot take this block as it is.
  Status check_block(const Directive& upstream, const std::string& file, bool in_place) {
    const std::string text = in_place ? texts_[upstream.file]
                                      : std::string(upstream.line - 1, '\n') + source_of(upstream);
    FETTLE_CHECK(nginx::parse_upstream(text, upstream.file));
    const auto include = std::ranges::find_if(includes_, [&](const auto& one) {
      return fnmatch(one.first.c_str(), file.c_str(), FNM_PATHNAME) == 0;
    });
    if (in_place || include == includes_.end()) return {};
    return fail(Code::Conflict, upstream.place() + ": " + include->second +
                                    " would include a copy at once, and nginx refuses an upstream "
                                    "that is defined twice; move this block to " +
                                    file);
  }

  Status copy_block(const Directive& upstream, Pool& pool) {
    const std::string block = source_of(upstream);
    if (!block.contains("upstream") || !block.ends_with('}')) {
      return fail(Code::Conflict, upstream.file + " changed while setup read it");
    }
    pool.copy = "# Copied by `fettle setup` from " + ascii(upstream.file) +
                ". Fettle edits `down` and `weight` here.\n" + block + "\n";
    FETTLE_TRY(pool.before, read_if_there(pool.file));
    const auto last = upstream.line + static_cast<std::size_t>(std::ranges::count(block, '\n'));
    pool.changes.push_back({upstream.place() + ": replace the block `upstream " + pool.name +
                                "`, which ends in line " + std::to_string(last) + ", by:",
                            {"include " + pool.file + ";"}});
    return {};
  }

  Result<Pool> pool_for(const Directive& upstream) {
    const std::vector<nginx::Route> routes = nginx::routes_to(config_, upstream.first());
    Pool pool{.name = upstream.first(), .place = upstream.place()};
    pool.http = !routes.empty() || (passes_by_variable_ && !not_http_.contains(pool.name));
    for (const Directive& one : upstream.block) {
      if (one.name != "server" || pool.servers.size() >= kServersMax) continue;
      pool.servers.push_back(upstream_server(one));
    }
    const std::string stem = unique_stem(pool.name, stems_);
    const std::string ours = path_from(folder_, "fettle");
    const bool in_place = folder_of(path_from("/", upstream.file)) == ours;
    const std::string file = in_place ? path_from("/", upstream.file) : ours + "/" + stem + ".conf";
    if (const Status usable = check_block(upstream, file, in_place); !usable) {
      refuse(pool, usable.error().what);
      return pool;
    }
    pool.file = file;
    if (!in_place) FETTLE_CHECK(copy_block(upstream, pool));
    const std::string socket = "/run/fettle/" + stem + ".sock";
    pool.settings = {{"requests", socket}};
    if (const std::string pid = pid_file(); pid.starts_with('/') && pid != kUsualPidFile) {
      pool.settings.emplace_back("pid_file", path_from("/", pid));
    }
    for (const nginx::Route& route : routes) advise_logs(route, socket, pool);
    if (routes.empty()) {
      const std::string target = " syslog:server=unix:" + socket + ",nohostname ";
      pool.changes.push_back(
          {pool.place + ": no `proxy_pass` names this upstream. Add this to each location that " +
               "reaches it, and repeat the log lines that the location inherited:",
           {"access_log" + target + "fettle;", "error_log" + target + "error;"}});
    }
    for (const std::string& warning : nginx::warnings_for(config_, pool.name, socket)) {
      if (!warning.contains(socket)) pool.changes.push_back({warning});  // else advised above
    }
    check_writable(pool);
    return pool;
  }

  std::string path_;
  std::string folder_;
  Directives config_;
  std::vector<const Directive*> upstreams_;
  std::map<std::string, std::string> texts_;     // by path
  std::map<std::string, std::string> includes_;  // file and line, by pattern
  std::set<std::string> not_http_;  // the targets of fastcgi_pass, grpc_pass and others
  bool passes_by_variable_ = false;
  std::set<std::string> stems_{"fettle"};  // /run/fettle/fettle.sock is the daemon's own
};

}  // namespace

Result<Balancer> read_nginx(const std::string& config) {
  FETTLE_TRY(Directives directives, nginx::read_config(config));
  return NginxReader(config, std::move(directives)).read();
}

}  // namespace fettle::cli::setup
