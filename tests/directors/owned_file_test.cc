// Changes of a load balancer's file: batches, rollback, the allow-list, and a person's edit.
#include <gtest/gtest.h>
#include <netinet/in.h>

#include <filesystem>

#include "directors/director.h"
#include "io/loop/descriptor.h"
#include "io/loop/file_tail.h"
#include "io/loop/files.h"

namespace fettle::directors::owned_file_test {

using Words = std::vector<std::string>;
constexpr core::Duration kAmple = std::chrono::seconds(30);
constexpr const char* kServers = "upstream chat { server 127.0.0.1:1; server 127.0.0.1:2; }\n";

/// An nginx in a container, whose commands are scripts: `reload` appends a line to a file.
class OwnedFiles : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(folder.data()), nullptr);
    file = folder + "/chat.conf";
    write(file, kServers);
    allow = {{"nginx", {file}}, {"file", {folder + "/*"}}, {"exec", {"/bin/sh"}}};
    options = {{"file", file},
               {"test", Words{"/bin/sh", "-c", "! cat " + folder + "/broken 2>/dev/null"}},
               {"reload", Words{"/bin/sh", "-c", "echo >>" + folder + "/reloads"}}};
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  static void write(const std::string& path, const std::string& text) {
    ASSERT_TRUE(io::write_file_atomic(path, text, 0640));
  }
  static std::string text_at(const std::string& path) {
    return io::read_file(path, 1U << 20U).value_or("");
  }
  [[nodiscard]] std::size_t reloads() const { return text_at(folder + "/reloads").size(); }
  std::unique_ptr<Director> director(const std::string& kind = "nginx", bool only_reads = false) {
    return make(kind, options,
                {.loop = loop,
                 .resolver = resolver,
                 .files = files,
                 .allow = &allow,
                 .only_reads = only_reads})
        .value();
  }
  template <typename T>
  auto into(T& result) {
    return [this, &result](T answer) {
      result = std::move(answer);
      loop.stop();
    };
  }
  Status isolate(Director& one, const std::string& server) {
    Status status;
    one.set(server, {.admin = ServerAdmin::Maint}, kAmple, into(status));
    loop.run();
    return status;
  }
  Result<Survey> survey(Director& one) {
    Result<Survey> result;
    one.survey(false, kAmple, into(result));
    loop.run();
    return result;
  }

  std::string folder = "/tmp/fettle-owned-XXXXXX";
  std::string file;
  core::AllowList allow;
  core::Options options;
  io::Loop loop;
  io::Resolver resolver{loop};
  io::Worker files{"files"};
};

TEST_F(OwnedFiles, SeveralOrdersAreOneReloadAndAStateThatHoldsIsNone) {
  const auto one = director();
  const auto wanted = std::make_shared<bool>(true);
  const core::Time until = io::Loop::now() + kAmple;
  Status status;
  one->set_all(
      {{.server = "127.0.0.1:1", .admin = ServerAdmin::Maint, .until = until, .wanted = wanted},
       {.server = "127.0.0.1:2", .admin = ServerAdmin::Drain, .until = until, .wanted = wanted},
       {.server = "127.0.0.1:1", .admin = ServerAdmin::Ready, .until = until, .wanted = {}}},
      kAmple, into(status));
  loop.run();
  ASSERT_TRUE(status) << status.error().what;
  EXPECT_TRUE(isolate(*one, "127.0.0.1:1"));
  EXPECT_EQ(survey(*one)->servers.at("127.0.0.1:2").view.admin, ServerAdmin::Drain);
  EXPECT_EQ(reloads(), 1U);
  EXPECT_EQ(std::filesystem::status(file).permissions(), std::filesystem::perms{0640});
}

TEST_F(OwnedFiles, AFailedTestBringsTheOldFileBack) {
  write(folder + "/broken", "unknown directive in site.conf:7");
  const auto one = director();
  const Status status = isolate(*one, "127.0.0.1:1");
  ASSERT_FALSE(status);
  EXPECT_EQ(status.error().code, Code::Refused);
  EXPECT_TRUE(status.error().what.contains("site.conf:7")) << status.error().what;
  EXPECT_EQ(text_at(file), kServers);
  EXPECT_TRUE(survey(*one).error().what.contains("site.conf:7"))
      << "so that an operator learns of it";
  EXPECT_EQ(reloads(), 0U);
}

