#include "cli/setup/join_host.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <filesystem>
#include <thread>

#include "cli/commands/service.h"
#include "cli/setup/ask.h"
#include "cli/setup/cluster.h"
#include "cli/setup/gateway.h"
#include "cli/setup/look.h"
#include "cli/setup/membership/model_match.h"
#include "cli/setup/membership/rejoin.h"
#include "cli/setup/named_servers.h"
#include "cli/setup/restart_advice.h"
#include "cli/setup/steps.h"
#include "core/model/allow.h"
#include "core/model/unit_name.h"
#include "io/loop/files.h"
#include "io/loop/secrets.h"
#include "io/loop/service.h"
#include "spec/addresses.h"
#include "spec/edit/yaml_edit.h"
#include "spec/forms.h"
#include "spec/text.h"

namespace fettle::cli::setup {
namespace {

class HostJoin {
 public:
  HostJoin(const Common& common, JoinOptions join, HostOptions options)
      : common_(common), join_(std::move(join)), options_(std::move(options)) {}

  /// A host that is set up already must be a member of the token's cluster.
  Status check_host() {
    FETTLE_CHECK(read_own_member());
    return member_ ? Status{} : check_can_join(common_, join_);
  }

  bool has_joined() const { return member_.has_value(); }

  /// The first request to the voter. It changes nothing.
  Status meet_voter() {
    FETTLE_TRY(reply_, ask_voter(true));
    if (!reply_.contains("parts")) {
      return fail(Code::Refused,
                  "The release on " + voter() +
                      " is older than 0.7.0, and cannot share a cluster with this host's. Stop "
                      "fettled on all members, upgrade them all, and start them again. Then run "
                      "this command again.");
    }
    const std::string invited = cell(reply_.at("member"));
    if (!member_ || member_->name == invited) return {};
    return fail(Code::Conflict,
                "This host has joined as " + member_->name + ". The token is for " + invited + ".");
  }

  Status propose() {
    FETTLE_CHECK(choose_address());
    FETTLE_CHECK(look_here());
    FETTLE_TRY(reply_, ask_voter(true));
    for (const ordered_json& note : reply_.at("notes")) notes_.push_back(cell(note));
    FETTLE_CHECK(check_new_service());
    FETTLE_CHECK(check_receiver());
    FETTLE_CHECK(check_secrets());
    if (reply_.at("nodes").empty() && !hidden_.empty()) {
      return fail(Code::Conflict, "Nothing was changed, because " + voter() +
                                      " could not reach this host's servers. " +
                                      joined(hidden_, " ") + " Then run this command again.");
    }
    for (const std::string& advice : hidden_) notes_.push_back("Left out: " + advice);
    if (offer_.at("servers").empty() && offered_parts_.empty()) {
      notes_.emplace_back("No inference server was found here. Start it, or pass its URL.");
    }
    return {};
  }

  Status carry_out() {
    if (!options_.yes) {
      FETTLE_CHECK(ask_operator(common_, "Join, and make these changes?", "--yes"));
    }
    FETTLE_CHECK(write_receiver());
    if (!member_) {
      FETTLE_CHECK(enroll(common_, join_));
    } else if (changes_role()) {
      FETTLE_CHECK(rejoin(common_, join_));
    }
    FETTLE_CHECK(read_own_member());
    if (!member_) return fail(Code::Corrupt, join_.config + " is not valid after the join");
    FETTLE_CHECK(allow_proposal());
    if (!reply_.at("listeners").empty()) FETTLE_CHECK(start_gateway());
    // A running member that allows more or less than the spec needs would open an incident. So a
    // new one starts only after the spec has changed.
    Client local({.socket = member_->listen_socket});
    if (local.get_text("/readyz")) FETTLE_CHECK(start_or_reload(local));
    auto added = ask_voter(false);
    if (!added) {
      return fail(added.error().code, "This host's servers were not added: " + added.error().what +
                                          ". Run this command again.");
    }
    reply_ = std::move(*added);
    FETTLE_CHECK(allow_proposal());  // the spec may have changed during the question
    FETTLE_CHECK(start_or_reload(local));
    if (!member_->is_agent()) FETTLE_CHECK(await_vote(local, member_->name));
    Words names;
    for (const ordered_json& node : reply_.at("nodes")) names.push_back(cell(node.at("name")));
    for (const ordered_json& part : parts()) names.push_back(cell(part.at("node")));
    await_verdicts(local, names);
    return {};
  }

