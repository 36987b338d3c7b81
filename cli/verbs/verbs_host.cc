// The verbs that belong to the installation on this host, and need no daemon.
#include "cli/commands/check_reload.h"
#include "cli/commands/systemd_reload.h"
#include "cli/uninstall/uninstall.h"
#include "cli/verbs/verbs.h"
#include "manual/describe.h"

namespace fettle::cli {

void add_uninstall(CLI::App& app, Chosen& chosen) {
  const auto options = std::make_shared<uninstall::Options>();  // shared with the action
  auto* command = app.add_subcommand(
      "uninstall", "undo `up --install` or `setup`; the history and the configuration stay");
  command->add_option("--name", chosen.up_name, "only this engine of `fettle up --install`")
      ->type_name("NAME");
  command->add_flag("--yes", options->yes, "do not ask");
  command->add_flag("--dry-run", options->dry_run, "only show the changes");
  command->add_flag(kAllowGpuLoss, options->allows_gpu_loss, kAllowGpuLossHelp);
  command->add_flag("--package", options->package,
                    "for the package's removal: do not ask, and leave users' engines running");
  command->callback([&chosen, options] {
    options->name = chosen.up_name;
    chosen.act = [&chosen, options] { return uninstall::run(chosen.common, *options); };
  });
}

void add_release(CLI::App& app, Chosen& chosen) {
  auto* command = app.add_subcommand(
      "release", "undo this host's changes at load balancers; stop fettled first");
  command->add_flag("--dry-run", chosen.release.dry_run,
                    "only show the changes; also while fettled runs");
  command->add_flag("--logs", chosen.release.logs,
                    "also turn off nginx's request log, until fettled runs again");
  command->add_option("--keep", chosen.release.keep, "leave this server as it is, from now on")
      ->type_name("SERVER");
  command->add_option("--config", chosen.release.config, "host configuration")
      ->type_name("FILE")
      ->capture_default_str();
  command
      ->add_option("--data-dir", chosen.release.data_dir,
                   "the data directory, if the host configuration is bad or missing")
      ->type_name("DIR");
  command->callback([&] { chosen.act = [&] { return release(chosen.common, chosen.release); }; });
}

void add_check_reload(CLI::App& app, Chosen& chosen) {
  const auto config = std::make_shared<std::string>(ReleaseOptions{}.config);
  auto* command = app.add_subcommand(
      "check-reload", "for `systemctl reload fettled`: fail if an edit needs `fettle apply`");
  command->add_option("--config", *config, "host configuration")
      ->type_name("FILE")
      ->capture_default_str();
  command->callback([&chosen, config] {
    chosen.act = [&chosen, config] { return tell(chosen.common, check_reload(*config)); };
  });
  app.add_subcommand("reload-systemd",
                     "`systemctl daemon-reload`, unless that takes the GPUs from containers")
      ->callback([&chosen] {
        chosen.act = [] {
          const Status done = reload_systemd_if_harmless();
          return done ? 0 : say(done.error());
        };
      });
}

void add_manuals(CLI::App& app, Chosen& chosen) {
  auto* completion = app.add_subcommand("completion", "print the shell completion script");
  completion->add_option("shell", chosen.id, "the shell")->required()->transform(one_of({"bash"}));
  completion->callback([&] {
    chosen.act = [&] {
      const std::string script = manual::bash_completion(manual::describe(app, "fettle"));
      if (chosen.common.format == Format::Table) {
        std::fputs(script.c_str(), stdout);
      } else {
        print_document(chosen.common.format, {{"shell", chosen.id}, {"script", script}});
      }
      return 0;
    };
  });
  manual::add_manual(
      app, "fettle",
      {.section = 1,
       .description = "fettle queries and controls the daemon fettled. Begin with `fettle status`. "
                      "The following options work with every command.",
       .exit_codes = {{"0", "done"},
                      {"1", "the operation failed, its result is unknown, or it needs an operator"},
                      {"2", "bad usage or bad input; nothing changed"},
                      {"3", "no daemon or no leader is reachable"},
                      {"4", "not found, or the present state forbids it"}},
       .files = {{Common{}.socket, "the daemon's socket, for root and the group fettle"}},
       .see_also = "fettled(8), /usr/share/doc/fettle/docs/README.md"});
}

}  // namespace fettle::cli