/// Like nginx's, its `test` fails at the first server whose name is in the file `gone`.
class NamedServers : public OwnedFiles {
 protected:
  static constexpr const char* kNamed =
      "upstream chat { server localhost:1; server localhost:2; server localhost:3; }\n";

  void SetUp() override {
    OwnedFiles::SetUp();
    write(file, kNamed);
    options["test"] =
        Words{"/bin/sh", "-c",
              "for name in $(cat " + folder + "/gone); do if grep -q \"server $name\" " + file +
                  "; then printf 'host not found in %s \"%s\"' upstream $name; "
                  "exit 1; fi; done"};
  }
  void are_gone(const std::string& names) const { write(folder + "/gone", names); }
  Status restore(Director& one, const std::string& server) {
    Status status;
    one.set(server, {.admin = ServerAdmin::Ready}, kAmple, into(status));
    loop.run();
    return status;
  }
};

TEST_F(NamedServers, OneThatDoesNotResolveLeavesTrafficAndReturns) {
  const auto one = director();
  are_gone("localhost:1");
  const Status status = isolate(*one, "localhost:1");
  ASSERT_TRUE(status) << status.error().what;
  EXPECT_EQ(reloads(), 1U);
  const core::ServerView view = survey(*one).value().servers.at("localhost:1").view;
  EXPECT_EQ(view.admin, ServerAdmin::Maint);
  EXPECT_FALSE(view.disabled);
  are_gone("");
  ASSERT_TRUE(restore(*one, "localhost:1"));
  EXPECT_TRUE(text_at(file).starts_with(kNamed)) << text_at(file);
}

TEST_F(NamedServers, OneThatDoesNotResolveBlocksNoOther) {
  const auto one = director();
  are_gone("localhost:1");
  ASSERT_TRUE(isolate(*one, "localhost:2"));
  const core::ServerView view = survey(*one).value().servers.at("localhost:1").view;
  EXPECT_EQ(view.admin, ServerAdmin::Ready);
  EXPECT_EQ(view.why_not, "its name does not resolve");
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(reloads(), 1U) << "a try in vain is no reload";
}

TEST_F(NamedServers, OneThatResolvesAgainGetsRequestsWithoutAnOrder) {
  const auto one = director();
  are_gone("localhost:1");
  ASSERT_TRUE(isolate(*one, "localhost:2"));
  are_gone("");
  EXPECT_TRUE(survey(*one).value().servers.at("localhost:1").view.sends);
  EXPECT_TRUE(text_at(file).contains("{ server localhost:1; server localhost:2 down;"));
}

TEST_F(NamedServers, OneThatDoesNotResolveBlocksNoEditOfAPerson) {
  const auto one = director();
  ASSERT_TRUE(survey(*one));
  are_gone("localhost:1");
  write(file, "upstream chat { server localhost:1; server localhost:2 weight=2; }\n");
  EXPECT_FALSE(survey(*one).value().servers.at("localhost:1").view.sends);
  EXPECT_EQ(reloads(), 1U);
}

TEST_F(NamedServers, AllStayAsTheyAreIfNoneResolves) {
  are_gone("localhost:1 localhost:2 localhost:3");
  EXPECT_FALSE(isolate(*director(), "localhost:1"));
  EXPECT_EQ(text_at(file), kNamed);
  EXPECT_EQ(reloads(), 0U);
}

TEST_F(NamedServers, AStoppedContainerIsHiddenWithoutATrial) {
  const auto one = director();
  const ServerContainer runs{.addresses = {"10.0.0.2:2"}};
  one->follow({{"localhost:1", {}}, {"localhost:2", runs}});
  EXPECT_FALSE(survey(*director()).value().servers.at("localhost:1").view.sends);
  EXPECT_TRUE(text_at(file).contains("unresolved/localhost:1 down;"));
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(reloads(), 1U);
}

