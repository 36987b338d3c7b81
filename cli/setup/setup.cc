#include "cli/setup/setup.h"

#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <thread>

#include "cli/commands/service.h"
#include "cli/setup/gateway.h"
#include "cli/setup/look.h"
#include "cli/setup/report.h"
#include "cli/setup/write.h"

namespace fettle::cli::setup {
namespace {

Status check_call(const Common& common, const Options& options) {
  FETTLE_CHECK(check_options(options));
  if (!common.server.empty()) {
    return fail(Code::Invalid, "Setup works on this host only. Leave --server out.");
  }
  if (!options.address.empty() && !io::is_own(options.address)) {
    return fail(Code::Invalid, "--address '" + ascii(options.address) +
                                   "' is not an IP address of this host. See: ip -brief address");
  }
  if (const auto at = read_listen_address("--gateway", options.gateway.value_or(""));
      at && !io::is_own(at->host)) {
    return fail(Code::Invalid, "--gateway: " + at->host +
                                   " is not an IP address of this host. See: ip -brief address");
  }
  if (!options.dry_run && geteuid() != 0) {
    return fail(Code::Invalid, "Setup needs root. Use sudo, or look first with --dry-run.");
  }
  return {};
}

Status confirm(const Common& common, const Plan& plan) {
  if (common.format != Format::Table || isatty(STDIN_FILENO) != 1) {
    return fail(Code::Invalid, std::string("Nothing was written. Pass --yes") +
                                   (plan.connection ? " --edit" : "") +
                                   " to accept without a question.");
  }
  std::fprintf(stderr, "%s and start fettled? [y/N] ",
               plan.connection ? "Make these changes" : "Write these files");
  std::array<char, 256> line{};
  const bool read = std::fgets(line.data(), line.size(), stdin) != nullptr;
  const std::string answer = joined(split(lower_case(line.data()), " \r\n"));
  if (read && has({"y", "yes"}, answer)) return {};
  return fail(Code::Cancelled, "Nothing was written.");
}

/// Waits for a verdict on each node that answered setup, so the user's next command finds one.
void await_verdicts(Client& client, const Plan& plan) {
  constexpr core::Duration kVerdictsWithin = std::chrono::seconds(30);
  constexpr auto kAskEvery = std::chrono::milliseconds(100);
  const core::Time latest = io::Loop::now() + kVerdictsWithin;
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) {
      while (node.asked.identity.answers && io::Loop::now() < latest) {
        const auto seen = client.get("/v1/nodes/" + url_part(node.name));
        if (seen && !has({"unknown", "starting"}, seen->value("verdict", "unknown"))) break;
        std::this_thread::sleep_for(kAskEvery);
      }
    }
  }
}

/// A gateway that runs is never restarted, which would cut its requests.
Status start_gateway() {
  if (access("/run/systemd/system", F_OK) != 0) {
    return fail(Code::Io,
                "systemd does not run on this host. Start both programs yourself: fettle-gateway, "
                "and fettled --config /etc/fettle/fettled.yaml");
  }
  FETTLE_CHECK(run_system_program({"systemctl", "enable", "--now", kGatewayUnit}));
  return {};
}

Status carry_out(Common common, const Options& options, const Plan& plan, Words& written) {
  if (!plan.obstacle.empty()) return fail(Code::Conflict, "Nothing was written. " + plan.obstacle);
  common.socket = plan.member.listen_socket;
  Client client({.socket = common.socket});
  const bool gateway = !plan.gateway_addresses().empty();
  const bool changes =
      plan.connection || std::ranges::any_of(plan.files, &File::changes) ||
      (gateway && !run_system_program({"systemctl", "--quiet", "is-active", kGatewayUnit}));
  if (!changes && client.get_text("/readyz")) return {};
  if (!options.yes) FETTLE_CHECK(confirm(common, plan));
  FETTLE_CHECK(write_plan(plan, options, written));
  if (gateway) FETTLE_CHECK(start_gateway());
  FETTLE_CHECK(start_service(common));
  await_verdicts(client, plan);
  return {};
}

Status set_up(const Common& common, const Options& options) {
  FETTLE_CHECK(check_call(common, options));
  FETTLE_TRY(const Found found, look(options));
  FETTLE_TRY(Plan plan, make_plan(found, options));
  if (plan.founds_group) FETTLE_CHECK(add_certificates(plan));
  check_data(plan);
  const std::vector<Death> deaths = play_deaths(plan);
  if (common.format == Format::Table) {
    if (!only_founds_group(found, options)) print_found(found, plan);
    print_plan(plan, deaths);
    std::fflush(stdout);
  }
  Words written;
  Status done = options.dry_run ? Status{} : carry_out(common, options, plan, written);
  const bool ready = done && !options.dry_run;
  if (common.format != Format::Table) {
    ordered_json document = document_of(found, plan, deaths);
    document["written"] = written;
    document["ready"] = ready;
    print_document(common.format, document);
    return done;
  }
  for (const std::string& path : written) std::printf("wrote %s\n", path.c_str());
  if (options.dry_run) std::printf("Dry run: nothing was written. %s\n", plan.obstacle.c_str());
  if (ready) print_next_steps(plan);
  return done;
}

}  // namespace

int run(const Common& common, const Options& options) {
  std::signal(SIGPIPE, SIG_IGN);  // a server may hang up during a question
  Options meant = options;        // an operator who is asked sees the edits first
  meant.edit = options.edit || (!options.yes && common.format == Format::Table);
  const Status done = set_up(common, meant);
  std::fflush(stdout);
  return done ? 0 : say(done.error());
}

}  // namespace fettle::cli::setup
