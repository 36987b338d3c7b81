// The verb `fettle setup`.
#include <memory>

#include "cli/commands/systemd_reload.h"
#include "cli/setup/plan.h"
#include "cli/setup/setup.h"
#include "cli/verbs/verbs.h"
#include "spec/parse.h"

namespace fettle::cli {

namespace {

/// The options that say which servers, and how their traffic and other hosts reach this one.
void add_traffic_options(CLI::App& verb, setup::Options& options, setup::NamedServers& named,
                         std::string& listen) {
  CLI::Option* urls = verb.add_option("url", named.urls,
                                      "only these servers, behind the gateway, as in `fettle up`");
  const auto add = [&verb](const char* name, const char* type, auto& into, const char* help) {
    return verb.add_option(name, into, help)->type_name(type);
  };
  add("--listen", "ADDR", listen, "use the gateway, with this one address for all services")
      ->excludes("--gateway");
  verb.add_flag("--no-gateway", options.no_gateway, "do not propose the gateway");
  verb.add_flag("--in-place", options.in_place,
                "the gateway takes each engine's address, so no client changes")
      ->excludes("--no-gateway", "--gateway");
  add("--invite", "NAME", options.invite,
      "create a cluster if needed, and print the command for this other host");
  verb.add_flag("--three-voters", options.three_voters,
                "with --invite of a third host: make all three voters")
      ->needs("--invite");
  add("--api-key-file", "FILE", named.api_key_file,
      "with URLs: a file with the servers' API key; default: $FETTLE_API_KEY")
      ->needs(urls);
  add("--tls-ca", "FILE", named.tls_ca, "with URLs: the CA of https servers")->needs(urls);
  add("--path", "PATH", options.paths, "with URLs: another path that the gateway passes")
      ->allow_extra_args(false)
      ->needs(urls);
}

}  // namespace

void add_setup(CLI::App& app, Chosen& chosen) {
  const auto options = std::make_shared<setup::Options>();  // shared by the parser and the act
  auto* verb = app.add_subcommand(
      "setup", "find and heal the engines that systemd, Compose or Docker runs on this host");
  verb->add_flag("-y,--yes", options->yes, "accept the proposal without asking");
  verb->add_flag("--edit", options->edit,
                 "with --yes: also edit nginx's files and its Compose service, and apply that");
  verb->add_flag("--dry-run", options->dry_run,
                 "show the proposal with its files, and change nothing");
  add_verbose(*verb, chosen, "also show all findings, the files, and a simulated crash");
  verb->add_flag("--replace", options->replace, "replace files that differ; keeps a copy of each");
  verb->add_flag(kAllowGpuLoss, options->allows_gpu_loss, kAllowGpuLossHelp);
  verb->add_flag("--observe", options->observe,
                 "write `mode: observe`: Fettle only alerts, and records what it would do");
  verb->add_flag("--with-ray", options->with_ray,
                 "restart Ray with the engine that computes in it");
  const auto add = [verb](const char* name, const char* type, auto& into, const char* help) {
    return verb->add_option(name, into, help)->type_name(type);
  };
  std::vector<std::string> kinds;
  for (const core::KindSpec& kind : spec::receiver_kinds()) kinds.push_back(kind.name);
  add("--receiver", "URL", options->receiver, "where alerts go")
      ->envname("FETTLE_RECEIVER")
      ->transform(spec::with_lower_case_scheme);
  add("--receiver-kind", "KIND", options->receiver_kind,
      (setup::choice_of_receiver_kinds() + "; default: by the URL").c_str())
      ->transform(spelled_as(kinds));
  add("--name", "NAME", options->name, "this member's name; default: the host name");
  add("--cluster", "NAME", options->cluster, "make this host the first voter of a new cluster");
  add("--address", "IP", options->address,
      "with --cluster or --invite: where other hosts reach this one");
  add("--haproxy-config", "FILE", options->haproxy_configs,
      "HAProxy's files or folders; default: those that it runs with");
  add("--haproxy-socket", "SOCKET", options->haproxy_socket,
      "HAProxy's admin socket; default: from its configuration");
  add("--nginx-config", "FILE", options->nginx_config,
      "nginx's main file; default: the one that it runs with");
  add("--traefik-config", "FILE", options->traefik_config,
      "Traefik's static configuration, in YAML; default: its file or flags");
  add("--litellm-config", "FILE", options->litellm_config,
      "LiteLLM's configuration; default: the one that it runs with");
  add("--container-socket", "PATH", options->container_socket,
      "the socket of Docker or Podman; default: /run/docker.sock and /run/podman/podman.sock");
  add("--backend", "NAME", options->backends,
      "use only these backends, upstreams, Traefik services or LiteLLM models");
  add("--node", "HOST:PORT", options->nodes, "also monitor these servers outside any backend")
      ->transform(address_or_url(spec::Scheme::Http));
  const auto listen = std::make_shared<std::string>();
  const CLI::Option* gateway =
      add("--gateway", "ADDR", *listen,
          "send the traffic through Fettle's gateway; ADDR is optional: IP:PORT, or PORT")
          ->expected(0, 1);
  const auto named = std::make_shared<setup::NamedServers>();
  add_traffic_options(*verb, *options, *named, *listen);
  add("--compose-file", "FILE", options->compose_files,
      "with --in-place: a Compose file, as for `-f`; may be repeated; default: this folder's")
      ->allow_extra_args(false)
      ->needs("--in-place");
  const auto compose = std::make_shared<setup::ComposeTarget>();
  compose->version = FETTLE_VERSION;
  add("--compose", "DIR", compose->folder,
      "only write a Compose project with fettled and the gateway into this folder")
      ->check([](const std::string& folder) { return folder.empty() ? "it needs a folder" : ""; })
      ->excludes("--cluster", "--address", "--invite", "--no-gateway");
  verb->callback([&chosen, options, verb, gateway, listen, named, compose] {
    options->one_listener = verb->count("--listen") > 0 || !named->urls.empty();
    if (gateway->count() > 0 || options->one_listener) options->gateway = *listen;
    constexpr std::string_view kScheme = "unix://";  // as in DOCKER_HOST
    std::string& socket = options->container_socket;
    if (socket.starts_with(kScheme)) socket.erase(0, kScheme.size());
    chosen.act = [&chosen, options, named, compose] {
      return setup::run(chosen.common, *options, *named, *compose);
    };
  });
}

}  // namespace fettle::cli
