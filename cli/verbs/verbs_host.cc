// The verbs that belong to the installation on this host, and need no daemon.
#include "cli/verbs/verbs.h"
#include "manual/describe.h"

namespace fettle::cli {

void add_release(CLI::App& app, Chosen& chosen) {
  auto* command = app.add_subcommand(
      "release", "give back all traffic that this host holds back; stop fettled first");
  command->add_flag("--dry-run", chosen.release.dry_run,
                    "only show the changes; also while fettled runs");
  command->add_option("--keep", chosen.release.keep, "leave this server as it is, from now on")
      ->type_name("SERVER");
  command->add_option("--config", chosen.release.config, "the member file")
      ->type_name("FILE")
      ->capture_default_str();
  command
      ->add_option("--data-dir", chosen.release.data_dir,
                   "the member's data directory, if the member file is wrong or gone")
      ->type_name("DIR");
  command->callback([&] { chosen.act = [&] { return release(chosen.common, chosen.release); }; });
}

void add_manuals(CLI::App& app, Chosen& chosen) {
  auto* completion = app.add_subcommand("completion", "print the script that completes commands");
  completion->add_option("shell", chosen.id, "the shell")
      ->required()
      ->check(CLI::IsMember({"bash"}));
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
       .description = "fettle shows what the daemon fettled sees, and gives it orders. Begin with "
                      "`fettle status`. The following options work with every command.",
       .exit_codes = {{"0", "done"},
                      {"1",
                       "the operation failed, its result is unknown, or it waits for a person"},
                      {"2", "bad usage or bad input; nothing changed"},
                      {"3", "no daemon or no leader is reachable"},
                      {"4", "not found, or the present state forbids it"}},
       .files = {{Common{}.socket, "the daemon's socket, for root and the group fettle"}},
       .see_also = "fettled(8), /usr/share/doc/fettle/docs/README.md"});
}

}  // namespace fettle::cli
