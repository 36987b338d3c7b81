#include "cli/setup/override/override_setup.h"

#include <cstdio>
#include <filesystem>
#include <memory>

#include "base/text.h"
#include "cli/setup/override/docker_cli.h"
#include "cli/setup/override/override_removal.h"
#include "cli/setup/override/program_copy.h"
#include "cli/setup/override/project_files.h"
#include "cli/setup/override/project_folder.h"
#include "cli/setup/plan.h"
#include "cli/setup/steps.h"
#include "io/loop/files.h"
#include "io/loop/loop.h"
#include "io/loop/service.h"

namespace fettle::cli::setup {
namespace {

constexpr mode_t kEveryoneReads = 0644;

Status check_override_options(const Options& options) {
  FETTLE_CHECK(check_options(options));
  const bool is_for_host = options.observe || options.gateway || !options.name.empty() ||
                           !options.cluster.empty() || !options.invite.empty() ||
                           !options.nodes.empty() || !options.backends.empty();
  if (!is_for_host) return {};
  return fail(Code::Invalid,
              "In a Compose project, --in-place takes only --receiver, --receiver-kind, "
              "--compose-file, --yes, --dry-run and --replace. To set up the host, run it in "
              "another folder.");
}

Result<OverrideInputs> read_override_inputs(ComposeCall call) {
  FETTLE_TRY(ComposeProject project, inspect_project(call));
  const auto images = std::make_shared<ImageFiles>();
  OverrideInputs inputs{.call = call,
                        .project = std::move(project),
                        .read_file = std::bind_front(&ImageFiles::read, images),
                        .has_shell = std::bind_front(&ImageFiles::has_shell, images),
                        .folder = ProjectFolder::place_for(call.folder)};
  const auto own = ProjectFolder::open_either(call.folder);
  if (!own && own.error().code != Code::NotFound) return std::unexpected(own.error());
  if (own) inputs.earlier = own->settings();
  return inputs;
}

/// The project's .env as this call needs it. Where the owner names the files in each command, it
/// stays as it is.
DotEnv dot_env_for(const ComposeCall& call, const DotEnv& now) {
  if (!call.override_file().ends_with(kNamedOverride) || lists_named_override(now))
    return without_override_in_dot_env(now);
  if (call.listed_override.empty()) return now;
  Words files;
  for (const std::string& file : call.files) files.push_back(call.shortened(file));
  return with_override_in_dot_env(now, files, call.shortened(call.listed_override));
}

class OverrideSetup {
 public:
  OverrideSetup(const Options& options, OverrideInputs inputs, ProgramCopy copy)
      : options_(options),
        inputs_(std::move(inputs)),
        copy_(std::move(copy)),
        plan_(plan_override(inputs_)),
        path_(inputs_.call.override_file()),
        text_(plan_.override_text()),
        existing_(fettles_overrides(inputs_.call.folder)),
        dot_env_(read_dot_env(inputs_.call.folder).value_or(DotEnv{})),
        new_dot_env_(dot_env_for(inputs_.call, dot_env_)) {}

  [[nodiscard]] bool has_engine() const {
    return !plan_.engines.empty() || !plan_.left_out.empty();
  }

  Status run(const Common& common) {
    if (common.format == Format::Table) print_proposal();
    std::fflush(stdout);
    Status done = options_.dry_run ? Status{} : carry_out(common);
    if (common.format != Format::Table) {
      print_document(common.format, document());
      return done;
    }
    for (const std::string& path : written_) std::printf("wrote %s\n", printable(path).c_str());
    if (options_.dry_run) std::printf("Dry run: nothing was written. %s\n", obstacle().c_str());
    if (done && !options_.dry_run) print_next();
    return done;
  }

 private:
  [[nodiscard]] std::string obstacle() const {
    if (plan_.engines.empty()) {
      return printable(joined(plan_.left_out, " ")) +
             (existing_.empty() ? "" : " To undo the earlier setup, run `fettle uninstall`.");
    }
    if (!plan_.refusal.empty()) return plan_.refusal;
    std::error_code ignored;
    if (!existing_.contains(path_) && std::filesystem::exists(path_, ignored))
      return printable(path_) + " is not from setup. Give that file another name.";
    for (const auto& [path, text] : existing_) {
      if (!is_edited_override(text) || options_.replace) continue;
      return printable(path) +
             " was edited. Move your edits to your own file, and pass --replace, which keeps a "
             "copy.";
    }
    return "";
  }