  void print_proposal() const {
    Table table({"SERVICE", "NODE", "ADDRESS", "ENGINE", "MODEL", "UNIT", "CONTAINER"});
    for (const ordered_json& node : reply_.at("nodes")) {
      Words cells;
      for (const ordered_json& value : node) cells.push_back(cell(value));
      table.row(cells);
    }
    if (!reply_.at("nodes").empty()) table.print();
    Words changes;
    if (!member_) changes.push_back("This host joins as " + cell(reply_.at("member")) + ".");
    if (changes_role())
      changes.push_back("This host's role becomes " + cell(reply_.at("role")) + ".");
    for (const ordered_json& part : parts()) {
      changes.push_back(core::unit_in_words(cell(part.at("unit"))) + " is one of the `parts` of " +
                        cell(part.at("node")) + ", which restart together.");
    }
    for (const ordered_json& file : reply_.at("files")) {
      changes.push_back(voter() + " writes the nodes and gateways into its " + cell(file) + ".");
    }
    for (const auto& [word, values] : needed_allowances()) {
      changes.push_back(join_.config + " allows " + word + ": " + joined(values) + ".");
    }
    if (!options_.receiver.empty())
      changes.push_back(receiver_path() + " gets the URL for alerts.");
    print_items("Changes", changes);
    print_items("Please note", notes_);
    std::printf("\n");
    std::fflush(stdout);
  }

  void print_next_steps() const {
    std::printf(
        "%s has joined, with %zu of its servers%s, as %s. Next:\n  fettle status\n  fettle "
        "doctor\n",
        member_->name.c_str(), reply_.at("nodes").size(),
        parts().empty() ? "" : (" and a part of " + cell(parts().front().at("node"))).c_str(),
        member_->is_agent() ? "an agent" : "a voter");
    for (const ordered_json& listener : reply_.at("listeners")) {
      const auto at = core::parse_address(cell(listener)).value_or(core::Address{});
      std::printf("This host's gateway: %s\n", client_url(at, address_).c_str());
    }
    if (member_->is_agent()) return;
    std::printf("With several voters, change the spec by `fettle apply`, from the files on %s.\n",
                voter().c_str());
    auto view =
        Client({.socket = member_->listen_socket}).get("/v1/doctor").value_or(ordered_json());
    for (ordered_json& check : view["checks"]) {
      if (check["cause"] == "two_voters") std::printf("Warning: %s\n", cell(check["text"]).c_str());
    }
  }

  ordered_json document(bool done) const {
    return {{"message", cell(reply_.at("member")) + (done ? " has joined" : " would join")},
            {"name", reply_.at("member")},
            {"role", member_ ? to_string(member_->role) : ""},
            {"config", join_.config},
            {"nodes", reply_.at("nodes")},
            {"parts", parts()},
            {"listeners", reply_.at("listeners")},
            {"notes", notes_},
            {"ready", done}};
  }

 private:
  std::string voter() const { return cell(reply_.at("voter")); }

  const ordered_json& parts() const { return reply_.at("parts"); }

  bool changes_role() const {
    return member_ && reply_.contains("role") &&
           cell(reply_.at("role")) != to_string(member_->role);
  }

  /// Sets `member_` if this host has a certificate of the token's cluster.
  Status read_own_member() {
    FETTLE_TRY(const auto text, read_if_there(join_.config));
    if (!text) return {};
    auto member = spec::parse_member({join_.config, *text}, io::host_name()).member;
    if (!member || member->tls_ca.empty()) return {};
    const auto own = io::TlsContext::load(member->tls_ca, member->tls_cert, member->tls_key);
    constexpr std::size_t kTokenBytesMax = 1024;
    const Words lines =
        split(common_.token.empty() ? io::read_file(common_.token_file, kTokenBytesMax).value_or("")
                                    : common_.token,
              " \r\n");
    if (!own || lines.empty() || io::pin_of_token(lines.front()) != (*own)->ca().key) return {};
    FETTLE_TRY(tls_, io::TlsContext::towards_voter(
                         (*own)->ca().key, {member->tls_ca, member->tls_cert, member->tls_key}));
    member_ = std::move(member);
    return {};
  }

