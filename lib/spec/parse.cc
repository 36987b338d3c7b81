#include "spec/parse.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "core/model/declared.h"
#include "core/model/spec/versioned_keys.h"
#include "core/state/state.h"
#include "spec/causes.h"
#include "spec/common_keys.h"
#include "spec/event_triggers.h"
#include "spec/playbook_warnings.h"
#include "spec/sections.h"
#include "spec/text.h"
#include "spec/up_service.h"

namespace fettle::spec {
namespace {

/// One of the documents of a file that is YAML.
struct Document {
  std::string file;
  Value root;
  std::optional<int> version;  // its own, or else the first in its file
};

/// 0: it names one that does not exist.
std::optional<int> version_in(const Value& root) {
  const auto entry = std::ranges::find(root.map, "version", &Value::Entry::key);
  if (entry == root.map.end()) return std::nullopt;
  for (int version = 1; version <= core::kNewestSpecVersion; ++version) {
    if (entry->value.text == std::to_string(version)) return version;
  }
  return 0;
}

std::vector<Document> read_all(const std::vector<core::SourceFile>& files,
                               std::vector<Diagnostic>& diagnostics) {
  std::vector<Document> documents;
  std::size_t bytes = 0;
  AliasBudget budget;
  for (const core::SourceFile& file : files) {
    if (diagnostics.size() >= kDiagnosticsMax) break;
    bytes += file.text.size();
    if (bytes > kAllFilesBytesMax) {
      diagnostics.push_back(
          {file.name, 1, 1, "", "all files together are larger than 8 MiB", "", ""});
      break;
    }
    std::vector<Value> roots = read_documents(file.name, file.text, diagnostics, budget);
    std::optional<int> first;
    for (const Value& root : roots) first = first ? first : version_in(root);
    for (Value& root : roots) {
      const std::optional<int> own = version_in(root);
      documents.push_back({file.name, std::move(root), own ? own : first});
    }
  }
  return documents;
}

void parse_engines(Section section, const Value& root) {
  if (root.kind != Value::Kind::Map) return;  // parse_file() says so
  Reader reader(section.report, root, "");
  reader.take_rest();
  reader.each("engines", [&](const Value& item, const std::string& path) {
    parse_engine(section, item, path);
  });
}

void parse_file(Section section, const Document& document) {
  Reader reader(section.report, document.root, "");
  reader.take_extensions();
  const bool needs_version = !reader.has("tests") && !document.version;
  section.version = document.version.value_or(1);
  reader.take("tests");
  if (section.tests != nullptr) {
    reader.each("tests", [&](const Value& item, const std::string& path) {
      parse_test(section, item, path);
    });
  }
  if (const Value* version =
          needs_version ? reader.need("version", "version: 2") : reader.take("version");
      version != nullptr && section.version == 0) {
    reader.wrong(*version, "version", version->describe() + " is not a version of this language",
                 "1 or 2");
  }
  reader.take("engines");  // read before
  reader.each("services", [&](const Value& item, const std::string& path) {
    parse_service(section, with_common_keys(section, item), path);
  });
  reader.each("playbooks", [&](const Value& item, const std::string& path) {
    parse_playbook(section, item, path);
  });
  reader.each("receivers", [&](const Value& item, const std::string& path) {
    parse_receiver(section, item, path);
  });
  if (const Value* route = reader.take("route"); route != nullptr) {
    if (!section.spec.route.receiver.empty()) {
      section.report.add(route->place, "route", "a second route; there is one for all files");
    }
    parse_route(section, *route);
    check_route(section, *route);
  }
  if (const Value* deadman = reader.take("deadman"); deadman != nullptr) {
    parse_deadman(section, *deadman);
  }
  reader.each("maintenance", [&](const Value& item, const std::string& path) {
    parse_window(section, item, path);
  });
  reader.each("rollouts", [&](const Value& item, const std::string& path) {
    parse_rollout(section, item, path);
  });
  reader.each("drills", [&](const Value& item, const std::string& path) {
    parse_drill(section, item, path);
  });
}

/// The first node of the wanted services that lacks this, or null. None is wanted: any will do.
const core::NodeSpec* without(std::string core::NodeSpec::* what, const core::Spec& spec,
                              const std::vector<std::string>& wanted) {
  for (const core::ServiceSpec& service : spec.services) {
    if (!wanted.empty() && std::ranges::find(wanted, service.name) == wanted.end()) continue;
    const auto node = std::ranges::find(service.nodes, "", what);
    if (node != service.nodes.end()) return &*node;
  }
  return nullptr;
}

void check_hosts(const References& references, const core::Spec& spec,
                 std::vector<Diagnostic>& diagnostics) {
  for (const HostUse& use : references.hosts) {
    const auto what = use.unit ? &core::NodeSpec::unit : &core::NodeSpec::host;
    const auto services = [&] {
      return use.service ? std::vector{*use.service}
                         : spec.playbooks.at(use.playbook).trigger.services;
    };
    const core::NodeSpec* node =
        use.node.empty() ? without(what, spec, services()) : core::find_node(spec, use.node);
    if (node == nullptr || !(node->*what).empty()) continue;
    if (diagnostics.size() >= kDiagnosticsMax) return;
    diagnostics.push_back({use.file, use.place.line, use.place.column, use.path,
                           use.unit ? "there is nothing to act on: '" + node->name + "' has no unit"
                                    : "no member to act: '" + node->name + "' has no host",
                           use.unit
                               ? "`unit` or `container` at each node, or in the `input` of a step"
                               : "`on: MEMBER` here, or `host: MEMBER` at each node",
                           ""});
  }
}

}  // namespace

void check_references(const std::vector<Reference>& references,
                      const std::map<std::string, std::string>& taken, const std::string& kind,
                      std::vector<Diagnostic>& diagnostics) {
  std::vector<std::string> names;
  for (const auto& [name, place] : taken) names.push_back(name);
  for (const Reference& use : references) {
    if (taken.contains(use.name)) continue;
    add_unknown(
        diagnostics,
        {use.file, use.place.line, use.place.column, use.path,
         "there is no " + kind + " named '" + shown(use.name) + "'" + cause_in(use.name), "", "",
         kind == "service" ? Diagnostic::Kind::UnknownService : Diagnostic::Kind::Other},
        use.name, names);
  }
}

std::string take_name(Section& section, Reader& reader, std::map<std::string, std::string>& taken) {
  std::string name = reader.need_text("name", "a name");
  const Value* value = reader.take("name");
  if (name.empty() || value == nullptr) return name;
  if (!is_name(name)) {
    reader.wrong(*value, "name", "'" + shown(name) + "' is not a valid name",
                 "letters, digits, '.', '_' and '-', at most 63");
  }
  const auto [first, fresh] =
      taken.emplace(name, section.report.file + ":" + std::to_string(value->place.line));
  if (!fresh)
    reader.wrong(*value, "name", "'" + shown(name) + "' is taken; first in " + first->second);
  return name;
}

void need_some(Reader& reader, const std::string& key, const std::string& expected) {
  const Value* found = reader.need(key, expected);
  if (found == nullptr) return;
  const bool nothing = found->kind == Value::Kind::Null;
  if (nothing || (found->kind == Value::Kind::List && found->list.empty())) {
    reader.wrong(*found, key, "the list is empty", expected);
  }
}

const core::KindSpec* take_kind(Reader& reader, const std::vector<core::KindSpec>& kinds,
                                const std::vector<std::string>& later, const std::string& key) {
  const Value* value = reader.need(key, "a kind");
  if (value == nullptr) return nullptr;
  std::vector<std::string> words;
  for (const core::KindSpec& kind : kinds) words.push_back(kind.name);
  if (const auto name = match_word(value->text, words)) {
    return &*std::ranges::find(kinds, *name, &core::KindSpec::name);
  }
  if (match_word(value->text, later)) {
    reader.report().later(value->place, reader.path_of(key) + ": " + value->text);
    return nullptr;
  }
  const std::string list = joined(words);
  words.insert(words.end(), later.begin(), later.end());
  reader.wrong(*value, key, value->describe() + " is not known here", "one of " + list,
               nearest(value->text, words));
  return nullptr;
}

namespace {

Parsed parse_all(std::vector<core::SourceFile> files, Strictness strictness, Tests* tests) {
  for (core::SourceFile& file : files) file.text = as_utf8(std::move(file.text));
  Parsed parsed;
  core::Spec spec;
  Names names;
  References references;
  Engines engines = builtin_engines();
  std::vector<CommonKeys> common_keys;
  const auto section = [&](Report& report) {
    return Section{report, spec, names, references, engines, tests, 1, common_keys};
  };
  std::vector<Document> documents = read_all(files, parsed.diagnostics);
  for (Document& document : documents) {  // services of any file may be of any engine
    Report report{document.file, strictness, parsed.diagnostics, &parsed.warnings};
    if (&document != documents.data()) merge_up_service(documents.front().root, document.root);
    parse_engines(section(report), document.root);
    CommonKeys common = take_common_keys(section(report), document.root);
    if (!common.root.map.empty()) common_keys.push_back(std::move(common));
  }
  for (Document& document : documents) {
    if (parsed.diagnostics.size() >= kDiagnosticsMax) break;
    Report report{document.file, strictness, parsed.diagnostics, &parsed.warnings};
    parse_file(section(report), document);
  }
  if (spec.services.empty()) {  // `fettle validate` may get such a file alone
    Report report{"", strictness, parsed.diagnostics, &parsed.warnings};
    std::vector<core::ProbeSpec> usual = engines.at("vllm").probes;
    parse_common_probes(section(report), usual);
  }
  check_references(references.services, names.services, "service", parsed.diagnostics);
  check_references(references.receivers, names.receivers, "receiver", parsed.diagnostics);
  check_references(references.nodes, names.nodes, "node", parsed.diagnostics);
  check_hosts(references, spec, parsed.diagnostics);
  if (tests != nullptr) check_tests(*tests, spec, names, parsed.diagnostics);
  if (parsed.diagnostics.empty()) {
    core::declare(spec, action_kinds());
    check_playbooks(spec, references.playbooks, parsed.diagnostics);
    check_readings(spec, references.playbooks, parsed.diagnostics, parsed.warnings);
    if (parsed.diagnostics.empty()) warn_of_playbooks(spec, references.playbooks, parsed.warnings);
  }
  std::vector<std::string> file_names;
  for (const core::SourceFile& file : files) file_names.push_back(file.name);
  sort_by_place(file_names, parsed.diagnostics);
  sort_by_place(file_names, parsed.warnings);
  if (parsed.diagnostics.empty()) {
    spec.sources = std::move(files);
    parsed.spec = std::move(spec);
  }
  return parsed;
}

}  // namespace

Parsed parse(const std::vector<core::SourceFile>& files, Strictness strictness) {
  return parse_all(files, strictness, nullptr);
}

Parsed parse_tests(const std::vector<core::SourceFile>& files) {
  Tests tests;
  Parsed parsed = parse_all(files, Strictness::Apply, &tests);
  parsed.tests = std::move(tests.all);
  return parsed;
}

namespace {

Engines read_engines(Engines engines, const std::vector<core::SourceFile>& files,
                     std::vector<Diagnostic>& wrong) {
  core::Spec spec;
  Names names;
  References references;
  for (const Document& document : read_all(files, wrong)) {
    Report report{document.file, Strictness::Apply, wrong};
    parse_engines({report, spec, names, references, engines}, document.root);
  }
  return engines;
}

}  // namespace

const Engines& builtin_engines() {
  static const Engines known = [] {
    std::vector<Diagnostic> wrong;
    Engines engines = read_engines({}, engine_files(), wrong);
    FETTLE_ASSERT_MSG(wrong.empty(), "etc/engines is not valid");
    return engines;
  }();
  return known;
}

Engines engines_with(const core::SourceFile& file) {
  std::vector<Diagnostic> ignored;
  return read_engines(builtin_engines(), {{file.name, as_utf8(file.text)}}, ignored);
}

std::vector<std::string> names_of(const Engines& engines) {
  std::vector<std::string> names;
  for (const auto& [name, engine] : engines) names.push_back(name);
  return names;
}

}  // namespace fettle::spec
