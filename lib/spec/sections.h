// Sections: the parts of a spec file, one parser each. Internal to parse.cc.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "spec/engines.h"
#include "spec/parse.h"

namespace fettle::spec {

/// Where each name was first given, so that a second one can point at it.
struct Names {
  std::map<std::string, std::string> services, nodes, playbooks, receivers, engines, windows,
      rollouts, drills;  // name → file:line
};

/// A use of a name that must exist once all files are read.
struct Reference {
  std::string file;
  Place place;
  std::string path;
  std::string name;
};
/// A step that acts at the host, or on the unit, of whatever node its playbook takes.
struct HostUse {
  std::string file;
  Place place;
  std::string path;
  std::size_t playbook = 0;  // its position in the spec
  std::string node;          // the only one that the step is for; empty: any that it takes
  bool unit = false;         // it acts on the node's unit
  /// Of a rollout: whose nodes are meant.
  std::optional<std::string> service{};
};
/// Where the parts of a playbook stand.
struct PlacedPlaybook {
  std::string file;
  std::string path;
  Place place;
  Place verify;
  Value when;                      // of its trigger
  bool chose_cooperation = false;  // by its key or by its version
  struct Step {
    Place place;
    std::string path;
  };
  std::vector<Step> steps;  // as in the spec
};
struct References {
  std::vector<Reference> services;
  std::vector<Reference> receivers;
  std::vector<Reference> nodes;
  std::vector<HostUse> hosts;
  std::vector<PlacedPlaybook> playbooks;  // as in the spec
};

/// What a test says of a node.
struct Sight {
  Reference node;
  core::Outcome fault = core::Outcome::Pass;
  std::string probe;  // that sees it; empty: whichever can
};
/// The files' `tests`, and what they name.
struct Tests {
  std::vector<core::PlaybookTest> all;
  std::vector<Reference> services;
  std::vector<Reference> nodes;
  std::vector<Reference> playbooks;
  std::vector<Reference> steps;
  std::vector<Reference> acts;  // steps or actions
  std::vector<Sight> sights;
};

/// A document without `services` whose top level has keys of a service. Every service gets them.
struct CommonKeys {
  std::string file;
  Value root;  // with only those keys
};

struct Section {
  Report& report;
  core::Spec& spec;
  Names& names;
  References& references;
  Engines& engines;
  Tests* tests = nullptr;  // null: nobody asks for them
  int version = 1;         // of the document that is being read
  std::span<const CommonKeys> common_keys;
  std::vector<core::ValueSpec> run_values{};  // of the trigger and the earlier steps of a playbook
};

void parse_engine(Section& section, const Value& item, const std::string& path);
void parse_service(Section& section, const Value& item, const std::string& path);
void parse_playbook(Section& section, const Value& item, const std::string& path);
void parse_rollout(Section& section, const Value& item, const std::string& path);
void parse_drill(Section& section, const Value& item, const std::string& path);
/// Takes `action`, `input` and `compensate` of a step, which has its other keys already. False: its
/// action is not known, or comes later.
bool parse_act(Section& section, Reader& reader, core::StepSpec& step);
void parse_receiver(Section& section, const Value& item, const std::string& path);
void parse_route(Section& section, const Value& value);
/// What the keys of the route, which are read already, must be together.
void check_route(Section& section, const Value& value);
void parse_deadman(Section& section, const Value& value);
void parse_window(Section& section, const Value& item, const std::string& path);
/// Takes a `location` that is no time zone as a mistake.
void check_location(Reader& reader, const std::string& location);
void parse_test(Section& section, const Value& item, const std::string& path);
/// Looks up what the tests name, once all files are read.
void check_tests(const Tests& tests, const core::Spec& spec, const Names& names,
                 std::vector<Diagnostic>& diagnostics);
/// Reports playbooks that are wrong as a whole. The steps' actions must be declared.
void check_playbooks(const core::Spec& spec, const std::vector<PlacedPlaybook>& placed,
                     std::vector<Diagnostic>& diagnostics);
/// The service that has the node, or null.
const core::ServiceSpec* service_of(const core::Spec& spec, const std::string& node);
/// Reports each name that is used and not among `taken`.
void check_references(const std::vector<Reference>& references,
                      const std::map<std::string, std::string>& taken, const std::string& kind,
                      std::vector<Diagnostic>& diagnostics);

/// Adds the reader's `probes` to these, which are its engine's; one of the same name changes it.
void parse_probes(Section& section, Reader& reader, std::vector<core::ProbeSpec>& probes);

/// Takes `name`, checks it, and that nobody in `taken` has it.
std::string take_name(Section& section, Reader& reader, std::map<std::string, std::string>& taken);
/// Reports a list `key` that is missing or holds nothing.
void need_some(Reader& reader, const std::string& key, const std::string& expected);
/// The kind named by key `kind`, or null (and reported, unless it comes later).
const core::KindSpec* take_kind(Reader& reader, const std::vector<core::KindSpec>& kinds,
                                const std::vector<std::string>& later, const std::string& key);

}  // namespace fettle::spec
