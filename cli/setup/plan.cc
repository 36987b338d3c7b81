#include "cli/setup/plan.h"

#include "base/text.h"
#include "cli/setup/cluster.h"
#include "cli/setup/gateway.h"
#include "cli/setup/parts/host_parts.h"
#include "cli/setup/pools.h"
#include "cli/setup/restart_advice.h"
#include "cli/setup/unit/open_moves.h"
#include "cli/setup/unit/unit_plan.h"
#include "cli/setup/yaml.h"
#include "core/model/container_name.h"
#include "core/model/line_pattern.h"
#include "spec/addresses.h"
#include "spec/document.h"
#include "spec/parse.h"
#include "spec/text.h"

namespace fettle::cli::setup {
namespace {

using OldMember = std::optional<spec::MemberFile>;

std::string lines_of(const std::vector<spec::Diagnostic>& diagnostics) {
  std::string text;
  for (const spec::Diagnostic& one : diagnostics) text += "\n" + to_string(one);
  return text;
}

File file_at(const Found& found, const std::string& path, std::string text, bool secret = false) {
  File file{path, std::move(text), secret};
  if (found.files.contains(path)) file.before = found.files.at(path);
  return file;
}

bool in_group(const spec::MemberFile& member) {
  return !member.alone() || (member.listen_cluster && !member.tls_ca.empty());
}

Result<spec::MemberFile> read_member(const Found& found, const std::string& text,
                                     const std::string& if_wrong) {
  spec::ParsedMember parsed = spec::parse_member({kMemberPath, text}, found.host_name);
  if (!parsed.member) return fail(Code::Conflict, if_wrong + lines_of(parsed.diagnostics));
  return std::move(*parsed.member);
}

/// Appends to the member file, so the user's edits and the spec stay.
Result<Plan> extend(const Found& found, const Options& options, const spec::MemberFile& old) {
  std::string text = spec::as_utf8(found.files.at(kMemberPath));
  Plan plan{.member = old, .founds_group = !in_group(old)};
  if (plan.founds_group) {
    text += (text.ends_with('\n') ? "" : "\n") + group_yaml(old.name, options);
    const std::string help =
        "Setup cannot add `listen`, `cluster` and `tls` to the host configuration. Remove these "
        "keys, run setup again, and then put your own settings back.";
    FETTLE_TRY(plan.member, read_member(found, text, help));
  } else if (old.cluster != options.cluster ||
             old.listen_cluster != core::Address{options.address, core::kClusterPort}) {
    return fail(Code::Conflict, old.name + " is already a member of the cluster '" + old.cluster +
                                    "'. Setup changes neither its name nor the address.");
  }
  const bool new_receiver =
      !options.receiver.empty() && file_at(found, kSecretPath, options.receiver + "\n").changes();
  if (options.gateway && !gateway_in_use(old)) {
    plan.notes.emplace_back("--gateway needs --replace on this host.");
  }
  if (options.observe) plan.notes.emplace_back("--observe needs --replace on this host.");
  if (new_receiver || !options.backends.empty() || !options.nodes.empty()) {
    plan.notes.emplace_back(
        "The spec stays as it is. --receiver, --backend and --node need --replace on this host.");
  }
  open_nodes_in_files(found, options.address, plan);
  plan.files.push_back(file_at(found, kMemberPath, text));
  return plan;
}

/// Reads the new spec together with the user's other spec files.
void check_spec(const Found& found, const std::string& text, Plan& plan) {
  std::vector<core::SourceFile> sources{{kSpecPath, text}};
  for (const auto& [path, other] : found.files) {
    if (path.contains("/conf.d/") && path != kSpecPath) sources.push_back({path, other});
  }
  spec::Parsed parsed = spec::parse(sources, spec::Strictness::Apply);
  plan.spec = std::move(parsed.spec);
  if (!plan.spec) {
    plan.obstacle =
        "The spec would not be valid. Correct the other files in /etc/fettle/conf.d, "
        "or move them away." +
        lines_of(parsed.diagnostics);
    return;
  }
  if (plan.spec->route.receiver.empty()) {
    plan.notes.emplace_back(
        "Nobody will be notified of a fault. Pass --receiver URL to change that.");
  }
  std::map<core::Address, std::string> ours;
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) {
      ours[node.address] = node.name;
      if (node.follows)
        ours[{core::host_of_container(node.asked.container), node.address.port}] = node.name;
    }
  }
  for (const core::ServiceSpec& other : plan.spec->services) {
    if (std::ranges::count(plan.services, other.name, &Service::name) > 0) continue;
    for (const core::NodeSpec& node : other.nodes) {
      if (!ours.contains(node.address)) continue;
      plan.obstacle = "Your service " + other.name + " already watches " + to_string(node.address) +
                      ". Move its file away, or choose other backends with --backend.";
    }
  }
}

