// Reads nginx's upstreams, and finds what must change in its files so that Fettle can steer them.
#include <fnmatch.h>

#include <filesystem>
#include <functional>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/edit/nginx_host.h"
#include "cli/setup/edit/nginx_logs.h"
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
  for (const nginx::Word& word : line.arguments) {
    if (word.text.starts_with("weight=")) server.options.weight = split(word.text, "=").back();
    if (word.text.starts_with("max_conns=")) server.options.limited = word.text != "max_conns=0";
  }
  if (server.name.starts_with("unix:")) return server;
  server.address = core::parse_address(server.name);
  if (!server.address) server.address = core::parse_address(server.name + ":80");
  return server;
}

/// The operator's own, of a file in which fettled may have hidden names and added replicas.
std::vector<Server> own_servers(directors::Listing listing) {
  std::vector<Server> servers;
  std::ranges::copy(listing.expanded, std::back_inserter(listing.servers));
  for (const directors::Listed& one : listing.servers) {
    if (!one.replica_of.empty() || servers.size() >= kServersMax) continue;
    servers.push_back({one.address, core::parse_address(one.address), {.backup = one.backup}});
    servers.back().options.weight = std::to_string(one.weight);
  }
  return servers;
}

/// Where Fettle's files for one upstream lie.
struct PoolPlace {
  std::string file;       // as the reader names it
  std::string on_host;    // the same for fettled
  std::string socket;     // as nginx sees it
  std::string volume;     // that nginx's container lacks
  bool in_place = false;  // the upstream stands in that file already
};

std::string with_ending(const std::string& file, const char* ending) {
  return std::filesystem::path(file).replace_extension(ending);
}

class NginxReader {
 public:
  NginxReader(const Started& started, Directives config)
      : started_(started),
        container_(started.container),
        root_(started.root()),
        path_(root_ + started.config),
        folder_(folder_of(path_)),
        files_{.config = std::move(config), .default_logs = default_logs(started)},
        locations_(locations_in(files_.config)),
        editable_(editable_nginx(started)) {}

  Result<Balancer> read() {
    Balancer balancer{.kind = "nginx", .title = "nginx", .config = path_};
    const Directive* http = nginx::find_directive(files_.config, "http");
    if (http == nullptr) {
      return fail(Code::Invalid, path_ + ":1: no `http` block; expected nginx's main file");
    }
    FETTLE_CHECK(read_sources());
    upstreams_ = nginx::upstreams_in(files_.config);
    if (upstreams_.size() > kProxiesMax) return fail(Code::Invalid, path_ + ": too many upstreams");
    walk(http->block, [&](const Directive& one) { take_pass(one, balancer); });
    read_formats(*http, balancer.changes);
    if (container_ == nullptr && !pid_file().starts_with('/')) {
      balancer.changes.push_back({path_ + ": no `pid` line has an absolute path. If nginx's pid " +
                                  "file is not " + kUsualPidFile + ", set `traffic.pid_file`."});
    }
    for (const Directive* upstream : upstreams_) {
      FETTLE_TRY(Pool pool, pool_for(*upstream));
      for (const Edit& edit : pool.edits) {
        if (editable_.files.contains(edit.file)) continue;
        editable_.files[edit.file] = user_file(started_, edit.file, files_.texts.at(edit.file));
      }
      balancer.pools.push_back(std::move(pool));
    }
    balancer.editable = std::move(editable_);
    return balancer;
  }

 private:
  /// The text of each file, and its `include` lines, which the tree no longer has.
  Status read_sources() {
    std::map<std::string, std::string>& texts = files_.texts;
    Words paths{path_};
    walk(files_.config, [&](const Directive& one) {
      if (one.file != paths.back()) paths.push_back(one.file);
    });
    while (!paths.empty()) {  // read_config() has bounded the includes
      const std::string path = paths.back();
      paths.pop_back();
      if (texts.contains(path)) continue;
      const std::string real = nginx::real_path(root_, inside(path));
      FETTLE_TRY(texts[path], io::read_file(real, nginx::kConfigBytesMax));
      FETTLE_TRY(const Directives own, nginx::parse_config(texts[path], path));
      walk(own, [&](const Directive& one) {
        if (one.name != "include" || one.arguments.size() != 1) return;
        const std::string pattern =
            (one.first().starts_with('/') ? root_ : folder_ + "/") + one.first();
        includes_[path_from("/", pattern)] = one.place();
        std::ranges::copy(io::glob(pattern), std::back_inserter(paths));
      });
    }
    std::string changed;  // the offsets in the tree must be those of the texts
    walk(files_.config, [&](const Directive& one) {
      const bool same = texts.contains(one.file) && one.end <= texts.at(one.file).size() &&
                        std::string_view(";}").contains(texts.at(one.file).at(one.end - 1));
      if (!same) changed = one.file;
    });
    if (!changed.empty()) return fail(Code::Conflict, changed + " changed while setup read it");
    return {};
  }

