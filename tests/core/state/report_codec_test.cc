#include "core/state/report_codec.h"

#include <gtest/gtest.h>

#include "core/state/codec.h"

namespace fettle::core::report_codec_test {

using std::chrono::milliseconds;
using Kind = HostProblem::Kind;

/// One entry of each kind, as members write them.
Texts stored() {
  return {{"receiver/oncall", "1"},
          {"secret/key", "2"},
          {"program/opt/a@m1", "3"},
          {"file/etc/ca.pem", "4"},
          {"zone/Europe/Rome", "5"},
          {"container/llm/a@m1", "6"},
          {"trigger/a/when/hot", "7"},
          {"frozen/m1/", "8"},
          {"unwatched/m1/llm@a.service", "9"},
          {"time/m1", "10"},
          {"certificate/m1", "11"},
          {"disk/m1", "12"},
          {"firewall/m1", "13"},
          {"full/m1", "full"},
          {"ca_key", "missing"},
          {"outage/chat", "fails"},
          {"outage-age/chat", "0"},
          {"outage-advice/chat", "wait"},
          {"user-error/outage/chat", "oom"},
          {"outage/embed", "stands"},
          {"outage-lapse/tts", "300000"},
          {"losses/chat/the path `/v1/x`", "loses"},
          {"user-error/losses/chat/the path `/v1/x`", "500"},
          {"bypass/chat", "a and b"},
          {"slow/chat/", "all"},
          {"slow/chat/a", "one"},
          {"restart/a", "slow"},
          {"restart/b", "dead"},
          {"restart-cause/b", "dead_model"},
          {"start/a", "no model"},
          {"dropped-jobs/a/17", "9"},
          {"restarted/a-17", "restarted"},
          {"gateway-crash/7@m1", "crashed"}};
}

MemberReport typed() {
  return {
      .problems = {{{Kind::Receiver, "oncall"}, "1"},
                   {{Kind::Secret, "key"}, "2"},
                   {{Kind::Program, "/opt/a@m1"}, "3"},
                   {{Kind::File, "/etc/ca.pem"}, "4"},
                   {{Kind::TimeZone, "Europe/Rome"}, "5"},
                   {{Kind::Container, "container/llm/a"}, "6"},
                   {{Kind::Trigger, "a/when/hot"}, "7"},
                   {{Kind::Freeze, ""}, "8"},
                   {{Kind::Unwatched, "llm@a.service"}, "9"},
                   {{Kind::Behind, ""}, "10"},
                   {{Kind::Certificate, ""}, "11"},
                   {{Kind::Disk, ""}, "12"},
                   {{Kind::OpenPorts, ""}, "13"}},
      .full_disk = "full",
      .ca_key = CaKey::Missing,
      .outages = {{"chat", {"fails", milliseconds(0), "wait", "oom"}},
                  {"embed", {.clause = "stands"}}},
      .lapses = {{"tts", milliseconds(300'000)}},
      .losses = {{{"chat", "the path `/v1/x`"}, {"loses", "500"}}},
      .bypassed = {{"chat", "a and b"}},
      .slow = {{{"chat", ""}, "all"}, {{"chat", "a"}, "one"}},
      .restarts = {{"a", {RestartCause::Slow, "slow"}}, {"b", {RestartCause::DeadModel, "dead"}}},
      .start_obstacles = {{"a", "no model"}},
      .dropped_jobs = {{"a", {Time{17}, 9}}},
      .own_restarts = {{"a-17", "restarted"}},
      .gateway_crashes = {{"7@m1", "crashed"}}};
}

TEST(ReportCodec, EachFieldHasItsKey) {
  EXPECT_EQ(encode_report(typed(), "m1"), stored());
  EXPECT_TRUE(decode_report(stored(), "m1") == typed());
}

TEST(ReportCodec, FactsHaveTheSameBytesAtEveryLevel) {
  const MemberFacts facts{.name = "m1", .report = typed()};
  EXPECT_EQ(encode(facts, 1), encode(facts, kEngineLevel));
  EXPECT_TRUE(decode<MemberFacts>(encode(facts, 1), 1).value() == facts);
}

TEST(ReportCodec, KeepsWhatItCannotRead) {
  const Texts odd{{"of-a-later-release/a", "x"}, {"disk/m2", "of another member"},
                  {"frozen/m1", "no slash"},     {"slow/chat", "no slash"},
                  {"outage-age/none", "5"},      {"outage-age/embed", "05"},
                  {"outage-lapse/chat", "-1"},   {"outage-advice/embed", ""},
                  {"dropped-jobs/a/18", "1"},    {"restart-cause/a", "of_a_later_release"}};
  Texts entries = stored();
  entries.insert(odd.begin(), odd.end());
  const MemberReport report = decode_report(entries, "m1");
  EXPECT_EQ(report.unknown, odd);
  EXPECT_EQ(encode_report(report, "m1"), entries);
}

TEST(ReportCodec, KeepsEmptyTexts) {
  Texts entries = stored();
  for (auto& [key, text] : entries) text.clear();
  EXPECT_EQ(encode_report(decode_report(entries, "m1"), "m1"), entries);
}

TEST(ReportCodec, AConcernNamesWhatWasReported) {
  const MemberReport report = typed();
  for (const auto& [problem, text] : report.problems)
    EXPECT_TRUE(problem_of(about_problem("m1", problem)) == problem) << text;
  const ServicePart part{"chat", "the path `/v1/x`"};
  EXPECT_TRUE(service_part_of(about_losses(part)) == part);
  EXPECT_TRUE(service_part_of(about_slowness(part)) == part);
}

TEST(MemberReport, MergeTakesEveryField) {
  MemberReport report;
  report.merge(typed());
  EXPECT_TRUE(report == typed());
}

}  // namespace fettle::core::report_codec_test
