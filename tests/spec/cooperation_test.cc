// Playbooks beside the built-in restart, their triggers, and what `validate` says of them: from the
// text of a file to the acts of the engine.
#include <gtest/gtest.h>

#include <algorithm>

#include "core/driver/rehearsal.h"
#include "core/model/line_pattern.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec::cooperation_test {
namespace {

using What = core::Happening::What;

constexpr const char* kCrash = "sees: {0s: {a: refused}}";
constexpr const char* kTell = "{id: tell, action: notify.send, input: {receiver: oncall}}";
constexpr const char* kScript = "{id: own, action: exec.run, input: {command: [/bin/own]}}";
constexpr const char* kRestart = "{id: anew, action: unit.restart}";

struct Cooperation : ::testing::Test {
  [[nodiscard]] Parsed parsed(const std::string& trigger, const std::string& steps,
                              const std::string& given = kCrash) const {
    // The expectation never holds, so that the timeline has the trace.
    return parse_tests(
        {{"f.yaml", "version: " + std::to_string(version) + R"(
receivers: [{name: oncall, kind: webhook, url: "http://hook"}]
route: {receiver: oncall}
services:
  - name: chat
    traffic: {kind: gateway, listen: 8080}
    nodes: [{name: a, address: "10.0.0.1:80", host: h, unit: a.service})" +
                        peer + "]\nplaybooks: [{name: mine, " + keys + ", trigger: " + trigger +
                        ", steps: [" + steps + "]}]\ntests: [{name: t, " + given +
                        ", expect: [{within: 20m, action: gpu.reset}]}]"}});
  }

  /// The IDs of the steps that began. The built-in restart's is `restart`.
  std::string acts(const std::string& trigger, const std::string& steps,
                   const std::string& given = kCrash) {
    const Parsed file = parsed(trigger, steps, given);
    if (!file.spec) return told(file.diagnostics);
    timeline = core::rehearse(*file.spec, file.tests.at(0)).timeline;
    std::string ids;
    for (const core::Happening& one : timeline) {
      if (one.what == What::Act) ids += one.step + "@" + one.node + " ";
    }
    return ids;
  }

  [[nodiscard]] std::string reasons(What what) const {
    std::string all;
    for (const core::Happening& one : timeline) {
      if (one.what == what) all += one.value + " " + one.reason + "\n";
    }
    return all;
  }

