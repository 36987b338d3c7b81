// test: the tests that stand beside playbooks in the files, played under virtual time.
#include <cstdio>
#include <map>
#include <utility>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "cli/commands/spec_files.h"
#include "core/driver/rehearsal.h"
#include "spec/parse.h"

namespace fettle::cli {
namespace {

using core::Happening;

std::int64_t in_ms(core::Duration at) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(at).count();
}

/// `chat-a is down`, `traffic.isolate of chat-a begins`.
std::string headline(const Happening& one) {
  using What = Happening::What;
  const std::string act = one.action + " of " + one.node;
  switch (one.what) {
    case What::Verdict:
      return bold(one.node) + " is " + coloured(one.value);
    case What::Blocked:
      return one.node.empty() ? "blocked" : one.node + " is blocked";
    case What::Playbook:
      return "playbook " + one.playbook + " for " + one.node + " " + one.value;
    case What::Act:
      return bold(act) + " " + (one.value.starts_with("attempt") ? "begins" : one.value);
    case What::Result:
      return act + " " + one.value;
    case What::Waits:
      return one.reason.starts_with("waits") ? act : act + " waits";
    case What::Person:
      return "somebody " + one.value + " " + one.playbook + " for " + bold(one.node) +
             (one.reason.empty() ? "" : ", in vain");
    case What::Trace:
      return "trace of " + one.playbook + " at " + one.node;
    case What::Told:
      break;
  }
  return one.value + " is notified";
}

void print_timeline(const core::Rehearsed& played) {
  constexpr double kMsPerSecond = 1000;
  std::string said;  // a run and its first act have the same reason
  for (const Happening& one : played.timeline) {
    const bool again = one.reason.empty() || one.reason == std::exchange(said, one.reason);
    const std::string text = headline(one) + (again ? "" : ": " + one.reason);
    std::printf("  %8.1f s  %s\n", static_cast<double>(in_ms(one.at)) / kMsPerSecond, text.c_str());
  }
  if (played.timeline.empty()) std::printf("  nothing happened\n");
}

void print_test(const core::PlaybookTest& test, const core::Rehearsed& played, bool timeline) {
  const bool ok = played.wrong.empty();
  std::printf("%s  %s\n", ok ? "ok    " : "FAILED", bold(test.name).c_str());
  for (const std::string& wrong : played.wrong) {
    std::printf("  %s:%d: %s\n", test.file.c_str(), test.line, wrong.c_str());
  }
  if (!ok || timeline) print_timeline(played);
}

ordered_json document_of(const core::PlaybookTest& test, const core::Rehearsed& played) {
  ordered_json timeline = ordered_json::array();
  for (const Happening& one : played.timeline) {
    ordered_json line{{"at_ms", in_ms(one.at)}, {"what", to_string(one.what)}};
    const auto add = [&line](const char* key, const std::string& text) {
      if (!text.empty()) line[key] = text;
    };
    add("node", one.node);
    add("playbook", one.playbook);
    add("step", one.step);
    add("action", one.action);
    add("value", one.value);
    add("reason", one.reason);
    timeline.push_back(std::move(line));
  }
  ordered_json observing = ordered_json::array();
  for (const auto& [name, mode] : played.observing) observing.push_back(name);
  return {{"name", test.name},
          {"file", test.file},
          {"line", test.line},
          {"ok", played.wrong.empty()},
          {"wrong", played.wrong},
          {"observing", std::move(observing)},
          {"timeline", std::move(timeline)}};
}

/// A file for `fettle up --file` has no service, so it gets one like that of `fettle up --
/// COMMAND`.
spec::Parsed with_service(std::vector<core::SourceFile> files) {
  add_receiver_of_up(files);
  spec::Parsed alone = spec::parse_tests(files);
  const auto lacks_service = [](const spec::Diagnostic& one) {
    return one.kind == spec::Diagnostic::Kind::NoServiceToTest;
  };
  if (std::ranges::none_of(alone.diagnostics, lacks_service)) return alone;
  files.push_back({"the service of fettle up", R"(version: 2
services:
  - name: inference
    engine: vllm
    traffic: {kind: gateway, listen: 8080}
    nodes: [{name: engine, address: "127.0.0.1:8000", host: up, unit: engine.service}])"});
  return spec::parse_tests(files);
}

}  // namespace

int test(const Common& common, const TestOptions& options) {
  const auto files = read_spec_files(options.files);
  if (!files) return say(files.error());
  const spec::Parsed parsed = with_service(*files);
  if (!parsed.spec) return tell_diagnostics(common.format, parsed.diagnostics);
  if (parsed.tests.empty()) {
    return say({Code::Invalid, "there is no test in " + joined(options.files) +
                                   ". Add `tests:` to a file (docs/guide/playbooks.md says how)"});
  }
  const bool people = common.format == Format::Table;
  std::size_t failed = 0;
  std::map<std::string, core::Mode> observing;
  ordered_json tests = ordered_json::array();
  for (const core::PlaybookTest& test : parsed.tests) {
    const core::Rehearsed played = core::rehearse(*parsed.spec, test);
    if (!played.wrong.empty()) ++failed;
    observing.insert(played.observing.begin(), played.observing.end());
    if (people) print_test(test, played, options.timeline);
    if (!people) tests.push_back(document_of(test, played));
  }
  if (people) {
    for (const auto& [name, mode] : observing) {
      std::printf("note: %s is in observe mode. It acts like this once it says `mode: %s`\n",
                  name.c_str(), std::string(to_string(mode)).c_str());
    }
    std::printf("%zu of %zu tests passed\n", parsed.tests.size() - failed, parsed.tests.size());
  } else {
    print_document(common.format, {{"ok", failed == 0}, {"tests", std::move(tests)}});
  }
  return failed == 0 ? 0 : 1;
}

}  // namespace fettle::cli
