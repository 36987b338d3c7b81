// What `status`, `why`, `incidents` and `doctor` print for the API's documents.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <regex>
#include <string>
#include <utility>

#include "api/views/doctor.h"
#include "api/views/explanations.h"
#include "api/views/incident_story.h"
#include "api/views/views.h"
#include "cli/client/output.h"
#include "cli/client/tables.h"
#include "cli/client/timeline.h"
#include "cli/commands/selinux.h"
#include "core/model/container_name.h"
#include "core/repair/next/next_act.h"
#include "tests/actions/programs.h"
#include "tests/api/example_state.h"

namespace fettle::cli::text_test {
namespace {

/// Also checks that the text has none of the code's private words.
std::string printed(void (*print)(const ordered_json&), const ordered_json& document) {
  testing::internal::CaptureStdout();
  print(document);
  std::string text = testing::internal::GetCapturedStdout();
  const std::regex banned(R"(\b(directors?|told|looks?|heard|well|people|person)\b)");
  EXPECT_FALSE(std::regex_search(text, banned)) << text;
  return text;
}

void print_verbose_status(const ordered_json& status) { print_status(status, true); }
void print_verbose_why(const ordered_json& why) { print_why(why, true); }

/// One host, on which chat-a is down and runs in a container.
core::State single_host() {
  core::State state = api::example_state();
  state.members["gpu1"] = {};
  core::NodeSpec& node = state.spec.services[0].nodes[0];
  node.host = "gpu1";
  node.unit = core::unit_of_container("llm2");
  return state;
}

api::Snapshot snapshot_of(core::State state) {
  api::Snapshot snapshot = api::example_snapshot();
  snapshot.state = std::make_shared<core::State>(std::move(state));
  return snapshot;
}

ordered_json a_restart() {
  return {{"what", "wait"}, {"at", nullptr}, {"text", "It is restarted."}, {"key", "hang_after"}};
}

core::TimelineEntry entry_at(std::int64_t second, const std::string& what, const std::string& why) {
  return {core::WallTime{api::kExampleTime.ms + (second * 1000)}, Index{1}, what, why};
}

TEST(SelinuxAdvice, IsGivenOnlyWhereItEnforces) {
  const Programs folder;
  const std::string mode = folder.path("enforce");
  EXPECT_EQ(selinux_advice(mode), "");
  std::ofstream(mode) << "0";
  EXPECT_EQ(selinux_advice(mode), "");
  std::ofstream(mode) << "1";
  EXPECT_TRUE(selinux_advice(mode).ends_with("examples/selinux/fettle.cil"));
}

TEST(CliText, TheViewsHaveTheEnginesNextAct) {
  const core::State state = single_host();
  const core::NextAct next = core::next_act(state, "chat-a");
  for (const ordered_json& view : {api::node_view(state, "chat-a"), api::why_view(state, "chat-a"),
                                   api::services_view(state).at(0).at("nodes").at(0)}) {
    EXPECT_EQ(view.at("next_act").at("what"), std::string(to_string(next.what)));
    EXPECT_EQ(view.at("next_act").at("at").is_null(), next.at == core::kNever);
    EXPECT_EQ(view.at("next_act").at("text"), next.in_full());
    EXPECT_EQ(view.at("next_act").at("key"), next.key);
    EXPECT_EQ(view.at("container"), "llm2");
  }
}

TEST(CliText, WhyNamesTheContainerTheNextActAndItsKey) {
  ordered_json why = api::why_view(single_host(), "chat-a");
  why["next_act"] = a_restart();
  why["would"] = nullptr;
  for (const char* list : {"runs", "blocked_by", "others", "unmet"}) why[list].clear();
  const std::string text = printed(print_verbose_why, why);
  EXPECT_TRUE(text.contains("runs as:  container llm2 on gpu1\n")) << text;
  EXPECT_TRUE(text.contains("next:     It is restarted. Setting: `hang_after`.\n")) << text;
}

TEST(CliText, StatusShowsADivertedNode) {
  ordered_json status = api::status_view(snapshot_of(single_host()));
  const auto print = [](const ordered_json& view) { print_status(view, false); };
  EXPECT_FALSE(printed(print, status).contains("diverted"));
  status["services"][0]["nodes"][0]["diverted"] = true;
  status["services"][0]["nodes"][0]["reason"] = "it stalls";
  EXPECT_TRUE(
      std::regex_search(printed(print, status), std::regex("chat-a .* diverted .*it stalls")));
}

TEST(CliText, StatusShowsTheGroupOnlyIfThereIsOne) {
  ordered_json status = api::status_view(snapshot_of(single_host()));
  status["services"][0]["nodes"][0]["next_act"] = a_restart();
  const std::string alone = printed(print_verbose_status, status);
  EXPECT_TRUE(alone.ends_with("llm-prod: spec revision 3, 1 open incident\n")) << alone;
  EXPECT_TRUE(alone.contains("next for chat-a (container llm2 on gpu1): It is restarted."));
  EXPECT_FALSE(alone.contains("voter") || alone.contains("next for chat-b")) << alone;
  const ordered_json second = status["cluster"]["members"][0];
  status["cluster"]["members"].push_back(second);
  const std::string group = printed(print_verbose_status, status);
  EXPECT_TRUE(group.contains("leader gpu2, term 7") && group.contains("voter")) << group;
}

ordered_json view_with_summary(const core::Incident& incident) {
  ordered_json view = api::incident_view(incident);
  view["summary"] = api::summary_view(single_host(), incident);
  return view;
}

TEST(CliText, AnIncidentExplainsItsRulesAndHasNoVotesOnOneHost) {
  core::Incident incident = api::example_incident();
  incident.mttd_ms = 164135;
  incident.timeline.push_back(entry_at(1, "blocked", "last_answers: 2 requests run"));
  ordered_json view = view_with_summary(incident);
  api::add_explanations(view, single_host(), incident);
  const std::string text = printed(print_incident, view);
  EXPECT_TRUE(text.contains("detected after 2 min 44 s")) << text;
  EXPECT_TRUE(text.contains("container llm2")) << text;
  EXPECT_TRUE(text.contains("rule last_answers: running requests get time")) << text;
  EXPECT_FALSE(text.contains("rule last_node") || text.contains("OBSERVER")) << text;
  view["single_host"] = false;
  EXPECT_TRUE(printed(print_incident, view).contains("OBSERVER"));
}

TEST(CliText, ATimelineFoldsRepetitionsButKeepsChangesAndFaultsApart) {
  core::Incident incident = api::example_incident();
  incident.timeline = {entry_at(0, "incident.opened", "down"),
                       entry_at(1, "blocked", "last_answers: 2 requests run"),
                       entry_at(2, "node.admin_changed", "isolated"),
                       entry_at(3, "node.admin_changed", "in_service"),
                       entry_at(4, "node.admin_changed", "isolated"),
                       entry_at(5, "blocked", "last_answers: 1 request runs"),
                       entry_at(6, "incident.opened", "down"),
                       entry_at(7, "blocked", "last_answers: 1 request runs")};
  const auto rows = folded_timeline(api::incident_view(incident).at("timeline"));
  ASSERT_EQ(rows.size(), 7U);
  EXPECT_EQ(rows[1][0], "2026-01-01 00:00:01");
  EXPECT_EQ(rows[1][2], "last_answers: 1 request runs (2 times, until 2026-01-01 00:00:05)");
  EXPECT_EQ(rows[6][2], "last_answers: 1 request runs");
}

TEST(CliText, DurationsHaveAUnitThatFits) {
  EXPECT_EQ(duration_cell(31), "31 ms");
  EXPECT_EQ(duration_cell(2450), "2.4 s");
  EXPECT_EQ(duration_cell(95000), "95 s");
  EXPECT_EQ(duration_cell(11100000), "3 h 5 min");
  EXPECT_EQ(duration_cell(nullptr), "-");
}

TEST(CliText, AnIncidentSaysWhenItsNodeWasDiverted) {
  core::Incident incident;
  incident.node = "chat-a";
  EXPECT_FALSE(printed(print_incident, view_with_summary(incident)).contains(", diverted 20"));
  incident.diverted_at = api::kExampleTime;
  EXPECT_TRUE(printed(print_incident, view_with_summary(incident)).contains(", diverted 20"));
}

TEST(CliText, DoctorSaysWhereAlertsGo) {
  const auto no_results = [](const std::string&) { return std::vector<core::ProbeLooks>{}; };
  const ordered_json checks = api::doctor_view(snapshot_of(single_host()), {}, no_results);
  const auto print = [](const ordered_json& view) { print_checks(view, false); };
  EXPECT_TRUE(printed(print, checks).contains("ok    alerts go to oncall"));
}

TEST(CliText, EachRuleHasAMeaning) {
  for (int rule = 0; rule <= std::to_underlying(core::Rule::DivertLimit); ++rule) {
    EXPECT_NE(api::meaning_of(static_cast<core::Rule>(rule)), "") << rule;
  }
}

}  // namespace
}  // namespace fettle::cli::text_test