  [[nodiscard]] std::string change() const {
    if (!existing_.contains(path_)) return "create";
    return existing_.at(path_) == text_ ? "keep" : "replace";
  }

  [[nodiscard]] std::string up_command() const { return inputs_.call.typed(true) + " up -d"; }

  void print_proposal() const {
    std::printf("Compose project %s, in %s\n", inputs_.project.name.c_str(),
                printable(inputs_.call.folder).c_str());
    for (const WrappedService& one : plan_.engines) {
      std::printf("  %s runs %s. Fettle will run in its container, at the same address.\n",
                  one.settings.service.c_str(), one.profile.c_str());
    }
    if (plan_.engines.empty()) return;
    std::puts("If an engine crashes or hangs, Fettle restarts it. Requests wait meanwhile.");
    std::printf("\n%s (%s)\n", bold(printable(path_)).c_str(), change().c_str());
    for (const std::string& line : split(text_, "\n")) std::printf("  %s\n", line.c_str());
    std::printf("\n%s gets a copy of Fettle, and the receiver's URL.\n",
                bold(printable(inputs_.folder)).c_str());
    if (new_dot_env_ != dot_env_) {
      std::printf("%s %s\n", bold(".env").c_str(),
                  inputs_.call.listed_override.empty()
                      ? "loses the line that setup added."
                      : "gets a line that adds the override to COMPOSE_FILE. Do not commit it.");
    }
    if (change() != "keep")
      std::puts("The next `up` recreates these containers, so each engine restarts once.");
    print_items("Left without Fettle", plan_.left_out);
    print_items("Changed", plan_.differences);
    print_items("Notes", plan_.notes);
    std::puts("");
  }

  void print_next() const {
    std::printf("Next, in %s:\n  %s\n", printable(inputs_.call.folder).c_str(),
                printable(up_command()).c_str());
    std::puts("  fettle status");
    for (const WrappedService& one : plan_.engines) {
      const std::string name = plan_.engines.size() > 1 ? " --name " + one.settings.name : "";
      if (!one.settings.receiver.empty())
        std::printf("  fettle%s alert test oncall\n", name.c_str());
    }
    std::puts("In that folder, `fettle why`, `logs`, `stop` and `start` also reach the engine.");
    if (has_former_folder_)
      std::puts("After that `up`, run setup once more. It then removes .fettle/ from the project.");
    if (path_.ends_with(kNamedOverride) && inputs_.call.listed_override.empty()) {
      std::printf(
          "You name Compose's files yourself, so add %s to each command and script. An `up` "
          "without it removes Fettle.\n",
          kNamedOverride);
    } else {
      std::printf("If you call Compose with -f, add: -f %s\n",
                  std::filesystem::path(path_).filename().c_str());
    }
  }

  [[nodiscard]] ordered_json document() const {
    ordered_json engines = ordered_json::array(), files = ordered_json::array();
    for (const WrappedService& one : plan_.engines) {
      engines.push_back({{"service", one.settings.service},
                         {"engine", one.profile},
                         {"image", one.image},
                         {"cli", one.settings.cli}});
    }
    if (!engines.empty()) files.push_back({{"path", path_}, {"text", text_}, {"change", change()}});
    return {{"project", inputs_.project.name},
            {"folder", inputs_.folder},
            {"engines", engines},
            {"left_out", plan_.left_out},
            {"files", files},
            {"changed", plan_.differences},
            {"notes", plan_.notes},
            {"obstacle", obstacle()},
            {"written", written_},
            {"ready", false},
            {"next", up_command()}};
  }

  Status carry_out(const Common& common) {
    if (const std::string why = obstacle(); !why.empty())
      return fail(Code::Conflict, "Nothing was written. " + why);
    if (!options_.yes && (change() != "keep" || new_dot_env_ != dot_env_))
      FETTLE_CHECK(ask_operator(common, "Write these files?", "--yes"));
    FETTLE_TRY(const ProjectFolder own, ProjectFolder::create(inputs_.call.folder));
    FETTLE_CHECK(write_programs(copy_, own.copy()));
    for (const WrappedService& one : plan_.engines) {
      FETTLE_CHECK(try_in_image(inputs_, one));
      FETTLE_CHECK(write_into_copy(own.copy(), settings_file_of(one.settings.name),
                                   to_text(one.settings), kEveryoneReads));
    }
    FETTLE_CHECK(own.remember(inputs_.call));
    FETTLE_CHECK(try_override(own));
    own.forget_override();
    FETTLE_CHECK(write_overrides());
    FETTLE_CHECK(own.remember_override(path_, text_));
    FETTLE_TRY(has_former_folder_, remove_former_folder(inputs_.call.folder));
    return {};
  }