  Result<ordered_json> ask_voter(bool dry_run) {
    constexpr int kTriesIfBusy = 40;
    constexpr auto kPause = std::chrono::milliseconds(250);
    Daemon daemon = inviting_voter(common_, join_);
    daemon.tls = tls_;
    offer_["dry_run"] = dry_run;
    for (int i = 1;; ++i) {
      auto reply = Client(daemon).post("/v1/join/nodes", offer_);
      if (reply || reply.error().code != Code::Busy || i == kTriesIfBusy) return reply;
      std::this_thread::sleep_for(kPause);
    }
  }

  Status choose_address() {
    const auto named = core::parse_address(with_port(join_.address, core::kClusterPort));
    address_ = join_.address.empty() || !named ? cell(reply_.at("from")) : named->host;
    if (io::is_own(address_) && !means_this_host(address_)) return {};
    return fail(Code::Invalid, "Other hosts cannot reach this one at " + ascii(address_) +
                                   ". Pass --address IP. See: ip -brief address");
  }

  /// Also queries the cluster's nodes: some may run here, and this host must reach the others.
  Status look_here() {
    constexpr std::size_t kKnownMax = 256;
    Options look_for{.yes = options_.yes,
                     .address = address_,
                     .container_socket = options_.container_socket,
                     .gateway = "",
                     .with_ray = options_.with_ray};
    FETTLE_CHECK(take_urls(options_.urls, look_for));
    const Words named = look_for.nodes;
    std::map<core::Address, std::string> known;
    for (const ordered_json& node : reply_.at("other_nodes")) {
      const auto at = core::parse_address(cell(node.at("address")));
      if (!at || means_this_host(at->host) || known.size() == kKnownMax) continue;
      known[*at] = cell(node.at("name"));
      look_for.nodes.push_back(to_string(*at));
    }
    FETTLE_TRY(Found found, look(look_for));
    for (const ordered_json& secret : reply_.at("engine_secrets"))
      query_with_key(cell(secret), named, found);
    container_socket_ = found.container_socket;
    notes_ = found.notes;
    offer_ = {{"servers", ordered_json::array()},    {"service", options_.service},
              {"new_service", options_.new_service}, {"part_of", options_.part_of},
              {"gateway", !options_.no_gateway},     {"ports_in_use", found.ports}};
    if (!options_.listen.empty()) {
      FETTLE_TRY(const core::Address listen, spec::read_listen_option("--listen", options_.listen));
      offer_["listen"] = to_string(listen);
    }
    FETTLE_CHECK(offer_workers(found.workers));
    std::set<std::uint16_t> ports;
    Words silent;
    for (const auto& [at, name] : known) {
      const Asked& asked = found.servers.at(at);
      if (asked.local && ports.insert(at.port).second) offer(found, at, at);
      if (!asked.identity.answers) silent.push_back(name + " (" + to_string(at) + ")");
    }
    for (const auto& [at, asked] : found.servers) {
      const bool is_named = has(named, to_string(at));
      if (is_named && !asked.local) {
        return fail(Code::NotFound, "No server of this host listens at " + to_string(at) + ".");
      }
      if (is_named && asked.is_of_up) {
        return fail(Code::Conflict, to_string(at) +
                                        " belongs to a running `fettle up`. End that, run its "
                                        "engine as a systemd unit or a container, and join again.");
      }
      if (asked.local && (is_named || asked.is_unguarded_engine())) consider(found, at, ports);
    }
    if (!silent.empty()) {
      notes_.push_back("No response came from " + few(silent) +
                       ". This host must reach each node: check the firewall.");
    }
    return {};
  }

  Status offer_workers(const std::vector<PartProcess>& workers) {
    if (workers.empty() && !options_.part_of.empty()) {
      return fail(Code::NotFound,
                  "--part-of: no worker was found on this host. Start it. " + joined(notes_, " "));
    }
    for (const auto& [role, pid, unit, no_restart] : workers) {
      offered_parts_.insert(unit);
      offer_["workers"].push_back({{"engine", role.engine},
                                   {"unit", unit},
                                   {"heads", role.other_hosts},
                                   {"ranks", role.ranks}});
    }
    return {};
  }