/// Also sees the route of a spec that is not valid. Only a file that is not YAML goes by its text.
bool has_route(const std::string& text) {
  std::vector<spec::Diagnostic> wrong;
  const spec::Value root = spec::read_document(kSpecPath, text, wrong);
  if (std::ranges::count(root.map, "route", &spec::Value::Entry::key) > 0) return true;
  return !wrong.empty() && ("\n" + text).contains("\nroute:");
}

bool drops_route(const Plan& plan) {
  if (!plan.spec || !plan.spec->route.receiver.empty()) return false;
  for (const File& file : plan.files) {
    if (file.path == kSpecPath && file.before) return has_route(*file.before);
  }
  return false;
}

void check_overwriting(const Options& options, const OldMember& old, Plan& plan) {
  Words differ;
  for (const File& file : plan.files) {
    if (file.before && file.changes()) differ.push_back(file.path);
  }
  if (old && in_group(*old)) {
    plan.obstacle = old->name + " is a member of the cluster '" + old->cluster +
                    "', so setup does not replace its files. Copy what you need from the proposal.";
  } else if (!differ.empty() && !options.replace && plan.obstacle.empty()) {
    plan.obstacle = "These files exist and differ from the proposal: " + joined(differ) +
                    ". Pass --replace to replace them. Setup keeps a copy of each.";
  } else if (plan.obstacle.empty() && drops_route(plan)) {
    plan.obstacle =
        "The present spec has a route for alerts and the new one has none, so nobody would be "
        "alerted. Pass --receiver URL. To do without alerts, first remove `route` from the spec.";
  }
}

/// What guards engines of this host already, and what to do. Empty: nothing does.
std::string about_running_ups(const Found& found) {
  Words lines;
  if (!found.ups.empty()) {
    lines.push_back(
        "Fettle runs here already, as " + few(found.ups) +
        ". `sudo fettle status` shows how to reach it. To set its engine up in another way, first "
        "end it as that user; `fettle uninstall` removes an installed one.");
  }
  if (found.has_up_in_container) {
    lines.emplace_back(
        "Fettle runs here already, as a container's entrypoint. To set its engine up in another "
        "way, first run `fettle uninstall` and `docker compose up -d` in its project's folder.");
  }
  return joined(lines, "\n");
}

/// After the services are chosen. Conflict: the operator has named a server of a `fettle up`.
Status leave_servers_of_ups(const Found& found, const Options& options, Plan& plan) {
  for (const auto& [address, asked] : found.servers) {
    const auto has_it = [&](const Service& service) {
      return std::ranges::count(service.nodes, address, &Node::address) > 0;
    };
    if (!asked.is_of_up || std::ranges::any_of(plan.services, has_it)) continue;
    const std::string at = to_string(address);
    if (has(options.nodes, at)) {
      return fail(Code::Conflict, "Nothing was written. " + at +
                                      " is the engine or the gateway of a running `fettle up`. " +
                                      about_running_ups(found));
    }
    const bool is_in_container = !found.containers_of_up.empty() && found.ups.empty();
    plan.notes.push_back(
        at + (is_in_container ? " is left to the Fettle in its container." : kLeftToUp));
  }
  return {};
}