  int version = 2;
  std::string peer;
  std::string keys = "mode: enforce, limits: {max_attempts: 2}";
  std::vector<core::Happening> timeline;
};

bool has(const std::string& text, const std::string& pattern) {
  return core::line_matches(pattern, text);
}
bool lacks(const std::string& text, const std::string& pattern) {
  return !has(text, pattern) && !text.starts_with("f.yaml");
}

TEST_F(Cooperation, AProtectiveStopHasNoDrainAndNeedsAnEvent) {
  keys += ", protective: true";
  const std::string hot = "{when: gpu.temperature > 90}";
  EXPECT_EQ(acts(hot, kRestart, "readings: {0s: {a: {gpu.temperature: 95}}}"), "anew@a ");
  EXPECT_PRED2(has, acts("down", kRestart), "protective*needs a trigger such as");
  EXPECT_PRED2(has, acts(hot, kScript), "protective*stops or restarts its own node");
}

TEST_F(Cooperation, AnIntendedStopNeedsAStop) {
  keys += ", intended_stop: true";
  EXPECT_PRED2(has, acts("{schedule: daily 22:00}", kRestart), "intended_stop*`unit.stop`");
}

TEST_F(Cooperation, ANotificationDisplacesTheRestartOnlyInVersion1) {
  keys = "mode: enforce";
  EXPECT_PRED2(has, acts("down", kTell), "tell@a*restart@a");
  version = 1;
  EXPECT_PRED2(lacks, acts("down", kTell), "restart");
  EXPECT_PRED2(has, told(parsed("down", kTell).warnings), "turns the built-in restart off");
}

TEST_F(Cooperation, TheRestartFollowsARepairThatFailedButNoneThatAwaitsApproval) {
  EXPECT_PRED2(has, acts("down", kScript, std::string(kCrash) + ", fails: {own: no}"),
               "own@a evidence@a restart@a");
  EXPECT_PRED2(has, acts("down", kScript), "own@a*restart@a");
  keys = "mode: approve, limits: {max_attempts: 2}";
  EXPECT_EQ(acts("down", kScript), "");
}

TEST_F(Cooperation, CollectingDelaysTheRestartByAtMost30Seconds) {
  acts("down",
       "{id: rest, action: wait.time, input: {for: 10m}}, {id: keep, action: evidence.collect}");
  const auto restart = std::ranges::find(timeline, "unit.restart", &core::Happening::action);
  ASSERT_NE(restart, timeline.end());
  EXPECT_EQ(restart->at / std::chrono::seconds(10), 3);
}

TEST_F(Cooperation, AStopHoldsAndIsTold) {
  EXPECT_EQ(acts("down", "{id: stop, action: unit.stop}"), "stop@a ");
  EXPECT_PRED2(has, reasons(What::Told), "oncall");
}

TEST_F(Cooperation, AScheduleTakesTheNodesInTurnAndAlertsNobody) {
  peer = ", {name: b, address: '10.0.0.2:80', host: h, unit: b.service}";
  EXPECT_PRED2(has, acts("{schedule: daily 04:00}", kRestart, "schedules: {10s: {mine: [a, b]}}"),
               "drain:*anew@a*drain:*anew@b");
  EXPECT_PRED2(has, reasons(What::Playbook), "begins*succeeded*begins*succeeded");
  EXPECT_EQ(reasons(What::Told), "");
}

TEST_F(Cooperation, AScheduleSkipsTheLastActiveNodeOfSeveral) {
  peer = ", {name: b, address: '10.0.0.2:80', host: h, unit: b.service, role: standby}";
  EXPECT_EQ(acts("{schedule: daily 04:00}", kRestart, "schedules: {10s: {mine: a}}"), "");
  EXPECT_PRED2(has, reasons(What::Trace), "was skipped: a is the last node");
}

TEST_F(Cooperation, AStepUsesAnEarlierOutput) {
  const std::string steps =
      std::string(kScript) + ", {id: anew, action: unit.restart, if: steps.own.output == 'bad'}";
  EXPECT_PRED2(has, acts("{log: x}", steps, "logs: {1s: {a: X}}, outputs: {own: bad}"), "anew@a");
  EXPECT_PRED2(lacks, acts("{log: x}", steps, "logs: {1s: {a: X}}, outputs: {own: good}"),
               "anew@a|drain:out");
}

TEST_F(Cooperation, ALogLineNeedsALimitAndChoosesNoArgument) {
  EXPECT_EQ(acts("{log: x}", kScript, "logs: {1m: {a: x}, 2m: {a: x}, 3m: {a: x}}"),
            "own@a own@a ");
  EXPECT_PRED2(has, reasons(What::Trace), "`max_attempts` of 2");
  EXPECT_PRED2(
      has, acts("{log: x}", "{id: s, action: exec.run, input: {command: [/bin/s, '${log.line}']}}"),
      "cannot stand here");
  keys = "mode: enforce";
  EXPECT_PRED2(has, acts("{log: x}", kTell), "nothing limits");
}

TEST_F(Cooperation, TheReasonOfAConditionChoosesNoArgument) {
  EXPECT_PRED2(has,
               acts("{when: process.cpu > 1}",
                    "{id: s, action: exec.run, input: {command: [/bin/s, '${node.reason}']}}"),
               "cannot stand here");
}

TEST_F(Cooperation, TheTraceHasTheValuesOfAFalseCondition) {
  acts("down, conditions: [service.total > 1]", kScript);
  EXPECT_PRED2(has, reasons(What::Trace), "does not hold: service.total is 1");
}

TEST_F(Cooperation, AConditionThatCannotHoldIsOnlyAWarning) {
  for (const std::string condition : {"node.verdict == 'Down'", "node.name == 'z'",
                                      "node.reason == 'timeout'", "node.verdict == 'healthy'"}) {
    const Parsed file = parsed("down, conditions: [" + condition + "]", kTell);
    EXPECT_TRUE(file.spec);
    EXPECT_PRED2(has, told(file.warnings), "is never|cannot hold");
  }
  EXPECT_PRED2(has, acts("{when: process.memroy > 1}", kTell), "process.memory");
}

TEST_F(Cooperation, AnyConditionThatNoValuesMakeTrueIsAWarning) {
  const auto warnings = [&](const std::string& trigger) {
    const Parsed file = parsed(trigger, kTell);
    EXPECT_TRUE(file.spec) << told(file.diagnostics);
    return told(file.warnings);
  };
  for (const std::string when :
       {"process.result == 'failed'", "process.result in ['pass', 'error']",
        "process.result.contains('fail')", "process.gpu == 'Busy'", "process.activity == 'hung'",
        "gpu.busy_percent > 100", "system.free_share > 1", "process.memory < 0",
        "gpu.temperature > 90 && gpu.temperature < 80", "requests.running == 0.5",
        "process.age > 2h && process.age < 1h", "process.gpu_hot && !process.gpu_hot",
        "!has(gpu.memory) && gpu.memory > 1GiB", "process.gpu == 'busy' && process.gpu == 'idle'"})
    EXPECT_PRED2(has, warnings("{when: \"" + when + "\"}"), "never") << when;
  for (const std::string all : {"node.role == 'active', node.role == 'standby'", "service.down < 0",
                                "service.down > 0, service.down < 1"})
    EXPECT_PRED2(has, warnings("down, conditions: [" + all + "]"), "never") << all;
  for (const std::string when :
       {"process.result != 'pass'", "process.result == 'exited'", "process.activity == 'spinning'",
        "gpu.busy_percent >= 100", "gpu.temperature > 90 || gpu.temperature < 10",
        "process.cpu > 1 && process.cpu < 2", "process.age > 1h && process.age < 2h",
        "process.gpu_hot && !process.gpu_shared", "!has(gpu.memory)", "process.memory > gpu.memory",
        "process.idle_unknown.contains('a') && process.idle_unknown.contains('b')",
        "process.idle_unknown != 'a' && process.idle_unknown != ''"})
    EXPECT_EQ(warnings("{when: \"" + when + "\"}"), "") << when;
}

TEST_F(Cooperation, ALikelySlipIsAWarning) {
  for (const auto& [trigger, warning] :
       core::Texts{{"when: process.memory > 8000", "such as 8000MiB"},
                   {"when: 30 < gpu.memory", "30GiB"},
                   {"when: system.free_share > 90", "0 to 1:"},
                   {"when: gpu.memory_percent > 0.9", "0 to 100"},
                   {"when: gpu.memory_percent > 20GiB", "not in bytes"},
                   {"when: gpu.temperature > 185", "Celsius"},
                   {"when: process.cpu > 90", "cores"},
                   {"log: '0/[0-9]* layers'", "no regular"},
                   {"log: /cuda error/i", "no regular"},
                   {"log: '[Ee]rror'", "no regular"},
                   {"log: 'a.*?b'", "no regular"},
                   {"log: a | b", "spaces"},
                   {"schedule: every 6h, location: Europe/Berlin", "ignores"}}) {
    const Parsed file = parsed("{" + trigger + "}", kRestart);
    EXPECT_TRUE(file.spec) << told(file.diagnostics);
    EXPECT_PRED2(has, told(file.warnings), warning);
  }
  const std::string step =
      "{id: a, action: notify.send, input: {receiver: oncall, text: '{{ log.line }}'}}";
  EXPECT_PRED2(has, told(parsed("{log: x}", step).warnings), "${log.line}");
  for (const std::string trigger :
       {"when: process.memory > 8MiB", "when: gpu.memory > 8000000000",
        "when: gpu.others_memory > 0", "when: system.free_share >= 1",
        "log: '[ERROR] a|[gpu-worker]'", "log: /v1/chat/", "log: 'GET /a?b=1'"})
    EXPECT_EQ(told(parsed("{" + trigger + "}", kRestart).warnings), "");
}

TEST_F(Cooperation, AnUnknownUnitIsRefusedWithTheRightSpelling) {
  for (const auto& [number, advice] : core::Texts{{"30G", "30GiB or 30GB"},
                                                  {"30 gb", "30GiB"},
                                                  {"85C", "Celsius"},
                                                  {"85°C", "Celsius"},
                                                  {"90%", "90 alone"}})
    EXPECT_PRED2(has, acts("{when: gpu.memory > " + number + "}", kTell), advice);
}

TEST_F(Cooperation, StepsBeyondTheLimitAreNotRead) {
  std::string steps;
  for (int i = 0; i <= 100; ++i)
    steps += "{action: unit.restart, id: s" + std::to_string(i) + "}, ";
  const Parsed file = parsed("down", steps + "{wrong: step}");
  ASSERT_EQ(file.diagnostics.size(), 1U);
  EXPECT_PRED2(has, told(file.diagnostics), "more than 100 steps");
}

}  // namespace
}  // namespace fettle::spec::cooperation_test
