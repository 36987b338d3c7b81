// What a HAProxy 2.6 printed once (data/haproxy-2.6.txt), read; and the same with random damage,
// for every byte comes from outside. tests/directors/haproxy_test.cc asks a living one.
#include "directors/haproxy_answers.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "base/rng.h"

namespace fettle::directors::haproxy {
namespace haproxy_answers_test {

using core::ServerAdmin;

std::string printed() {
  std::ifstream file(FETTLE_SOURCE_DIR "/tests/directors/data/haproxy-2.6.txt");
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

core::DirectorLook look_at(const std::vector<std::string>& backends) {
  auto look = read_look(printed(), backends, false);
  EXPECT_TRUE(look.has_value());
  return look.value_or(core::DirectorLook{});
}

TEST(HaproxyAnswers, TellWhoIsInServiceAndWhyTheOthersAreNot) {
  const auto chat = look_at({"be_chat"});
  EXPECT_EQ(chat.process, "15433@1797512334");
  const auto expect = [](const core::DirectorLook& look, const std::string& server, bool sends,
                         ServerAdmin admin, const std::string& why_not) {
    const core::ServerView& view = look.servers.at(server).view;
    EXPECT_EQ(view.sends, sends) << server;
    EXPECT_EQ(view.admin, admin) << server;
    EXPECT_EQ(view.why_not, why_not) << server;
    EXPECT_EQ(look.servers.at(server).out_by_weight, why_not == "its weight is 0") << server;
  };
  expect(chat, "chat-a", true, ServerAdmin::Ready, "");
  expect(chat, "chat-b", false, ServerAdmin::Ready, "its check cannot connect");
  expect(chat, "chat-c", false, ServerAdmin::Maint, "");
  expect(chat, "chat-d", true, ServerAdmin::Ready, "");
  expect(chat, "chat-e", false, ServerAdmin::Ready, "its weight is 0");
  expect(chat, "chat-f", false, ServerAdmin::Maint, "");
  expect(chat, "chat-g", false, ServerAdmin::Drain, "");
  const auto http = look_at({"be_http"});
  expect(http, "chat-h", false, ServerAdmin::Ready, "its check gets 404");
  expect(http, "chat-i", false, ServerAdmin::Ready, "its agent check says so");
  expect(http, "chat-j", false, ServerAdmin::Ready, "it follows be_chat/chat-b, which is out");
  expect(http, "chat-k", false, ServerAdmin::Ready, "HAProxy cannot resolve its name");
}

TEST(HaproxyAnswers, TellABackupAnAgentAnAddressAndWhatTheFileDisabled) {
  const auto chat = look_at({"be_chat"});
  EXPECT_EQ(chat.servers.at("chat-a").view.address, "127.0.0.1:18001");
  EXPECT_FALSE(chat.servers.at("chat-a").view.backup);
  EXPECT_TRUE(chat.servers.at("chat-d").view.backup);
  EXPECT_TRUE(chat.servers.at("chat-c").view.disabled);
  EXPECT_FALSE(chat.servers.at("chat-f").view.disabled) << "somebody said `maint` at the socket";
  EXPECT_TRUE(chat.servers.at("chat-b").check_fails);
  EXPECT_EQ(chat.servers.at("chat-a").running, 3U);
  const auto http = look_at({"be_http"});
  EXPECT_TRUE(http.servers.at("chat-i").view.steered);
  EXPECT_FALSE(http.servers.at("chat-h").view.steered);
  EXPECT_EQ(http.servers.at("chat-k").view.address, "") << "it is not resolved";
}

TEST(HaproxyAnswers, TellHowManyRequestsFailed) {
  const std::string text =
      "Pid: 7\n"
      "# pxname,svname,hrsp_5xx,req_tot,srv_abrt,\n"
      "be_chat,chat-a,2,6,1,\n"
      "be_chat,BACKEND,5,9,1,\n"
      "be_other,BACKEND,7,7,7,\n";
  const auto look = read_look(text, {"be_chat"}, false);
  ASSERT_TRUE(look.has_value());
  EXPECT_EQ(look->asked, 9U);
  EXPECT_EQ(look->unanswered, 6U) << "three found no server, and one answer was cut off";
}

TEST(HaproxyAnswers, TellTheRequestsThatTheServersHave) {
  const auto chat = look_at({"be_chat", "be_raw"});
  ASSERT_TRUE(chat.requests.has_value());
  EXPECT_TRUE(chat.requests->whole);
  const auto& running = chat.requests->running;
  ASSERT_EQ(running.size(), 4U) << "one more waits in HAProxy's own queue, one is our question";
  const auto is = [](const core::RequestLook& one, std::uint64_t id, const std::string& server,
                     std::uint64_t answered, bool speaks) {
    return one.id == id && one.server == server && one.answered == answered && one.speaks == speaks;
  };
  EXPECT_TRUE(is(running[0], 9, "chat-a", 226, true)) << "a POST that is being answered";
  EXPECT_TRUE(is(running[1], 12, "chat-a", 0, true)) << "a POST that waits";
  EXPECT_EQ(running[1].timeout, std::chrono::seconds(59)) << "`timeout server 1m`, rounded down";
  EXPECT_EQ(running[0].timeout, core::Duration{0}) << "each byte has begun its timer anew";
  EXPECT_TRUE(is(running[2], 15, "chat-a", 191, false)) << "a GET";
  EXPECT_TRUE(is(running[3], 20, "raw-a", 219, true)) << "plain TCP";
  EXPECT_FALSE(running[0].client_paced || running[1].client_paced);
  EXPECT_TRUE(running[3].client_paced) << "a tunnel may be idle";
}

/// One running POST, by the lines of `show sess all` that matter.
core::RequestLook request_with(const std::string& task, const std::string& state, int unread) {
  const std::string answer =
      "Pid: 7\n0x1: id=9\n flags=0x0 pend_pos=(nil)\n backend=be (mode=http)\n server=a\n"
      " task=0x2 (" +
      task + ")\n txn=0x3 meth=3 status=-1 req.st=" + state +
      "\n scb=0x4 state=EST\n res=0x5 (total=0)\n buf=0x6 o=" + std::to_string(unread) + "\n";
  return haproxy::read_look(answer, {"be"}, false).value().requests.value().running.at(0);
}

TEST(HaproxyAnswers, APauseIsTheClientsWhileItSendsOrDoesNotRead) {
  EXPECT_FALSE(request_with("", "MSG_DONE", 0).client_paced);
  EXPECT_TRUE(request_with("", "MSG_DATA", 0).client_paced);
  EXPECT_TRUE(request_with("", "MSG_DONE", 16000).client_paced);
}

TEST(HaproxyAnswers, TheConnectTimeoutOfAYoungRequestIsNotItsResponseTimeout) {
  EXPECT_EQ(request_with("exp=1s age=0s", "MSG_DONE", 0).timeout, core::Duration{0});
  EXPECT_EQ(request_with("exp=18s age=12s", "MSG_DONE", 0).timeout, std::chrono::seconds(30));
}

TEST(HaproxyAnswers, AServerThatABackendLacksIsLeftOut) {
  EXPECT_TRUE(look_at({"be_chat", "be_http"}).servers.empty());
  EXPECT_TRUE(look_at({"be_nowhere"}).servers.empty());
}

TEST(HaproxyAnswers, OverSeveralBackendsAServerIsInServiceWhereAllSendToIt) {
  std::string text = printed();
  for (std::size_t at = 0; (at = text.find("chat-h", at)) != std::string::npos;) {
    text.replace(at, 6, "chat-a");
  }
  const auto look = read_look(text, {"be_chat", "be_http"}, false);
  ASSERT_TRUE(look.has_value());
  const core::ServerView& view = look->servers.at("chat-a").view;
  EXPECT_FALSE(view.sends);
  EXPECT_EQ(view.why_not, "in be_http its check gets 404");
}

TEST(HaproxyAnswers, ALongTableOfRequestsIsReadAsFarAsItCame) {
  const std::string text = printed();
  const auto cut = read_look(text.substr(0, text.find("id=15 ") + 200), {"be_chat"}, true);
  ASSERT_TRUE(cut.has_value());
  EXPECT_FALSE(cut->requests->whole);
  EXPECT_EQ(cut->requests->running.size(), 2U);
  EXPECT_FALSE(read_look(text.substr(0, text.find("0x")), {"be_chat"}, true).has_value());
}

TEST(HaproxyAnswers, ASocketThatMayNotActIsToldBeforeItMust) {
  EXPECT_TRUE(read_look("admin\n\n" + printed(), {"be_chat"}, false));
  const auto look = read_look("operator\n\n" + printed(), {"be_chat"}, false);
  ASSERT_FALSE(look);
  EXPECT_EQ(look.error().what,
            "HAProxy gives this socket \"level operator\" in haproxy.cfg; Fettle needs "
            "\"level admin\"");
}

TEST(HaproxyAnswers, WhatIsNotHaproxyIsRefused) {
  EXPECT_FALSE(read_look("", {"be_chat"}, false).has_value());
  EXPECT_FALSE(read_look("\xff\xfe\n\x1b[3", {"be_chat"}, false).has_value());
  EXPECT_FALSE(read_look("HTTP/1.1 400 Bad Request\r\n\r\n", {"be_chat"}, false).has_value());
}

std::string damaged(std::string text, Rng& rng) {
  for (std::uint64_t i = rng.between(1, 30); i > 0 && !text.empty(); --i) {
    const std::size_t at = rng.between(0, text.size() - 1);
    const std::size_t length = rng.between(0, 40);
    switch (rng.between(0, 4)) {
      case 0:
        text[at] = static_cast<char>(rng.next());
        break;
      case 1:
        text.erase(at, length);
        break;
      case 2:
        text.insert(at, text.substr(rng.between(0, text.size() - 1), length));
        break;
      case 3:
        text.insert(at, length, "9,\" \n=-("[rng.between(0, 7)]);
        break;
      default:
        text.replace(at, 1, std::to_string(rng.next()));
    }
  }
  return text;
}

TEST(HaproxyAnswers, NoDamageBreaksTheReaderOrGetsIntoASentence) {
  const std::string text = printed();
  Rng rng(20);
  for (int i = 0; i < 1000; ++i) {
    const auto look = read_look(damaged(text, rng), {"be_chat", "be_raw"}, rng.chance(20));
    if (!look) continue;
    EXPECT_LE(look->process.size(), 201U);
    for (const auto& [name, server] : look->servers) {
      EXPECT_LE(server.view.why_not.size(), 200U);
      EXPECT_LE(server.view.address.size(), 60U);
      EXPECT_EQ(printable(server.view.why_not), server.view.why_not);
      EXPECT_EQ(server.view.sends,
                server.view.admin == ServerAdmin::Ready && server.view.why_not.empty());
    }
  }
}

}  // namespace haproxy_answers_test
}  // namespace fettle::directors::haproxy
