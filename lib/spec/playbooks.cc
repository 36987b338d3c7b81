#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "core/engine/usable.h"
#include "core/model/declared.h"
#include "core/model/message_values.h"
#include "core/model/playbook_traits.h"
#include "core/repair/playbook_values.h"
#include "spec/event_triggers.h"
#include "core/repair/own_playbooks.h"
#include "spec/keys.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

const std::vector<std::string> kLaterActions{"traffic.drain", "traffic.weight",  "gpu.reset",
                                             "host.reboot",   "rollout.promote", "wait.for"};

/// It acts on a unit: its node's, unless the input names another.
bool uses_unit(const core::KindSpec& kind) {
  return std::ranges::any_of(kind.options, [](const core::OptionSpec& option) {
    return option.on_host && option.type == core::OptionType::Unit;
  });
}

/// The reader's `action` is of this kind and has this input. One that runs on a member and has no
/// `on` acts at the host of its step's node, which is known once all files are read.
void note_host(Section& section, const std::string& node, bool has_on, Reader& reader,
               const core::KindSpec& kind, const core::Options& input) {
  const bool unit = core::used_on_host(kind, input).empty() && uses_unit(kind);
  if (!by_member(kind.means.does) || (has_on && !unit)) return;
  const Value* action = reader.take("action");
  section.references.hosts.push_back({section.report.file, action->place, reader.path_of("action"),
                                      section.spec.playbooks.size(), node, unit});
}

void check_place(Section& section, const core::StepSpec& step, Reader& reader,
                 const core::KindSpec& kind) {
  if (kind.means.does == core::Does::Tell && reader.has("node")) {
    reader.wrong(*reader.take("node"), "node", "a notification has no target node", "no `node`");
  }
  const bool works = by_member(kind.means.does);
  if (!works && reader.has("on") && section.report.strictness == Strictness::Apply) {
    reader.wrong(*reader.take("on"), "on", kind.name + " is not done by one member", "no `on`");
  }
  note_host(section, step.node, reader.has("on"), reader, kind, step.input);
}

Known values_of_step(const Section& section) {
  Known known = core::step_values();
  known.insert(known.end(), section.run_values.begin(), section.run_values.end());
  return known;
}

/// A log line, a reading or an output may be a user's text, so it chooses nothing that is run or
/// asked.
void check_outside_values(const Section& section, Reader& reader, const core::Options& input) {
  for (const auto& [key, option] : input) {
    if (key == "text" || key == "body" || key == "env") continue;
    std::set<std::string> names;
    core::names_in(core::Options{{key, option}}, names);
    for (const core::ValueSpec& value : section.run_values) {
      if (names.contains(value.name))
        reader.wrong(*reader.take(key), key,
                     "`" + value.name + "` may be a user's text, so it cannot stand here",
                     "it in `env`, `body` or `text`");
    }
  }
}

core::Options parse_input(Section& section, Reader& reader, const core::KindSpec& kind) {
  const Value* input = reader.take("input");
  Value none;
  none.kind = Value::Kind::Map;
  none.place = reader.value().place;
  Reader options(section.report, input == nullptr ? none : *input, reader.path_of("input"));
  core::Options taken = take_options(section, options, kind, values_of_step(section));
  if (uses_unit(kind)) unit_key(options);
  check_outside_values(section, options, taken);
  for (const core::OptionSpec& option : kind.options) {  // each text of an input may have `${…}`
    const bool text = option.type == core::OptionType::Text && option.words.empty();
    if (!text || !options.has(option.name)) continue;
    check_template(section.report, options.path_of(option.name), *options.take(option.name),
                   values_of_step(section));
  }
  if (encode(taken).size() > core::kStepInputBytesMax) {
    reader.wrong(*input, "input", "the input is too large",
                 "at most " + std::to_string(core::kStepInputBytesMax / 1024) + " KiB");
  }
  return taken;
}

void parse_compensation(Section& section, core::StepSpec& step, Reader& reader) {
  const Value* value = reader.take("compensate");
  if (value == nullptr) return;
  Reader undo(section.report, *value, reader.path_of("compensate"));
  const core::KindSpec* kind = take_kind(undo, step_kinds(), kLaterActions, "action");
  if (kind == nullptr) return undo.take_rest();
  step.compensate.action = kind->name;
  step.compensate.input = parse_input(section, undo, *kind);
  note_host(section, step.node, reader.has("on"), undo, *kind, step.compensate.input);
}

