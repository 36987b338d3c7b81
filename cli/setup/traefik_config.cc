// Reads Traefik's static configuration and the services of its file provider.
#include <filesystem>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/found.h"
#include "directors/traefik/service_file.h"
#include "io/loop/files.h"
#include "spec/reader.h"

namespace fettle::cli::setup {
namespace {

constexpr std::size_t kDynamicFilesMax = 1024;

/// The static configuration, from its file or else from the flags, as Traefik reads it.
class StaticConfig {
 public:
  static Result<StaticConfig> read(const Started& started) {
    StaticConfig config;
    if (!started.config.empty()) config.file_ = started.root() + started.config;
    if (started.config.ends_with(".toml")) {
      return fail(Code::Invalid, config.file_ + ":1: setup reads only YAML and flags, not TOML");
    }
    if (started.config.empty()) {
      config.take_flags(started.arguments);
      return config;
    }
    FETTLE_TRY(const spec::Value root, read_yaml(config.file_));
    config.take_yaml(root, "");
    return config;
  }

  /// `key` is in lower case, with dots. Empty: it is not set.
  std::string get(const std::string& key) const {
    return values_.contains(key) ? values_.at(key) : "";
  }

  bool has_below(const std::string& key) const {
    const auto next = values_.lower_bound(key + ".");
    return (values_.contains(key) && get(key) != "false") ||
           (next != values_.end() && next->first.starts_with(key + "."));
  }

  /// Asks for these settings, `a.b=value` each, in the form that this configuration has.
  Change change(const std::string& why, const Words& settings) const {
    if (file_.empty()) {
      Change flags{why + " Restart Traefik with these flags:"};
      for (const std::string& setting : settings) flags.lines.push_back("--" + setting);
      return flags;
    }
    Change yaml{file_ + ": " + why + " Merge this into the file, and restart Traefik:"};
    for (const std::string& setting : settings) {
      const std::size_t equals = setting.find('=');
      std::string indent;
      for (const std::string& key : split(setting.substr(0, equals), ".")) {
        const std::string line = joined({indent, key, ":"}, "");
        if (!has(yaml.lines, line)) yaml.lines.push_back(line);
        indent += "  ";
      }
      yaml.lines.back() += " " + setting.substr(equals + 1);
    }
    return yaml;
  }

 private:
  void take_flags(const Words& arguments) {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
      if (!arguments[i].starts_with("--")) continue;
      const std::string flag = lower_case(arguments[i].substr(0, arguments[i].find('=')));
      const bool bare = !arguments[i].contains('=') &&
                        (i + 1 == arguments.size() || arguments[i + 1].starts_with('-'));
      values_[flag.substr(2)] = bare ? "true" : flag_value(arguments, flag);
    }
  }

  void take_yaml(const spec::Value& value, const std::string& prefix) {
    for (const spec::Value::Entry& entry : value.map) {
      values_[prefix + lower_case(entry.key)] = entry.value.text;
      take_yaml(entry.value, prefix + lower_case(entry.key) + ".");
    }
  }