  void consider(const Found& found, const core::Address& at, std::set<std::uint16_t>& ports) {
    if (const Container* inside = container_at(found.containers, at, false)) {
      hidden_.push_back("The container " + inside->name +
                        " has no fixed published port. Publish port " + std::to_string(at.port) +
                        ".");
    } else if (!means_this_host(at.host) || also_listens_on(found, at, address_)) {
      const core::Address open{means_this_host(at.host) ? address_ : at.host, at.port};
      if (ports.insert(at.port).second) offer(found, at, open);
    } else {
      hidden_.push_back(loopback_advice(found, at));
    }
  }

  /// Queries the servers again that hide their model behind an API key. Any user can listen, so the
  /// key goes only to its service's nodes, system services, containers and `named` servers.
  void query_with_key(const std::string& secret, const Words& named, Found& found) {
    constexpr std::size_t kKeyBytesMax = 65'536;
    const auto key = io::read_file(secrets_folder() + "/" + secret, kKeyBytesMax);
    if (!key || secret.contains('/')) return;
    Words trusted = named;
    for (const ordered_json& node : reply_.at("other_nodes")) {
      if (node.value("secret", "") == secret) trusted.push_back(cell(node.at("address")));
    }
    Servers locked;
    for (const auto& [at, asked] : found.servers) {
      const bool is_engine = !asked.identity.engine.empty() || asked.identity.hidden_by_key;
      const bool is_managed = core::is_unit(asked.unit) || !asked.container.empty();
      if (asked.identity.needs_key && ((is_engine && is_managed) || has(trusted, to_string(at)))) {
        locked[at] = {.tls = asked.identity.tls.has_value()};
      }
    }
    for (const auto& [at, reached] : ask_servers(locked, spec::read_key(*key))) {
      if (reached.identity.needs_key || reached.identity.engine.empty()) continue;
      found.servers.at(at).identity = reached.identity;
      accepted_secrets_[at] = secret;
    }
  }

  /// By service. One node with the same model settles it.
  std::map<std::string, bool> compare_models(const Found& found, const Identity& server) const {
    std::map<std::string, bool> same;
    for (const ordered_json& node : reply_.at("other_nodes")) {
      const auto at = core::parse_address(cell(node.at("address")));
      const std::string service = node.value("service", "");
      if (!at || !found.servers.contains(*at) || service.empty()) continue;
      const std::string model = node.value("model", "");  // the service's `model.id`
      std::optional<bool> result;
      const Identity& there = found.servers.at(*at).identity;
      if (model.empty()) result = serves_same_model(server, there);
      if (!model.empty() && server.listed_ids.contains(model))
        result = !only_share_file_name(server, there);
      if (result && (*result || service != options_.service)) same[service] |= *result;
    }
    return same;
  }

  /// The server was queried at `local`, and other hosts reach it at `at`.
  void offer(const Found& found, const core::Address& local, const core::Address& at) {
    const Asked& asked = found.servers.at(local);
    const core::ServerTraits traits = traits_of(asked.identity);
    offer_["servers"].push_back({{"address", to_string(at)},
                                 {"engine", traits.engine},
                                 {"model", traits.model},
                                 {"health_path", traits.health_path},
                                 {"has_short_model_list", traits.has_short_model_list},
                                 {"has_own_api", traits.has_own_api},
                                 {"is_proxy", traits.is_proxy},
                                 {"judges_work", traits.judges_work},
                                 {"unit", asked.unit},
                                 {"container", asked.container},
                                 {"tls", asked.identity.tls.has_value()},
                                 {"same_model", compare_models(found, asked.identity)},
                                 {"secret", accepted_secrets_[local]},
                                 {"has_parts", asked.has_parts},
                                 {"further_parts", asked.further_parts}});
    offered_parts_.insert(asked.further_parts.begin(), asked.further_parts.end());
    if (asked.restarts().empty()) {
      notes_.push_back("Fettle cannot restart " + to_string(at) +
                       ": it has no systemd service or container of its own.");
    }
    if (asked.auto_removed) notes_.push_back(auto_removal_warning(asked.container));
    if (asked.identity.needs_key && reply_.at("engine_secrets").empty()) {
      notes_.push_back(to_string(at) +
                       " asks for an API key. Give its service `auth` in the spec.");
    }
  }

  std::string secrets_folder() const { return member_.value_or(spec::MemberFile{}).secrets; }
  std::string receiver_path() const {
    return secrets_folder() + "/" + reply_.value("receiver_secret", "");
  }