void take_id(core::StepSpec& step, Reader& reader, std::set<std::string>& taken) {
  step.id = reader.need_text("id", "a name that is unique in the playbook");
  if (step.id.empty()) return;
  const Value& id = *reader.take("id");
  if (!is_name(step.id)) {
    reader.wrong(id, "id", "'" + shown(step.id) + "' is not a valid name",
                 "letters, digits, '.', '_' and '-'");
  }
  if (!taken.insert(step.id).second) {
    reader.wrong(id, "id", "a second step '" + shown(step.id) + "'");
  }
}

}  // namespace

bool parse_act(Section& section, Reader& reader, core::StepSpec& step) {
  const core::KindSpec* kind = take_kind(reader, step_kinds(), kLaterActions, "action");
  if (kind == nullptr) {
    reader.take_rest();
    return false;
  }
  step.action = kind->name;
  if (kind->means.starts && !reader.has("timeout")) step.timeout = core::Duration{0};
  step.input = parse_input(section, reader, *kind);
  check_place(section, step, reader, *kind);
  parse_compensation(section, step, reader);
  return true;
}

namespace {

void parse_step(Section& section, core::PlaybookSpec& playbook, std::set<std::string>& taken,
                const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::StepSpec step;
  take_id(step, reader, taken);
  take_keys(section, reader, step, values_of_step(section));
  if (reader.has("parallel") && !reader.has("action")) return;
  if (!parse_act(section, reader, step)) return;
  section.references.playbooks.back().steps.push_back({item.place, path});
  if (step.input.contains("command") || step.input.contains("url"))
    std::ranges::copy(core::outputs_of(step.id), std::back_inserter(section.run_values));
  playbook.steps.push_back(std::move(step));
}

}  // namespace

void parse_playbook(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::PlaybookSpec playbook;
  playbook.name = take_name(section, reader, section.names.playbooks);
  if (core::is_reserved(playbook.name)) {
    reader.wrong(*reader.take("name"), "name",
                 "names that begin with builtin- or operator- are reserved", "another name");
  }
  take_keys(section, reader, playbook, core::condition_values());
  PlacedPlaybook placed{.file = section.report.file, .path = path, .place = item.place};
  if (const Value* verify = reader.take("verify"); verify != nullptr) placed.verify = verify->place;
  section.references.playbooks.push_back(std::move(placed));
  finish_trigger(section, reader, playbook.trigger);
  const bool has_event = is_event(playbook.trigger.verdict);
  if (!reader.has("cooperative")) playbook.cooperative = section.version > 1 || has_event;
  section.references.playbooks.back().chose_cooperation =
      playbook.cooperative || reader.has("cooperative");
  std::set<std::string> step_ids;
  reader.each("steps", [&](const Value& step, const std::string& at) {
    // Each step can name the outputs of all earlier ones, so the work for too many would be
    // quadratic.
    if (playbook.steps.size() <= core::kStepsMax) parse_step(section, playbook, step_ids, step, at);
  });
  if (playbook.steps.size() > core::kStepsMax) {
    section.report.add(item.place, path + ".steps",
                       "more than " + std::to_string(core::kStepsMax) + " steps");
  }
  const std::set<std::string> names = names_in_steps(playbook);
  const bool uses_outputs =
      std::ranges::any_of(std::exchange(section.run_values, {}),
                          [&](const auto& one) { return names.contains(one.name); });
  if (playbook.cooperative || has_event || uses_outputs)
    section.spec.gates[playbook.name] = core::kGateTriggers;
  playbook.file = section.report.file;
  playbook.position = static_cast<std::uint32_t>(section.spec.playbooks.size());
  section.spec.playbooks.push_back(std::move(playbook));
}

void parse_receiver(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::ReceiverSpec receiver;
  receiver.name = take_name(section, reader, section.names.receivers);
  take_keys(section, reader, receiver);
  const core::KindSpec* kind = take_kind(reader, receiver_kinds(), {}, "kind");
  if (kind == nullptr) return reader.take_rest();
  receiver.kind = kind->name;
  receiver.options = take_options(section, reader, *kind, core::message_values());
  const bool url = reader.has("url");
  const bool either = std::ranges::find(kind->options, "url_secret", &core::OptionSpec::name) !=
                      kind->options.end();
  if (either && url == reader.has("url_secret")) {
    section.report.add(item.place, path,
                       url ? "both url and url_secret are given" : "'url' is missing",
                       "one of url, url_secret");
  }
  section.spec.receivers.push_back(std::move(receiver));
}

void parse_route(Section& section, const Value& value) {
  Reader reader(section.report, value, "route", main_key_of("route"));
  take_keys(section, reader, section.spec.route);
}

}  // namespace fettle::spec
