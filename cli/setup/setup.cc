#include "cli/setup/setup.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>

#include "cli/commands/service.h"
#include "cli/commands/systemd_reload.h"
#include "cli/setup/adopt/adopt.h"
#include "cli/setup/cluster.h"
#include "cli/setup/compose/compose_setup.h"
#include "cli/setup/gateway.h"
#include "cli/setup/look.h"
#include "cli/setup/membership/invitation.h"
#include "cli/setup/named_servers.h"
#include "cli/setup/override/override_setup.h"
#include "cli/setup/report.h"
#include "cli/setup/steps.h"
#include "cli/setup/unit/closed_ports.h"
#include "cli/setup/unit/find_units.h"
#include "cli/setup/unit/move_units.h"
#include "cli/setup/write.h"
#include "io/loop/service.h"

namespace fettle::cli::setup {
namespace {

Status check_call(const Common& common, const Options& options, bool needs_root) {
  FETTLE_CHECK(check_options(options));
  if (!common.server.empty()) {
    return fail(Code::Invalid, "Setup works on this host only. Leave --server out.");
  }
  if (!options.address.empty() && !io::is_own(options.address)) {
    return fail(Code::Invalid, "--address '" + ascii(options.address) +
                                   "' is not an IP address of this host. See: ip -brief address");
  }
  if (const auto at = spec::read_listen_option(options.listen_flag(), options.gateway.value_or(""));
      at && !io::is_own(at->host)) {
    return fail(Code::Invalid, options.listen_flag() + ": " + at->host +
                                   " is not an IP address of this host. See: ip -brief address");
  }
  if (needs_root && geteuid() != 0) {
    return fail(Code::Invalid, "Setup needs root. Use sudo, or look first with --dry-run.");
  }
  return {};
}

/// --invite implies --cluster and --address. A member of a cluster keeps its own.
Status complete_invitation(Options& options) {
  if (options.invite.empty()) return {};
  FETTLE_TRY(const auto text, read_if_there(kMemberPath));
  const spec::MemberFile own = spec::parse_member({kMemberPath, text.value_or("")}, io::host_name())
                                   .member.value_or(spec::MemberFile{});
  if (own.is_agent()) return fail(Code::Conflict, own.name + " is an agent. Run this on a voter.");
  if (options.cluster.empty()) options.cluster = own.cluster;
  if (options.address.empty() && own.listen_cluster) options.address = own.listen_cluster->host;
  if (!options.address.empty()) return {};
  FETTLE_TRY(options.address, find_own_address());
  return {};
}

/// A host whose engines were moved stays that way, since their clients depend on the gateway.
Status keep_in_place(Options& options) {
  const Words moved = find_moved_units();
  if (moved.empty()) return {};
  if (options.no_gateway || !options.gateway.value_or("").empty()) {
    return fail(Code::Conflict,
                "The gateway has the address of " + few(moved) +
                    ". To set this host up in another way, first run: fettle uninstall");
  }
  options.in_place = true;
  return {};
}

/// systemd must read a drop-in anew: that of an engine, or that of fettled.
Status check_gpus_stay(const Options& options, const Plan& plan) {
  const bool reloads = !plan.moves.empty() || std::ranges::any_of(plan.files, [](const File& file) {
    return file.path == kDropInPath && file.changes();
  });
  if (!reloads || options.allows_gpu_loss) return {};
  return check_reload_keeps_gpus(std::string("Setup needs one, so nothing was written. Stop them "
                                             "first, or add ") +
                                 kAllowGpuLoss + " and restart them afterwards.");
}

Status carry_out(Common common, const Options& options, const Plan& plan,
                 Predecessors& predecessors, Words& written) {
  if (!plan.obstacle.empty()) return fail(Code::Conflict, "Nothing was written. " + plan.obstacle);
  common.socket = plan.member.listen_socket;
  Client client({.socket = common.socket});
  const bool proposed = !plan.gateway_addresses().empty();
  // An interrupted run may have written the files, and not started it.
  const bool gateway = proposed || (!options.invite.empty() && gateway_in_use(plan.member));
  const bool changes =
      plan.connection || std::ranges::any_of(plan.files, &File::changes) ||
      std::ranges::any_of(plan.moves, &UnitMove::changes) ||
      (gateway && !run_system_program({"systemctl", "--quiet", "is-active", kGatewayUnit}));
  if (!changes && client.get_text("/readyz")) return {};
  FETTLE_CHECK(check_gpus_stay(options, plan));
  if (!options.yes) {
    const bool restarts = std::ranges::any_of(plan.moves, &UnitMove::restarts);
    const std::string what = plan.connection ? "Make these changes"
                             : restarts      ? "Write these files, restart the engine,"
                                             : "Write these files";
    const std::string flags = plan.connection                                 ? "--yes --edit"
                              : !plan.moves.empty() && options.invite.empty() ? "--yes --in-place"
                              : proposed && !options.gateway                  ? "--yes --gateway"
                                                                              : "--yes";
    FETTLE_CHECK(ask_operator(common, what + " and start fettled?", flags));
  }
  if (plan.moves.empty()) {
    FETTLE_CHECK(write_plan(plan, options, written));
    if (gateway) FETTLE_CHECK(start_gateway());
    FETTLE_CHECK(start_service(common));
  } else {
    FETTLE_CHECK(move_units(common, options, plan, predecessors, written));
  }
  Words answering;
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) {
      if (node.asked.identity.answers) answering.push_back(node.name);
    }
  }
  await_verdicts(client, answering);
  return {};
}

