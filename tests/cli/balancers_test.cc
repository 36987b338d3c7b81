// What `fettle setup` proposes for the configurations of nginx, Traefik and LiteLLM, and for none.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/listeners.h"
#include "directors/nginx/advice.h"
#include "site.h"

namespace fettle::cli::setup::balancers_test {

const Identity kVllm{true, "vllm", "it says so", "Qwen/Qwen3-32B"};
const std::string kUpstream =
    "upstream chat {\n  least_conn;  # mine\n  server 10.0.0.1:8000 weight=2;\n"
    "  server 10.0.0.2:8000 backup;\n}";
const std::string kAccess =
    "access_log syslog:server=unix:/run/fettle/chat.sock,nohostname fettle;";
const std::string kErrors = "error_log syslog:server=unix:/run/fettle/chat.sock,nohostname error;";
const std::string kFormat =
    "log_format fettle '" + std::string(directors::nginx::kLogFormat) + "';";

class SetupBalancers : public testing::Test {
 protected:
  void SetUp() override {
    folder_ = testing::TempDir() + "fettle-setup-XXXXXX";
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  std::string write(const std::string& name, const std::string& text) const {
    std::string path = folder_ + "/" + name;
    std::filesystem::create_directories(folder_of(path));
    std::ofstream(path) << text;
    return path;
  }

  /// `http` begins in line 3.
  Result<Balancer> nginx(const std::string& http, const std::string& location = "") const {
    return read_nginx({write("nginx.conf",
                             "pid /run/nginx.pid; error_log /var/log/e.log warn;\n"
                             "http {\n" +
                                 http + "\nserver {\nlocation / {\n" + location +
                                 "proxy_read_timeout 10m; proxy_http_version 1.1;\n" +
                                 "proxy_pass http://chat/v1/;\n}\n}\n}\n")});
  }

  Result<Balancer> traefik(const Started& started) { return read_traefik(started, {8080}, notes_); }

  /// Each server at port 8000 is a vLLM.
  static Plan plan_for(const std::vector<Balancer>& balancers, const Options& options = {}) {
    Found found{.host_name = "gpu1", .balancers = balancers};
    for (const Balancer& balancer : balancers) {
      for (const auto& [address, place] : balancer.direct) found.loose.push_back(address);
      std::vector<core::Address> addresses = found.loose;
      for (const Pool& pool : balancer.pools) {
        for (const Server& one : pool.servers)
          addresses.push_back(one.address.value_or(core::Address{}));
      }
      for (const core::Address& address : addresses) {
        if (address.port == 8000) found.servers[address] = {kVllm};
      }
    }
    const auto plan = make_plan(found, options);
    EXPECT_EQ(plan ? plan->obstacle : plan.error().what, "");
    return plan.value();
  }

  /// The changes, a line each, without the folder.
  std::string changes_in(const Plan& plan) const {
    std::string text;
    for (const Change& change : plan.balancers.at(0).changes) {
      text += change.text + "\n";
      for (const std::string& line : change.lines) text += line + "\n";
    }
    while (text.contains(folder_)) text.erase(text.find(folder_), folder_.size());
    return text;
  }

  static std::string setting(const Plan& plan, const std::string& key) {
    return core::text_option(plan.spec.value().services.at(0).traffic.options, key);
  }

  std::string folder_;
  Words notes_;
};

TEST_F(SetupBalancers, AnUpstreamIsCopiedAsItIsAndEachChangeHasItsLine) {
  const Plan plan =
      plan_for({nginx("access_log \"/var/log/a b.log\" main;\n" + kUpstream).value()});
  const std::string file = folder_ + "/fettle/chat.conf";
  EXPECT_EQ(plan.files.at(0).path, file);
  EXPECT_TRUE(plan.files.at(0).text.ends_with("\n" + kUpstream + "\n"));
  EXPECT_EQ(setting(plan, "file"), file);
  EXPECT_EQ(setting(plan, "requests"), "/run/fettle/chat.sock");
  EXPECT_EQ(plan.member.allow, (std::map<std::string, Words>{{"nginx", {file}}}));
  EXPECT_EQ(plan.spec->services.at(0).nodes.at(1).name, "chat-10.0.0.2");
  EXPECT_TRUE(plan.services.at(0).nodes.at(1).backup);
  EXPECT_EQ(changes_in(plan),
            "/nginx.conf:4: replace the block `upstream chat`, which ends in line 8, by:\n"
            "include /fettle/chat.conf;\n/nginx.conf:10: add this inside the `location` block:\n"
            "include /fettle/chat.logs;\n");
  EXPECT_TRUE(plan.files.at(1).text.ends_with(
      "\naccess_log \"/var/log/a b.log\" main;\nerror_log /var/log/e.log warn;\n"
      "access_log syslog:server=unix:/run/fettle/chat.sock,nohostname fettle_chat;\n" +
      kErrors + "\n"));
}

TEST_F(SetupBalancers, ACompleteNginxNeedsNoChangeAndNoCopy) {
  write("fettle/mine.conf", kUpstream);
  const Plan plan =
      plan_for({nginx(kFormat + "include fettle/*.conf;", kAccess + kErrors).value()});
  EXPECT_EQ(setting(plan, "file"), folder_ + "/fettle/mine.conf");
  EXPECT_EQ(plan.files.at(0).path, kSpecPath);
  EXPECT_EQ(changes_in(plan), "");
}

TEST_F(SetupBalancers, ALocationsOwnLogsAreNotRepeated) {
  const Plan plan = plan_for(
      {nginx("log_format fettle x;" + kUpstream, "access_log off; error_log /e;").value()});
  const std::string changes = changes_in(plan);
  EXPECT_TRUE(changes.contains("/nginx.conf:3: Fettle cannot read this format")) << changes;
  EXPECT_TRUE(changes.contains("/nginx.conf:10: remove `access_log off;`")) << changes;
  EXPECT_TRUE(changes.contains("block:\ninclude /fettle/chat.logs;\n")) << changes;
  EXPECT_EQ(split(plan.files.at(1).text, "\n").size(), 3U) << plan.files.at(1).text;
}

TEST_F(SetupBalancers, AnUpstreamThatCannotBeCopiedSafelyIsOnlyWatched) {
  write("servers", "server 10.0.0.1:8000;");
  write("fettle/both.up", kUpstream + "upstream web { server 10.0.0.3; }");
  for (const auto& [http, why] : std::map<std::string, std::string>{
           {"include fettle/*.conf;" + kUpstream, "/nginx.conf:3 would include a copy at once"},
           {"upstream chat { include servers; }",
            "/nginx.conf:3: the servers must stand in this file"},
           {"include fettle/both.up;", "/fettle/both.up:5: a second `upstream` block"}}) {
    const Plan plan = plan_for({nginx(http).value()});
    EXPECT_TRUE(changes_in(plan).contains(why)) << changes_in(plan);
    EXPECT_EQ(plan.spec->services.at(0).traffic.kind, "");
    EXPECT_EQ(plan.files.at(0).path, kSpecPath);
  }
}

TEST_F(SetupBalancers, OnlyUpstreamsThatTakeHttpAreQueried) {
  const std::string http = kUpstream +
                           "upstream php { server h:1; } upstream other { server h:2; }" +
                           "server { location /a { fastcgi_pass php; } location /b { ";
  const auto queried = [&](const std::string& pass) {
    Words names;
    const Balancer balancer = nginx(http + pass + "} }").value();
    for (const Pool& pool : balancer.pools) {
      if (pool.http) names.push_back(pool.name);
    }
    return joined(names);
  };
  EXPECT_EQ(queried("proxy_pass https://api.example.com;"), "chat");
  EXPECT_EQ(queried("proxy_pass http://$by_model;"), "chat, other");
}

TEST_F(SetupBalancers, ADirectProxyPassIsWatchedAndExplained) {
  const Balancer balancer =
      nginx(
          "upstream chat { server h:1; }\nserver { location /a { proxy_pass "
          "http://127.0.0.1:8000$uri; } location /b { proxy_pass https://example.com/; } }")
          .value();
  EXPECT_EQ(balancer.direct.size(), 1U);
  const Plan plan = plan_for({balancer});
  EXPECT_EQ(plan.services.size(), 1U);
  EXPECT_TRUE(changes_in(plan).starts_with("/nginx.conf:4: `proxy_pass` goes straight to 127."));
  EXPECT_TRUE(joined(plan.notes).contains("Left out of nginx: chat."));
}

TEST_F(SetupBalancers, TheGatewayBecomesTheOneUpstreamAndNginxIsLeftAlone) {
  const Plan plan = plan_for({nginx(kUpstream).value()}, {.edit = true, .gateway = "9000"});
  EXPECT_EQ(plan.obstacle, "");
  ASSERT_EQ(plan.gateway_changes.size(), 1U);
  EXPECT_TRUE(plan.gateway_changes[0].text.contains("/nginx.conf:3: replace the `server` lines"));
  EXPECT_EQ(plan.gateway_changes[0].lines, Words{"server 127.0.0.1:9000 max_fails=0;"});
  EXPECT_FALSE(plan.connection);
  EXPECT_TRUE(plan.balancers.empty());
  ASSERT_EQ(plan.files.size(), 2U);
  EXPECT_EQ(plan.spec->services.at(0).traffic.kind, "gateway");
  EXPECT_TRUE(plan.files[0].text.contains("address: \"10.0.0.2:8000\", role: standby}"));
  EXPECT_FALSE(plan.member.allow.contains("nginx"));
}

TEST_F(SetupBalancers, OddNamesStayTextAndDoNotClash) {
  const Plan plan = plan_for(
      {nginx("upstream \"../x: {*}\" { server 10.0.0.1:8000; server unix:/s; server gpu2; }"
             "upstream fettle { server [::1]:8000; } upstream twin { server [::1]:8000; }")
           .value()},
      {.backends = {"../x: {*}", "fettle"}});
  EXPECT_EQ(plan.files.at(0).path, folder_ + "/fettle/x-----.conf");
  EXPECT_EQ(plan.files.at(1).path, folder_ + "/fettle/fettle-2.conf");
  EXPECT_EQ(to_string(plan.spec->services.at(0).nodes.at(1).address), "gpu2:80");
  EXPECT_TRUE(joined(plan.notes).contains("unix:/s. It has no fixed host and port"));
}

TEST_F(SetupBalancers, AServerIsSteeredInOnePlace) {
  const Balancer one = nginx(kUpstream).value();
  Balancer two{.kind = "litellm", .pools = {{.name = "same", .servers = one.pools[0].servers}}};
  two.pools.push_back({.name = "chat", .servers = {server_at_url("http://h:8000")}});
  const Plan plan = plan_for({one, two});
  ASSERT_EQ(plan.services.size(), 2U);
  EXPECT_EQ(plan.services[1].name, "chat-2");
  EXPECT_TRUE(joined(plan.notes).contains("10.0.0.1:8000 is a node of the service chat"));
}

TEST_F(SetupBalancers, ABrokenFileIsNamedWithItsLine) {
  const std::string site = write("site.conf", "server {\n listen 80\n}\n");
  EXPECT_TRUE(nginx("include site.conf;").error().what.starts_with(site + ":3: "));
  EXPECT_TRUE(
      read_nginx({write("a.conf", "server {}")}).error().what.contains("a.conf:1: no `http`"));
  const std::string yaml = write("bad.yaml", "a: 1\nb: 2\n  c: 3\n");
  EXPECT_TRUE(read_litellm({yaml}, notes_).error().what.starts_with(yaml + ":3:"));
  EXPECT_TRUE(traefik({yaml}).error().what.starts_with(yaml + ":3:"));
  EXPECT_TRUE(traefik({write("t.toml", "[api]")}).error().what.contains("not TOML"));
  EXPECT_FALSE(read_litellm({folder_}, notes_));
}

TEST_F(SetupBalancers, AFolderThatTheSandboxClosesIsOpened) {
  Pool pool{.file = "/usr/local/nginx/conf/fettle/chat.conf"};
  check_writable(pool);
  pool.servers = {server_at_url("http://h:8000")};
  pool.name = "chat";
  const File drop_in = plan_for({{.kind = "nginx", .pools = {pool}}}).files.at(0);
  EXPECT_EQ(drop_in.path, kDropInPath);
  EXPECT_TRUE(
      drop_in.text.ends_with("\n[Service]\nReadWritePaths=-/usr/local/nginx/conf/fettle\n"));
  pool = {.file = "/srv/*/chat.conf", .copy = "x"};
  check_writable(pool);
  EXPECT_EQ(pool.file + pool.copy, "");
}

const std::string kDynamic =
    "http:\n  services:\n    chat:\n      loadBalancer:\n        servers:\n"
    "          - url: http://10.0.0.1:8000/\n          - url: http://10.0.0.1:8001\n";

TEST_F(SetupBalancers, TraefikGetsWhatItLacksInItsOwnForm) {
  const std::string file = write("dynamic/deep/chat.yml", kDynamic);
  write("dynamic/.fettle/chat.yml", kDynamic);
  write("dynamic/bad.yaml", "http: [\n");
  const std::string config =
      write("traefik.yaml", "providers:\n  docker: {}\n  file: {directory: dynamic}\n");
  const Plan plan = plan_for({traefik({.config = config, .folder = folder_}).value()});
  EXPECT_EQ(plan.member.allow.at("traefik"), Words{file});
  EXPECT_EQ(setting(plan, "service_name") + " " + setting(plan, "api"),
            "chat http://127.0.0.1:8081");
  EXPECT_EQ(plan.services.at(0).nodes.at(1).name, "chat-8001");
  const std::string changes = changes_in(plan);
  EXPECT_TRUE(changes.contains("\nentryPoints:\n  traefik:\n    address: 127.0.0.1:8081\n"));
  EXPECT_TRUE(changes.contains("\naccessLog:\n  filePath: /var/log/traefik/access.log\n  format:"));
  ASSERT_EQ(notes_.size(), 2U);
  EXPECT_TRUE(notes_[0].contains("Docker labels"));
  EXPECT_TRUE(notes_[1].contains("/dynamic/bad.yaml:2:")) << notes_[1];
}

TEST_F(SetupBalancers, TraefikServersThatAnAliasSharesAreNotSteered) {
  const std::string file = write("chat.yaml", R"(http:
  services:
    a: {loadBalancer: {servers: &both [{url: "http://h1:8000"}]}}
    b: {loadBalancer: {servers: *both}}
    c: {loadBalancer: {servers: [{url: "http://h2:8000"}]}}
)");
  const auto found = traefik({.arguments = {"traefik", "--providers.file.filename", file}}).value();
  ASSERT_EQ(found.pools.size(), 3U);
  EXPECT_EQ(found.pools[0].file + found.pools[1].file, "");
  EXPECT_EQ(found.pools[2].file, file);
}

TEST_F(SetupBalancers, TraefiksFlagsAreRead) {
  const Started started{
      .arguments = {"traefik", "--api.insecure", "--entryPoints.traefik.address=:9090/tcp",
                    "--providers.file.filename", write("Chat.yaml", kDynamic),
                    "--accesslog.filepath=a.log", "--accesslog.format=json"},
      .folder = "/var/log"};
  const Plan plan = plan_for({traefik(started).value()});
  EXPECT_EQ(setting(plan, "api") + setting(plan, "requests"),
            "http://127.0.0.1:9090/var/log/a.log");
  ASSERT_EQ(plan.balancers.at(0).changes.size(), 1U);
  EXPECT_TRUE(changes_in(plan).ends_with("\n--providers.providersThrottleDuration=10ms\n"));
}

TEST_F(SetupBalancers, LitellmsLocalDeploymentsBecomeNodesAndItsSecretsStayOut) {
  write("more.yaml",
        "model_list: [{model_name: a/b, litellm_params: {api_base: 'http://h2:8000'}}]");
  const std::string models = R"(include: [more.yaml]
model_list:
  - {model_name: a/b, litellm_params: {api_base: "http://h1:8000/v1?S3CRET", api_key: S3CRET}}
  - {model_name: a/b, litellm_params: {api_base: "https://x.example.com/S3CRET"}}
  - {model_name: a/b, litellm_params: {api_base: "http://me:S3CRET@h3:8000"}}
  - {model_name: alias, litellm_params: {api_base: "http://h1:8000"}}
  - {model_name: gpt, litellm_params: {model: gpt}}
)";
  Started started{write("c.yaml", models), {"litellm", "--port", "4100"}, "/", 998};
  const Plan plan = plan_for({read_litellm(started, notes_).value()});
  ASSERT_EQ(plan.services.size(), 1U);
  EXPECT_EQ(plan.services[0].nodes.size(), 2U);
  EXPECT_EQ(plan.member.allow.at("litellm"), Words{"/var/lib/fettle-endpoints/a-b.json"});
  EXPECT_EQ(setting(plan, "requests"), "/var/lib/fettle-endpoints/a-b.sock");
  EXPECT_EQ(setting(plan, "url") + " " + setting(plan, "requests_user"),
            "http://127.0.0.1:4100 998");
  EXPECT_TRUE(changes_in(plan).contains("\n  callbacks: [fettle_litellm.handler]\n  disable_"));
  EXPECT_TRUE(notes_.at(0).contains("c.yaml:4: ") && notes_.at(1).contains("c.yaml:5: "));
  EXPECT_FALSE((joined(notes_) + changes_in(plan) + plan.files.at(0).text).contains("S3CRET"));
  const std::string settings = "litellm_settings: {disable_aiohttp_transport: true, callbacks: ";
  write("c.yaml", models + settings + "otel}\n");
  EXPECT_EQ(read_litellm(started, notes_).value().changes.back().lines.back(),
            "  callbacks: [otel, fettle_litellm.handler]");
  write("c.yaml", models + settings + "[otel, fettle_litellm.handler]}\n");
  EXPECT_TRUE(read_litellm(started, notes_).value().changes.empty());
}

TEST_F(SetupBalancers, AHostOfSeveralModelsJoinsTheModelWithTheMostHosts) {
  const std::string file = write("c.yaml", R"(
model_list:
  - {model_name: embed, litellm_params: {api_base: "http://h1:8000"}}
  - {model_name: chat, litellm_params: {api_base: "http://h1:8000"}}
  - {model_name: chat, litellm_params: {api_base: "http://h2:8000"}}
)");
  const std::vector<Pool> pools = read_litellm({file}, notes_).value().pools;
  ASSERT_EQ(pools.size(), 1U);
  EXPECT_EQ(pools[0].name, "chat");
  EXPECT_EQ(pools[0].servers.size(), 2U);
}

TEST(SetupListeners, LitellmIsNoEngine) {
  EXPECT_FALSE(may_be_engine({{"0.0.0.0", 8000}, {}, "/v/bin/python3.12 -u /v/bin/litellm -c x"}));
  EXPECT_TRUE(may_be_engine({{"0.0.0.0", 8000}, {}, "python3 serve.py litellm"}));
}

Found engines(const std::string& host, std::uint16_t count) {
  Found found{.host_name = "gpu1", .ports = {8080}};
  for (std::uint16_t port = 8001; port <= 8000 + count; ++port) {
    found.loose.push_back({host, port});
    found.servers[{host, port}] = {kVllm, true, "vllm@" + std::to_string(port) + ".service"};
  }
  return found;
}

TEST(SetupWithoutGateway, SaysWhatFettleDoesForAnOnlyNode) {
  const Plan plan = make_plan(engines("10.0.0.1", 1), {.no_gateway = true}).value();
  EXPECT_TRUE(joined(plan.notes).contains("watches it, and restarts vllm@8001.service"));
}

TEST(SetupWithoutGateway, SaysHowToSteerReplicasAtALoadBalancerThatItCannotRead) {
  Found found = engines("10.0.0.1", 2);
  found.balancers = {{.kind = "nginx"}};
  const Plan plan = make_plan(found, {}).value();
  EXPECT_EQ(plan.gateway_addresses(), Words{});
  EXPECT_TRUE(joined(plan.notes).contains("list the engines there"));
}

}  // namespace fettle::cli::setup::balancers_test
