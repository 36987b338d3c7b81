// fettle: the operator's command.
#include <map>

#include "cli/setup/unit/drop_in.h"
#include "cli/setup/unit/exec_unit.h"
#include "cli/setup/unit/follow_unit.h"
#include "cli/up/entrypoint.h"
#include "cli/verbs/verbs.h"

namespace {

namespace cli = fettle::cli;

constexpr int kExitBadUsage = 2;

}  // namespace

int main(int argc, char** argv) try {
  if (argc > 1 && argv[1] == cli::setup::kExecUnitVerb)
    return cli::setup::exec_unit({argv + 2, argv + argc});
  if (argc > 1 && argv[1] == cli::setup::kFollowUnitVerb)
    return cli::setup::follow_unit({argv + 2, argv + argc});
  CLI::App app("fettle: a watchdog and gateway for inference servers");
  cli::Chosen chosen;
  const std::map<std::string, cli::Format> formats{{"table", cli::Format::Table},
                                                   {"json", cli::Format::Json},
                                                   {"yaml", cli::Format::Yaml},
                                                   {"markdown", cli::Format::Markdown}};
  app.add_option("--socket", chosen.common.socket, "the daemon's local socket")
      ->envname("FETTLE_SOCKET")
      ->capture_default_str();
  app.add_option("--name", chosen.up_name, "which `fettle up --name` is meant")->type_name("NAME");
  app.add_option("--server", chosen.common.server, "https://host:7700 instead of the socket")
      ->envname("FETTLE_SERVER");
  app.add_option("--token-file", chosen.common.token_file,
                 "a file with a token from `fettle token create`")
      ->envname("FETTLE_TOKEN_FILE");
  app.add_option("--ca", chosen.common.ca_file,
                 "trust this CA for --server, and not the one that the token names");
  app.add_option("--output", chosen.common.format, "table, json or yaml; markdown for a report")
      ->transform(CLI::Transformer(formats, CLI::ignore_case))
      ->option_text("table|json|yaml|markdown");
  app.set_version_flag("--version", std::string("fettle " FETTLE_VERSION));
  app.require_subcommand(1);
  app.fallthrough();
  add_up(app, chosen);
  add_setup(app, chosen);
  add_views(app, chosen);
  add_spec(app, chosen);
  add_acts(app, chosen);
  add_repairs(app, chosen);
  add_stop_and_start(app, chosen);
  add_logs(app, chosen);
  add_rollouts(app, chosen);
  add_drills(app, chosen);
  add_report(app, chosen);
  add_slo(app, chosen);
  add_incidents(app, chosen);
  add_silences(app, chosen);
  add_alerts(app, chosen);
  add_members(app, chosen);
  add_access(app, chosen);
  add_snapshots(app, chosen);
  add_kv(app, chosen);
  add_lock(app, chosen);
  add_init(app, chosen);
  add_uninstall(app, chosen);
  add_release(app, chosen);
  add_check_reload(app, chosen);
  add_manuals(app, chosen);
  fettle::cli::arrange_help(app);
  try {
    app.parse(take_command_of_up(app, {argv, argv + argc}, chosen), argv);
  } catch (const CLI::ParseError& error) {
    const bool unknown = app.get_subcommands().empty() && app.remaining_size() > 0;
    if (unknown && error.get_exit_code() != 0) {
      std::fprintf(stderr, "'%s' is no command or option of fettle. See fettle --help-all\n",
                   app.remaining().front().c_str());
      return kExitBadUsage;
    }
    return app.exit(error) == 0 ? 0 : kExitBadUsage;
  }
  const bool one_incident = app.got_subcommand("incidents") && !chosen.id.empty();
  const bool is_report = one_incident || app.got_subcommand("report");
  if (chosen.common.format == cli::Format::Markdown && !is_report) {
    std::fprintf(stderr, "markdown is for fettle incidents ID and fettle report\n");
    return kExitBadUsage;
  }
  if (!cli::up::find_history_in_container()) {
    if (const auto act = act_in_compose_project(app, chosen, {argv + 1, argv + argc})) return act();
  }
  resolve_names_before_act(chosen);
  prefer_member_of_up(app, chosen);
  explain_absent_fettled(app, chosen);
  return chosen.act();
} catch (const nlohmann::json::exception& error) {
  std::fprintf(stderr,
               "A response is not as expected (JSON error %d). Is it from another program?\n",
               error.id);
  return EXIT_FAILURE;
}