  std::string file_;
  std::map<std::string, std::string> values_;
};

/// The URL of the API, as it is or as `changes` will make it.
std::string api_url(const StaticConfig& config, const std::set<std::uint16_t>& ports,
                    std::vector<Change>& changes) {
  std::string address = config.get("entrypoints.traefik.address");
  address = address.substr(0, address.find('/'));  // `:8080/tcp`
  if (lower_case(config.get("api.insecure")) == "true") {
    if (address.empty()) address = ":8080";
    if (address.starts_with(':') || address.starts_with("0.0.0.0:") ||
        address.starts_with("[::]")) {
      address = "127.0.0.1" + address.substr(address.rfind(':'));
    }
    return "http://" + address;
  }
  if (!address.starts_with("127.0.0.1:"))
    address = "127.0.0.1:" + std::to_string(spare_port(ports));
  changes.push_back(config.change(
      "Fettle reads each change back from the API. It has no login, so keep its entry point, "
      "which ping and metrics use by default, on loopback.",
      {"api.insecure=true", "entryPoints.traefik.address=" + address}));
  return "http://" + address;
}

/// The same for a container with a network of its own, whose loopback the host cannot reach.
std::string published_api_url(const StaticConfig& config, const Container& container,
                              const std::set<std::uint16_t>& ports, std::vector<Change>& changes) {
  constexpr std::uint16_t kUsualPort = 8080;
  const std::string address = config.get("entrypoints.traefik.address");
  const std::size_t colon = std::min(address.rfind(':'), address.size());
  const auto named = core::parse_address("host" + address.substr(colon, address.find('/') - colon));
  const std::uint16_t inside = named ? named->port : kUsualPort;
  const std::string why = "Fettle reads each change back from the API.";
  if (lower_case(config.get("api.insecure")) != "true" || address.starts_with("127.")) {
    changes.push_back(config.change(
        why + " It has no login, and the other containers in Traefik's networks can read it too.",
        {"api.insecure=true", "entryPoints.traefik.address=:" + std::to_string(inside)}));
  }
  const auto published = published_address(container, inside);
  const core::Address at = published.value_or(core::Address{"127.0.0.1", spare_port(ports)});
  if (!published) changes.push_back(port_wanted(container, why, at.port, inside));
  return "http://" + to_string(at);
}

/// The host's path of a container's access log, as it is or as `changes` will make it.
std::string mounted_log(const Container& container, const std::string& inside,
                        std::vector<Change>& changes) {
  std::string on_host = host_path(container, inside);
  if (!on_host.empty()) return on_host;
  changes.push_back(mount_wanted(container, "Fettle reads the access log.",
                                 "/var/log/traefik:" + folder_of(inside)));
  return "/var/log/traefik" + inside.substr(inside.rfind('/'));
}

/// The path of the JSON access log, as it is or as `changes` will make it.
std::string access_log(const StaticConfig& config, const std::string& folder,
                       std::vector<Change>& changes) {
  std::string path = config.get("accesslog.filepath");
  const bool in_file = !path.empty() && !path.starts_with("/dev/");
  path = in_file ? path_from(folder, path) : "/var/log/traefik/access.log";
  if (!in_file || config.get("accesslog.format") != "json") {
    changes.push_back(config.change("Fettle learns how requests end from a JSON access log.",
                                    {"accessLog.filePath=" + path, "accessLog.format=json"}));
  }
  if (config.has_below("accesslog.filters") ||
      !has({"", "0"}, config.get("accesslog.bufferingsize")) ||
      config.get("accesslog.fields.defaultmode") == "drop") {
    changes.push_back(
        {"Fettle needs each request in the access log at once, with all fields. Remove "
         "`accessLog.filters`, `accessLog.bufferingSize` and `accessLog.fields.defaultMode`."});
  }
  return path;
}

/// The files of the file provider. Traefik also reads the folders below its directory.
Result<Words> dynamic_files(const StaticConfig& config, const Started& started) {
  const auto path_of = [&](const std::string& path) {
    return started.root() + path_from(started.folder, path);
  };
  const std::string directory = config.get("providers.file.directory");
  const std::string filename = config.get("providers.file.filename");
  if (directory.empty()) return filename.empty() ? Words{} : Words{path_of(filename)};
  const std::string top = path_of(directory);
  Words files;
  std::error_code error;
  std::size_t seen = 0;
  for (std::filesystem::recursive_directory_iterator at(top, error), end; at != end;
       at.increment(error)) {
    if (++seen > kDynamicFilesMax) {
      return fail(Code::Invalid,
                  top + " has more than " + std::to_string(kDynamicFilesMax) + " files");
    }
    if (at->path().filename() == ".fettle") at.disable_recursion_pending();
    const std::string ending = lower_case(at->path().extension());
    if (has({".yaml", ".yml", ".toml"}, ending)) files.push_back(at->path());
  }
  if (error) return fail(Code::Io, "read " + top + ": " + error.message());
  std::ranges::sort(files);
  return files;
}

/// An edit of such servers would also change every other service that names their anchor.
bool shares_servers(const spec::Value& service) {
  const spec::Value& servers = value_at(service, {"loadBalancer", "servers"});
  return service.anchored || value_at(service, {"loadBalancer"}).anchored || servers.anchored ||
         std::ranges::any_of(servers.list, &spec::Value::anchored);
}

Result<std::vector<Pool>> services_in(const std::string& file) {
  if (file.ends_with(".toml")) {
    return fail(Code::Invalid, file + ":1: Fettle edits only YAML, not TOML");
  }
  FETTLE_TRY(const spec::Value root, read_yaml(file));
  FETTLE_TRY(const std::string text, io::read_file(file, spec::kFileBytesMax));
  std::vector<Pool> pools;
  for (const spec::Value::Entry& service : value_at(root, {"http", "services"}).map) {
    Pool pool{.name = service.key,
              .place = file + ":" + std::to_string(service.place.line),
              .file = file};
    for (const spec::Value& one : value_at(service.value, {"loadBalancer", "servers"}).list) {
      if (pool.servers.size() >= kServersMax) break;
      pool.servers.push_back(server_at_url(value_at(one, {"url"}).text));
      pool.servers.back().options.weight = value_at(one, {"weight"}).text;
    }
    pool.http = std::ranges::none_of(pool.servers, is_hosted);
    if (pool.servers.empty()) continue;
    check_writable(pool);
    const auto listing = directors::traefik::parse_service(text, file, pool.name);
    if (!listing) refuse(pool, listing.error().what);
    if (shares_servers(service.value)) {
      refuse(pool, pool.place + ": Fettle cannot edit servers that have a YAML anchor or alias");
    }
    if (!spec::is_server_name(pool.name)) {
      refuse(pool, pool.place + ": the name may hold only letters, digits and ._-");
    }
    pools.push_back(std::move(pool));
  }
  return pools;
}

/// A mount of the file alone would not see Fettle replace it.
Result<std::vector<Pool>> services_in(const Container& container, const std::string& file) {
  const std::string inside = file.substr(container.root.size());
  const std::string on_host = host_path(container, folder_of(inside));
  if (!on_host.empty() && !container.mounts.contains(inside)) {
    return services_in(host_path(container, inside));
  }
  FETTLE_TRY(std::vector<Pool> pools, services_in(file));
  for (Pool& pool : pools) {
    refuse(pool, pool.place + ": Fettle replaces this file, so its whole folder must be mounted");
  }
  return pools;
}

void advise_providers(const StaticConfig& config, Balancer& balancer, Words& notes) {
  if (config.has_below("providers.docker") || config.has_below("providers.swarm")) {
    notes.emplace_back(
        "Fettle cannot steer services that Traefik takes from Docker labels. Define the engines' "
        "service in a YAML file of the file provider, and name it in the router as NAME@file.");
  }
  if (!config.has_below("providers.file")) {
    notes.emplace_back(
        "Traefik has no file provider in its file or flags. Set `providers.file.directory` to "
        "/etc/traefik/dynamic, define the engines' service in a YAML file there, and run setup "
        "again.");
  }
  if (lower_case(config.get("providers.file.watch")) == "false") {
    balancer.changes.push_back(
        config.change("Traefik must notice Fettle's changes.", {"providers.file.watch=true"}));
  }
  if (config.get("providers.providersthrottleduration").empty()) {
    balancer.changes.push_back(config.change("By default a change can wait for 2 s.",
                                             {"providers.providersThrottleDuration=10ms"}));
  }
}

}  // namespace