  /// The file and line of an `include` with a wildcard that matches `path`; empty: there is none.
  std::string wildcard_for(const std::string& path) const {
    const auto include = std::ranges::find_if(includes_, [&](const auto& one) {
      return one.first != path && fnmatch(one.first.c_str(), path.c_str(), FNM_PATHNAME) == 0;
    });
    return include == includes_.end() ? "" : include->second;
  }

  std::string pid_file() const {
    const Directive* pid = nginx::find_directive(files_.config, "pid");
    return pid == nullptr ? "" : pid->first();
  }

  void take_pass(const Directive& one, Balancer& balancer) {
    if (!one.name.ends_with("_pass")) return;
    const std::string target = nginx::target_of(one);
    if (one.name != "proxy_pass") return void(not_http_.insert(target));
    if (target.empty() || std::ranges::count(upstreams_, target, &Directive::first) > 0) return;
    const Server server = server_at_url(one.first().substr(0, one.first().find('$')));
    if (server.address && !is_hosted(server))
      balancer.direct.emplace(*server.address, DirectServer{one.place(), *server.address});
  }

  /// As nginx sees it.
  std::string inside(const std::string& path) const { return path.substr(root_.size()); }

  static std::string format_line(const std::string& name) {
    return "log_format " + name + " '" + std::string(nginx::kLogFormat) + "';";
  }

  void read_formats(const Directive& http, std::vector<Change>& changes) {
    for (const Directive& one : http.block) {
      if (one.name != "log_format") continue;
      if (one.first() != "fettle" && !one.first().starts_with("fettle_")) continue;
      formats_.insert(one.first());
      std::string format;
      for (std::size_t i = 1; i < one.arguments.size(); ++i) format += one.arguments[i].text;
      if (format.starts_with(nginx::kLogSize)) format.erase(0, nginx::kLogSize.size());
      if (format == nginx::kLogFormat) continue;
      changes.push_back({one.place() + ": Fettle cannot read this format. Replace it by:",
                         {format_line(one.first())}});
    }
  }

  PoolPlace place_for(const Directive& upstream, const std::string& stem) const {
    const std::string now = path_from("/", upstream.file);
    const std::string usual = path_from(folder_, "fettle");
    SharedFolder folder{inside(usual), usual};
    if (container_ != nullptr) {
      folder = shared_folder(started_, folder.inside, inside(now), [&](const std::string& path) {
        return !wildcard_for(root_ + path).empty();
      });
    }
    const bool in_place = folder_of(inside(now)) == folder.inside;
    const std::string name = in_place ? now.substr(now.rfind('/')) : "/" + stem + ".conf";
    return {
        .file = root_ + folder.inside + name,
        .on_host = folder.on_host + name,
        .socket = (container_ == nullptr ? "/run/fettle" : folder.inside) + "/" + stem + ".sock",
        .volume = folder.volume,
        .in_place = in_place};
  }

  /// Fails, with file and line, if Fettle cannot take this block as it is.
  Result<directors::Listing> check_block(const Directive& upstream, const PoolPlace& place) const {
    const std::string text =
        place.in_place ? files_.texts.at(upstream.file)
                       : std::string(upstream.line - 1, '\n') + files_.source_of(upstream);
    FETTLE_TRY(directors::Listing listing, nginx::parse_upstream(text, upstream.file));
    if (place.in_place && !place.volume.empty()) {
      return fail(Code::Conflict, upstream.place() + ": Fettle replaces this file, so its whole " +
                                      "folder must be mounted");
    }
    const std::string include =
        includes_.contains(place.file) ? includes_.at(place.file) : wildcard_for(place.file);
    if (place.in_place || include.empty()) return listing;
    return fail(Code::Conflict, upstream.place() + ": " + include +
                                    " would include a copy at once, and nginx refuses an upstream "
                                    "that is defined twice; move this block to " +
                                    place.file);
  }

  Status move_block(const Directive& upstream, const PoolPlace& place, Pool& pool) const {
    const std::string block = files_.source_of(upstream);
    pool.copy = "# Copied by `fettle setup` from " + ascii(upstream.file) +
                ". Fettle edits the `server` lines here.\n" + block + "\n";
    FETTLE_TRY(pool.before, read_if_there(pool.file));
    const auto last = upstream.line + static_cast<std::size_t>(std::ranges::count(block, '\n'));
    const std::string include = "include " + inside(place.file) + ";";
    pool.edits.push_back({{upstream.place() + ": replace the block `upstream " + pool.name +
                               "`, which ends in line " + std::to_string(last) + ", by:",
                           {include}},
                          upstream.file,
                          {upstream.begin, upstream.end, include}});
    return {};
  }

