// schema: the language as a JSON Schema, for editors; made of the same descriptions that the parser
// goes by (core/model/spec_keys.h and the kinds' entries).
#include <cctype>
#include <cstdio>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "core/model/drill_keys.h"
#include "core/model/rollout_keys.h"
#include "spec/common_keys.h"
#include "spec/parse.h"
#include "spec/profile_keys.h"

namespace fettle::cli {
namespace {

using core::OptionSpec;
using core::OptionType;
using nlohmann::ordered_json;

const std::vector<core::KindSpec>& kinds_of(core::KindTable table) {
  switch (table) {
    case core::KindTable::Probe:
      return spec::probe_kinds();
    case core::KindTable::Action:
      return spec::step_kinds();
    case core::KindTable::Director:
      return spec::director_kinds();
    case core::KindTable::Receiver:
      break;
  }
  return spec::receiver_kinds();
}

/// YAML reads some words as something else than a text.
ordered_json word(const std::string& text) {
  const bool flag = text == "true" || text == "false";
  return flag ? ordered_json(text == "true") : ordered_json(text);
}

/// The texts that spec::match_word() takes for one of `words`. JSON Schema has no flag for case.
ordered_json spellings(const std::vector<std::string>& words) {
  const std::string gap = "[" + std::string(spec::kWordSeparators) + "]*";
  std::vector<std::string> patterns;
  for (const std::string& one : words) {
    for (const std::string& spelling : spec::spellings_of(one)) {
      std::string& pattern = patterns.emplace_back();
      for (const char c : spelling) {
        pattern += std::string{'[', c, static_cast<char>(std::toupper(c)), ']'} + gap;
      }
    }
  }
  return {{"type", "string"}, {"pattern", "^(" + joined(patterns, "|") + ")$"}};
}

/// Allows the other spellings beside each `enum` and `const` of words. Editors offer the latter.
void add_spellings(ordered_json& schema) {
  if (!schema.is_structured()) return;
  for (ordered_json& inner : schema) add_spellings(inner);
  const bool one = schema.contains("const") && !schema["const"].is_number();
  if (!one && !schema.contains("enum")) return;
  const char* key = one ? "const" : "enum";
  const ordered_json given = schema[key];
  std::vector<std::string> words;
  for (const ordered_json& text : given) {  // a single value iterates over itself
    words.push_back(text.is_string() ? text.get<std::string>() : text.dump());
  }
  schema.erase(key);
  schema["anyOf"] = ordered_json::array({ordered_json{{key, given}}, spellings(words)});
}

ordered_json of_duration() {
  return {{"type", ordered_json::array({"string", "integer"})},
          {"pattern", "^(0|([0-9.]+ *[wdhmsWDHMS][A-Za-z]* *)+)$"},
          {"minimum", 0},
          {"maximum", 0}};
}

/// Allows the value of the main key in the place of the map `name`, if it has such a key.
ordered_json with_short_form(const std::string& name, ordered_json map) {
  const std::string key = spec::main_key_of(name);
  if (key.empty()) return map;
  ordered_json value = map["properties"][key];
  return {{"anyOf", ordered_json::array({std::move(map), std::move(value)})}};
}

ordered_json of_one(const OptionSpec& key) {
  const bool bounded = key.min != key.max;
  ordered_json schema;
  switch (key.type) {
    case OptionType::Integer:
      schema = {{"type", "integer"}};
      if (bounded) schema.update({{"minimum", key.min}, {"maximum", key.max}});
      if (!spec::is_size(key)) return schema;
      schema.update({{"type", ordered_json::array({"integer", "string"})},
                     {"pattern", "^[0-9.]+ *[A-Za-z]*$"}});
      return schema;
    case OptionType::Factor:
      return {{"type", "number"},
              {"minimum", static_cast<double>(key.min) / 1000},
              {"maximum", static_cast<double>(key.max) / 1000}};
    case OptionType::Share:
      return {{"type", "string"}, {"pattern", "^[0-9]+%$"}};
    case OptionType::Boolean:
      return {{"anyOf", ordered_json::array(
                            {ordered_json{{"type", "boolean"}}, spellings({"true", "false"})})}};
    case OptionType::Span:
      return of_duration();
    case OptionType::Address:
    case OptionType::Listen:
      return {{"type", ordered_json::array({"string", "integer"})}};
    case OptionType::Argv:
      return {{"type", "array"}, {"items", {{"type", "string"}}}, {"minItems", 1}};
    default:
      break;
  }
  // As in `gpus: [0]` and `env: {THREADS: 4}`.
  if (key.name == "gpus" || key.type == OptionType::User || key.map_of == core::MapOf::Variables)
    return {{"type", ordered_json::array({"string", "integer"})}};
  if (key.words.empty()) return {{"type", "string"}};
  schema["enum"] = ordered_json::array();
  for (const std::string& text : key.words) schema["enum"].push_back(word(text));
  return schema;
}

ordered_json of_key(const OptionSpec& key) {
  ordered_json schema = of_one(key);
  if (key.map_of != core::MapOf::Nothing) {
    schema = {{"type", "object"}, {"additionalProperties", schema}};
  }
  if (key.map_of == core::MapOf::Codes) {
    schema["propertyNames"] = {{"pattern", "^[1-9][0-9]{0,5}$"}};
  }
  if (key.takes_json) schema = {{"type", {"string", "number", "boolean", "object", "array"}}};
  if (key.list) schema = {{"anyOf", {schema, {{"type", "array"}, {"items", schema}}}}};
  if (!key.doc.empty()) schema["description"] = key.doc;
  return schema;
}

/// What a member says that nobody set: the key's default.
void add_default(ordered_json& schema, const OptionSpec& key, const core::Option& option) {
  if (const auto* text = std::get_if<std::string>(&option); text != nullptr && !text->empty()) {
    schema["default"] = word(*text);
  } else if (const auto* span = std::get_if<core::Duration>(&option)) {
    if (span->count() >= key.min) schema["default"] = core::to_string(*span);
  } else if (const auto* number = std::get_if<std::int64_t>(&option)) {
    if (key.type == OptionType::Factor) {
      schema["default"] = static_cast<double>(*number) / 1000;
    } else if (*number >= key.min) {
      schema["default"] = *number;
    }
  }
}

template <typename T>
ordered_json object_of(T member, const char* name = nullptr);

/// Gathers the keys of one map.
class Writer {
 public:
  template <typename T>
  void key(OptionSpec spec, const T& member) {
    spec = core::typed(std::move(spec), member);
    ordered_json schema = of_key(spec);
    const bool has_default = !spec.required && !spec.list && spec.type != OptionType::Address;
    if (has_default) add_default(schema, spec, core::option_of(member));
    if (!spec.default_text.empty()) schema["default"] = spec.default_text;
    properties[spec.name] = std::move(schema);
    if (spec.required) required.push_back(spec.name);
  }
  template <typename T>
  void part(const std::string& name, const char* doc, const T& member, bool needed) {
    if (needed) required.push_back(name);
    properties[name] = with_short_form(name, object_of(member));
    properties[name]["description"] = doc;
  }
  template <typename T>
  void list(const std::string& name, const char* doc, const std::vector<T>&, bool needed) {
    if (needed) required.push_back(name);
    const char* names = std::is_same_v<T, core::PartSpec>   ? nullptr
                        : std::is_same_v<T, core::StepSpec> ? "id"
                                                            : "name";
    properties[name] = {{"type", "array"}, {"items", object_of(T{}, names)}, {"description", doc}};
  }
  void kind(const std::string& name, core::KindTable of, const std::string&, const core::Options&) {
    kind_key = name;
    table = of;
  }
  void later(const std::vector<std::string>&) {}

