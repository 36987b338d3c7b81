#include "core/model/playbook_traits.h"

#include <algorithm>

#include "core/model/expression.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"

namespace fettle::core {
namespace {

bool acts_on_own_unit(const StepSpec& step) {
  return step.node.empty() && step.declared.what == Uses::Unit && step.declared.uses.empty() &&
         step.declared.means.does != Does::Explain;
}

}  // namespace

bool is_passive(const PlaybookSpec& playbook) {
  return std::ranges::all_of(playbook.steps, [](const StepSpec& step) {
    const Does does = step.declared.means.does;
    return does == Does::Explain || (by_engine(does) && does != Does::Promote);
  });
}

bool stops_node(const StepSpec& step) {
  return acts_on_own_unit(step) && step.declared.means.lowers;
}

bool starts_node(const StepSpec& step) {
  return acts_on_own_unit(step) &&
         (!step.declared.means.lowers || step.declared.means.does == Does::Restart);
}

bool can_be_planned(const PlaybookSpec& playbook) {
  return playbook.cooperative && std::ranges::all_of(playbook.steps, [](const StepSpec& step) {
           return step.node.empty() && (!step.declared.means.lowers || stops_node(step));
         });
}

bool is_for_service(const PlaybookSpec& playbook, const std::string& service) {
  return playbook.trigger.services.empty() ||
         std::ranges::count(playbook.trigger.services, service) > 0;
}

Duration pause_of(const StepSpec& step) {
  const auto option = step.input.find("for");
  const auto* length =
      option == step.input.end() ? nullptr : std::get_if<Duration>(&option->second);
  return length == nullptr ? Duration{0} : *length;
}

std::string as_identifier(std::string name) {
  std::ranges::replace(name, '-', '_');
  return name;
}

void names_in(const Options& input, std::set<std::string>& into) {
  for (const auto& [name, option] : input) {
    for (const std::string& text : list_option(input, name)) names_in(text, into);
    for (const auto& [key, text] : texts_option(input, name)) names_in(text, into);
  }
}

std::set<std::string> names_in_steps(const PlaybookSpec& playbook) {
  std::set<std::string> names;
  for (const StepSpec& step : playbook.steps) {
    names_in(step.input, names);
    names_in(step.compensate.input, names);
    if (const auto condition = Expression::read(step.when)) condition->names(names);
  }
  return names;
}

namespace {

void allow_use(AllowList& allow, const Declared& act, const Options& input) {
  if (act.what == Uses::Url) allow["http"] = {"0.0.0.0/0", "::/0"};
  if (act.what == Uses::Url || act.uses.empty()) return;
  for (const AllowEntry& entry : allow_entries(act.allow, act.uses))
    allow[entry.word].push_back(entry.value);
  if (input.contains("user")) allow["users"].push_back(text_option(input, "user"));
  for (const auto& [name, value] : texts_option(input, "env")) allow["env"].push_back(name);
}

}  // namespace

AllowList allow_list_for(const Spec& spec) {
  AllowList allow;
  for (const PlaybookSpec& playbook : spec.playbooks) {
    allow_use(allow, {.allow = "logs", .uses = playbook.trigger.file}, {});
    for (const StepSpec& step : playbook.steps) {
      allow_use(allow, step.declared, step.input);
      allow_use(allow, step.compensate.declared, step.compensate.input);
    }
  }
  for (const ServiceSpec& service : spec.services) {
    for (const ProbeSpec& probe : service.probes) {
      const std::vector<std::string> command = list_option(probe.options, "command");
      if (!command.empty())
        allow_use(allow, {.allow = "exec", .uses = command.front()}, probe.options);
      allow_use(allow, {.allow = "uploads", .uses = text_option(probe.options, "file")}, {});
    }
  }
  return allow;
}

}  // namespace fettle::core
