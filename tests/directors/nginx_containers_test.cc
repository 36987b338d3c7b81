// What nginx's file says of containers and replicas, and what is read of an nginx in a container.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "directors/files/server_addresses.h"
#include "directors/files/side_files.h"
#include "directors/nginx/advice.h"
#include "directors/nginx/upstream_file.h"

namespace fettle::directors::nginx_containers_test {

namespace fs = std::filesystem;

constexpr const char* kGroup = "upstream llm {\n  server llm:80 max_fails=2; # all\n}\n";
constexpr const char* kNames = "upstream llm { server a:80; server b:80; }\n";

ServerContainer replica(const std::string& address, bool admitted = true, bool judged = true) {
  ServerContainer one{.replica_of = "llm:80", .admitted = admitted, .judged = judged};
  if (!address.empty()) one.addresses = {address};
  return one;
}

class FollowedFile : public ::testing::Test {
 protected:
  [[nodiscard]] Roster roster() const {
    Roster one(nginx::parse_upstream(text, "f").value());
    one.take(containers);
    return one;
  }
  void write(const Roster& wanted) {
    text = nginx::render_upstream(text, "f", wanted.listing("g"), 0).value();
    const Listing read = Roster(nginx::parse_upstream(text, "f").value()).listing("g");
    EXPECT_TRUE(std::ranges::is_permutation(read.servers, wanted.listing("g").servers)) << text;
    EXPECT_TRUE(std::ranges::is_permutation(read.notes, wanted.listing("g").notes)) << text;
  }
  /// False: no server runs.
  bool follow(bool nginx_runs = true) {
    Roster wanted = roster();
    const bool any_runs = wanted.follow(nginx_runs);
    write(wanted);
    return any_runs;
  }
  void set(const std::string& server, ServerAdmin admin) {
    Roster wanted = roster();
    ASSERT_TRUE(wanted.apply({.server = server, .admin = admin}));
    wanted.follow(true);
    write(wanted);
  }
  [[nodiscard]] std::string lines() const { return text.substr(0, text.find("# fettle: llm id")); }
  [[nodiscard]] core::ServerView view(const std::string& server) const {
    return roster().survey().servers.at(server).view;
  }

