// Probes: what a service or the profile of an engine watches.
#include <algorithm>
#include <map>
#include <set>

#include "core/detect/signals.h"
#include "core/model/declared.h"
#include "core/model/host_probes.h"
#include "core/model/look_rules.h"
#include "spec/keys.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

const std::vector<std::string> kLaterProbes{"dns", "icmp", "nccl", "slow", "saturation"};

/// A model is slower than a health path, and each request costs it more.
void pace_as_canary(core::ProbeSpec& probe) {
  probe.interval = std::chrono::seconds(30);
  probe.timeout = std::chrono::minutes(1);
  probe.fall = 2;
  probe.rise = 1;
}

/// What the probe is by its kind alone; what was said of another kind does not hold for it.
void become(core::ProbeSpec& probe, const core::KindSpec& kind) {
  probe.kind = kind.name;
  probe.from = kind.from;
  probe.fault_class = kind.fault_class;
  probe.affects = kind.affects;
  probe.options.clear();
  probe.pass.clear();
  probe.warn.clear();
  if (kind.name == "exec") probe.interval = probe.timeout = std::chrono::seconds(10);
  for (const core::ProbeSpec& standard : core::default_host_probes()) {
    if (standard.kind != kind.name) continue;
    probe.interval = standard.interval;
    probe.fall = standard.fall;
    probe.rise = standard.rise;
  }
  if (core::is_canary(probe.question())) pace_as_canary(probe);
}

/// An `http` probe that posts gives the node work, so it is a canary.
void take_own_request(Reader& reader, core::ProbeSpec& probe) {
  core::Options& options = probe.options;
  const auto refuse = [&](const char* key, const char* message, const char* expected) {
    const Value* given = reader.take(key);
    reader.wrong(given == nullptr ? reader.value() : *given, key, message, expected);
  };
  const bool has_body = options.contains("body") || options.contains("file");
  if (has_body) options.try_emplace("method", std::string("POST"));
  const std::string method = core::text_option(options, "method");
  const bool posts = !method.empty() && method != "GET";
  if (has_body && !posts) refuse("method", "a GET has no body", "POST or PUT");
  if (options.contains("file") && options.contains("content_type") && options.contains("body"))
    refuse("content_type", "`file` would be the whole body", "no `content_type`, or no `body`");
  if (posts == core::is_canary(probe.question())) return;
  if (posts && !reader.has("path")) refuse("path", "'path' is missing", "where the canary posts");
  probe.from = posts ? core::kCanary.from : core::From::Each;
  probe.fault_class = posts ? core::kCanary.fault_class : core::FaultClass::Service;
  if (posts) pace_as_canary(probe);
}

void check_queue(Reader& reader, const core::ProbeSpec& probe) {
  const std::string name = core::text_option(probe.options, "queue");
  const auto reads_it = [&](const char* key) {
    return core::texts_option(probe.options, key).contains(name);
  };
  if (name.empty() || reads_it("json") || reads_it("metrics")) return;
  const Value* given = reader.take("queue");
  reader.wrong(given == nullptr ? reader.value() : *given, "queue",
               "there is no reading named '" + shown(name) + "'",
               "a name from `json` or `metrics`, as in `json: {jobs: /queue_size}, queue: jobs`");
}

/// What a probe is told to read has a name of its own.
void check_readings(Reader& reader, const core::KindSpec& kind) {
  std::set<std::string> taken{core::kTotal};
  for (const core::ValueSpec& reading : kind.readings) taken.insert(reading.name);
  for (const core::OptionSpec& option : kind.options) {
    const Value* given =
        option.map_of == core::MapOf::Readings ? reader.take(option.name) : nullptr;
    if (given == nullptr) continue;
    for (const Value::Entry& entry : given->map) {
      if (taken.insert(entry.key).second) continue;
      reader.report().add(entry.place, reader.path_of(option.name),
                          "'" + shown(entry.key) + "' is the name of another reading",
                          "a name of its own");
    }
  }
}

/// A canary, an engine's counters and users' requests are judged beside each other
/// (core/detect/signals.h): their kinds keep their class, and no other kind may take it.
void check_class(Reader& reader, const core::Question& own, const core::ProbeSpec& probe) {
  const auto judged_beside = [](const core::Question& question) {
    return core::is_canary(question) || core::is_progress(question) || question == core::kUsers;
  };
  if (probe.question() == own) return;
  if (!judged_beside(probe.question()) && !judged_beside(own)) return;
  const Value* given = reader.take("class");
  reader.report().add(given->place, reader.path_of("class"),
                      "a probe of kind " + probe.kind + " cannot speak for the class " +
                          std::string(to_string(probe.fault_class)),
                      "leave `class` out");
}

/// Sets what the keys say; the others leave the probe as it is.
void change_probe(Section& section, Reader& reader, const core::KindSpec& kind,
                  core::ProbeSpec& probe) {
  core::Options options =
      take_options(section, reader, kind,
                   {{"node.name"}, {"node.address"}, {"node.port", core::ValueType::Number}});
  for (const auto& [name, value] : probe.options) {
    if (!reader.has(name)) options[name] = value;
  }
  // A `longest_prefill` in the spec wins over the steps of the profile.
  if (reader.has("longest_prefill") && !reader.has("by_steps")) options.erase("by_steps");
  probe.options = std::move(options);
  check_readings(reader, kind);
  if (kind.name == "http") take_own_request(reader, probe);
  check_queue(reader, probe);
  const bool is_canary = core::is_canary(probe.question());
  const core::Question own =
      is_canary ? core::kCanary : core::Question{kind.fault_class, kind.from};
  take_keys(section, reader, probe, core::readings_of(kind, probe.options));
  if (probe.kind == "http" && reader.has("expect_status")) {
    reader.wrong(*reader.take("expect_status"), "expect_status", "this key was removed",
                 "`pass`, such as `pass: status == 200`; without it, 200 to 299 pass");
  }
  if (reader.has("class")) check_class(reader, own, probe);
}

/// Adds a probe to those of the profile (the first `of_profile`), or changes the one of its name.
void parse_probe(Section& section, std::vector<core::ProbeSpec>& probes, std::ptrdiff_t of_profile,
                 std::map<std::string, std::string>& taken, const Value& item,
                 const std::string& path) {
  Reader reader(section.report, item, path);
  const std::string name = take_name(section, reader, taken);
  const auto own = probes.begin() + of_profile;
  const auto known = std::ranges::find(probes.begin(), own, name, &core::ProbeSpec::name);
  const bool changes = known != own;
  const core::KindSpec* kind = nullptr;
  if (changes && reader.take("kind") == nullptr) {
    kind = &*std::ranges::find(probe_kinds(), known->kind, &core::KindSpec::name);
  } else {
    kind = take_kind(reader, probe_kinds(), kLaterProbes, "kind");
  }
  if (kind == nullptr) return reader.take_rest();
  core::ProbeSpec probe = changes ? *known : core::ProbeSpec{.name = name};
  if (probe.kind != kind->name) become(probe, *kind);
  change_probe(section, reader, *kind, probe);
  if (changes) {
    *known = std::move(probe);
  } else {
    probes.push_back(std::move(probe));
  }
}

}  // namespace

void parse_probes(Section& section, Reader& reader, std::vector<core::ProbeSpec>& probes) {
  const std::ptrdiff_t of_profile = std::ssize(probes);
  std::map<std::string, std::string> taken;
  reader.each("probes", [&](const Value& probe, const std::string& path) {
    parse_probe(section, probes, of_profile, taken, probe, path);
  });
}

}  // namespace fettle::spec
