#include "cli/uninstall/uninstall.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "base/text.h"
#include "cli/commands/systemd_reload.h"
#include "cli/setup/override/override_removal.h"
#include "cli/setup/steps.h"
#include "cli/uninstall/removal.h"

namespace fettle::cli::uninstall {
namespace {

/// False: the current folder is no Compose project with Fettle.
Result<bool> add_compose_project(Removal& removal) {
  std::error_code ignored;
  const std::string folder = std::filesystem::current_path(ignored);
  FETTLE_TRY(const setup::OverrideRemoval found, setup::remove_override(folder, true));
  removal.notes = found.notes;
  if (found.removed.empty()) return !found.notes.empty();
  const auto remove = [folder]() -> Status {
    FETTLE_CHECK(setup::remove_override(folder, false));
    return {};
  };
  removal.steps.push_back({"Remove " + joined(found.removed, " and ") + ".", remove});
  return true;
}

Result<Removal> plan_removal(const Options& options) {
  Removal removal;
  if (!options.name.empty()) {
    add_own_engines(options.name, removal);
    if (!removal.steps.empty()) return removal;
    return fail(Code::NotFound, "Nothing is installed as " + printable(options.name) +
                                    " for this user. See: fettle uninstall --dry-run");
  }
  if (options.package) {
    note_own_engines(removal);
  } else {
    FETTLE_TRY(const bool is_project, add_compose_project(removal));
    if (is_project) return removal;
    add_own_engines("", removal);
  }
  if (!options.package || geteuid() == 0) add_system_services(options.package, removal);
  if (geteuid() == 0) note_engines_of_other_users(options.package, removal);
  if (geteuid() == 0 && setup::runs_in_some_container()) {
    removal.notes.push_back(
        std::string(
            "Compose projects go on with their own copy of Fettle. In a project's folder, ") +
        (options.package ? "delete Fettle's override file" : "run `fettle uninstall`") +
        ", and then run `docker compose up -d`.");
  }
  return removal;
}

Status run_steps(const std::vector<Step>& steps) {
  bool has_failed = false;
  for (const Step& step : steps) {
    std::fflush(stdout);
    Status done = step.run();
    if (done) continue;
    if (done.error().code == Code::Conflict) return done;
    say(done.error());
    has_failed = true;
  }
  if (has_failed) return fail(Code::Io, "Not everything was undone. See the errors above.");
  return {};
}

Status remove_fettle(const Common& common, const Options& options) {
  if (!common.server.empty())
    return fail(Code::Invalid, "This command works on this host only. Leave --server out.");
  if (common.format != Format::Table && !options.dry_run)
    return fail(Code::Invalid, "`fettle uninstall` prints text. --output needs --dry-run.");
  FETTLE_TRY(const Removal removal, plan_removal(options));
  setup::Words steps;
  for (const Step& step : removal.steps) steps.push_back(step.text);
  if (common.format != Format::Table) {
    print_document(common.format, {{"steps", steps}, {"notes", removal.notes}});
    return {};
  }
  if (steps.empty() && !options.package) {
    std::puts(removal.notes.empty() ? "Nothing is installed, so there is nothing to undo."
                                    : "There is nothing that this command can undo.");
  }
  setup::print_items("Uninstalling will", steps);
  Status done;
  if (!steps.empty() && !options.dry_run) {
    std::fflush(stdout);
    if (removal.reloads_systemd && !options.allows_gpu_loss) {
      FETTLE_CHECK(check_reload_keeps_gpus(
          std::string("Moving an engine back needs one, so nothing was changed. Stop them first, "
                      "or run `fettle uninstall ") +
          kAllowGpuLoss + "` and restart them afterwards."));
    }
    if (!options.yes && !options.package)
      FETTLE_CHECK(setup::ask_operator(common, "Uninstall?", "--yes"));
    done = run_steps(removal.steps);
    if (done && !options.package)
      std::puts("\nUninstalled. The history and the configuration are kept.");
  }
  setup::print_items("Left to you", removal.notes);
  if (options.dry_run) std::puts("\nDry run: nothing was changed.");
  return done;
}

}  // namespace

int run(const Common& common, const Options& options) {
  const Status done = remove_fettle(common, options);
  std::fflush(stdout);
  return done ? 0 : say(done.error());
}

}  // namespace fettle::cli::uninstall
