// `tests`: how the nodes are seen over time, and what is to follow (core/driver/rehearsal.h).
#include <algorithm>

#include "base/duration.h"
#include "base/text.h"
#include "core/driver/virtual_group.h"
#include "core/model/expression.h"
#include "core/model/host_probes.h"
#include "spec/forms.h"
#include "spec/sections.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

constexpr core::Duration kWithinMax = std::chrono::hours(24);
constexpr const char* kHealthy = "healthy";

/// The words of a test for a node, each with its outcome.
const std::map<std::string, core::Outcome>& sights() {
  static const std::map<std::string, core::Outcome> words = [] {
    std::map<std::string, core::Outcome> all{{kHealthy, core::Outcome::Pass}};
    for (int i = 0; i <= static_cast<int>(enum_last(core::Outcome{})); ++i) {
      const auto outcome = static_cast<core::Outcome>(i);
      if (outcome == core::Outcome::Pass || outcome == core::Outcome::Nothing) continue;
      all.emplace(to_string(outcome), outcome);
    }
    return all;
  }();
  return words;
}

std::vector<std::string> names_of(const auto& map) {
  std::vector<std::string> names;
  for (const auto& [name, value] : map) names.push_back(name);
  return names;
}

std::vector<std::string> action_names() {
  std::vector<std::string> names;
  names.reserve(step_kinds().size());
  for (const core::KindSpec& kind : step_kinds()) names.push_back(kind.name);
  return names;
}

void use_node(Section& section, const std::string& name, Place place, const std::string& path) {
  section.tests->nodes.push_back({section.report.file, place, path, name});
}

/// What one probe sees, or with an empty `probe` whichever can.
void take_sight(Section& section, const Value& value, const Reference& node,
                const std::string& probe, core::Seen& seen) {
  std::vector<std::string> words = seen_words();
  if (probe.empty()) words.emplace_back(kBusy);
  const std::string name = match_word(value.text, words).value_or("");
  const auto word = sights().find(name);
  seen.busy = name == kBusy;
  if (seen.busy || word != sights().end()) {
    core::Outcome& outcome = probe.empty() ? seen.fault : seen.by_probe[probe];
    outcome = seen.busy ? core::Outcome::Timeout : word->second;
    return section.tests->sights.push_back({node, outcome, probe});
  }
  section.report.add(value.place, node.path,
                     value.describe() + " is not something that a probe sees",
                     "one of " + joined(words), nearest(value.text, words));
}

/// `{chat-a: healthy, chat-b: timeout}`, or by probe: `{chat-a: {disk: warned}}`.
void parse_seen(Section& section, const Value& nodes, const std::string& path,
                std::map<std::string, core::Seen>& seen) {
  if (nodes.kind != Value::Kind::Map) {
    return section.report.add(nodes.place, path, nodes.describe() + " was given",
                              "a map, such as {chat-a: timeout}");
  }
  for (const Value::Entry& entry : nodes.map) {
    const std::string at = path + "." + shown(entry.key);
    use_node(section, entry.key, entry.place, at);
    core::Seen& node = seen[entry.key];
    if (entry.value.kind != Value::Kind::Map) {
      take_sight(section, entry.value, {section.report.file, entry.value.place, at, entry.key}, "",
                 node);
      continue;
    }
    for (const Value::Entry& one : entry.value.map) {
      take_sight(section, one.value,
                 {section.report.file, one.place, at + "." + shown(one.key), entry.key}, one.key,
                 node);
    }
  }
}

/// Reports what is no time after the test's start.
core::Duration take_time(Section& section, const Value::Entry& entry, const std::string& path) {
  const auto at = read_duration(entry.key);
  if (!at || *at > kWithinMax) {
    section.report.add(entry.place, path, "'" + shown(entry.key) + "' is not a valid time",
                       "a duration from the test's start, 0s to 1d");
  }
  return at.value_or(core::Duration{0});
}

/// `{10s: {rolling-restart: chat-a}}`: what a person does with playbooks, for a node or several.
void parse_person(Section& section, Reader& reader, const std::string& key, auto& by_time) {
  const Value* value = reader.take(key);
  if (value == nullptr) return;
  const std::string expected = "a map, such as {10s: {rolling-restart: chat-a}}";
  if (value->kind != Value::Kind::Map) {
    return reader.wrong(*value, key, value->describe() + " was given", expected);
  }
  for (const Value::Entry& entry : value->map) {
    const std::string path = reader.path_of(key) + "." + shown(entry.key);
    auto& playbooks = by_time[take_time(section, entry, path)];
    if (entry.value.kind != Value::Kind::Map) {
      section.report.add(entry.value.place, path, entry.value.describe() + " was given", expected);
      continue;
    }
    for (const Value::Entry& one : entry.value.map) {
      const std::string at = path + "." + shown(one.key);
      section.tests->playbooks.push_back({section.report.file, one.place, at, one.key});
      const bool several = one.value.kind == Value::Kind::List;
      for (const Value& node : several ? one.value.list : std::vector<Value>{one.value}) {
        use_node(section, node.text, node.place, at);
        playbooks[one.key].push_back(node.text);
      }
    }
  }
}