Status take_services(const Found& found, const Options& options, Plan& plan) {
  plan.notes = found.notes;
  std::ranges::transform(found.workers, std::back_inserter(plan.notes), advice_for_worker);
  for (const auto& [address, asked] : found.servers) {
    if (!asked.identity.is_gateway || asked.is_of_up) continue;
    plan.notes.push_back(to_string(address) +
                         " is Fettle's gateway, and no engine. Name its servers on other hosts "
                         "with --node HOST:PORT.");
  }
  plan.services =
      choose_services(options.in_place ? with_units_keys(found) : found, options, plan.notes);
  add_pools(found, options, plan);
  FETTLE_CHECK(leave_servers_of_ups(found, options, plan));
  plan.restart_changes = restart_advice(plan.services);
  Words backends;
  std::set<std::uint16_t> ports = found.ports;
  for (const Service& service : plan.services) {
    backends.insert(backends.end(), service.backends.begin(), service.backends.end());
    const bool listed =
        !service.at_gateway &&
        (!service.backends.empty() || pool_of(plan.balancers, service.name).second != nullptr);
    for (const Node& node : service.nodes) {
      if (node.follows && (node.by_name || !listed)) continue;
      auto change = stable_address_wanted(found.containers, node.name, node.address, ports);
      if (change) plan.container_changes.push_back(std::move(*change));
    }
  }
  const bool without_haproxy = options.gateway && backends.empty() && !plan.services.empty();
  if (!without_haproxy) {
    plan.notes.insert(plan.notes.begin(), found.socket_notes.begin(), found.socket_notes.end());
  }
  const auto missing = [&](std::string text) {
    for (const std::string& note : plan.notes) text += "\n" + ascii(note);
    return fail(Code::NotFound, text);
  };
  Words usable = backends;
  for (const Balancer& balancer : plan.balancers) {
    for (const Pool& pool : balancer.pools) usable.push_back(pool.name);
  }
  const std::string who = found.balancers.empty() ? "HAProxy has no" : "No load balancer has a";
  for (const std::string& name : options.backends) {
    if (!has(usable, name)) return missing(who + " usable backend '" + ascii(name) + "'.");
  }
  if (plan.services.empty() && options.cluster.empty()) {
    if (const std::string ups = about_running_ups(found); !ups.empty())
      return missing("No other inference server was found. " + ups);
    return missing(
        "No inference server was found. Start the servers, or name them with --haproxy-config "
        "FILE, --nginx-config FILE, --traefik-config FILE, --litellm-config FILE, --backend NAME "
        "or --node HOST:PORT.");
  }
  if (options.in_place) {
    take_addresses(found, plan);
    return {};
  }
  if (options.gateway) return use_gateway(found, options, plan);
  if (!found.haproxy_files.empty()) plan.advice = advise(found.haproxy, backends, found.socket);
  offer_gateway(plan);
  note_unbalanced_services(plan);
  return {};
}

/// Absent: an engine cannot be moved, or `usual` has several that the gateway could join.
std::optional<Plan> recommend_in_place(const Found& found, Options options, const Plan& usual) {
  const auto is_single = [](const Service& service) { return service.nodes.size() == 1; };
  if (!options.recommends || !std::ranges::all_of(usual.services, is_single)) return std::nullopt;
  options.in_place = true;
  options.gateway = "";
  Plan plan{.container_socket = found.container_socket};
  if (!take_services(found, options, plan) || plan.moves.empty()) return std::nullopt;
  plan.notes.emplace_back(
      "No load balancer was found, so Fettle's gateway takes the engine's address, and no client "
      "changes. With --yes, pass --in-place for that. --gateway gives it a port of its own "
      "instead, without a restart, and --no-gateway leaves it out.");
  return plan;
}

/// Sets `options.gateway` if the proposal has the gateway.
Result<Plan> plan_services(const Found& found, Options& options, const OldMember& old) {
  const auto in_use = old ? gateway_in_use(*old) : std::nullopt;
  if (options.in_place) options.gateway = "";
  if (in_use && !options.no_gateway && options.gateway.value_or("").empty())
    options.gateway = in_use;
  const Plan empty{.founds_group = !options.cluster.empty(),
                   .container_socket = found.container_socket};
  Plan plan = empty;
  FETTLE_CHECK(take_services(found, options, plan));
  const bool is_open = !options.gateway && !options.no_gateway;
  if (is_open && (!old || options.replace) && lacks_balancer(found, plan)) {
    if (auto in_place = recommend_in_place(found, options, plan)) return std::move(*in_place);
    options.gateway = "";
    plan = empty;
    FETTLE_CHECK(take_services(found, options, plan));
    plan.notes.emplace_back(
        "No load balancer was found, so this proposal has Fettle's gateway. --no-gateway leaves it "
        "out.");
  }
  if (options.in_place && !in_use.value_or("").empty() && !has(plan.gateway_addresses(), *in_use)) {
    plan.notes.push_back("The gateway will no longer listen at " + *in_use +
                         ". Send its clients to " + few(plan.gateway_addresses()) + ".");
  }
  if (plan.founds_group) open_nodes(found, options.address, plan);
  for (const auto& [address, asked] : found.servers) {
    if (!options.only_nodes || asked.identity.answers) continue;
    plan.obstacle = to_string(address) + " does not respond. Start it, or leave its URL out.";
  }
  return plan;
}