  /// In this order, .env never names a file that is missing.
  Status write_overrides() {
    const ComposeCall& call = inputs_.call;
    Words wanted{path_};
    if (without_override_in_dot_env(new_dot_env_) != new_dot_env_ &&
        override_to_list(call.folder) != path_)
      wanted.push_back(override_to_list(call.folder));
    const bool repeats_owners = std::ranges::any_of(plan_.engines, [&](const WrappedService& one) {
      return service_named(inputs_.project, one)->has_own_entrypoint();
    });
    for (const std::string& path : wanted) {
      const auto old = existing_.find(path);
      if (old != existing_.end() && old->second == text_) continue;
      if (old != existing_.end() && is_edited_override(old->second)) FETTLE_CHECK(retire(path));
      FETTLE_CHECK(write_into_project(call, path, text_, repeats_owners));
      if (path == path_) written_.push_back(inputs_.folder);
      written_.push_back(path);
    }
    if (new_dot_env_ != dot_env_) {
      FETTLE_CHECK(write_dot_env(call, new_dot_env_));
      written_.push_back(call.folder + "/.env");
    }
    for (const auto& [path, text] : existing_) {
      if (!has(wanted, path)) FETTLE_CHECK(retire(path));
    }
    return {};
  }

  Status retire(const std::string& path) {
    FETTLE_TRY(const std::string kept, retire_override(path, existing_.at(path)));
    if (!kept.empty()) written_.push_back(kept);
    return {};
  }

  static std::vector<ComposeService>::const_iterator service_named(const ComposeProject& project,
                                                                   const WrappedService& engine) {
    return std::ranges::find(project.services, engine.settings.service, &ComposeService::name);
  }

  /// A file that Compose refuses would stop every later command in the project.
  [[nodiscard]] Status try_override(const ProjectFolder& own) const {
    const std::string name = "trial.yaml";
    FETTLE_CHECK(io::write_file_atomic(own.path(name), text_, kEveryoneReads));
    ComposeCall with_override = inputs_.call;
    with_override.files.push_back(own.place() + "/" + name);
    const auto resolved = resolve_project(with_override);
    unlink(own.path(name).c_str());
    if (!resolved) {
      return fail(Code::Invalid,
                  "Compose refuses the override, so it was not written. " + resolved.error().what);
    }
    for (const WrappedService& one : plan_.engines) {
      Words meant = one.launcher();
      meant.insert(meant.end(), one.resolved_former.begin(), one.resolved_former.end());
      const auto service = service_named(*resolved, one);
      if (service != resolved->services.end() && service->entrypoint == meant) continue;
      return fail(Code::Invalid, "The override would change the entrypoint of " +
                                     one.settings.service +
                                     ", so it was not written. Write `entrypoint: []`, and all "
                                     "words in `command:`.");
    }
    return {};
  }

  const Options& options_;
  OverrideInputs inputs_;
  ProgramCopy copy_;
  OverridePlan plan_;
  std::string path_, text_;
  std::map<std::string, std::string> existing_;
  DotEnv dot_env_, new_dot_env_;
  Words written_;
  bool has_former_folder_ = false;
};

}  // namespace

Result<bool> set_up_override(const Common& common, const Options& options) {
  FETTLE_TRY(const auto call, find_compose_call(options.compose_files));
  if (!call) return false;
  FETTLE_TRY(OverrideInputs inputs, read_override_inputs(*call));
  FETTLE_TRY(ProgramCopy copy, read_programs());
  inputs.common = {.receiver = options.receiver,
                   .receiver_kind = options.receiver_kind,
                   .host = io::host_name(),
                   .programs = copy.digest(),
                   .written = to_string(io::Loop::wall_now())};
  OverrideSetup setup(options, std::move(inputs), std::move(copy));
  if (!setup.has_engine()) {
    const std::string none = "No service of the Compose project in " + printable(call->folder) +
                             " starts an engine that Fettle knows.";
    if (!options.compose_files.empty()) return fail(Code::Invalid, none);
    std::fprintf(stderr, "%s Setup looks at the host instead.\n", none.c_str());
    return false;
  }
  FETTLE_CHECK(check_override_options(options));
  FETTLE_CHECK(setup.run(common));
  return true;
}

}  // namespace fettle::cli::setup