  ordered_json properties = ordered_json::object();
  ordered_json required = ordered_json::array();
  std::string kind_key;  // empty: it is of no kind
  core::KindTable table = core::KindTable::Probe;
};

ordered_json closed(ordered_json properties, ordered_json required) {
  return {{"type", "object"},
          {"properties", std::move(properties)},
          {"required", std::move(required)},
          {"additionalProperties", false}};
}

/// Adds the options of a kind to these properties; `request.path` is the `path` of a map `request`.
void add_options(const core::KindSpec& kind, ordered_json& properties, ordered_json& required) {
  for (const OptionSpec& option : kind.options) {
    const std::size_t dot = option.name.find('.');
    const std::string name = option.name.substr(dot + 1);  // npos + 1 is 0
    ordered_json* among = &properties;
    if (dot != std::string::npos) {
      ordered_json& part = properties[option.name.substr(0, dot)];
      if (part.is_null()) part = closed(ordered_json::object(), ordered_json::array());
      among = &part["properties"];
    }
    (*among)[name] = of_key(option);
    if (!option.default_text.empty()) (*among)[name]["default"] = option.default_text;
    if (option.required && dot == std::string::npos) required.push_back(name);
  }
}

/// The map as it is for one kind.
ordered_json variant_of(const Writer& keys, const core::KindSpec& kind) {
  ordered_json properties = keys.properties;
  ordered_json required = keys.required;
  properties[keys.kind_key] = {{"const", kind.name}, {"description", kind.doc}};
  required.push_back(keys.kind_key);
  if (keys.table == core::KindTable::Probe) {
    properties["class"]["default"] = to_string(kind.fault_class);
    properties["affects"]["default"] = to_string(kind.affects);
  }
  if (!by_member(kind.means.does)) properties.erase("on");
  ordered_json options = ordered_json::object();
  ordered_json needed = ordered_json::array();
  add_options(kind, options, needed);
  if (keys.table == core::KindTable::Action) {
    if (!needed.empty()) required.push_back("input");
    properties["input"] = closed(std::move(options), std::move(needed));
  } else {
    properties.update(options);
    for (const ordered_json& name : needed) required.push_back(name);
  }
  return closed(std::move(properties), std::move(required));
}

/// A probe that only changes one of its engine's need not say of which kind that is.
ordered_json change_of(const Writer& keys) {
  ordered_json properties = keys.properties;
  ordered_json needed = ordered_json::array();  // by none: the engine's probe has them
  for (const core::KindSpec& kind : kinds_of(keys.table)) add_options(kind, properties, needed);
  return closed(std::move(properties), keys.required);
}

template <typename T>
ordered_json object_of(T member, const char* name) {
  Writer keys;
  if (name != nullptr) {
    keys.properties[name] = {{"type", "string"}, {"pattern", "^[A-Za-z0-9._-]{1,63}$"}};
    keys.required.push_back(name);
  }
  describe(keys, member);
  if (keys.kind_key.empty()) return closed(keys.properties, keys.required);
  ordered_json variants = ordered_json::array();
  for (const core::KindSpec& kind : kinds_of(keys.table)) {
    variants.push_back(variant_of(keys, kind));
  }
  if (keys.table == core::KindTable::Probe) variants.push_back(change_of(keys));
  return {{"anyOf", std::move(variants)}};
}

template <typename T>
ordered_json list_of(const char* doc) {
  return {{"type", "array"}, {"items", object_of(T{}, "name")}, {"description", doc}};
}

ordered_json map_of(const ordered_json& values, const char* doc) {
  return {{"type", "object"}, {"additionalProperties", values}, {"description", doc}};
}

/// `tests`, which lib/spec/tests.cc reads.
ordered_json of_tests() {
  const ordered_json text = {{"type", "string"}};
  const ordered_json span = of_duration();
  ordered_json action = text;
  for (const core::KindSpec& kind : spec::step_kinds()) action["enum"].push_back(kind.name);
  const ordered_json fault = {{"type", "string"}, {"enum", spec::seen_words()}};
  ordered_json whole = fault;
  whole["enum"].push_back(spec::kBusy);
  const ordered_json seen = {{"anyOf", {std::move(whole), map_of(fault, "by probe")}}};
  const ordered_json nodes = {
      {"anyOf", {text, {{"type", "array"}, {"items", text}, {"minItems", 1}}}}};
  const ordered_json by_playbook = map_of(nodes, "by playbook: a node, or several");
  ordered_json comes = closed(
      {{"within", span}, {"action", action}, {"node", text}, {"step", text}}, {"within", "action"});
  ordered_json never = closed({{"never", action}, {"node", text}, {"step", text}}, {"never"});
  ordered_json expect = {{"type", "array"},
                         {"items", {{"anyOf", {std::move(comes), std::move(never)}}}},
                         {"minItems", 1},
                         {"description", "what is to follow"}};
  ordered_json test = closed(
      {{"name", text},
       {"service", text},
       {"sees", map_of(map_of(seen, "by node"), "how probes see the nodes from this time on")},
       {"starts", map_of(by_playbook, "playbooks that an operator starts at this time")},
       {"approves", map_of(by_playbook, "playbooks that an operator approves at this time")},
       {"schedules", map_of(by_playbook, "playbooks whose schedule falls due at this time")},
       {"logs", map_of(map_of(text, "by node"), "a line that is logged at this time")},
       {"readings",
        map_of(map_of({{"type", "object"}}, "by node"), "all its readings from this time on")},
       {"outputs", map_of({{"type", {"string", "number"}}}, "by step: what it prints")},
       {"fails", map_of(text, "by step or action: why each such action fails")},
       {"expect", std::move(expect)}},
      {"name", "expect"});
  return {{"type", "array"},
          {"items", std::move(test)},
          {"description", "what the playbooks are to do; for `fettle test`"}};
}

}  // namespace

int print_schema() {
  const ordered_json probes = {{"type", "array"}, {"items", object_of(core::ProbeSpec{}, "name")}};
  const auto map_with = [](const std::vector<OptionSpec>& keys, ordered_json required) {
    ordered_json properties = ordered_json::object();
    add_options({.options = keys}, properties, required);
    return closed(std::move(properties), std::move(required));
  };
  const ordered_json test = map_with(spec::response_test_keys(), ordered_json::array());
  ordered_json sign = test;
  sign["properties"].update({{"rank", {{"type", "integer"}}}, {"and", test}, {"unless", test}});
  ordered_json engine = map_with(spec::profile_keys(), ordered_json::array({"name", "probes"}));
  engine["properties"].update({{"name", {{"type", "string"}}},
                               {"probes", probes},
                               {"recognize", {{"type", "array"}, {"items", sign}}}});
  ordered_json schema =
      closed({{"version", {{"enum", {1, 2}}}},
              {"services", list_of<core::ServiceSpec>("what is watched and healed")},
              {"playbooks", list_of<core::PlaybookSpec>("what is done when a node is not healthy")},
              {"receivers", list_of<core::ReceiverSpec>("how operators are notified")},
              {"route", with_short_form("route", object_of(core::RouteSpec{}))},
              {"deadman", object_of(core::DeadmanSpec{})},
              {"rollouts", list_of<core::RolloutSpec>("new versions of services")},
              {"drills", list_of<core::DrillSpec>("what is broken on purpose, and when")},
              {"maintenance", list_of<core::WindowSpec>("when nobody is alerted for some nodes")},
              {"engines", {{"type", "array"}, {"items", engine}}},
              {"tests", of_tests()}},
             ordered_json::array());
  const ordered_json of_service = schema["properties"]["services"]["items"]["properties"];
  for (const char* key : spec::kCommonKeyNames) schema["properties"][key] = of_service.at(key);
  add_spellings(schema);
  schema["patternProperties"]["^x-"] = {{"description", "holds anchors; Fettle ignores it"}};
  schema["anyOf"] = {{{"required", {"version"}}}, {{"required", {"tests"}}}};
  schema["$schema"] = "http://json-schema.org/draft-07/schema#";
  schema["title"] = "A spec of Fettle";
  std::printf("%s\n", schema.dump(2).c_str());
  return 0;
}

}  // namespace fettle::cli
