// An engine's one name, and what commands say of a Fettle that does not respond.
#include "cli/commands/names.h"

#include <gtest/gtest.h>

#include "cli/commands/commands.h"
#include "cli/commands/system_fettled.h"
#include "cli/up/last_run.h"
#include "cli/up/other_users.h"

namespace fettle::cli::names_test {
namespace {

using State = up::LastRun::State;

ordered_json services_of(const std::map<std::string, std::vector<std::string>>& all) {
  ordered_json services = ordered_json::array();
  for (const auto& [name, nodes] : all) {
    services.push_back({{"name", name}, {"nodes", ordered_json::array()}});
    for (const std::string& node : nodes) services.back()["nodes"].push_back({{"name", node}});
  }
  return services;
}

/// `NAME as NAME_FOR_USER`, or the exit code and the error.
std::string resolved(const ordered_json& services, const std::string& given, Takes takes) {
  const auto found = resolve_name(services, given, takes);
  if (!found) return std::to_string(exit_code(found.error().code)) + " " + found.error().what;
  return found->name + " as " + found->for_user;
}

TEST(EngineName, AnOnlyEngineTakesEitherNameOrNone) {
  const ordered_json one = services_of({{"chat", {"chat-gpu1"}}});
  for (const char* given : {"", "chat", "chat-gpu1"})
    EXPECT_EQ(resolved(one, given, Takes::Node), "chat-gpu1 as chat");
  EXPECT_EQ(resolved(one, "", Takes::NodeOrService), "chat as chat");
  EXPECT_EQ(resolved(one, "chat-gpu1", Takes::NodeOrService), "chat-gpu1 as chat-gpu1");
  EXPECT_EQ(resolved(one, "chat-gpu1", Takes::ServiceFilter), "chat as chat");
  EXPECT_EQ(resolved(one, "chta", Takes::Node), "chta as chta") << "the daemon refuses it";
}

TEST(EngineName, NoNodeIsChosenAmongSeveral) {
  const ordered_json two = services_of({{"chat", {"a", "b"}}, {"code", {"code-1"}}});
  EXPECT_EQ(resolved(two, "chat", Takes::Node),
            "4 The service chat has several nodes. Name one: a, b.");
  EXPECT_EQ(resolved(two, "", Takes::NodeOrService),
            "2 There are several nodes. Name one: a, b, code.");
  EXPECT_EQ(resolved(two, "chat", Takes::NodeOrService), "chat as chat");
  EXPECT_EQ(resolved(two, "a", Takes::ServiceFilter), "a as a") << "it must not stand for b too";
  EXPECT_EQ(resolved(services_of({}), "", Takes::Node),
            "2 A name is needed, but the spec has no node yet.");
}

TEST(EngineName, ANodeWinsOverAServiceOfTheSameName) {
  const ordered_json both = services_of({{"chat", {"x"}}, {"code", {"chat", "y"}}});
  EXPECT_EQ(resolved(both, "chat", Takes::Node), "chat as chat");
  EXPECT_EQ(resolved(both, "x", Takes::Node), "x as x");
}

TEST(UpMember, IsNotShownAsAHost) {
  EXPECT_EQ(without_up_member("fettle-up: if fettle-up failed."),
            "this host: if this host failed.");
  const std::string real = "fettle-up-chat.service in /tmp/fettle-up-0 or /srv/fettle-up";
  EXPECT_EQ(without_up_member(real), real);
}

TEST(LastRun, NamesTheEngineItsEndAndItsStart) {
  const core::WallTime now{3'600'000};
  up::LastRun run{
      .name = "chat", .end = "Error: \x1b[2J", .is_installed = true, .has_history = true};
  EXPECT_EQ(describe(run, now),
            "chat is installed, and does not run. It ended at 1970-01-01 00:00:00 UTC, 60m ago. "
            "Error: \\x1b[2J\n"
            "Start it: systemctl --user restart fettle-up-chat.service\n"
            "Its log: journalctl --user-unit fettle-up-chat.service\n"
            "Its history: fettle incidents --name chat");
  run = {.name = "chat", .state = State::Killed, .end = "The end of an earlier run."};
  EXPECT_EQ(describe(run, now),
            "chat does not run. It was killed, or the host lost power.\n"
            "Start it: fettle up --name chat -- COMMAND");
  EXPECT_EQ(up::describe({}, now),
            "Your `fettle up` does not run.\nStart it: repeat your `fettle up` command");
  EXPECT_TRUE(up::describe({.name = "chat", .state = State::WaitsForEngine}, now)
                  .starts_with("chat still waits"));
}

TEST(SystemFettled, TheUnitSaysHowItEnded) {
  const auto about = [](const std::string& more) {
    return about_fettled_unit("LoadState=loaded\nExecMainStatus=9\nExecMainExitTimestamp=T\n" +
                              more);
  };
  EXPECT_TRUE(about("ActiveState=inactive\nResult=success")
                  .starts_with(" It was stopped at T.\nStart it: sudo systemctl start fettled"));
  EXPECT_TRUE(about("ActiveState=failed\nResult=exit-code").contains("with exit code 9.\nStart"));
  EXPECT_TRUE(
      about("ActiveState=activating\nResult=signal")
          .starts_with(" It was killed at T, by signal 9. systemd is starting it.\nIts log"));
  EXPECT_TRUE(about_fettled_unit("").contains("fettled --config"));
}

TEST(OtherUsers, RootGetsTheCommandAsPlainText) {
  const io::Account sam{.name = "sam", .uid = 1001, .home = "/srv/sam"};
  EXPECT_EQ(up::about_up_of_user(sam, "/srv/sam/.local/state/fettle/chat"),
            "The user sam runs `fettle up --name chat`. To ask it: sudo -Hu sam fettle status "
            "--name chat");
  EXPECT_TRUE(up::about_up_of_user(sam, "/tmp/fettle-up-1001").ends_with("sam fettle status"));
  EXPECT_TRUE(up::about_up_of_user(sam, "/my state/fettle/chat")
                  .ends_with("env XDG_STATE_HOME='/my state' fettle status --name chat"));
  EXPECT_TRUE(up::about_up_of_user(sam, "/fettle/a'\n$b")
                  .ends_with(R"(env FETTLE_UP_DIR='/fettle/a'\''\x0a$b' fettle status)"));
}

}  // namespace
}  // namespace fettle::cli::names_test