Status set_up(const Common& common, Options options, const NamedServers& named,
              const ComposeTarget& compose) {
  if (options.in_place && named.urls.empty() && compose.folder.empty() && common.server.empty()) {
    FETTLE_TRY(const bool is_project, set_up_override(common, options));
    if (is_project) return {};
  }
  FETTLE_CHECK(complete_invitation(options));
  FETTLE_CHECK(check_call(common, options, !options.dry_run && compose.folder.empty()));
  if (!named.urls.empty()) {
    FETTLE_TRY(options.api_key, read_api_key(named.api_key_file));
    FETTLE_TRY(options.tls_ca, absolute_ca(named.tls_ca));
    FETTLE_CHECK(take_urls(named.urls, options));
  }
  if (!compose.folder.empty()) return set_up_compose(common, options, compose);
  FETTLE_CHECK(keep_in_place(options));
  Found found;
  adopt::Adopter adopter;
  FETTLE_TRY(Plan plan, adopter.propose(options, found));
  if (plan.founds_group) FETTLE_CHECK(add_certificates(plan));
  check_data(plan);
  plan_closed_ports(plan);
  if (plan.spec && plan.obstacle.empty()) {
    const Status fits = check_surroundings(*plan.spec, plan.member, plan.notes);
    if (!fits) plan.obstacle = fits.error().what;
  }
  const std::vector<Death> deaths = play_deaths(plan);
  const Shown shown = shown_for(common.verbose, options);
  if (common.format == Format::Table) {
    if (!only_founds_group(found, options)) print_found(found, plan, shown);
    print_plan(plan, deaths, shown);
    std::fflush(stdout);
  }
  Words written;
  Status done = options.dry_run ? Status{} : carry_out(common, options, plan, adopter, written);
  const bool ready = done && !options.dry_run;
  const Words history = ready ? adopter.finish() : Words{};
  Invitation invitation;
  if (ready && !options.invite.empty()) {
    const auto made = invite_host(common, options, plan.member.listen_socket);
    invitation = made.value_or(Invitation{});
    if (!made) done = std::unexpected(made.error());
  }
  if (common.format != Format::Table) {
    ordered_json document = document_of(found, plan, deaths);
    document["written"] = written;
    document["history"] = history;
    document["ready"] = ready;
    document["join"] = invitation.join;
    if (!invitation.agent.empty())
      document["promote"] = {{"name", invitation.agent}, {"join", invitation.agent_join}};
    print_document(common.format, document);
    return done;
  }
  for (const std::string& path : written) std::printf("wrote %s\n", path.c_str());
  if (options.dry_run) std::printf("Dry run: nothing was written. %s\n", plan.obstacle.c_str());
  for (const std::string& line : history) std::puts(line.c_str());
  if (ready) print_next_steps(plan, !options.invite.empty(), shown);
  if (!invitation.join.empty()) print_invitation(options, invitation);
  return done;
}

}  // namespace

int run(const Common& common, const Options& options, const NamedServers& named,
        const ComposeTarget& compose) {
  std::signal(SIGPIPE, SIG_IGN);  // a server may hang up during a question
  Options meant = options;        // an operator who is asked sees the edits first
  meant.edit = options.edit || (!options.yes && common.format == Format::Table);
  const bool names_way = options.one_listener || options.no_gateway || options.in_place ||
                         !options.invite.empty() || !options.cluster.empty();
  meant.recommends = !options.yes && !names_way && can_ask_operator(common);
  const Status done = set_up(common, meant, named, compose);
  std::fflush(stdout);
  return done ? 0 : say(done.error());
}

}  // namespace fettle::cli::setup
