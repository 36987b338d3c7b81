// Reads the deployments of a LiteLLM proxy. Nothing but host and port of an `api_base` is kept,
// because the file holds keys.
#include "base/text.h"
#include "cli/setup/config_files.h"

namespace fettle::cli::setup {
namespace {

constexpr const char* kPlugin = "/usr/share/doc/fettle/examples/litellm/fettle_litellm.py";
constexpr const char* kCallback = "fettle_litellm.handler";
constexpr std::size_t kIncludesMax = 64;

std::string place_in(const std::string& file, const spec::Value& value) {
  return file + ":" + std::to_string(value.place.line);
}

using Deployments = std::set<std::pair<std::string, core::Address>>;  // a model, and its server

/// The plug-in matches by address, so a server that several models share is taken once: for the
/// model that has the most servers.
void share_out_servers(std::vector<Pool>& pools) {
  std::vector<Pool*> by_size;
  by_size.reserve(pools.size());
  for (Pool& pool : pools) by_size.push_back(&pool);
  std::ranges::stable_sort(by_size, std::greater{},
                           [](Pool* pool) { return pool->servers.size(); });
  std::set<std::optional<core::Address>> taken;
  for (Pool* pool : by_size) {
    std::erase_if(pool->servers,
                  [&](const Server& one) { return !taken.insert(one.address).second; });
  }
  std::erase_if(pools, [](const Pool& pool) { return pool.servers.empty(); });
}

void take_deployments(const std::string& file, const spec::Value& root, Deployments& seen,
                      std::vector<Pool>& pools, Words& notes) {
  for (const spec::Value& deployment : value_at(root, {"model_list"}).list) {
    const spec::Value& base = value_at(deployment, {"litellm_params", "api_base"});
    if (base.text.empty()) continue;
    Server server = server_at_url(base.text);
    server.options.weight = value_at(deployment, {"litellm_params", "weight"}).text;
    server.options.limited =
        !value_at(deployment, {"litellm_params", "max_parallel_requests"}).text.empty();
    if (!server.address || is_hosted(server)) {
      notes.push_back(place_in(file, base) + ": this deployment is left out: " +
                      (server.address ? "setup takes HTTPS at port 443 for a hosted API."
                                      : "its `api_base` is not a plain URL.") +
                      " To steer it, add its address to the service's nodes.");
      continue;
    }
    const std::string& name = value_at(deployment, {"model_name"}).text;
    if (seen.size() >= kServersMax || !seen.emplace(name, *server.address).second) continue;
    if (std::ranges::count(pools, name, &Pool::name) == 0) {
      pools.push_back({.name = name, .place = place_in(file, deployment)});
    }
    std::ranges::find(pools, name, &Pool::name)->servers.push_back(server);
  }
}

void advise_plugin(const std::string& file, const spec::Value& root, std::vector<Change>& changes) {
  const spec::Value& settings = value_at(root, {"litellm_settings"});
  const spec::Value& callbacks = value_at(settings, {"callbacks"});
  Words callback_names{callbacks.text};
  for (const spec::Value& one : callbacks.list) callback_names.push_back(one.text);
  Words lines;
  if (!has(callback_names, kCallback)) {
    changes.push_back({std::string("Fettle steers LiteLLM through a plug-in. Copy ") + kPlugin +
                       " into " + folder_of(file) + "."});
    callback_names.emplace_back(kCallback);
    std::erase(callback_names, "");
    std::ranges::transform(callback_names, callback_names.begin(), scalar);
    lines.push_back("  callbacks: [" + joined(callback_names) + "]");
  }
  if (lower_case(value_at(settings, {"disable_aiohttp_transport"}).text) != "true") {
    lines.emplace_back("  disable_aiohttp_transport: true  # else a broken stream looks complete");
  }
  if (lines.empty()) return;
  lines.insert(lines.begin(), "litellm_settings:");
  const std::string place = settings.map.empty() ? file : place_in(file, settings);
  changes.push_back({place + ": set these keys, and restart LiteLLM:", lines});
}

std::string proxy_url(const Words& arguments) {
  std::string host = flag_value(arguments, "--host");
  if (has({"", "0.0.0.0", "::"}, host)) host = "127.0.0.1";
  if (host.contains(':')) host = "[" + host + "]";
  const std::string port = flag_value(arguments, "--port");
  const bool tls = !flag_value(arguments, "--ssl_certfile_path").empty();
  return (tls ? "https://" : "http://") + host + ":" + (port.empty() ? "4000" : port);
}

}  // namespace

Result<Balancer> read_litellm(const Started& started, Words& notes) {
  const std::string& file = started.config;
  if (file.empty()) return fail(Code::Invalid, "it runs without --config");
  FETTLE_TRY(const spec::Value root, read_yaml(file));
  const std::vector<spec::Value>& includes = value_at(root, {"include"}).list;
  if (value_at(root, {"model_list"}).list.empty() && includes.empty()) {
    return fail(Code::Invalid, file + ":1: no `model_list` names a deployment");
  }
  if (includes.size() > kIncludesMax) {
    return fail(Code::Invalid, place_in(file, includes.front()) + ": more than " +
                                   std::to_string(kIncludesMax) + " files are included");
  }
  Balancer balancer{.kind = "litellm", .title = "LiteLLM", .config = file};
  Deployments seen;
  take_deployments(file, root, seen, balancer.pools, notes);
  for (const spec::Value& include : includes) {
    const std::string path = path_from(folder_of(file), include.text);
    FETTLE_TRY(const spec::Value included, read_yaml(path));
    take_deployments(path, included, seen, balancer.pools, notes);
  }
  share_out_servers(balancer.pools);
  advise_plugin(file, root, balancer.changes);
  const std::string url = proxy_url(started.arguments);
  if (!started.user) {
    balancer.changes.push_back(
        {"No LiteLLM runs with this file. In the spec, check `traffic.url` (" + url +
         "), and set `traffic.requests_user` to LiteLLM's user."});
  }
  std::set<std::string> stems;
  for (Pool& pool : balancer.pools) {
    // The socket is beside the file, so a container needs no mount of /run/fettle.
    const std::string stem = "/var/lib/fettle-endpoints/" + unique_stem(pool.name, stems);
    pool.file = stem + ".json";
    pool.settings = {{"url", url}, {"requests", stem + ".sock"}};
    if (started.user) pool.settings.emplace_back("requests_user", std::to_string(*started.user));
  }
  return balancer;
}

}  // namespace fettle::cli::setup