  std::string text = kGroup;
  ServerContainers containers{{"r1:80", replica("10.0.0.1:80")}, {"r2:80", replica("10.0.0.2:80")}};
};

TEST_F(FollowedFile, EachReplicaGetsALineWithTheSameParameters) {
  follow();
  EXPECT_EQ(lines(),
            "upstream llm {\n"
            "  server r1:80 max_fails=2; # fettle: replica of llm:80\n"
            "  server r2:80 max_fails=2; # fettle: replica of llm:80\n"
            "  server unix:/fettle-replicas/llm:80 max_fails=2 down; # all\n}\n");
  containers.erase("r1:80");
  containers["r3:80"] = replica("10.0.0.3:80");
  follow();
  EXPECT_FALSE(text.contains("r1:80"));
  EXPECT_TRUE(view("r3:80").sends);
  EXPECT_EQ(roster().survey().servers.size(), 2U);
}

TEST_F(FollowedFile, EveryByteReturnsWhenNginxOrAllReplicasStop) {
  for (const char* own : {kGroup, "upstream llm { server llm:80 weight=3; }\r\n"}) {
    text = own;
    follow();
    follow(false);
    EXPECT_EQ(lines(), own);
  }
  text = kGroup;
  follow();
  containers.clear();
  EXPECT_FALSE(follow());
  EXPECT_EQ(lines(), kGroup);
}

TEST_F(FollowedFile, TheOwnLineServesUntilAllAreJudgedOrOneGetsAnOrder) {
  containers["r2:80"] = replica("10.0.0.2:80", false, false);
  follow();
  EXPECT_EQ(lines(), kGroup);
  EXPECT_TRUE(view("r2:80").sends);
  EXPECT_FALSE(roster().survey().servers.contains("llm:80"));
  set("r1:80", ServerAdmin::Maint);
  EXPECT_TRUE(text.contains("server r1:80 max_fails=2 down;")) << text;
  EXPECT_TRUE(view("r2:80").sends);
}

TEST_F(FollowedFile, ANewReplicaWaitsForItsCanaryUnlessNoOtherServes) {
  follow();
  containers["r3:80"] = replica("10.0.0.3:80", false, false);
  follow();
  EXPECT_EQ(view("r3:80").admin, ServerAdmin::Ready);
  EXPECT_EQ(view("r3:80").why_not, "it has not passed its first canary");
  EXPECT_FALSE(roster().addresses_in_traffic().contains("r3:80"));
  containers["r1:80"] = containers["r2:80"] = replica("");
  follow();
  EXPECT_TRUE(view("r3:80").sends);
}

TEST_F(FollowedFile, AnIsolatedReplicaStaysOutOverARestartOfEverything) {
  set("r1:80", ServerAdmin::Maint);
  follow(false);
  EXPECT_TRUE(text.contains("server r1:80 max_fails=2 down;")) << "nginx alone restarts";
  const ServerContainers running = containers;
  containers["r1:80"] = containers["r2:80"] = replica("");
  follow(false);
  EXPECT_EQ(lines(), kGroup);
  EXPECT_EQ(view("r1:80").admin, ServerAdmin::Maint);
  containers = running;
  follow(false);
  EXPECT_TRUE(text.contains("server r1:80 max_fails=2 down;")) << text;
}

TEST_F(FollowedFile, TheNameOfAStoppedContainerIsHiddenWhileAnotherRuns) {
  text = kNames;
  containers = {{"a:80", {}}, {"b:80", {.addresses = {"10.0.0.2:80"}}}};
  EXPECT_TRUE(roster().names_stopped());
  follow();
  EXPECT_EQ(lines(), "upstream llm { server unix:/fettle-unresolved/a:80 down; server b:80; }\n");
  EXPECT_EQ(view("a:80").why_not, "its container does not run");
  EXPECT_FALSE(roster().retry_unresolved());
  std::swap(containers["a:80"], containers["b:80"]);
  follow();
  EXPECT_EQ(lines(), "upstream llm { server a:80; server unix:/fettle-unresolved/b:80 down; }\n");
  containers["a:80"] = {};
  EXPECT_FALSE(follow());
  EXPECT_EQ(lines(), kNames);
}

TEST_F(FollowedFile, AReleaseLeavesTheOwnLineUnlessAReplicaIsToStayOut) {
  const auto release = [this] {
    Roster plain(nginx::parse_upstream(text, "f").value());
    plain.withdraw(true);
    write(plain);
  };
  set("r1:80", ServerAdmin::Maint);
  release();
  EXPECT_TRUE(text.contains("server r1:80 max_fails=2 down;"));
  containers["r1:80"] = replica("");
  follow();
  release();
  EXPECT_EQ(lines(), kGroup);
  EXPECT_FALSE(text.contains("r1:80"));
}

TEST(ServerAddresses, AnAddressBelongsToTheContainerThatHasItNow) {
  Survey survey;
  survey.servers = {{"a:80", {}}, {"b:80", {}}};
  ServerAddresses addresses;
  const ServerContainer runs{.addresses = {"10.0.0.1:80"}};
  const auto owner = [&](const ServerContainer& a, const ServerContainer& b, int second) {
    const core::Time now = core::Time{} + std::chrono::seconds(second);
    return addresses.of(survey, {{"a:80", a}, {"b:80", b}}, now)["10.0.0.1:80"];
  };
  EXPECT_EQ(owner(runs, {}, 0), "a:80");
  EXPECT_EQ(owner({}, {}, 1), "a:80") << "its last requests are logged after its end";
  EXPECT_EQ(owner({}, runs, 2), "b:80");
  EXPECT_EQ(owner({}, {}, 60), "");
}

TEST(NginxRoutes, AVariableMayNameTheUpstreamUnlessItsValuesRuleThatOut) {
  const auto gaps = [](const std::string& location) {
    const std::string text =
        "http { map $http_x $pool { default other; a chat; } map $host $site { default web; }\n"
        "server { location / { " +
        location + " } } }";
    return nginx::advice_for(nginx::parse_config(text, "f").value(), "chat", "/s", true).log_gaps;
  };
  for (const char* may : {"proxy_pass http://$pool;", "proxy_pass http://$http_x/v1;",
                          "set $u http://chat; proxy_pass $u$request_uri;",
                          "set $n at; proxy_pass http://ch${n}/;"}) {
    ASSERT_EQ(gaps(may).size(), 2U) << may;
    EXPECT_TRUE(gaps(may).front().starts_with("f:2: "));
  }
  for (const char* cannot : {"proxy_pass http://$site;", "proxy_pass http://web_$http_x;",
                             "set $pool grafana:3000; proxy_pass http://$pool;"}) {
    EXPECT_TRUE(gaps(cannot).empty()) << cannot;
  }
}

TEST(NginxLogs, OnlyTheSocketsLinesAreTurnedOffAndOn) {
  const std::string text =
      "access_log /var/log/a main;\n  access_log syslog:server=unix:/s,nohostname fettle;\n"
      "# error_log syslog:server=unix:/old;\nerror_log syslog:server=unix:/s error;";
  const std::string off = nginx::with_request_log(text, false);
  EXPECT_EQ(nginx::parse_config(off, "f").value().size(), 1U);
  EXPECT_EQ(nginx::with_request_log(off, false), off);
  EXPECT_EQ(nginx::with_request_log(off, true), text);
}

TEST(UpstreamDrain, AServerWithDrainGetsNoRequests) {
  const auto listing = nginx::parse_upstream("upstream a { server x drain; server y; }", "f");
  EXPECT_FALSE(Roster(listing.value()).survey().servers.at("x:80").view.sends);
}

class ProjectFolder : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(folder.data()), nullptr);
    fs::create_directories(folder + "/project");
    fs::create_directories(folder + "/other");
    std::ofstream(folder + "/other/a.conf") << "other;";
    if (geteuid() == 0) {
      ASSERT_EQ(chown((folder + "/project").c_str(), 1000, 1000), 0);
    }
  }
  void TearDown() override { fs::remove_all(folder); }
  std::string folder = "/tmp/fettle-project-XXXXXX";
};

