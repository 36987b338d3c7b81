#include "cli/setup/compose/compose_setup.h"

#include <cstdio>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/look.h"
#include "cli/setup/named_servers.h"
#include "cli/setup/report.h"
#include "cli/setup/steps.h"
#include "cli/setup/write.h"

namespace fettle::cli::setup {
namespace {

/// Those that setup may write, the operator's other spec files, and what Compose would take for
/// the project's file.
Result<ComposeFiles> read_compose_folder(const std::filesystem::path& folder) {
  const std::string config = kComposeConfig;
  Words names{kComposeFile,
              "compose.yml",
              "docker-compose.yaml",
              "docker-compose.yml",
              config + "fettled.yaml",
              config + "secrets/oncall_url",
              config + "secrets/api_key"};
  std::error_code missing;
  for (std::filesystem::directory_iterator at(folder / config / "conf.d", missing), end;
       !missing && at != end; at.increment(missing)) {
    if (at->path().extension() != ".yaml") continue;
    names.push_back(config + "conf.d/" + at->path().filename().string());
  }
  ComposeFiles files;
  for (const std::string& name : names) {
    FETTLE_TRY(const auto text, read_if_there(folder / name));
    if (text) files[name] = *text;
  }
  return files;
}

Status write_compose(const Common& common, const Options& options, const Plan& plan,
                     Words& written) {
  if (!plan.obstacle.empty()) return fail(Code::Conflict, "Nothing was written. " + plan.obstacle);
  if (std::ranges::none_of(plan.files, &File::changes)) return {};
  if (!options.yes) FETTLE_CHECK(ask_operator(common, "Write these files?", "--yes"));
  return write_plan(plan, options, written);
}

void print_compose_steps(const ComposeTarget& target, const Plan& plan) {
  std::printf("Next, in %s:\n  docker compose up -d\n", printable(target.folder).c_str());
  const auto replaced = [](const File& file) { return file.before && file.changes(); };
  if (std::ranges::any_of(plan.files, replaced)) std::printf("  docker compose restart fettled\n");
  std::printf("  docker compose exec fettled fettle doctor\n");
  if (plan.spec && !plan.spec->route.receiver.empty()) {
    std::printf("  docker compose exec fettled fettle alert test %s\n",
                plan.spec->route.receiver.c_str());
  }
  const std::string ui = to_string(plan.member.listen_api);
  std::printf("The web UI: http://%s/ (from another machine, first: ssh -L %s:%s HOST)\n",
              ui.c_str(), std::to_string(plan.member.listen_api.port).c_str(), ui.c_str());
}

}  // namespace

Status set_up_compose(const Common& common, const Options& options, const ComposeTarget& target) {
  FETTLE_TRY(const ComposeFiles existing, read_compose_folder(target.folder));
  FETTLE_TRY(Found found, look(options));
  found.access.clear();  // a container sees neither the GPUs nor the kernel's log
  FETTLE_TRY(Plan plan, make_compose_plan(found, options, target, existing));
  if (plan.spec && plan.obstacle.empty()) {
    const Status fits = check_surroundings(*plan.spec, plan.member, plan.notes);
    if (!fits) plan.obstacle = fits.error().what;
  }
  const std::vector<Death> deaths = play_deaths(plan);
  const Shown shown = shown_for(common.verbose, options);
  if (common.format == Format::Table) {
    print_found(found, plan, shown);
    print_plan(plan, deaths, shown);
    std::fflush(stdout);
  }
  Words written;
  Status done = options.dry_run ? Status{} : write_compose(common, options, plan, written);
  if (common.format != Format::Table) {
    ordered_json document = document_of(found, plan, deaths);
    document.update({{"written", written}, {"ready", false}});
    print_document(common.format, document);
    return done;
  }
  for (const std::string& path : written) std::printf("wrote %s\n", printable(path).c_str());
  if (options.dry_run) std::printf("Dry run: nothing was written. %s\n", plan.obstacle.c_str());
  if (done && !options.dry_run) print_compose_steps(target, plan);
  return done;
}

}  // namespace fettle::cli::setup