  /// nginx must read a format before its first use. Both point into the `http` block.
  void define_format(const std::string& name, const Directive& upstream, const Directive* first_use,
                     Pool& pool) const {
    if (formats_.contains(name)) return;
    const std::string line = format_line(name);
    if (!pool.copy.empty() && (first_use == nullptr || &upstream < first_use)) {
      pool.copy.insert(pool.copy.find('\n') + 1, line + "\n");
    } else if (first_use != nullptr) {
      const Splice splice =
          before_directive(files_.texts.at(first_use->file), first_use->begin, line);
      pool.edits.push_back(
          {{first_use->place() + ": add this above that line:", {line}}, first_use->file, splice});
    }
  }

  Status connect_logs(const Directive& upstream, const std::vector<NginxLocation>& locations,
                      const PoolPlace& place, const std::string& stem, Pool& pool) const {
    LogTarget target{place.socket, "fettle_" + stem, with_ending(place.file, ".logs")};
    if (wildcard_for(target.file).empty()) target.include = inside(target.file);
    const LogPlan plan = plan_logs(files_, locations, target);
    define_format(target.format, upstream, plan.first_use, pool);
    std::ranges::copy(plan.edits, std::back_inserter(pool.edits));
    std::ranges::copy(plan.changes, std::back_inserter(pool.changes));
    if (plan.text) {
      pool.logs = File{with_ending(pool.file, ".logs"), *plan.text};
      FETTLE_TRY(pool.logs->before, read_if_there(pool.logs->path));
    }
    if (!locations.empty()) return {};
    pool.changes.push_back(
        {pool.place + ": no `proxy_pass` names this upstream. Add this to each location that " +
             "reaches it, and repeat the log lines that the location inherited:",
         syslog_lines(target)});
    return {};
  }

  void add_settings(const PoolPlace& place, Pool& pool) const {
    pool.file = place.on_host;
    if (container_ != nullptr) {
      const std::string socket = place.socket.substr(place.socket.rfind('/'));
      pool.settings = {{"container", container_->spec_name},
                       {"requests", folder_of(pool.file) + socket}};
      return;
    }
    pool.settings = {{"requests", place.socket}};
    if (const std::string pid = pid_file(); pid.starts_with('/') && pid != kUsualPidFile) {
      pool.settings.emplace_back("pid_file", path_from("/", pid));
    }
  }

  Result<Pool> pool_for(const Directive& upstream) {
    Pool pool{.name = upstream.first(), .place = upstream.place()};
    std::vector<NginxLocation> locations = locations_;
    std::erase_if(locations, [&](const auto& one) { return !one.upstreams.contains(pool.name); });
    pool.http = not_http_.contains(pool.name) ? !nginx::routes_to(files_.config, pool.name).empty()
                                              : !locations.empty();
    for (const Directive& one : upstream.block) {
      if (one.name != "server" || pool.servers.size() >= kServersMax) continue;
      pool.servers.push_back(upstream_server(one));
    }
    const std::string stem = unique_stem(pool.name, stems_);
    const PoolPlace place = place_for(upstream, stem);
    const Result<directors::Listing> listing = check_block(upstream, place);
    if (!listing) {
      refuse(pool, listing.error().what);
      return pool;
    }
    if (place.in_place) pool.servers = own_servers(*listing);
    add_settings(place, pool);
    if (!place.in_place) FETTLE_CHECK(move_block(upstream, place, pool));
    FETTLE_CHECK(connect_logs(upstream, locations, place, stem, pool));
    if (!place.volume.empty()) {
      pool.edits.push_back(volume_edit(*container_, place.volume, editable_));
    }
    for (const std::string& warning : nginx::warnings_for(files_.config, pool.name, "")) {
      pool.changes.push_back({warning});
    }
    check_writable(pool);
    const bool is_hidden = pool.file.starts_with("/tmp/") || pool.file.starts_with("/var/tmp/");
    if (container_ != nullptr && is_hidden) pool.sandbox = "BindPaths=-" + folder_of(pool.file);
    return pool;
  }

  const Started& started_;
  const Container* container_;
  std::string root_;  // each path that is read begins with it
  std::string path_;
  std::string folder_;
  NginxFiles files_;
  std::vector<NginxLocation> locations_;
  Editable editable_;
  std::vector<const Directive*> upstreams_;
  std::map<std::string, std::string> includes_;  // file and line, by pattern
  std::set<std::string> not_http_;         // the targets of fastcgi_pass, grpc_pass and others
  std::set<std::string> formats_;          // the names of Fettle's that are defined
  std::set<std::string> stems_{"fettle"};  // /run/fettle/fettle.sock is the daemon's own
};

}  // namespace

Result<Balancer> read_nginx(const Started& started) {
  FETTLE_TRY(Directives directives, nginx::read_config(started.config, started.root()));
  return NginxReader(started, std::move(directives)).read();
}

}  // namespace fettle::cli::setup
