#include "cli/up/config.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "base/text.h"
#include "cli/setup/membership/model_match.h"
#include "cli/setup/services.h"
#include "cli/up/sentences.h"
#include "core/model/playbook_traits.h"
#include "core/model/unit_name.h"
#include "core/paging/outbox.h"
#include "spec/edit/new_service.h"
#include "spec/member_file.h"
#include "spec/parse.h"
#include "spec/up_service.h"

namespace fettle::cli::up {
namespace {

using nlohmann::ordered_json;

constexpr const char* kPublicCas = "/etc/ssl/certs/ca-certificates.crt";

std::string kind_of_server(const setup::Identity& is) {
  if (!is.engine.empty()) return is.engine;
  return is.has_own_api ? "app" : "generic";
}

/// The first name of one of the servers that all of them list. Empty: there is none.
std::string common_model(const std::vector<Server>& servers) {
  for (const Server& server : servers) {
    const std::string& model = server.identity.listed_model;
    const auto lists_it = [&](const Server& one) {
      return !one.identity.listed_model.empty() && one.identity.listed_ids.contains(model);
    };
    if (std::ranges::all_of(servers, lists_it)) return model;
  }
  return "";
}

bool belongs_to(const Service& service, const Server& server) {
  const setup::Identity& is = server.identity;
  return std::ranges::all_of(service.servers, [&](const Server& one) {
    return setup::may_be_replicas(one.identity, is) &&
           (!is.listed_model.empty() || kind_of_server(one.identity) == kind_of_server(is));
  });
}

Status agree_on_identity(Service& service) {
  const Server& first = service.servers.front();
  std::vector<setup::Node> nodes;
  for (const Server& server : service.servers) {
    if (server.https != first.https) {
      return fail(Code::Invalid, first.url() + " and " + server.url() +
                                     " serve one model, so both must use http or both https.");
    }
    nodes.push_back({.asked = {.identity = server.identity}});
  }
  service.identity = setup::common_identity(nodes);
  service.identity.model = common_model(service.servers);
  service.identity.listed_model = first.identity.listed_model;
  return {};
}

/// `inner`: a key below that one.
bool file_has_key(const Settings& settings, const std::string& key, const std::string& inner = "") {
  if (!settings.file) return false;
  std::vector<spec::Diagnostic> ignored;
  spec::AliasBudget budget;
  return std::ranges::any_of(
      spec::read_documents("", settings.file->text, ignored, budget), [&](const spec::Value& root) {
        const auto found = std::ranges::find(root.map, key, &spec::Value::Entry::key);
        return found != root.map.end() &&
               (inner.empty() ||
                std::ranges::count(found->value.map, inner, &spec::Value::Entry::key) > 0);
      });
}

/// Of the keys that the builder may write.
std::set<std::string> keys_of_file(const Settings& settings) {
  std::set<std::string> keys;
  for (const char* key : {"engine", "builtin", "auth", "tls", "judge_by_work"}) {
    if (file_has_key(settings, key)) keys.insert(key);
  }
  for (const std::string key : {"transparent", "keep_alive"}) {
    if (file_has_key(settings, "traffic", key)) keys.insert("traffic." + key);
  }
  return keys;
}

spec::edit::NewService describe(const Service& service, bool is_alone, const Settings& settings) {
  const bool runs_it = !settings.command.empty();
  spec::edit::NewService found{.name = runs_it ? settings.service() : service.name,
                               .servers = setup::traits_of(service.identity),
                               .key_secret = settings.api_key.empty() ? "" : kKeySecret,
                               .model_may_change = runs_it,
                               .is_editable = false,
                               .given = keys_of_file(settings)};
  found.servers.model = service.identity.model;
  found.servers.sleeps = std::ranges::any_of(service.servers, &Server::sleeps);
  for (const Server& server : service.servers) {
    // A playbook's step runs on its node's host.
    const bool is_local = runs_it || (settings.file && core::is_loopback(server.numeric.host));
    found.nodes.push_back(
        {.name = server.name,
         .address = server.address,
         .host = is_local ? kMemberName : "",
         .unit = runs_it && !server.is_foreign ? std::string(core::kUpUnit) : ""});
  }
  if (service.servers.front().https)
    found.tls = {.ca = settings.tls_ca.empty() ? kPublicCas : settings.tls_ca};
  if (!settings.has_gateway) return found;
  found.gateway = {
      .listen = settings.in_place ? settings.in_place->listen : std::vector{settings.listen},
      .in_place = settings.in_place.has_value(),
      .is_shared = !is_alone,
      .paths = settings.more_paths};
  return found;
}

std::string service_line(const Service& service, bool is_alone, const Settings& settings) {
  const spec::edit::NewService found = describe(service, is_alone, settings);
  spec::edit::Entry item = spec::edit::build_service(found);
  // Nobody can give these nodes a unit later, so the service must not ask for one.
  if (found.nodes.front().unit.empty() && !found.given.contains("builtin"))
    item.below.push_back({"", "builtin", "isolate"});
  return "  - " + spec::edit::one_line(item) + "\n";
}

/// For spec::up_comments().
std::string comments_of(const std::vector<Service>& services, const Settings& settings) {
  std::string text;
  const auto add = [&](const std::string& label, const std::string& line) {
    if (!line.empty()) text += "# " + label + ": " + setup::ascii(line) + "\n";
  };
  add("name", settings.paths.name);
  add("host", settings.host);
  if (settings.container) add("cli", settings.cli_in_alerts());
  if (!services.empty()) add("note", summary(settings, services.front().servers.front()));
  for (const auto& [topic, warning] : settings.warnings) add("warning", warning);
  return text;
}

/// The generated file comes first.
std::vector<core::SourceFile> spec_files(const std::vector<Service>& services,
                                         const Settings& settings) {
  std::string text =
      std::string(spec::kUpHeading) + comments_of(services, settings) + "version: 2\n";
  if (!services.empty()) text += "services:\n";
  for (const Service& service : services)
    text += service_line(service, services.size() == 1, settings);
  if (!settings.receiver_url.empty()) {
    text += "receivers: [{name: oncall, kind: " + setup::scalar(settings.receiver_kind) +
            ", url_secret: " + kReceiverSecret + "}]\n";
    if (!file_has_key(settings, "route")) text += "route: {receiver: oncall}\n";
  }
  // It takes in keys of the operator's file, whose mistakes must name that file.
  std::vector<core::SourceFile> files{{settings.file ? settings.file->name : "the spec", text}};
  if (settings.file) files.push_back(*settings.file);
  return files;
}

spec::Parsed parse_expected(const Settings& settings) {
  Service expected{.name = kEngineService, .servers = named_servers(settings.urls)};
  if (!settings.command.empty()) expected.servers = {{settings.engine_node, {"127.0.0.1", 1}}};
  for (Server& server : expected.servers) server.numeric.host = "127.0.0.1";
  expected.identity.engine = "vllm";
  expected.identity.model = "any";
  return spec::parse(spec_files({expected}, settings), spec::Strictness::Apply);
}

}  // namespace

Result<std::vector<Service>> services_of(const std::vector<Server>& servers) {
  std::vector<Service> services;
  std::set<std::string> names{"fettle"};  // the service of Fettle's own incidents
  for (const Server& server : servers) {
    names.insert(server.name);
    for (const Service& service : services) {  // no request could choose between them
      const Server& other = service.servers.front();
      if (!setup::only_share_file_name(other.identity, server.identity)) continue;
      return fail(Code::Invalid, setup::about_shared_file_name(other.url() + " and " + server.url(),
                                                               server.identity));
    }
    auto own =
        std::ranges::find_if(services, [&](const Service& one) { return belongs_to(one, server); });
    if (own == services.end()) {
      const std::string wish = spec::edit::usual_service_name(setup::traits_of(server.identity));
      own = services.insert(own, {.name = setup::unique_name(wish, names)});
    }
    own->servers.push_back(server);
  }
  std::vector<Server> unnamed;
  for (Service& service : services) {
    FETTLE_CHECK(agree_on_identity(service));
    if (service.identity.model.empty()) unnamed.push_back(service.servers.front());
  }
  if (unnamed.size() <= 1) return services;
  const std::string both = unnamed[0].url() + " and " + unnamed[1].url();
  if (setup::hides_model(unnamed[0].identity) || setup::hides_model(unnamed[1].identity)) {
    return fail(Code::Invalid, "Without the right API key, Fettle cannot tell whether " + both +
                                   " have the same model, so a request could get the wrong one's "
                                   "response. Set FETTLE_API_KEY or pass --api-key-file.");
  }
  return fail(Code::Invalid,
              "A request goes to the servers of its `model`, but " + both +
                  " have different engines or models, and neither has one fixed model name. Give "
                  "the servers of each model one name, as by --served-model-name or --alias.");
}

bool Settings::alerts() const { return !receiver_url.empty() || file_has_key(*this, "route"); }

spec::Engines Settings::engines() const {
  return file ? spec::engines_with(*file) : spec::builtin_engines();
}

std::string Settings::cli_in_alerts() const {
  if (!container) return cli();
  return "docker compose -p " + container->project + " exec " + container->service + " " +
         container->program();
}

std::string Settings::cluster() const {
  return paths.name.empty() ? spec::MemberFile{}.cluster : paths.name;
}

std::string Settings::digest() const {
  std::vector<std::string> words = command;
  for (const spec::ServerUrl& url : urls) words.push_back(url.url());
  if (in_place) words.emplace_back("--in-place");
  if (!has_gateway) words.emplace_back("--no-gateway");
  return std::to_string(stable_hash(joined(words, "\n")));
}

std::map<std::string, std::string> Settings::secrets() const {
  std::map<std::string, std::string> all = file_secrets;
  if (!receiver_url.empty()) all[kReceiverSecret] = receiver_url;
  if (!api_key.empty()) all[kKeySecret] = api_key;
  return all;
}

std::vector<core::ReceiverSpec> receivers_of(const Settings& settings) {
  std::optional<core::Spec> spec = parse_expected(settings).spec;
  if (!spec) {
    const Settings bare{.receiver_url = settings.receiver_url,
                        .receiver_kind = settings.receiver_kind};
    spec = spec::parse(spec_files({}, bare), spec::Strictness::Apply).spec;
  }
  std::vector<core::ReceiverSpec> all;
  if (!spec || spec->route.receiver.empty()) return all;
  for (const std::string& name : core::receivers_of_pages(*spec)) {
    all.insert(name == spec->route.receiver ? all.begin() : all.end(),
               *std::ranges::find(spec->receivers, name, &core::ReceiverSpec::name));
  }
  return all;
}

bool probes_alike(const core::Spec& one, const core::Spec& other) {
  const auto probed = [](const core::ServiceSpec& service) {
    return std::tie(service.nodes, service.probes, service.confirm_gap, service.model,
                    service.access);
  };
  return probed(one.services.front()) == probed(other.services.front());
}

Status check_own_spec(const Settings& settings) {
  if (!settings.file) return {};
  const spec::Parsed parsed = parse_expected(settings);
  for (const spec::Diagnostic& one : parsed.warnings) {
    if (one.file == settings.file->name) std::fprintf(stderr, "%s\n", to_string(one).c_str());
  }
  std::vector<std::string> lines;
  for (const spec::Diagnostic& one : parsed.diagnostics) {
    // Without a command, the services are named after their models.
    const bool may_come =
        settings.command.empty() && one.kind == spec::Diagnostic::Kind::UnknownService;
    if (!may_come) lines.push_back(to_string(one));
  }
  if (lines.empty()) return {};
  return fail(Code::Invalid, joined(lines, "\n"));
}

std::vector<std::string> followed_logs(const Settings& settings) {
  if (!settings.file) return {};
  return core::allow_list_for(parse_expected(settings).spec.value_or(core::Spec{}))["logs"];
}

std::string member_text(const Settings& settings, const core::Spec& spec) {
  const Paths& paths = settings.paths;
  ordered_json document(
      {{"name", kMemberName},
       {"data_dir", paths.data()},
       {"secrets", paths.secrets()},
       {"spec", ordered_json::array({paths.spec()})},
       {"listen", {{"api", to_string(settings.web_ui)}, {"socket", paths.socket()}}},
       {"gateway_socket", paths.gateway_socket()},
       {"allow", {{"gateway", ordered_json::array({to_string(settings.listen)})}}}});
  if (settings.in_place) document["allow"]["gateway"] = settings.in_place->addresses();
  if (!settings.has_gateway) document["allow"].erase("gateway");
  if (!paths.name.empty()) document["cluster"]["name"] = paths.name;
  if (!settings.command.empty()) document["allow"]["units"].push_back(core::kUpUnit);
  if (settings.file) document["spec"].push_back(paths.own_spec());
  // The user who wrote the playbooks also runs them, so each may do what it says.
  for (const auto& [word, values] : core::allow_list_for(spec)) {
    for (const std::string& value : values) document["allow"][word].push_back(value);
  }
  if (settings.web_ui_has_tls()) {
    document["tls"] = {{"ca", paths.ca()}, {"cert", paths.certificate()}, {"key", paths.key()}};
  }
  // JSON is YAML, and needs no rules for quoting.
  return std::string(spec::kUpHeading) +
         document.dump(2, ' ', false, ordered_json::error_handler_t::replace) + "\n";
}

Result<core::Spec> spec_of(const std::vector<Service>& services, const Settings& settings) {
  spec::Parsed parsed = spec::parse(spec_files(services, settings), spec::Strictness::Apply);
  if (parsed.spec) return *std::move(parsed.spec);
  return fail(Code::Invalid, (settings.file ? "" : "fettled would refuse these servers: ") +
                                 to_string(parsed.diagnostics.front()));
}

}  // namespace fettle::cli::up
