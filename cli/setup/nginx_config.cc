// Reads nginx's upstreams, and says what the operator must change so that Fettle can steer them.
#include <fnmatch.h>
#include <unistd.h>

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
constexpr const char* kHostFolder = "/etc/nginx/fettle";  // the sandbox of fettled leaves it open
constexpr const char* kScriptPath = "/usr/local/lib/fettle/nginx";
constexpr std::uint16_t kFirstReadBackPort = 8099;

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

std::string shell_word(const std::string& text) {
  if (text.find_first_not_of("-abcdefghijklmnopqrstuvwxyz") == std::string::npos) return text;
  if (scalar(text) == text) return text;
  std::string word = "'";
  for (const char c : ascii(text)) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

/// Through the socket, since the sandbox of fettled does not let Podman enter a container.
std::string client_of(const Container& container) {
  const std::string program = container.podman ? "podman" : "docker";
  std::string path = "/usr/bin/" + program;
  for (const char* folder : {"/snap/bin/", "/usr/local/bin/", "/usr/bin/"}) {
    if (access((folder + program).c_str(), X_OK) == 0) path = folder + program;
  }
  return path + (container.podman ? " --url unix://" : " --host unix://") +
         shell_word(container.socket);
}

/// `allow.exec` gets this script, because with docker itself a spec could run any container.
Status add_script(const Started& started, Balancer& balancer) {
  const Container& container = *started.container;
  std::string command = client_of(container) + " exec " + shell_word(container.name) + " nginx";
  for (std::size_t i = 1; i < started.arguments.size(); i += 2) {
    const std::string& flag = started.arguments[i - 1];
    if (flag != "-g") command += " " + flag + " " + shell_word(started.arguments[i]);
  }
  Script& script = balancer.script;
  script.path = kScriptPath;
  script.text =
      "#!/bin/sh\n# Written by `fettle setup`. It only tests or reloads nginx in its container.\n"
      "case \"$*\" in \"-t\" | \"-s reload\") exec " +
      command + " \"$@\" ;; esac\nexit 2\n";
  FETTLE_TRY(script.before, read_if_there(script.path));
  if (!script.before || script.before == script.text) return {};
  if (!script.before->contains(container.name)) {
    balancer.changes.push_back({script.path + " exists, and setup keeps it. With the arguments " +
                                    "`-t` or `-s reload` it must run:",
                                {command + " \"$@\""}});
  }
  script.text.clear();
  return {};
}

class NginxReader {
 public:
  NginxReader(const Started& started, std::set<std::uint16_t> ports, Directives config)
      : container_(started.container),
        root_(started.root()),
        user_(started.user.value_or(0)),
        path_(root_ + started.config),
        folder_(folder_of(path_)),
        ports_(std::move(ports)),
        config_(std::move(config)) {}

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
    if (container_ == nullptr && !pid_file().starts_with('/')) {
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
        const std::string pattern =
            (one.first().starts_with('/') ? root_ : folder_ + "/") + one.first();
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
        balancer.direct.emplace(*server.address, DirectServer{one.place(), *server.address});
    }
  }

  /// As nginx sees it.
  std::string inside(const std::string& path) const { return path.substr(root_.size()); }

  bool is_mounted(const Directive& one) const {
    return !host_path(*container_, inside(one.file)).empty();
  }

  void advise_format(const Directive& http, std::vector<Change>& changes) const {
    const std::string line = "log_format fettle '" + std::string(nginx::kLogFormat) + "';";
    for (const Directive& one : http.block) {
      if (one.name != "log_format" || one.first() != "fettle") continue;
      std::string format;
      for (std::size_t i = 1; i < one.arguments.size(); ++i) format += one.arguments[i].text;
      if (format.starts_with(nginx::kLogSize)) format.erase(0, nginx::kLogSize.size());
      if (format == nginx::kLogFormat) return;
      changes.push_back({one.place() + ": Fettle cannot read this format. Replace it by:", {line}});
      return;
    }
    if (container_ != nullptr && !is_mounted(http)) {  // the image's main file stays as it is
      const auto first = std::ranges::find_if(http.block, [&](const Directive& one) {
        return has({"upstream", "server"}, one.name) && one.file != http.file &&
               folder_of(one.file) != folder_ + "/fettle";
      });
      if (first != http.block.end()) {
        changes.push_back({first->place() + ": add this above that line:", {line}});
        return;
      }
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

  Status copy_block(const Directive& upstream, const std::string& file, Pool& pool) {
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
                            {"include " + inside(file) + ";"}});
    return {};
  }

  /// The port of the `server` that Fettle appends to the file, else a free one.
  std::uint16_t read_back_port(const std::string& file) {
    std::optional<std::uint16_t> own;
    std::set<std::uint16_t> taken;
    walk(config_, [&](const Directive& one) {
      if (one.name != "listen") return;
      const std::string port = one.first().substr(one.first().rfind(':') + 1);
      const auto at = core::parse_address("host:" + port);
      if (at) taken.insert(at->port);
      if (at && path_from("/", one.file) == file) own = at->port;
    });
    if (own) return *own;
    std::uint16_t port = kFirstReadBackPort;
    for (; port < UINT16_MAX; ++port) {
      const bool ready = published_address(*container_, port) == core::Address{"127.0.0.1", port};
      if (taken.contains(port) || (ports_.contains(port) && !ready)) continue;
      if (read_backs_.insert(port).second) break;
    }
    return port;
  }

  /// Sets the host's path of `file` and the settings for a container, and says what that lacks.
  void place_on_host(const std::string& file, const std::string& stem, Pool& pool) {
    const std::string folder = folder_of(inside(file));
    std::string on_host = host_path(*container_, folder);
    if (on_host.empty()) {
      on_host = kHostFolder;
      pool.changes.push_back(mount_wanted(*container_, "nginx must see Fettle's file and socket.",
                                          on_host + ":" + folder + ":ro"));
    }
    pool.file = on_host + file.substr(file.rfind('/'));
    const std::uint16_t port = read_back_port(file);
    const auto published = published_address(*container_, port);
    if (container_->network_mode != "host" && (!published || published->port != port)) {
      pool.changes.push_back(
          port_wanted(*container_, "nginx confirms each change at a port.", port, port));
    }
    pool.settings = {{"read_back", "127.0.0.1:" + std::to_string(port)},
                     {"requests", on_host + "/" + stem + ".sock"},
                     {"requests_user", std::to_string(user_)}};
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
    if (container_ != nullptr && in_place && host_path(*container_, inside(ours)).empty()) {
      refuse(pool, pool.place + ": Fettle replaces this file, so its whole folder must be mounted");
      return pool;
    }
    const std::string socket =
        (container_ == nullptr ? "/run/fettle" : inside(ours)) + "/" + stem + ".sock";
    if (container_ != nullptr) {
      place_on_host(file, stem, pool);
    } else {
      pool.file = file;
      pool.settings = {{"requests", socket}};
      if (const std::string pid = pid_file(); pid.starts_with('/') && pid != kUsualPidFile) {
        pool.settings.emplace_back("pid_file", path_from("/", pid));
      }
    }
    if (!in_place) FETTLE_CHECK(copy_block(upstream, file, pool));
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

  const Container* container_;
  std::string root_;  // each path that is read begins with it
  unsigned user_;     // in a container: that of the workers
  std::string path_;
  std::string folder_;
  std::set<std::uint16_t> ports_;
  std::set<std::uint16_t> read_backs_;
  Directives config_;
  std::vector<const Directive*> upstreams_;
  std::map<std::string, std::string> texts_;     // by path
  std::map<std::string, std::string> includes_;  // file and line, by pattern
  std::set<std::string> not_http_;  // the targets of fastcgi_pass, grpc_pass and others
  bool passes_by_variable_ = false;
  std::set<std::string> stems_{"fettle"};  // /run/fettle/fettle.sock is the daemon's own
};

}  // namespace

Result<Balancer> read_nginx(const Started& started, const std::set<std::uint16_t>& ports) {
  FETTLE_TRY(Directives directives, nginx::read_config(started.config, started.root()));
  FETTLE_TRY(Balancer balancer, NginxReader(started, ports, std::move(directives)).read());
  if (started.container != nullptr) FETTLE_CHECK(add_script(started, balancer));
  return balancer;
}

}  // namespace fettle::cli::setup
