// Stories of requests at a sick node: when those at a hung one are ended, and how an incident keeps
// those that ran at a death and counts those that the gateway saved.
#include <gtest/gtest.h>

#include "core/detect/ends/end_offers.h"
#include "core/driver/level_policy.h"
#include "core/health/panic.h"
#include "core/model/known_errors.h"
#include "core/repair/ends/death_evidence.h"
#include "core/repair/ends/end_orders.h"
#include "tests/support/told_story.h"
#include "tests/support/unit_story.h"

namespace fettle::core::ends_test {

using std::chrono::minutes;
using std::chrono::seconds;

Spec four_nodes() {
  Spec spec = story_spec({"a", "b", "c", "d"});
  spec.services[0].max_isolated = 2;
  return spec;
}

/// Nodes without units, behind a load balancer on m1 that the story plays.
struct HungSite : ToldStory {
  explicit HungSite(Spec spec = four_nodes()) : ToldStory(std::move(spec)) {}

  /// Its probes time out, and three requests wait there.
  void hangs(const std::string& name, Pending proof = Pending::Hung) {
    look.servers[name].running = 3;
    look.servers[name].view.pending = proof;
    dies(name, Outcome::Timeout);
  }
  [[nodiscard]] DirectorWatch watch() const { return engine.director_watches("m1").at(0); }
  void poll() {
    DirectorView view{.process = look.process, .seen = Index{index}, .deaths = deaths};
    for (const auto& [name, state] : engine.state().nodes) {
      ServerView& server = look.servers[name].view;
      server.sends = state.admin == Admin::InService;
      server.admin = server.sends ? ServerAdmin::Ready : ServerAdmin::Maint;
      view.servers[name] = server;
    }
    if (const auto name = offers.polled(watch(), look, now)) {
      ended.push_back(*name);
      offers.finished(*name, problem, now);
    }
    view.hung = offers.reports();
    view.saved_at = saved_at;
    tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
    live(seconds(1));
  }
  void polls(int count = 5) {
    for (int i = 0; i < count; ++i) poll();
  }
  [[nodiscard]] const Incident& incident(const std::string& name) const {
    return engine.state().incidents.at(node(name).last_incident.value());
  }
  [[nodiscard]] Names noted(const std::string& name, const std::string& what) const {
    Names reasons;
    for (const TimelineEntry& entry : incident(name).timeline) {
      if (entry.what == what) reasons.push_back(entry.reason);
    }
    return reasons;
  }

