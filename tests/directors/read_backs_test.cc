// What a load balancer's read-back says of a setting under which Fettle cannot steer it.
#include <gtest/gtest.h>

#include "directors/director.h"
#include "tests/actions/programs.h"
#include "tests/probes/bad_server.h"

namespace fettle::directors::read_backs_test {
namespace {

class ReadBacks : public testing::Test {
 protected:
  /// Why the survey fails, or nothing. `url_key` gets the URL of a server that responds to a path
  /// with `version` in it with `version`, and to any other with `other`.
  std::string trouble(const std::string& kind, core::Options options, const std::string& url_key,
                      const std::string& version, const std::string& other) {
    const BadServer server([&](BadServer::Peer& peer, int) {
      std::string head;
      if (!peer.hear(&head)) return;
      const std::string& body = head.contains("/api/version") ? version : other;
      peer.say("HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
               body);
    });
    options[url_key] = "http://127.0.0.1:" + std::to_string(server.port());
    options["file"] = file;
    const core::AllowList allow{{kind, {file}}};
    const auto director = make(kind, options,
                               {.loop = loop,
                                .resolver = resolver,
                                .files = files,
                                .allow = &allow,
                                .only_reads = true})
                              .value();
    std::optional<Result<Survey>> result;
    director->survey(false, kPatience, [&](Result<Survey> survey) { result = std::move(survey); });
    if (!turn_until(loop, [&] { return result.has_value(); })) return "no result";
    return *result ? "" : result->error().what;
  }

  Programs folder;
  std::string file = folder.path("chat.yaml");
  io::Loop loop;
  io::Resolver resolver{loop};
  io::Worker files{"files"};
};

TEST_F(ReadBacks, Traefik2IsRefused) {
  std::ofstream(file) << "http:\n  services:\n    chat:\n      loadBalancer:\n        servers:\n"
                         "          - url: http://127.0.0.1:1\n";
  const auto with = [&](const std::string& version) {
    return trouble("traefik", {{"service_name", std::string("chat")}}, "api", version,
                   R"({"loadBalancer": {"servers": [{"url": "http://127.0.0.1:1"}]}})");
  };
  EXPECT_TRUE(with(R"({"Version": "2.11.24"})").contains("this is Traefik 2"));
  EXPECT_EQ(with(R"({"Version": "3.7.1"})"), "");
  EXPECT_EQ(with(R"({"Version": "dev"})"), "");
  EXPECT_EQ(with("<html>"), "");
}

TEST_F(ReadBacks, AGatewaysOwnErrorIsShown) {
  std::ofstream(file) << R"({"service": "chat", "fettle": ["generation 7"], "endpoints": []})";
  const std::string why =
      trouble("litellm", {}, "url", "", R"({"generations": [], "error": "another\nstrategy"})");
  EXPECT_TRUE(why.ends_with(R"(/fettle/generations: another\x0astrategy)")) << why;
}

}  // namespace
}  // namespace fettle::directors::read_backs_test