Result<Balancer> read_traefik(const Started& started, const std::set<std::uint16_t>& ports,
                              Words& notes) {
  FETTLE_TRY(const StaticConfig config, StaticConfig::read(started));
  if (config.has_below("http.services")) {
    return fail(Code::Invalid, started.root() + started.config +
                                   ":1: this is a file of the file provider; " +
                                   "expected the static configuration, which names it");
  }
  Balancer balancer{
      .kind = "traefik",
      .title = "Traefik",
      .config = started.config.empty() ? "its flags" : started.root() + started.config};
  const Container* container = started.container;
  const std::string api = container == nullptr || container->network_mode == "host"
                              ? api_url(config, ports, balancer.changes)
                              : published_api_url(config, *container, ports, balancer.changes);
  std::string requests = access_log(config, started.folder, balancer.changes);
  if (container != nullptr) requests = mounted_log(*container, requests, balancer.changes);
  advise_providers(config, balancer, notes);
  FETTLE_TRY(const Words files, dynamic_files(config, started));
  for (const std::string& file : files) {
    auto pools = container == nullptr ? services_in(file) : services_in(*container, file);
    if (!pools) {
      notes.push_back(pools.error().what + ". Setup skips this file of Traefik.");
      continue;
    }
    for (Pool& pool : *pools) {
      if (balancer.pools.size() >= kProxiesMax) return fail(Code::Invalid, "too many services");
      pool.settings = {{"service_name", pool.name}, {"api", api}, {"requests", requests}};
      balancer.pools.push_back(std::move(pool));
    }
  }
  return balancer;
}

}  // namespace fettle::cli::setup
