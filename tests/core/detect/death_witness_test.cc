// Which of the requests in a log ran when a node died.
#include "core/detect/ends/death_witness.h"

#include <gtest/gtest.h>

namespace fettle::core::death_witness_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct LoggedSite {
  LoggedSite() { witness.watch(watch, now); }

  /// A request of the client `10.0.0.CLIENT` ends now.
  void ends(const std::string& node, std::uint64_t client, Duration took,
            Ending ending = Ending::Cut, std::uint16_t status = 200) {
    witness.heard({.server = "srv-" + node,
                   .client = client,
                   .ending = ending,
                   .speaks = true,
                   .took = took,
                   .status = status,
                   .origin = {.client = "10.0.0." + std::to_string(client),
                              .target = "POST /v1/x",
                              .bytes = size}},
                  now);
  }
  void pass(Duration duration) { now = now + duration; }
  /// The text of its report, if there is one.
  std::string dies(const std::string& node, Outcome cause = Outcome::Refused) {
    watch.bad[node] = cause;
    witness.watch(watch, now);
    pass(DeathWitness::kLogArrivesWithin);
    return witness.reports(now)[node].text;
  }

  DirectorWatch watch{.servers = {{"a", "srv-a"}, {"b", "srv-b"}}};
  DeathWitness witness;
  std::optional<std::uint64_t> size;
  Time now{1'000'000'000'000};
};

TEST(DeathWitness, MarksTheRequestThatRanAtTheDeathBefore) {
  LoggedSite site;
  site.ends("a", 9, seconds(14));
  site.ends("a", 7, seconds(2), Ending::Failed, 502);
  EXPECT_EQ(site.dies("a"),
            "POST /v1/x from 10.0.0.7, size unknown, ran for 2s\n"
            "POST /v1/x from 10.0.0.9, size unknown, ran for 14s\n");
  site.pass(seconds(39));
  site.size = 48213;
  site.ends("b", 7, seconds(2));
  site.ends("b", 8, seconds(3));
  EXPECT_EQ(site.dies("b"),
            "POST /v1/x from 10.0.0.7, 48213 bytes, ran for 2s; same client and path as when a "
            "died 40s earlier\n"
            "POST /v1/x from 10.0.0.8, 48213 bytes, ran for 3s\n");
  EXPECT_FALSE(site.witness.reports(site.now).contains("a"));
}

TEST(DeathWitness, LeavesOutWhatCameAfterTheDeath) {
  LoggedSite site;
  site.ends("a", 7, seconds(2), Ending::Failed, 500);
  for (int i = 0; i < 8; ++i) {
    site.pass(seconds(1));
    site.ends("a", 8, milliseconds(5), Ending::Failed, 500);
    site.ends("a", 9, Duration{0}, Ending::Failed, 502);
  }
  EXPECT_EQ(site.dies("a"),
            "POST /v1/x from 10.0.0.7, size unknown, ran for 2s\n"
            "The first failed 8s before the node was found dead.\n");
}

TEST(DeathWitness, LeavesOutErrorsThatTheNodeSurvived) {
  LoggedSite site;
  site.ends("a", 8, seconds(1), Ending::Failed, 500);
  site.ends("b", 8, seconds(1), Ending::Failed, 500);
  site.pass(seconds(3));
  site.ends("a", 9, seconds(1), Ending::Whole);
  site.ends("b", 7, seconds(1));
  EXPECT_EQ(site.dies("a"), "");
  EXPECT_EQ(site.dies("b"), "POST /v1/x from 10.0.0.7, size unknown, ran for 1s\n");
}

TEST(DeathWitness, ListsAFewAndOnlyForADeath) {
  LoggedSite site;
  for (std::uint64_t client = 20; client > 0; --client) site.ends("a", client, seconds(client));
  EXPECT_EQ(site.dies("a", Outcome::BadStatus), "");
  const std::string text = site.dies("a", Outcome::Exited);
  EXPECT_TRUE(text.starts_with("POST /v1/x from 10.0.0.1,")) << text;
  EXPECT_TRUE(text.ends_with("ran for 5s\nand 15 that began earlier\n")) << text;
}

TEST(DeathWitness, ListsTheAttemptsWithoutATokenFirst) {
  LoggedSite site;
  for (int ran = 1; ran <= 7; ++ran) {
    site.witness.heard({.server = "srv-a",
                        .ending = Ending::Cut,
                        .speaks = true,
                        .took = seconds(ran),
                        .origin = {.client = "10.0.0.7", .target = "POST /v1/x", .bytes = 9},
                        .is_attempt = true,
                        .first_token = milliseconds(ran == 7 ? 0 : 100)},
                       site.now);
  }
  const std::string text = site.dies("a");
  EXPECT_TRUE(text.starts_with("POST /v1/x from 10.0.0.7, 9 bytes, ran for 7s, had no token\n"));
  EXPECT_TRUE(text.ends_with("ran for 4s\nand 2 more\n")) << text;
  EXPECT_TRUE(site.witness.reports(site.now).at("a").attempts);
}

TEST(DeathWitness, NamesAFatalRequestOnceItsNodeHasABadVerdict) {
  LoggedSite site;
  const RequestOrigin origin{.client = "10.0.0.7", .target = "POST /v1/x", .bytes = 48213};
  site.witness.rescued({.server = "srv-a", .result = Rescue::Fatal, .origin = origin}, site.now);
  site.witness.rescued({.server = "srv-b", .result = Rescue::Lost, .origin = origin}, site.now);
  site.pass(seconds(20));
  EXPECT_TRUE(site.witness.reports(site.now).empty());
  site.dies("a", Outcome::Timeout);
  site.dies("b", Outcome::Timeout);
  EXPECT_EQ(site.witness.reports(site.now),
            (std::map<std::string, DeathReport>{
                {"a", {.fatal = "POST /v1/x from 10.0.0.7, 48213 bytes\n"}}}));
}

}  // namespace fettle::core::death_witness_test