bool has_triggers(const core::PlaybookTest& test) {
  return !test.schedules.empty() || !test.logs.empty() || !test.readings.empty();
}

std::span<const Value::Entry> entries_of(Section& section, const Value* map,
                                         const std::string& path, const char* example) {
  if (map == nullptr) return {};
  if (map->kind != Value::Kind::Map)
    section.report.add(map->place, path, map->describe() + " was given",
                       std::string("a map, as in ") + example);
  return map->map;
}

/// `30GiB`, `5m` and `true` are what they are in a condition, and the rest is text.
core::Value reading_of(const Value& value) {
  const auto read = core::Expression::read(CanonicalCondition(value.text).text());
  return (read && !value.quoted ? read->value(core::lookup_in({})) : std::nullopt)
      .value_or(value.text);
}

void parse_triggers(Section& section, Reader& reader, core::PlaybookTest& test) {
  parse_person(section, reader, "schedules", test.schedules);
  const auto each = [&](const char* key, const char* example, const auto& take) {
    const std::string path = reader.path_of(key);
    for (const Value::Entry& time : entries_of(section, reader.take(key), path, example)) {
      for (const Value::Entry& node : entries_of(section, &time.value, path, example)) {
        use_node(section, node.key, node.place, path);
        take(take_time(section, time, path), node);
      }
    }
  };
  each("logs", "{10s: {chat-a: CUDA error}}", [&](core::Duration at, const Value::Entry& node) {
    test.logs[at][node.key] = node.value.text;
  });
  constexpr const char* kReadings = "{10s: {chat-a: {gpu.temperature: 95}}}";
  each("readings", kReadings, [&](core::Duration at, const Value::Entry& node) {
    core::Values& values = test.readings[at][node.key];
    for (const Value::Entry& one :
         entries_of(section, &node.value, reader.path_of("readings"), kReadings))
      values[one.key] = reading_of(one.value);
  });
  for (const Value::Entry& step :
       entries_of(section, reader.take("outputs"), reader.path_of("outputs"), "{STEP: text}")) {
    section.tests->steps.push_back(
        {section.report.file, step.place, reader.path_of("outputs"), step.key});
    test.outputs[step.key] = step.value.text;
  }
}

void parse_sees(Section& section, Reader& reader, core::PlaybookTest& test) {
  if (!reader.has("sees") && (!test.starts.empty() || has_triggers(test))) return;  // all are well
  const Value* sees = reader.need("sees", "how the nodes are seen, {10s: {chat-a: timeout}}");
  if (sees == nullptr) return;
  if (sees->kind != Value::Kind::Map || sees->map.empty()) {
    return reader.wrong(*sees, "sees", sees->describe() + " was given",
                        "a map, such as {10s: {chat-a: timeout}}");
  }
  for (const Value::Entry& entry : sees->map) {
    const std::string path = reader.path_of("sees") + "." + shown(entry.key);
    parse_seen(section, entry.value, path, test.sees[take_time(section, entry, path)]);
  }
}

/// Each key is an action or the id of a step; check_tests() looks it up once all files are read.
void parse_fails(Section& section, Reader& reader, core::PlaybookTest& test) {
  const Value* fails = reader.take("fails");
  if (fails == nullptr) return;
  if (fails->kind != Value::Kind::Map) {
    return reader.wrong(*fails, "fails", fails->describe() + " was given",
                        "a map, such as {exec.run: \"exit code 1\"}");
  }
  for (const Value::Entry& entry : fails->map) {
    const std::string path = reader.path_of("fails") + "." + shown(entry.key);
    if (entry.value.kind != Value::Kind::Scalar || entry.value.text.empty()) {
      section.report.add(entry.value.place, path, entry.value.describe() + " was given",
                         "a text: why it fails");
    }
    section.tests->acts.push_back({section.report.file, entry.place, path, entry.key});
    test.fails[entry.key] = entry.value.text;
  }
}

void take_action(Reader& reader, const std::string& key, core::Expectation& expected) {
  expected.action = reader.need_text(key, "an action, such as traffic.isolate");
  const auto actions = action_names();
  expected.action = match_word(expected.action, actions).value_or(expected.action);
  if (expected.action.empty() || std::ranges::find(actions, expected.action) != actions.end()) {
    return;
  }
  reader.wrong(*reader.take(key), key, "'" + shown(expected.action) + "' is not an action",
               "one of " + joined(actions), nearest(expected.action, actions));
}

core::Expectation parse_expectation(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::Expectation expected;
  const bool never = reader.take("never") != nullptr;
  const bool within = reader.take("within") != nullptr;
  expected.never = never;
  if (never == within && item.kind == Value::Kind::Map) {
    section.report.add(
        item.place, path,
        never ? "both 'never' and 'within' are given" : "neither 'within' nor 'never' is given",
        "{within: 20s, action: ACTION} or {never: ACTION}");
    reader.take("action");
  } else if (never) {
    take_action(reader, "never", expected);
  } else if (within) {
    expected.within = reader.duration_or("within", {}, std::chrono::milliseconds(1), kWithinMax);
    take_action(reader, "action", expected);
  }
  expected.node = reader.text_or("node", "");
  if (!expected.node.empty()) {
    use_node(section, expected.node, reader.take("node")->place, reader.path_of("node"));
  }
  expected.step = reader.text_or("step", "");
  if (!expected.step.empty()) {
    section.tests->steps.push_back(
        {section.report.file, reader.take("step")->place, reader.path_of("step"), expected.step});
  }
  return expected;
}