  DirectorLook look{.process = "7"};
  EndOffers offers{100};
  std::string problem;
  std::map<std::string, DeathReport> deaths;
  std::map<std::string, Saves> saved_at;
  Names ended;
};

TEST(EndRequests, OfAnIsolatedNodeOnceItsHangIsProven) {
  HungSite site;
  site.hangs("a", Pending::Running);
  site.polls();
  EXPECT_EQ(site.node("a").admin, Admin::Isolated);
  EXPECT_EQ(site.ended, Names{});
  site.look.servers["a"].view.pending = Pending::Hung;
  site.polls(70);
  EXPECT_EQ(site.ended, Names{"a"});
  EXPECT_EQ(
      site.noted("a", "node.requests_ended"),
      Names{"ended 3 requests that waited at a (HAProxy on m1), so that clients can try again"});
}

TEST(EndRequests, TheGatewayTakesThemBack) {
  Spec spec = four_nodes();
  spec.services[0].traffic.kind = kGatewayKind;
  HungSite site(spec);
  site.hangs("a");
  site.polls(70);
  EXPECT_EQ(site.noted("a", "node.requests_ended").at(0).starts_with("took back 3 requests"),
            site.engine.state().level >= kGateLongStarts);
}

TEST(EndRequests, NotWhileTheNodeIsAboutToLeaveTraffic) {
  HungSite site;
  site.acts[kIsolate] = TaskState::Open;
  site.hangs("a");
  site.polls(4);
  EXPECT_EQ(site.ended, Names{});
  is_done(site, kIsolate, "a");
  site.polls();
  EXPECT_EQ(site.ended, Names{"a"});
}

TEST(EndRequests, OfTheLastNodeWhereItIs) {
  HungSite site(story_spec({"a"}));
  site.hangs("a");
  site.polls();
  EXPECT_EQ(site.node("a").admin, Admin::InService);
  EXPECT_EQ(site.ended, Names{"a"});
}

TEST(EndRequests, OfOneNodeInTenMinutes) {
  HungSite site;
  site.hangs("a");
  site.polls();
  site.look.servers["a"].running = 0;
  site.hangs("b");
  site.live(minutes(9));
  site.polls();
  EXPECT_EQ(site.ended, Names{"a"});
  site.live(minutes(1));
  EXPECT_TRUE(site.watch().hung.contains("b"));
  site.polls();
  EXPECT_EQ(site.ended, (Names{"a", "b"}));
}

TEST(EndRequests, NotIfTheSpecForbidsIt) {
  Spec by_key = story_spec({"a"});
  by_key.services[0].traffic.end_hung_requests = false;
  Spec by_builtin = story_spec({"a"});
  by_builtin.services[0].builtin = BuiltIn::Off;
  for (const Spec& spec : {by_key, by_builtin}) {
    HungSite site(spec);
    site.hangs("a");
    site.polls();
    EXPECT_EQ(site.ended, Names{});
  }
  EXPECT_FALSE(check_level(State{.level = kGateEndRequests - 1}, by_key).has_value());
}

TEST(EndRequests, AFreezeWithdrawsAnOrder) {
  HungSite site;
  site.hangs("a");
  site.polls(2);
  ASSERT_NE(site.watch().hung.at("a"), 0U);
  ASSERT_TRUE(site.tell(command::Freeze{.service = "chat", .length = minutes(1), .by = "anna"}).ok);
  site.polls();
  EXPECT_EQ(site.ended, Names{});
  site.live(minutes(1));
  site.polls();
  EXPECT_EQ(site.ended, Names{"a"});
}

TEST(EndRequests, ARecoveryWithdrawsAnOrder) {
  HungSite site;
  site.hangs("a");
  site.polls(2);
  ASSERT_NE(site.watch().hung.at("a"), 0U);
  site.returns("a");
  site.polls();
  EXPECT_EQ(site.ended, Names{});
}

TEST(EndRequests, NotInAPanic) {
  HungSite site;
  for (const char* name : {"a", "b", "c"}) site.hangs(name);
  site.polls();
  ASSERT_TRUE(panic_hold(site.engine.state(), "chat").has_value());
  EXPECT_EQ(site.ended, Names{});
}

TEST(EndRequests, NotOfANodeThatAnOperatorTookOut) {
  HungSite site;
  ASSERT_TRUE(site.tell(command::Isolate{.node = "a", .by = "anna"}).ok);
  site.live(seconds(1));
  site.hangs("a");
  site.polls();
  EXPECT_EQ(site.ended, Names{});
}

TEST(EndRequests, ObserveModeOnlyRecordsIt) {
  Spec spec = four_nodes();
  spec.services[0].observes = true;
  HungSite site(spec);
  site.hangs("a");
  site.polls(15);
  EXPECT_EQ(site.ended, Names{});
  EXPECT_EQ(site.noted("a", "node.would_end_requests"),
            Names{"would have ended 3 requests that waited at a (HAProxy on m1)"});
}

TEST(EndRequests, AFailureIsRecordedAndNotRepeated) {
  HungSite site;
  site.problem = "no answer in time";
  site.hangs("a");
  site.polls(70);
  EXPECT_EQ(site.ended, Names{"a"});
  EXPECT_EQ(site.noted("a", "node.requests_ended"), Names{});
  EXPECT_EQ(site.noted("a", "node.end_requests_failed"),
            Names{"failed to end 3 requests that waited at a (HAProxy on m1): no answer in time"});
}

TEST(DeathEvidence, EachDeathIsKeptOnceAndOnlyAFew) {
  HungSite site;
  site.dies("a");
  site.deaths["a"] = {.id = 1, .count = 1, .text = "POST /v1/completions from 10.0.0.7\n"};
  site.polls(3);
  EXPECT_EQ(site.incident("a").evidence,
            (Texts{{"requests-at-death-1", "POST /v1/completions from 10.0.0.7\n"}}));
  EXPECT_EQ(site.noted("a", "requests.failed"),
            Names{"1 request failed when a died. See requests-at-death-1 in: fettle incidents " +
                  std::to_string(site.incident("a").id.value)});
  site.deaths["a"].text = std::string(2 * kDeathTextBytesMax, 'x');
  for (std::size_t i = 0; i < 2 * kDeathsKept; ++i) {
    ++site.deaths["a"].id;
    site.poll();
  }
  EXPECT_EQ(site.incident("a").evidence.size(), kDeathsKept);
  EXPECT_EQ(site.incident("a").evidence.at("requests-at-death-2").size(), kDeathTextBytesMax);
}

TEST(DeathEvidence, NamesWhatTheGatewayRefusesAsFatal) {
  HungSite site;
  site.dies("a");
  site.deaths["a"] = {.id = 1, .count = 2, .text = "two lines", .attempts = true};
  site.poll();
  site.deaths["a"].fatal = "POST /v1/completions from 10.0.0.7, 48213 bytes\n";
  site.polls(3);
  EXPECT_EQ(site.incident("a").evidence, (Texts{{"fatal-requests", site.deaths["a"].fatal},
                                                {"requests-at-death-1", "two lines"}}));
  EXPECT_EQ(site.noted("a", "requests.refused").size(), 1U);
  EXPECT_EQ(site.noted("a", "requests.interrupted").size(), 1U);
  EXPECT_EQ(site.noted("a", "requests.failed"), Names{});
}

TEST(DeathEvidence, OneWarningNamesAFatalRequestWithoutItsClient) {
  HungSite site;
  site.dies("a");
  for (const char* client : {"10.0.0.7", "10.0.0.8"}) {
    site.deaths["a"].fatal = "POST /v1/completions from " + std::string(client) + ", 48213 bytes\n";
    site.polls(3);
  }
  const auto names_it = [](const auto& one) {
    return one.alert.text.contains("one request: POST /v1/completions, 48213 bytes.");
  };
  EXPECT_EQ(std::ranges::count_if(site.heard, names_it), 1);
}

TEST(DeathEvidence, TheWarningOfAFatalRequestNamesTheCauseOfTheCrash) {
  HungSite site;
  site.dies("a");
  const std::string host = site.node("a").opinions.begin()->first;
  const Opinion opinion{"a", watch_revision_of(site.engine.state(), "a", host), ++site.sequence,
                        site.node("a").opinions.at(host).classes,
                        diagnose(Diagnosis::Source::ServingLog, "torch.OutOfMemoryError", {})};
  site.tell(command::ReportOpinions{host, "i-" + host, {opinion}});
  site.deaths["a"].fatal = "POST /v1/completions from 10.0.0.7, 48213 bytes\n";
  site.polls(3);
  const auto names_both = [](const auto& one) {
    return one.alert.text.contains("48213 bytes. The GPU ran out of memory");
  };
  EXPECT_EQ(std::ranges::count_if(site.heard, names_both), 1);
}

/// Returns the reasons of the events `requests.saved` that the report brings.
Names gateway_reports(ToldStory& story, const Saves& all, const Saves& at_a) {
  DirectorView view{.process = "7", .seen = Index{story.index}, .saved = all};
  view.saved_at["a"] = at_a;
  story.tell(command::ReportDirectors{"m1", {{"chat", std::move(view)}}});
  Names reasons;
  for (const auto& told : story.effects_of<effect::Happened>()) {
    if (told.event.kind == "requests.saved") reasons.push_back(told.event.reason);
  }
  return reasons;
}

TEST(SavedRequests, AreAnEventOnceAlsoWithoutAnIncident) {
  HungSite site;
  site.poll();
  const Saves three{.moved = 1, .continued = 2};
  EXPECT_EQ(gateway_reports(site, three, {}), Names{"saved 3 requests (2 continued)"});
  EXPECT_EQ(gateway_reports(site, three, {}), Names{});
  EXPECT_EQ(gateway_reports(site, {.moved = 2, .continued = 2}, {}), Names{"saved 1 request"});
  EXPECT_EQ(gateway_reports(site, {}, {}), Names{}) << "m1 was restarted";
}

TEST(SavedRequests, CountForTheIncidentAlsoAfterItsEndAndAreInItsAlert) {
  HungSite site;
  site.poll();
  site.dies("a");
  site.saved_at["a"] = {.continued = 2};
  site.polls(3);
  site.live(minutes(5));
  site.returns("a");
  site.polls(3);
  ASSERT_TRUE(site.incident("a").resolved_at);
  site.saved_at["a"].waited = 1;
  site.poll();
  EXPECT_EQ(site.incident("a").saved, (Saves{.continued = 2, .waited = 1}));
  site.live(minutes(20));
  ASSERT_FALSE(site.heard.empty());
  for (const ToldStory::Message& message : site.heard) {
    EXPECT_TRUE(says(message, " The gateway saved ")) << message;
  }
}

}  // namespace fettle::core::ends_test