TEST_F(ProjectFolder, AUsersFolderIsWrittenAndNoLinkInItIsFollowed) {
  const std::string file = folder + "/project/a.conf";
  ASSERT_TRUE(try_writing(file));
  EXPECT_EQ(read_owned(folder + "/project/.fettle/.gitignore"), "*\n");
  fs::create_symlink(folder + "/other/a.conf", side_file(file, ".next"));
  ASSERT_TRUE(replace_file(file, "ours"));
  EXPECT_EQ(read_owned(file), "ours");
  fs::remove(file);
  fs::create_symlink(folder + "/other/a.conf", file);
  EXPECT_FALSE(read_owned(file));
  EXPECT_FALSE(replace_file(file, "ours"));
  EXPECT_EQ(read_owned(folder + "/other/a.conf"), "other;");
}

TEST_F(ProjectFolder, ASideFolderThatIsALinkIsRefused) {
  fs::permissions(folder + "/project", fs::perms::group_write, fs::perm_options::add);
  fs::create_directory_symlink(folder + "/other", folder + "/project/.fettle");
  EXPECT_EQ(try_writing(folder + "/project/a.conf").error().code, Code::Refused);
  EXPECT_FALSE(fs::exists(folder + "/other/.gitignore"));
}

TEST_F(ProjectFolder, AnAbsoluteLinkInAContainerStaysInItsRoot) {
  std::ofstream(folder + "/project/nginx.conf") << "include enabled/*.conf; include one;";
  fs::create_directory_symlink("/other", folder + "/project/enabled");
  fs::create_symlink("/../../other/a.conf", folder + "/project/one");
  const auto config = nginx::read_config("/project/nginx.conf", folder);
  ASSERT_TRUE(config) << config.error().what;
  ASSERT_EQ(config->size(), 2U);
  EXPECT_EQ(config->front().file, folder + "/project/enabled/a.conf");
}

}  // namespace fettle::directors::nginx_containers_test