TEST_F(NamedServers, InObserveModeNoContainerChangesTheFile) {
  const auto one = director();
  one->follow({{"localhost:1", {.observes = true}},
               {"localhost:2", {.addresses = {"10.0.0.2:2"}, .observes = true}}});
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(reloads(), 0U);
  EXPECT_EQ(text_at(file), kNamed);
}

TEST_F(NamedServers, TheFirstAddressesAreLoadedOnce) {
  const auto one = director();
  one->follow({{"localhost:1", {.addresses = {"10.0.0.1:1"}}}});
  ASSERT_TRUE(survey(*one));
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(reloads(), 1U);
  EXPECT_EQ(text_at(file), kNamed);
}

TEST_F(NamedServers, ARemovalLeavesNoHiddenNameAndTheDaemonTurnsTheLogOnAgain) {
  const std::string logs = "access_log syslog:server=unix:/s fettle;\n";
  write(folder + "/chat.logs", logs);
  are_gone("localhost:1");
  ASSERT_TRUE(isolate(*director(), "localhost:1"));
  {
    const auto releasing =
        make("nginx", options,
             {.loop = loop, .resolver = resolver, .files = files, .may_be_stopped = true})
            .value();
    ASSERT_TRUE(restore(*releasing, "localhost:1"));
    Result<Words> notes;
    releasing->withdraw(true, kAmple, into(notes));
    loop.run();
    EXPECT_TRUE(notes.value().at(0).contains("names localhost:1 again"));
  }
  EXPECT_TRUE(text_at(file).starts_with(kNamed)) << text_at(file);
  EXPECT_TRUE(text_at(folder + "/chat.logs").starts_with("#"));
  are_gone("");
  options["requests"] = folder + "/chat.sock";
  const auto daemon = director();
  daemon->expect("chat", {});
  ASSERT_TRUE(survey(*daemon));
  EXPECT_EQ(text_at(folder + "/chat.logs"), logs);
}

TEST_F(OwnedFiles, TheDaemonRunsTheTestBeforeAnyFault) {
  write(folder + "/broken", "unknown directive in site.conf:7");
  const auto one = director();
  one->expect("chat", {});
  const Survey seen = survey(*one).value();
  EXPECT_TRUE(seen.faults.at(0).contains("site.conf:7"));
  EXPECT_FALSE(seen.confirmed);
}

