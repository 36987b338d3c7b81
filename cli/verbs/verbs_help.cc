// The layout of `fettle --help`: the commands by task, and examples of the common ones.
// `--help` lists those for one host, and `--help-all` lists all.
#include <memory>
#include <span>

#include "cli/verbs/verbs.h"
#include "manual/describe.h"

namespace fettle::cli {
namespace {

/// A heading, and its commands in their order.
using HelpSection = std::pair<const char*, const char*>;

constexpr HelpSection kOneHostSections[] = {
    {"Set it up", "up setup uninstall"},
    {"See what happens", "status why logs incidents report doctor"},
    {"Work on the engine", "restart stop start"},
    {"Handle alerts", "alert silence"}};

constexpr HelpSection kAllSections[] = {
    {"Get started", "up setup join status doctor"},
    {"See what happens", "nodes why logs requests incidents events report slo"},
    {"Work on nodes", "restart stop start maintain drain isolate switch restore accept"},
    {"Handle alerts", "ack resolve silence maintenance alert"},
    {"Change the spec", "validate diff apply spec rollback schema"},
    {"Control repairs", "runs run approve cancel retry resume freeze unfreeze test"},
    {"Roll out and rehearse", "rollout drill"},
    {"Manage the cluster and access", "members member takeover snapshot token cert audit init kv"},
    {"Manage this host", "uninstall release check-reload reload-systemd completion"}};

/// Each one is shown by the command and the subcommand that it begins with.
constexpr const char* kHelpExamples[] = {
    "up --name chat --in-place --install --receiver https://ntfy.sh/TOPIC -- ollama serve",
    "up --receiver https://hooks.example/oncall -- vllm serve Qwen/Qwen3-8B",
    "up http://gpu1:8000 http://gpu2:8000",
    "setup --in-place --receiver https://ntfy.sh/TOPIC",
    "setup --dry-run",
    "setup http://127.0.0.1:8000 --receiver https://hooks.example/oncall",
    "setup --invite gpu2",
    "join 10.0.0.1:7700 --token TOKEN",
    "member move gpu2 --address 10.0.0.22",
    "status --check",
    "doctor --through http://127.0.0.1:8080",
    "nodes chat-a",
    "why chat-a",
    "requests --result saved,lost",
    "incidents 4 --output markdown",
    "events --follow",
    "report --since 30d --output markdown",
    "slo chat --window 7d",
    "restart chat --reason \"new weights\"",
    "stop chat --for 1h --reason \"new driver\"",
    "start chat",
    "logs chat --follow",
    "logs chat --previous -n 30",
    "maintain chat-a --for 2h --reason \"new driver\"",
    "maintain --host gpu2 --for 30m",
    "drain chat-a --timeout 10m",
    "isolate chat-a --for 30m",
    "restore chat-a",
    "restore --host gpu2",
    "ack 4",
    "silence add chat-a --for 2h",
    "alert test oncall",
    "validate -f /etc/fettle/conf.d",
    "diff -f /etc/fettle/conf.d",
    "apply -f /etc/fettle/conf.d",
    "freeze --service chat --for 1h"};

/// CLI11's own groups follow the order of definition, and this follows the sections above.
class TaskFormatter : public CLI::Formatter {
 public:
  std::string make_help(const CLI::App* app, std::string name,
                        CLI::AppFormatMode mode) const override {
    return make_description(app) + make_usage(app, name) + make_subcommands(app, mode) +
           make_groups(app, mode) + make_footer(app);
  }

  std::string make_subcommands(const CLI::App* app, CLI::AppFormatMode mode) const override {
    using Sections = std::span<const HelpSection>;
    const bool lists_all = mode == CLI::AppFormatMode::All;
    std::string text;
    auto unlisted = app->get_subcommands({});
    for (const auto& [heading, names] :
         lists_all ? Sections(kAllSections) : Sections(kOneHostSections)) {
      text.append("\n").append(heading).append(":\n");
      for (const std::string& name : CLI::detail::split(names, ' ')) {
        const CLI::App* command = app->get_subcommand(name);
        text += make_subcommand(command);
        std::erase(unlisted, command);
      }
    }
    if (!lists_all || unlisted.empty()) return text;
    text += "\nOther commands:\n";
    for (const CLI::App* command : unlisted) text += make_subcommand(command);
    return text;
  }
};

void add_help_example(CLI::App& app, const std::string& example) {
  CLI::App* command = &app;
  for (const std::string& word : CLI::detail::split(example, ' ')) {
    if (command->get_require_subcommand_min() == 0) break;
    command = command->get_subcommand(word);
    manual::add_example(*command, "fettle " + example);
  }
}

}  // namespace

void arrange_help(CLI::App& app) {
  for (const char* example : kHelpExamples) add_help_example(app, example);
  app.formatter(std::make_shared<TaskFormatter>());
  app.set_help_all_flag("--help-all", "list all commands, also those for playbooks and clusters");
  app.footer(
      std::string("For a command's options and examples: fettle COMMAND --help\n"
                  "For the other commands: fettle --help-all"));
}

}  // namespace fettle::cli