Result<Plan> propose(const Found& found, Options options, const OldMember& old,
                     const std::vector<Service>& adopted) {
  FETTLE_TRY(Plan plan, plan_services(found, options, old));
  plan.services.insert(plan.services.end(), adopted.begin(), adopted.end());
  plan.observes = options.observe && !plan.services.empty();
  if (plan.observes) {
    plan.notes.emplace_back(
        "With `mode: observe`, Fettle diverts, isolates and restarts nothing, and runs no drill. "
        "It alerts, and records what it would do. To let it act, remove that line and reload.");
  }
  std::string name = core::is_name(found.host_name) ? found.host_name : name_from(found.host_name);
  if (!options.name.empty()) name = options.name;
  if (old) name = old->name;
  std::string member = member_yaml(name, plan);
  if (old && old->data_dir != spec::MemberFile{}.data_dir) {
    member += "# Kept from the previous file.\ndata_dir: " + scalar(old->data_dir) + "\n";
  }
  if (plan.founds_group) member += group_yaml(name, options);
  FETTLE_TRY(plan.member, read_member(found, member, "The host configuration would not be valid."));
  if (std::string lines = drop_in_text(plan); !lines.empty()) {
    plan.files.push_back(file_at(found, kDropInPath, std::move(lines)));
  }
  if (!options.receiver.empty()) {
    plan.files.push_back(file_at(found, kSecretPath, options.receiver + "\n", true));
  }
  if (!options.api_key.empty()) {
    plan.files.push_back(file_at(found, kKeyPath, options.api_key + "\n", true));
  }
  const std::string spec = spec_yaml(name, plan, options);
  plan.files.push_back(file_at(found, kSpecPath, spec));
  plan.files.push_back(file_at(found, kMemberPath, member));
  check_spec(found, spec, plan);
  check_overwriting(options, old, plan);
  return plan;
}

/// A URL is all that setup asks for, so a kind that requires more is left out.
Words kinds_by_url() {
  Words names;
  for (const core::KindSpec& kind : spec::receiver_kinds()) {
    const bool has_url =
        std::ranges::find(kind.options, "url", &core::OptionSpec::name) != kind.options.end();
    if (has_url && std::ranges::none_of(kind.options, &core::OptionSpec::required))
      names.push_back(kind.name);
  }
  return names;
}

}  // namespace

std::string choice_of_receiver_kinds() {
  Words names = kinds_by_url();
  const std::string last = names.back();
  names.pop_back();
  return joined(names) + " or " + last;
}