TEST_F(OwnedFiles, AFileThatNginxHasNeverShownIsNotConfirmed) {
  const io::Descriptor closed(socket(AF_INET, SOCK_STREAM, 0));  // bound, and not listening
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof(address);
  ASSERT_EQ(bind(closed.get(), reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(getsockname(closed.get(), reinterpret_cast<sockaddr*>(&address), &size), 0);
  options["read_back"] = "127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  EXPECT_FALSE(survey(*director("nginx", true)).value().confirmed);
  const auto one = director();
  one->expect("chat", {});
  EXPECT_FALSE(survey(*one));
  EXPECT_FALSE(survey(*one)) << "nothing has changed";
  EXPECT_EQ(reloads(), 1U);
}

TEST_F(OwnedFiles, TheDaemonTriesAWriteBeforeAnyFault) {
  write(folder + "/.fettle", "no folder");
  const auto one = director();
  one->expect("chat", {});
  EXPECT_TRUE(survey(*one).value().faults.at(0).starts_with("no change can be written: "));
}

TEST_F(OwnedFiles, AContainerMustBeAllowedAndItsRuntimeIsNamedWhileItIsAway) {
  options = {{"file", file}, {"container", std::string("llm/nginx")}};
  EXPECT_TRUE(survey(*director()).error().what.contains("allow.containers"));
  const std::string socket = folder + "/docker.sock";
  const auto one =
      make("nginx", options,
           {.loop = loop, .resolver = resolver, .files = files, .container_socket = &socket})
          .value();
  const Error error = survey(*one).error();
  EXPECT_TRUE(error.what.contains("the container runtime at " + socket)) << error.what;
}

TEST_F(OwnedFiles, NothingOutsideTheAllowListIsWrittenOrRun) {
  for (const char* word : {"nginx", "exec"}) {
    const Words kept = std::exchange(allow.at(word), {});
    const Status status = isolate(*director(), "127.0.0.1:1");
    ASSERT_FALSE(status);
    EXPECT_TRUE(status.error().what.contains(std::string("allow.") + word)) << status.error().what;
    EXPECT_FALSE(survey(*director()));
    allow.at(word) = kept;
  }
  EXPECT_EQ(text_at(file), kServers);
  EXPECT_EQ(reloads(), 0U);
}

TEST_F(OwnedFiles, APersonsEditIsPutIntoForceOnceButNotByACheck) {
  const auto one = director();
  ASSERT_TRUE(survey(*one));
  write(file, "upstream chat { server 127.0.0.1:1 down; server 127.0.0.1:2; }\n");
  ASSERT_TRUE(survey(*director("nginx", true)));
  EXPECT_EQ(reloads(), 0U);
  EXPECT_TRUE(survey(*one)->servers.at("127.0.0.1:1").view.disabled);
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(reloads(), 1U);
}

TEST_F(OwnedFiles, AGeneratedFileFollowsTheSpecAndAnEditedOneIsLeftAlone) {
  options = {{"file", file}, {"template.each", Words{"to {address}"}}};
  const auto one = director("file");
  one->expect("chat", {{"a", "127.0.0.1:1"}, {"b", "127.0.0.1:2"}});
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(text_at(folder + "/.fettle/chat.conf.before"), kServers);
  ASSERT_TRUE(isolate(*one, "127.0.0.1:1"));
  one->expect("chat", {{"a", "127.0.0.1:1"}, {"c", "127.0.0.1:3"}});
  ASSERT_TRUE(survey(*one));
  EXPECT_EQ(text_at(file), "to 127.0.0.1:3\n");
  write(file, "mine\n");
  EXPECT_FALSE(survey(*one));
  EXPECT_FALSE(isolate(*one, "127.0.0.1:3"));
  EXPECT_EQ(text_at(file), "mine\n");
  one->expect("other", {{"a", "127.0.0.1:1"}});
  EXPECT_TRUE(survey(*one).error().what.contains("belongs to the service 'chat'"));
}

TEST_F(OwnedFiles, AReloadThatFailsIsNotRunAgainAtEachPoll) {
  options = {{"file", folder + "/chat.json"},
             {"reload", Words{"/bin/sh", "-c", "echo >>" + folder + "/reloads; false"}}};
  const auto one = director("file");
  one->expect("chat", {{"a", "127.0.0.1:1"}});
  constexpr std::size_t kPolls = 20;
  for (std::size_t i = 0; i < kPolls; ++i) EXPECT_FALSE(survey(*one));
  one->expect("chat", {{"a", "127.0.0.1:2"}});
  for (std::size_t i = 0; i < kPolls; ++i) EXPECT_FALSE(survey(*one));
  EXPECT_LT(reloads(), kPolls / 2);
}

TEST_F(OwnedFiles, AReleaseChangesTheFileOfAnNginxThatIsNotRunning) {
  options = {{"file", file}, {"pid_file", folder + "/none"}};
  EXPECT_FALSE(isolate(*director(), "127.0.0.1:1"));
  EXPECT_EQ(text_at(file), kServers);
  const auto releasing =
      make("nginx", options,
           {.loop = loop, .resolver = resolver, .files = files, .may_be_stopped = true})
          .value();
  EXPECT_TRUE(isolate(*releasing, "127.0.0.1:1"));
  EXPECT_EQ(survey(*releasing).value().servers.at("127.0.0.1:1").view.admin, ServerAdmin::Maint);
}

TEST_F(OwnedFiles, ALogIsFollowedFromItsEndAndOverARotation) {
  const std::string log = folder + "/access.log";
  write(log, "old\n");
  Words lines;
  const io::FileTail tail(loop, files, log, [&](std::string_view line) {
    lines.emplace_back(line);
    if (lines.size() == 2) loop.stop();
  });
  const auto rotate = [&] { write(log, "one\ntwo\nhalf"); };
  ASSERT_TRUE(files.submit(loop, [] {}, rotate));  // after the first read
  io::Timer limit(loop);
  limit.start(kAmple, [&] { loop.stop(); });
  loop.run();
  EXPECT_EQ(lines, (Words{"one", "two"}));
}

}  // namespace fettle::directors::owned_file_test
