// The formats of the files that Fettle edits, and what its notes in them mean.
#include <gtest/gtest.h>

#include "directors/endpoints/endpoints_file.h"
#include "directors/nginx/advice.h"
#include "directors/nginx/upstream_file.h"
#include "directors/traefik/service_file.h"

namespace fettle::directors::server_files_test {

constexpr const char* kUpstream =
    "# our engines\n"
    "upstream chat {\n"
    "  least_conn;\n"
    "  server 10.0.0.1:8000 max_fails=2;  # rack 4; not down\n"
    "  server \"gpu2\" weight=3\n"
    "    fail_timeout=5s;\n"
    "  server [::1]:8000 backup; server unix:/run/x.sock;\n"
    "}\n";
constexpr const char* kFirst = "10.0.0.1:8000";

ServerEdit state(const std::string& server, ServerAdmin admin) {
  return {.server = server, .admin = admin};
}
std::string edited(const std::string& text, const ServerEdit& edit, std::uint16_t port = 0) {
  Roster roster(nginx::parse_upstream(text, "f").value());
  EXPECT_TRUE(roster.apply(edit));
  return nginx::render_upstream(text, "f", roster.listing("g1"), port).value();
}
Survey survey_of(const std::string& text) {
  return Roster(nginx::parse_upstream(text, "f").value()).survey();
}
std::string replaced(std::string text, const std::string& from, const std::string& to) {
  for (std::size_t at = text.find(from); at != std::string::npos;
       at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
  return text;
}
std::string without_notes(const std::string& text) {
  return text.substr(0, text.find("# fettle:"));
}

TEST(UpstreamFile, OnlyDownChangesAndEveryByteReturns) {
  for (const std::string& text : {std::string(kUpstream), replaced(kUpstream, "\n", "\r\n")}) {
    const std::string out = edited(text, state(kFirst, ServerAdmin::Maint));
    EXPECT_EQ(without_notes(out), replaced(text, "max_fails=2;", "max_fails=2 down;"));
    const core::ServerView view = survey_of(out).servers.at(kFirst).view;
    EXPECT_EQ(view.admin, ServerAdmin::Maint);
    EXPECT_FALSE(view.disabled) << "it is Fettle's";
    EXPECT_EQ(without_notes(edited(out, state(kFirst, ServerAdmin::Ready))), text);
  }
  EXPECT_TRUE(survey_of(kUpstream).servers.at("[::1]:8000").view.backup);
  EXPECT_EQ(survey_of(kUpstream).servers.size(), 3U);
}

TEST(UpstreamFile, AShareScalesAllWeightsAndTheyReturn) {
  const std::string shared = edited(kUpstream, {.server = kFirst, .share = 10});
  const Listing listing = nginx::parse_upstream(shared, "f").value();
  EXPECT_EQ(listing.servers.at(0).weight, 1U);
  EXPECT_EQ(listing.servers.at(1).weight, 30U);
  EXPECT_TRUE(survey_of(shared).servers.at(kFirst).has_share(10));
  EXPECT_TRUE(survey_of(shared).servers.at("gpu2:80").has_share(100));
  const std::string back = edited(shared, {.server = kFirst, .share = 100});
  EXPECT_EQ(nginx::parse_upstream(back, "f")->servers,
            nginx::parse_upstream(kUpstream, "f")->servers);
}

TEST(UpstreamFile, ADiversionIsDownInTheFileAndAWeightInTheSurvey) {
  const std::string diverted = edited(kUpstream, {.server = "gpu2:80", .weight = 0});
  EXPECT_TRUE(nginx::parse_upstream(diverted, "f")->servers.at(1).down);
  const core::ServerLook look = survey_of(diverted).servers.at("gpu2:80");
  EXPECT_EQ(look.view.admin, ServerAdmin::Ready);
  EXPECT_EQ(look.view.why_not, kWeightIsZero);
  EXPECT_TRUE(look.out_by_weight);
  const std::string isolated = edited(diverted, state("gpu2:80", ServerAdmin::Maint));
  const std::string ended = edited(isolated, {.server = "gpu2:80", .share = 100});
  EXPECT_TRUE(nginx::parse_upstream(ended, "f")->servers.at(1).down) << "it is still isolated";
}

TEST(UpstreamFile, APersonsEditWinsAndAReplacedFileIsARestart) {
  const std::string out = edited(kUpstream, state(kFirst, ServerAdmin::Maint));
  const Survey back = survey_of(replaced(out, "=2 down", "=2"));
  EXPECT_EQ(back.servers.at(kFirst).view.admin, ServerAdmin::Ready);
  EXPECT_EQ(back.process, survey_of(out).process);
  const std::string other = replaced(out, "weight=3", "weight=5 down");
  const std::string later = edited(other, state(kFirst, ServerAdmin::Ready));
  EXPECT_TRUE(survey_of(later).servers.at("gpu2:80").view.disabled);
  EXPECT_TRUE(later.contains("weight=5 down"));
  EXPECT_NE(survey_of(kUpstream).process, survey_of(out).process);
}

TEST(UpstreamFile, ANameThatDoesNotResolveIsHiddenAndEveryByteReturns) {
  Roster roster(nginx::parse_upstream(kUpstream, "f").value());
  const Error error{.code = Code::Refused,
                    .what = R"([emerg] host not found in upstream "gpu2" in /f:5)"};
  ASSERT_TRUE(roster.mark_unresolved(nginx::unresolved_server(error, roster.listing(""))));
  const std::string out = nginx::render_upstream(kUpstream, "f", roster.listing("g1"), 0).value();
  EXPECT_TRUE(out.contains(R"(server "unix:/fettle-unresolved/gpu2" weight=3)")) << out;
  Roster later(nginx::parse_upstream(out, "f").value());
  ASSERT_TRUE(later.retry_unresolved());
  EXPECT_EQ(without_notes(nginx::render_upstream(out, "f", later.listing("g2"), 0).value()),
            kUpstream);
}

TEST(UpstreamFile, ATestThatTimesOutMayWaitForTheNameOfAServerThatIsDown) {
  const auto suspect = [](const std::string& down, Code code) {
    const std::string text = edited(kUpstream, state(down, ServerAdmin::Maint));
    return nginx::unresolved_server({.code = code}, nginx::parse_upstream(text, "f").value());
  };
  EXPECT_EQ(suspect("gpu2:80", Code::Timeout), "gpu2:80");
  EXPECT_EQ(suspect("gpu2:80", Code::Refused), "");
  EXPECT_EQ(suspect(kFirst, Code::Timeout), "");
}

TEST(NginxAdvice, NamesAServerThatTheRequestLogCannotBeMatchedTo) {
  const Listing listing = nginx::parse_upstream("upstream a { server x; server y; }", "f").value();
  const auto warnings = nginx::warnings_for(listing, {{"10.0.0.1:80", "x:80"}}, "/run/s");
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_TRUE(warnings.front().starts_with(std::string(kLogNotMatched) + "y:80: "));
  EXPECT_TRUE(nginx::warnings_for(listing, {}, "").empty());
}

TEST(UpstreamFile, HasOneReadBackServerAfterManyChanges) {
  const std::string once = edited(kUpstream, state(kFirst, ServerAdmin::Maint), 8099);
  EXPECT_TRUE(once.contains("listen 8099; access_log off; return 200 g1;"));
  EXPECT_EQ(edited(once, state(kFirst, ServerAdmin::Maint), 8099), once);
}

TEST(UpstreamFile, AnErrorNamesFileAndLine) {
  const std::map<std::string, std::string> cases{
      {"", "f:1: there is no"},
      {"upstream a {\n}", "f:1: the block has no `server`"},
      {"upstream a {\n server x\n}", "f:3: a ; is missing"},
      {"upstream a {\n server x;", "f:2: a } is missing"},
      {"upstream a {\n server x weight=0; }", "f:2: a weight must"},
      {"upstream a { server x;\n server x:80; }", "f:2: x:80 is listed twice"},
      {"upstream a {\n server 'x y'; }", "f:2: 'x y' is no address"},
      {"upstream a {\n include more; }", "f:2: the servers must"},
      {"upstream a { server x; }\nupstream b { server x; }", "f:2: a second"}};
  for (const auto& [text, begins] : cases) {
    const auto listing = nginx::parse_upstream(text, "f");
    ASSERT_FALSE(listing) << text;
    EXPECT_TRUE(listing.error().what.starts_with(begins)) << listing.error().what;
  }
}

TEST(NginxAdvice, NamesWhatCutsLongResponsesAndWhatTheLogLacks) {
  const auto warnings = [](const std::string& main, const std::string& server) {
    const std::string text =
        main + "\nhttp { content_by_lua_block { x = \"}\" -- }\n }\n server { " + server +
        "\n location ~ \"^/v{1}\" { proxy_pass http://chat$request_uri; } } }";
    return nginx::warnings_for(nginx::parse_config(text, "f").value(), "chat", "/run/s");
  };
  const std::string logs =
      "proxy_http_version 1.1; access_log syslog:server=unix:/run/s fettle; error_log "
      "syslog:server=unix:/run/s;";
  EXPECT_EQ(warnings("", logs + "proxy_read_timeout 1h;"), std::vector<std::string>{});
  const auto both = warnings("worker_shutdown_timeout 10s;", logs + "proxy_read_timeout '1m 30s';");
  ASSERT_EQ(both.size(), 2U);
  EXPECT_TRUE(both.at(0).starts_with("f:1: after each reload"));
  EXPECT_TRUE(both.at(1).starts_with("f:4: nginx fails a response that is silent for 1m 30s"));
  EXPECT_EQ(warnings("", "").size(), 4U);
}

TEST(TraefikFile, OnlyTheWeightChangesInEachStyle) {
  const std::string head =
      "# ours\nhttp:\n  services:\n    other: {loadBalancer: {servers: [{url: 'http://a:1'}]}}\n   "
      " chat:\n      loadbalancer:\n        servers:\n";
  const std::map<std::string, std::string> cases{
      {"        - url: http://a:1/ # é\n", "        - weight: 0\n          url: http://a:1/ # é\n"},
      {"        - {url: \"http://a:1\"}\n", "        - {weight: 0, url: \"http://a:1\"}\n"},
      {"        - url: http://a:1\n          weight: \"25\"\n",
       "        - url: http://a:1\n          weight: \"0\"\n"}};
  for (const auto& [before, after] : cases) {
    for (const auto& [mark, end] : {std::pair("", "\n"), std::pair("\xEF\xBB\xBF", "\r\n")}) {
      const std::string text = replaced((mark + head).append(before), "\n", end);
      const Listing listing = traefik::parse_service(text, "f", "chat").value();
      Roster roster(listing);
      ASSERT_TRUE(roster.apply(state("a:1", ServerAdmin::Maint)));
      const std::string out = traefik::render_service(text, "f", roster.listing("g")).value();
      EXPECT_EQ(without_notes(out), replaced((mark + head).append(after), "\n", end));
      Roster again(traefik::parse_service(out, "f", "chat").value());
      again.apply(state("a:1", ServerAdmin::Ready));
      EXPECT_EQ(again.listing("g").servers, listing.servers);
    }
  }
  EXPECT_TRUE(traefik::parse_service(head + "        - url: [\n", "f", "chat")
                  .error()
                  .what.starts_with("f:9:"));
  EXPECT_TRUE(traefik::parse_service(head + "        - port: 1\n", "f", "chat")
                  .error()
                  .what.starts_with("f:8:"));
}

TEST(TraefikFile, WithAHealthCheckAServerIsCommentedOutButNeverTheLast) {
  const std::string head =
      "http:\n services:\n  chat:\n   loadBalancer:\n    healthCheck: {path: /}\n    servers:\n";
  const std::string text =
      head + "    - url: http://a:1\n      weight: 2\n\n    - url: http://b:1\n";
  const auto set = [](const std::string& before, const std::string& server, ServerAdmin admin) {
    Roster roster(traefik::parse_service(before, "f", "chat").value());
    roster.apply(state(server, admin));
    return traefik::render_service(before, "f", roster.listing("g")).value();
  };
  const std::string out = set(text, "a:1", ServerAdmin::Maint);
  EXPECT_EQ(without_notes(out), head +
                                    "#fettle-out     - url: http://a:1\n#fettle-out       weight: "
                                    "2\n\n    - url: http://b:1\n");
  const std::string both = set(out, "b:1", ServerAdmin::Maint);
  EXPECT_EQ(without_notes(both),
            head + "    - url: http://a:1\n      weight: 0\n\n#fettle-out     - url: http://b:1\n");
  EXPECT_EQ(without_notes(set(set(both, "b:1", ServerAdmin::Ready), "a:1", ServerAdmin::Ready)),
            text);
  EXPECT_TRUE(traefik::parse_service(head + "     [{url: 'http://a:1'}]", "f", "chat")
                  .error()
                  .what.starts_with("f:7: with"));
}

TEST(EndpointsFile, ATemplateGetsEachEndpointAndKeepsOtherBraces) {
  Roster roster(Listing{.scope = "chat"});
  roster.replace_servers({{"a", "10.0.0.1:8000"}, {"b", "[::1]:9"}, {"c", "gpu3:80"}});
  roster.apply(state("gpu3:80", ServerAdmin::Maint));
  const Listing listing = roster.listing("g1");
  const endpoints::Template lines{.before = {"({service}) { {addresses}"},
                                  .each = {"{name} {host} {port} {weight} {http.x}"},
                                  .out = {"# {address}"},
                                  .after = {"} {weights} {generation} {name}"}};
  EXPECT_EQ(fill_template(lines, listing),
            "(chat) { 10.0.0.1:8000 [::1]:9\na 10.0.0.1 8000 1 {http.x}\nb [::1] 9 1 {http.x}\n# "
            "gpu3:80\n} 1 1 g1 {name}\n");
  const std::string json = endpoints::render_endpoints(listing);
  EXPECT_EQ(endpoints::parse_endpoints(json, "f").value(), listing);
  for (const auto& [from, to] : {std::pair("\"out\"", "\"gone\""), std::pair("\"out\"", "out"),
                                 std::pair("\"c\"", "\"c; x\"")}) {
    const auto broken = endpoints::parse_endpoints(replaced(json, from, to), "f");
    ASSERT_FALSE(broken) << to;
    EXPECT_TRUE(broken.error().what.starts_with("f:7:")) << broken.error().what;
  }
}

}  // namespace fettle::directors::server_files_test