Status check_options(const Options& options) {
  const auto wrong = [](const std::string& option, const std::string& value,
                        const std::string& expected) {
    return fail(Code::Invalid,
                option + " '" + ascii(value) + "' is not valid. Expected " + expected);
  };
  constexpr const char* kName = "at most 63 letters, digits, '.', '_' and '-'.";
  if (!options.name.empty() && !core::is_name(options.name)) {
    return wrong("--name", options.name, kName);
  }
  if (!options.cluster.empty() && !core::is_name(options.cluster)) {
    return wrong("--cluster", options.cluster, kName);
  }
  if (!options.invite.empty() && !core::is_name(options.invite)) {
    return wrong("--invite", options.invite, kName);
  }
  if (options.cluster.empty() != options.address.empty()) {
    return fail(Code::Invalid, "A cluster needs both --cluster NAME and --address IP.");
  }
  if (!options.address.empty() && spec::is_wildcard(options.address)) {
    return wrong("--address", options.address, "an address that other hosts can reach.");
  }
  const bool tells = !options.receiver.empty() || !options.receiver_kind.empty();
  if (tells && !spec::is_url(options.receiver)) {
    return fail(Code::Invalid, "--receiver needs a URL that begins with http:// or https://.");
  }
  if (!options.receiver_kind.empty() && !has(kinds_by_url(), options.receiver_kind)) {
    return wrong("--receiver-kind", options.receiver_kind, choice_of_receiver_kinds() + ".");
  }
  if (!options.haproxy_socket.empty() && !spec::is_socket(options.haproxy_socket)) {
    return wrong("--haproxy-socket", options.haproxy_socket, "an absolute path, or HOST:PORT.");
  }
  if (const std::string& path = options.container_socket;
      !path.empty() && !(path.starts_with('/') && spec::is_socket(path))) {
    return wrong("--container-socket", options.container_socket,
                 "the absolute path of a Unix socket, such as /run/docker.sock.");
  }
  for (const std::string& node : options.nodes) {
    if (!core::parse_address(node)) return wrong("--node", node, "HOST:PORT.");
  }
  if (options.no_gateway && options.gateway) {
    return fail(Code::Invalid, "--no-gateway does not go with --gateway, --listen or URLs.");
  }
  if (options.gateway.value_or("").empty()) return {};
  if (options.in_place) {
    return fail(Code::Invalid,
                "With --in-place the gateway takes each engine's own address. Leave " +
                    options.listen_flag() + " out.");
  }
  FETTLE_CHECK(spec::read_listen_option(options.listen_flag(), *options.gateway));
  return {};
}

bool only_founds_group(const Found& found, const Options& options) {
  return found.files.contains(kMemberPath) && !options.cluster.empty() && !options.replace;
}

Result<Plan> make_plan(const Found& found, const Options& options,
                       const std::vector<Service>& adopted) {
  OldMember old;
  if (found.files.contains(kMemberPath)) {
    const std::string help = "The host configuration is not valid. Correct it, or move it away.";
    FETTLE_TRY(old, read_member(found, found.files.at(kMemberPath), help));
  }
  if (old && !options.name.empty() && options.name != old->name) {
    return fail(Code::Conflict, "This member's name is " + old->name +
                                    ", and its data depend on that. Leave --name out.");
  }
  auto plan = old && only_founds_group(found, options) ? extend(found, options, *old)
                                                       : propose(found, options, old, adopted);
  if (!plan || (!plan->founds_group && options.invite.empty())) return plan;
  if (plan->member.name == options.invite) {
    return fail(Code::Invalid, "--invite " + options.invite + " is this host. Name the other one.");
  }
  if (plan->member.name == "ca") {
    return fail(Code::Invalid, "'ca' is the name of the CA's files. Choose another with --name.");
  }
  if (!options.invite.empty()) open_moves(found, options.address, *plan);
  check_cluster_has_engines(found, *plan);
  check_nodes_are_open(found, options, *plan);
  return plan;
}

std::string kind_of_receiver(const Options& options) {
  // The first pattern that matches decides. Discord also takes Slack's format, at its own path.
  static const std::vector<std::pair<std::string, std::string>> kKinds{
      {"://hooks.slack.com/", "slack"},
      {"://open.feishu.cn/", "feishu"},
      {"://open.larksuite.com/", "feishu"},
      {"://oapi.dingtalk.com/", "dingtalk"},
      {"://qyapi.weixin.qq.com/", "wecom"},
      {"discord*/api/*webhooks/*/slack", "slack"},
      {"discord*/api/*webhooks/", "discord"},
      {"://api.telegram.org/", "telegram"},
      {"/bot*/sendmessage", "telegram"},
      {".api.powerplatform.com*/", "teams"},
      {".logic.azure.com*/triggers/manual/", "teams"},
      {".webhook.office.com/", "teams"},
      {"://ntfy", "ntfy"},
      {"@ntfy", "ntfy"}};
  if (!options.receiver_kind.empty()) return options.receiver_kind;
  const std::string url = lower_case(options.receiver.substr(0, options.receiver.find('?')));
  for (const auto& [pattern, kind] : kKinds) {
    if (core::line_matches(pattern, url)) return kind;
  }
  return "webhook";
}

}  // namespace fettle::cli::setup