  /// The voter moves no node that the spec has already.
  Status check_new_service() const {
    const auto is_in_it = [&](const ordered_json& node) {
      return node.at("service") == options_.new_service;
    };
    if (options_.new_service.empty() || std::ranges::any_of(reply_.at("nodes"), is_in_it))
      return {};
    return fail(Code::Conflict,
                "Nothing was changed, because no server would become " +
                    ascii(options_.new_service) +
                    ". Name one that other hosts can reach, and that is not in the spec yet.");
  }

  Status check_receiver() const {
    if (options_.receiver.empty() || core::is_name(reply_.value("receiver_secret", ""))) return {};
    return fail(Code::Invalid,
                "Leave --receiver out: the spec's route has no receiver with a "
                "`url_secret`, so this host needs no URL.");
  }

  /// Without the engines' keys, this host would be an observer that cannot probe.
  Status check_secrets() {
    const auto missing = [&](const char* key) {
      Words names = reply_.at(key).get<Words>();
      std::erase_if(names, [&](const std::string& name) {
        const std::string path = secrets_folder() + "/" + name;
        return access(path.c_str(), F_OK) == 0 ||
               (!options_.receiver.empty() && path == receiver_path());
      });
      return names;
    };
    const std::string copy = " from " + secrets_folder() + " on " + voter() + " to this host";
    if (const Words names = missing("engine_secrets"); !names.empty()) {
      return fail(Code::Conflict,
                  "Nothing was changed. This host's probes need the servers' keys, and Fettle "
                  "sends no secrets. Copy " +
                      joined(names) + copy + ", and run this command again.");
    }
    if (const Words names = missing("receiver_secrets"); !names.empty()) {
      const bool is_url = names == Words{reply_.value("receiver_secret", "")};
      notes_.push_back("Fettle sends no secrets, so this host cannot alert while " + voter() +
                       " is down. " + (is_url ? "Pass --receiver URL, or copy " : "Copy ") +
                       joined(names) + copy + ", and run `systemctl reload fettled`.");
    }
    return {};
  }

  Status write_receiver() const {
    constexpr mode_t kSecretMode = 0600;
    if (options_.receiver.empty()) return {};
    std::error_code ignored;  // the write reports it
    std::filesystem::create_directories(secrets_folder(), ignored);
    return io::write_file_atomic(receiver_path(), options_.receiver + "\n", kSecretMode);
  }

  /// What the proposal needs in `allow`, and the host configuration does not have yet. A unit or a
  /// container counts only if this host offered it.
  std::map<std::string, Words> needed_allowances() const {
    std::map<std::string, Words> needed;
    const auto add = [&](const std::string& word, const std::string& value) {
      const bool there =
          member_ && member_->allow.contains(word) && has(member_->allow.at(word), value);
      if (!value.empty() && !there && !has(needed[word], value)) needed[word].push_back(value);
    };
    for (const std::string& unit : join_.units) add("units", unit);
    for (const std::string& container : join_.containers) add("containers", container);
    for (const std::string& socket : join_.sockets) add("haproxy", socket);
    for (const ordered_json& server : offer_.at("servers")) {
      const auto is_it = [&](const ordered_json& node) {
        return node.at("address") == server.at("address");
      };
      if (std::ranges::none_of(reply_.at("nodes"), is_it)) continue;
      add("units", server.value("unit", ""));
      add("containers", server.value("container", ""));
    }
    for (const ordered_json& part : parts()) {
      const std::string unit = cell(part.at("unit"));
      if (!offered_parts_.contains(unit)) continue;
      for (const auto& [word, value] : core::allow_entries("units", unit)) add(word, value);
    }
    for (const ordered_json& listener : reply_.at("listeners")) add("gateway", cell(listener));
    return needed;
  }

