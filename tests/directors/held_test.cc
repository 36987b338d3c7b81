// Which changes at a director `fettle release` undoes, and which it leaves to people.
#include "directors/held.h"

#include <gtest/gtest.h>

namespace fettle::directors::held_test {
namespace {

using enum core::ServerAdmin;
using core::Time;

core::ServerLook shown(ServerAdmin admin, std::uint32_t weight = 200) {
  return {.view = {.admin = admin, .weight = 200}, .weight = weight};
}

HeldServers after(ServerAdmin found, ServerWish wish) {
  HeldServers held;
  note_change(held, {"a", found, wish, Time{10}, false});
  return held;
}

std::string order(HeldServers held, const core::ServerLook& now) {
  const auto wish = wish_to_release(held["a"], now);
  return wish ? std::string(to_string(wish->admin)) + " " + std::to_string(wish->share) : "none";
}

TEST(Held, AnIsolationIsUndoneEvenIfItWasNeverConfirmed) {
  EXPECT_EQ(order(after(Ready, {Maint}), shown(Maint)), "ready 0");
  EXPECT_EQ(order(after(Ready, {Maint}), shown(Mixed)), "ready 0");
  EXPECT_EQ(order(after(Ready, {Maint}), shown(Ready)), "none");
}

TEST(Held, AStateThatAPersonSetBeforeOrAfterStays) {
  EXPECT_EQ(order(after(Drain, {Maint}), shown(Maint)), "none");
  EXPECT_EQ(order(after(Ready, {Maint}), shown(Drain)), "none");
}

TEST(Held, AServerThatTheFileDisablesStaysOut) {
  core::ServerLook now = shown(Maint);
  now.view.disabled = true;
  EXPECT_EQ(order(after(Ready, {Maint}), now), "none");
}

TEST(Held, OnlyAConfirmedRestoreEndsIt) {
  HeldServers held = after(Ready, {Maint});
  note_change(held, {"a", Maint, {Ready}, Time{20}, false});
  EXPECT_EQ(order(held, shown(Maint)), "ready 0");
  note_change(held, {"a", Maint, {Ready}, Time{15}, true});
  EXPECT_TRUE(held.empty());
}

TEST(Held, OnlyALookAfterTheOrderShowsThatItWasUndone) {
  HeldServers held = after(Ready, {Maint});
  note_look(held, {.servers = {{"a", shown(Ready)}}}, Time{10});
  note_look(held, {.servers = {{"a", shown(Maint)}}}, Time{11});
  EXPECT_EQ(held.size(), 1U);
  note_look(held, {.servers = {{"a", shown(Ready)}}}, Time{12});
  EXPECT_TRUE(held.empty());
}

TEST(Held, AServerThatLeftTheDirectorIsForgotten) {
  HeldServers held = after(Ready, {Maint});
  note_look(held, {}, Time{11});
  EXPECT_TRUE(held.empty());
}

TEST(Held, ALoweredWeightReturnsUnlessAPersonSetAnother) {
  EXPECT_EQ(order(after(Maint, {Ready, 20}), shown(Ready, 40)), "ready 100");
  EXPECT_EQ(order(after(Maint, {Ready, 20}), shown(Drain, 40)), "drain 100");
  EXPECT_EQ(order(after(Maint, {Ready, 20}), shown(Ready, 7)), "none");
}

TEST(Held, BothWeightsCountWhileAChangeIsInDoubt) {
  HeldServers held = after(Maint, {Ready, 20});
  note_change(held, {"a", Ready, {Ready, 50}, Time{20}, false});
  EXPECT_EQ(order(held, shown(Ready, 40)), "ready 100");
  EXPECT_EQ(order(held, shown(Ready, 100)), "ready 100");
}

TEST(Held, ARequestLogDoesNotMakeAnotherDirector) {
  const core::Options plain{{"socket", std::string("/s")}};
  core::Options logging = plain;
  logging["requests"] = std::string("/r");
  EXPECT_TRUE(director_key("haproxy", logging) == DirectorKey("haproxy", plain));
}

TEST(Held, TheFileIsReadWholeOrRefused) {
  const DirectorKey key{"haproxy", {{"socket", std::string("/s")}}};
  const std::string bytes = held_bytes({{key, after(Ready, {Maint})}});
  EXPECT_TRUE(held_from(bytes).value().at(key).at("a").out);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(held_from(bytes.substr(0, size))) << size;
  }
}

TEST(Held, AFileOfFormat1IsRead) {
  const DirectorKey key{"haproxy", {{"socket", std::string("/s")}}};
  std::string bytes = held_bytes({{key, after(Ready, {Maint})}});
  bytes.replace(bytes.find("2\n"), 1, "1");
  bytes.resize(bytes.size() - sizeof HeldServer::diverted_from);
  EXPECT_TRUE(held_from(bytes).value().at(key).at("a").out);
}

TEST(Held, ARestoreEndsItAlsoIfTheSpecNamesMoreBackendsByNow) {
  const auto at = [](std::vector<std::string> backends) {
    return DirectorKey{"haproxy", {{"backend", backends}}};
  };
  Held held{{at({"chat"}), after(Ready, {Maint})}, {at({"other"}), after(Ready, {Maint})}};
  note_change(held, at({"chat", "batch"}), {"a", Maint, {Ready}, Time{20}, true});
  EXPECT_TRUE(held[at({"chat"})].empty());
  EXPECT_FALSE(held[at({"other"})].empty());
}

}  // namespace
}  // namespace fettle::directors::held_test