/// Reports what would have to happen before anything does: all times count from the test's start.
void check_in_time(Section& section, const core::PlaybookTest& test, const Value& item,
                   const std::string& path) {
  const auto within = std::ranges::find(item.map, "within", &Value::Entry::key);
  const core::Duration end = test.expect.back().within;
  if (within == item.map.end() || end.count() == 0) return;
  const auto fault = std::ranges::find_if(test.sees, [](const auto& seen) {
    return std::ranges::any_of(seen.second, [](const auto& node) {
      return node.second.fault != core::Outcome::Pass || !node.second.by_probe.empty();
    });
  });
  if (has_triggers(test) || fault == test.sees.end() || end > fault->first) return;
  if (!test.starts.empty() && test.starts.begin()->first <= end) return;
  section.report.add(within->value.place, path + ".within",
                     "that is over before the first fault, which `sees` has at " +
                         core::to_string(fault->first) + ". Both times count from the test's start",
                     "more than " + core::to_string(fault->first));
}

}  // namespace

std::vector<std::string> seen_words() { return names_of(sights()); }

void parse_test(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  core::PlaybookTest test{.file = section.report.file, .line = item.place.line};
  test.name = reader.need_text("name", "what it shows, in a few words");
  test.service = reader.text_or("service", "");
  if (!test.service.empty()) {
    section.tests->services.push_back({section.report.file, reader.take("service")->place,
                                       reader.path_of("service"), test.service});
  }
  parse_person(section, reader, "starts", test.starts);
  parse_person(section, reader, "approves", test.approves);
  parse_triggers(section, reader, test);
  parse_sees(section, reader, test);
  parse_fails(section, reader, test);
  need_some(reader, "expect", "what is to follow, [{within: 20s, action: traffic.isolate}]");
  reader.each("expect", [&](const Value& one, const std::string& at) {
    test.expect.push_back(parse_expectation(section, one, at));
    check_in_time(section, test, one, at);
  });
  section.tests->all.push_back(std::move(test));
}

namespace {

/// Reports each fault that no probe of the node's service would notice.
void check_sights(const Tests& tests, const core::Spec& spec,
                  std::vector<Diagnostic>& diagnostics) {
  for (const Sight& sight : tests.sights) {
    const Reference& at = sight.node;
    const core::ServiceSpec* service = service_of(spec, at.name);
    if (service == nullptr || sight.fault == core::Outcome::Pass) continue;
    const bool seen =
        std::ranges::any_of(core::with_host_probes(*service), [&](const core::ProbeSpec& probe) {
          if (!sight.probe.empty()) return probe.name == sight.probe;
          return core::seen_by(*service, probe, sight.fault).has_value();
        });
    if (seen || diagnostics.size() >= kDiagnosticsMax) continue;
    const std::string fault(to_string(sight.fault));
    diagnostics.push_back({at.file, at.place.line, at.place.column, at.path,
                           sight.probe.empty()
                               ? "no probe of " + service->name + " can see '" + fault + "'"
                               : service->name + " has no probe '" + shown(sight.probe) + "'",
                           "", ""});
  }
}

}  // namespace

void check_tests(const Tests& tests, const core::Spec& spec, const Names& names,
                 std::vector<Diagnostic>& diagnostics) {
  if (tests.all.empty()) return;
  if (names.services.empty()) {
    const core::PlaybookTest& first = tests.all.front();
    diagnostics.push_back({first.file, first.line, 1, "tests", "there is no service to test with",
                           "the files of your services beside this one", "",
                           Diagnostic::Kind::NoServiceToTest});
    return;
  }
  std::map<std::string, std::string> steps;
  std::map<std::string, std::string> acts;
  for (const core::KindSpec& kind : step_kinds()) {
    if (!by_engine(kind.means.does)) acts.emplace(kind.name, "");
  }
  for (const core::PlaybookSpec& playbook : spec.playbooks) {
    for (const core::StepSpec& step : playbook.steps) {
      steps.emplace(step.id, "");
      if (!step.compensate.action.empty()) steps.emplace("undo:" + step.id, "");
    }
  }
  acts.insert(steps.begin(), steps.end());
  check_references(tests.services, names.services, "service", diagnostics);
  check_references(tests.nodes, names.nodes, "node", diagnostics);
  check_references(tests.playbooks, names.playbooks, "playbook", diagnostics);
  check_references(tests.steps, steps, "step", diagnostics);
  check_references(tests.acts, acts, "step and no host's action", diagnostics);
  check_sights(tests, spec, diagnostics);
}

}  // namespace fettle::spec