  Status allow_proposal() {
    const auto needed = needed_allowances();
    if (needed.empty()) return {};
    FETTLE_TRY(const auto text, read_if_there(join_.config));
    spec::edit::Files file{{join_.config, spec::as_utf8(text.value_or(""))}};
    if (!spec::edit::has_key(file, {}, "allow")) {
      FETTLE_CHECK(spec::edit::set_key(file, {}, "allow", "{}"));
    }
    for (const auto& [word, values] : needed) {
      for (const std::string& value : values) {
        FETTLE_CHECK(spec::edit::append(file, {"allow"}, word, scalar(value)));
      }
    }
    if (needed.contains("containers") && !container_socket_.empty()) {
      FETTLE_CHECK(spec::edit::set_key(file, {}, "container_socket", scalar(container_socket_)));
    }
    auto parsed = spec::parse_member(file[0], io::host_name());
    if (!parsed.member) return fail(Code::Invalid, to_string(parsed.diagnostics.front()));
    FETTLE_CHECK(io::rewrite_file(join_.config, file[0].text));
    member_ = std::move(parsed.member);
    return {};
  }

  Status start_or_reload(Client& client) const {
    if (client.get_text("/readyz")) {
      FETTLE_CHECK(run_system_program({"systemctl", "reload", "fettled"}));
      return {};
    }
    std::fprintf(stderr, "Waiting for the cluster. If this lasts: is port %d of %s open?\n",
                 core::kClusterPort, voter().c_str());
    Common local = common_;
    local.socket = member_->listen_socket;
    return start_service(local);
  }

  const Common& common_;
  JoinOptions join_;
  HostOptions options_;
  std::optional<spec::MemberFile> member_;  // absent: this host has not joined yet
  std::shared_ptr<io::TlsContext> tls_;     // with its certificate
  std::string address_;
  std::string container_socket_;
  ordered_json offer_ = ordered_json::object();
  ordered_json reply_;  // the voter's newest
  std::map<core::Address, std::string> accepted_secrets_;
  std::set<std::string> offered_parts_;
  Words notes_;
  Words hidden_;  // for each server that other hosts cannot reach: what to do
};

Status check_host_options(const JoinOptions& join, const HostOptions& options) {
  if (join.no_start || join.config != kMemberPath) {
    return fail(Code::Invalid,
                "--no-start and --config only join. Leave out the options that add "
                "this host's servers.");
  }
  FETTLE_CHECK(
      check_options({.receiver = options.receiver, .container_socket = options.container_socket}));
  if (!options.listen.empty()) {
    FETTLE_TRY(const core::Address at, spec::read_listen_option("--listen", options.listen));
    if (!io::is_own(at.host))
      return fail(Code::Invalid, "--listen: " + at.host + " is not an IP address of this host.");
  }
  if (options.dry_run || geteuid() == 0) return {};
  return fail(Code::Invalid, "This needs root. Use sudo, or look first with --dry-run.");
}

Status propose_and_join(const Common& common, const HostOptions& options, HostJoin& host) {
  FETTLE_CHECK(host.propose());
  const bool table = common.format == Format::Table;
  if (table) host.print_proposal();
  if (!options.dry_run) FETTLE_CHECK(host.carry_out());
  if (!table) {
    print_document(common.format, host.document(!options.dry_run));
  } else if (options.dry_run) {
    std::printf("Dry run: nothing was changed.\n");
  } else {
    host.print_next_steps();
  }
  return {};
}

}  // namespace

int join_host(const Common& common, const JoinOptions& join, const HostOptions& options) {
  const bool by_hand = !join.units.empty() || !join.containers.empty() || !join.sockets.empty() ||
                       join.no_start || join.config != kMemberPath;
  const bool plain = options == HostOptions{};
  if (join.replace) return tell(common, rejoin(common, join));
  if (plain && (by_hand || !can_ask_operator(common))) return join_group(common, join);
  std::signal(SIGPIPE, SIG_IGN);  // a server may hang up during a question
  HostOptions meant = options;
  if (const char* url = std::getenv("FETTLE_RECEIVER"); url != nullptr && meant.receiver.empty()) {
    meant.receiver = url;
  }
  if (const Status good = check_host_options(join, meant); !good) return say(good.error());
  HostJoin host(common, join, meant);
  if (const Status good = host.check_host(); !good) return say(good.error());
  Status done = host.meet_voter();
  // A Conflict means that the voter's files are not the spec.
  const bool cannot_add = !done && done.error().code == Code::Conflict;
  if (cannot_add && plain && !host.has_joined()) {
    std::fprintf(stderr, "This host's servers are not added: %s\n", done.error().what.c_str());
    return join_group(common, join);
  }
  if (done) done = propose_and_join(common, options, host);
  std::fflush(stdout);
  return done ? 0 : say(done.error());
}

}  // namespace fettle::cli::setup
