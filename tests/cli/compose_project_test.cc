// What `fettle setup` proposes and edits for a Compose project with nginx in a container.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/deaths.h"
#include "directors/nginx/upstream_file.h"

namespace fettle::cli::setup::compose_project_test {

constexpr const char* kSite = "/etc/nginx/conf.d/default.conf";
constexpr const char* kCompose =
    "services:\n  nginx:\n    volumes:\n      - ./nginx.conf:/etc/nginx/conf.d/default.conf\n";
constexpr const char* kUpstream = "upstream llm {\n  server llm:8000;\n}\n";
constexpr const char* kServer = "server {\n  location / {\n    proxy_pass http://llm;\n  }\n}\n";

/// The project `p` in a folder, and the root of nginx's container beside it. A hard link stands for
/// the mount of a file.
class ComposeProject : public testing::Test {
 protected:
  void SetUp() override {
    top_ = testing::TempDir() + "fettle-XXXXXX";
    ASSERT_NE(mkdtemp(top_.data()), nullptr);
    project_ = top_ + "/p";
    add("nginx", 1, false).command = {"nginx"};
    all_[0].root = top_ + "/root";
    all_[0].labels = {{"com.docker.compose.project.working_dir", project_},
                      {"com.docker.compose.project.config_files", "compose.yaml,more.yaml"}};
    put(project_ + "/compose.yaml", kCompose);
    put(all_[0].root + "/etc/nginx/nginx.conf",
        "error_log /e;\nhttp { access_log /a; include conf.d/*.conf; }");
  }
  void TearDown() override { std::filesystem::remove_all(top_); }

  static void put(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(folder_of(path));
    std::ofstream(path) << text;
  }

  Container& add(const std::string& service, std::uint32_t number, bool has_replicas) {
    Container& one = all_.emplace_back();
    one.name = joined({"p", service, std::to_string(number)}, "-");
    one.spec_name = has_replicas ? one.name : "p/" + service;
    one.project = "p";
    one.service = service;
    one.number = number;
    one.command = {"vllm", "serve"};
    one.networks["p"].ip = "10.89.0." + std::to_string(all_.size());
    return one;
  }

  void mount(const std::string& name, const std::string& inside, const std::string& text) {
    put(project_ + name, text);
    std::filesystem::create_directories(folder_of(all_[0].root + inside));
    std::filesystem::remove(all_[0].root + inside);
    std::filesystem::create_hard_link(project_ + name, all_[0].root + inside);
    all_[0].mounts[inside] = project_ + name;
  }

  Plan plan_with(const std::string& site) {
    mount("/nginx.conf", kSite, site);
    return plan();
  }

  Plan plan(bool edit = true) {
    Result<Balancer> nginx =
        read_nginx({.config = "/etc/nginx/nginx.conf", .container = all_.data(), .edits = edit});
    show_host_paths(all_[0], nginx);
    Found found{.host_name = "gpu1", .balancers = {nginx.value()}, .containers = all_};
    translate_servers(all_, all_[0], found.balancers[0], found.notes);
    for (const Container& one : all_) {
      found.servers[{one.networks.at("p").ip, 8000}] = {
          .identity = {true, "vllm"}, .local = true, .container = one.spec_name};
    }
    Plan made = make_plan(found, {.edit = edit}).value();
    EXPECT_EQ(made.obstacle, "");
    return made;
  }

  /// Of a file that the plan writes or edits; empty: it does neither.
  static std::string text_of(const Plan& plan, const std::string& path) {
    for (const EditedFile& file : plan.connection.value_or(Connection{}).files) {
      if (file.path == path) return file.text;
    }
    const auto file = std::ranges::find(plan.files, path, &File::path);
    return file == plan.files.end() ? "" : file->text;
  }

  std::string top_;
  std::string project_;
  Containers all_;
};

TEST_F(ComposeProject, ReplicasAreDiscoveredAndNeedNoPorts) {
  for (const std::uint32_t number : {2U, 1U, 3U}) add("llm", number, true);
  const Plan made = plan_with(std::string(kUpstream) + kServer);
  EXPECT_TRUE(
      text_of(made, kSpecPath).contains("discover: {compose: [p/llm], port: 8000, host: gpu1}\n"));
  EXPECT_TRUE(text_of(made, kSpecPath).contains("      container: p/nginx\n"));
  EXPECT_EQ(made.member.allow.at("containers"), (Words{"p/llm", "p/nginx"}));
  EXPECT_FALSE(made.member.allow.contains("exec"));
  EXPECT_TRUE(made.container_changes.empty());
  EXPECT_EQ(made.spec.value().drills.at(1).name, "llm-hang");
  EXPECT_EQ(made.spec.value().drills.at(1).fault, core::Fault::Freeze);
  const Death death = play_deaths(made).at(0);
  EXPECT_EQ(std::ranges::count(death.steps, "p-llm-1 is taken out of traffic", &Step::text), 1);
}

TEST_F(ComposeProject, SeveralServicesAreNodesWithTheirOwnNames) {
  add("llm1", 1, false);
  add("llm2", 1, false).name = "second";
  const std::string spec = text_of(
      plan_with(std::string("upstream llm { server llm1:8000; server second:8000; }") + kServer),
      kSpecPath);
  EXPECT_TRUE(spec.contains("{name: llm1, host: gpu1, container: p/llm1, port: 8000}")) << spec;
  EXPECT_TRUE(spec.contains(
      R"({name: second, server: "second:8000", host: gpu1, container: p/llm2, port: 8000})"));
}

TEST_F(ComposeProject, AServiceWithAContainerNameCannotScale) {
  Container& one = add("llm", 1, false);
  EXPECT_FALSE(plan_with(std::string(kUpstream) + kServer).services.at(0).discover.empty());
  one.name = "mine";
  EXPECT_TRUE(text_of(plan(), kSpecPath).contains("container: p/llm, port: 8000}"));
}

TEST_F(ComposeProject, TheEditsConnectNginxAndASecondRunHasNone) {
  add("llm", 1, false);
  const Plan first = plan_with(std::string("# mine\n") + kUpstream + kServer);
  const std::string site = text_of(first, project_ + "/nginx.conf");
  EXPECT_EQ(site,
            "# mine\ninclude /etc/nginx/fettle/llm.conf;\nserver {\n  location / {\n"
            "    include /etc/nginx/fettle/llm.logs;\n    proxy_http_version 1.1;\n"
            "    proxy_pass http://llm;\n  }\n}\n");
  EXPECT_EQ(text_of(first, project_ + "/compose.yaml"),
            std::string(kCompose) + "      - ./fettle:/etc/nginx/fettle:ro\n");
  EXPECT_TRUE(first.connection.value().recreates);
  const std::string conf = text_of(first, project_ + "/fettle/llm.conf");
  EXPECT_TRUE(conf.contains("\nlog_format fettle_llm '") && conf.ends_with(kUpstream)) << conf;
  const std::string logs = text_of(first, project_ + "/fettle/llm.logs");
  EXPECT_TRUE(logs.contains("\naccess_log /a;\nerror_log /e;\naccess_log syslog:")) << logs;

  mount("/fettle/llm.conf", "/etc/nginx/fettle/llm.conf", conf);
  mount("/fettle/llm.logs", "/etc/nginx/fettle/llm.logs", logs);
  all_[0].mounts["/etc/nginx/fettle"] = project_ + "/fettle";
  const Plan second = plan_with(site);
  EXPECT_FALSE(second.connection);
  EXPECT_EQ(text_of(second, kSpecPath), text_of(first, kSpecPath));

  mount("/fettle/llm.logs", "/etc/nginx/fettle/llm.logs",
        directors::nginx::with_request_log(logs, false));
  EXPECT_FALSE(plan().connection) << "fettled turns the log on again";
  mount("/fettle/llm.conf", "/etc/nginx/fettle/llm.conf",
        "upstream llm {\nserver p-llm-1:8000 down; # fettle: replica of llm:8000\n"
        "server unix:/fettle-replicas/llm:8000 down;\n}\n");
  EXPECT_EQ(text_of(plan(), kSpecPath), text_of(first, kSpecPath));
}

TEST_F(ComposeProject, TheFormatPrecedesAServerThatStandsAboveItsUpstream) {
  add("llm", 1, false);
  const Plan made = plan_with(std::string(kServer) + kUpstream);
  EXPECT_TRUE(text_of(made, project_ + "/nginx.conf").starts_with("log_format fettle_llm '"));
  EXPECT_FALSE(text_of(made, project_ + "/fettle/llm.conf").contains("log_format"));
}

TEST_F(ComposeProject, ALocationThatAVariableLeadsToTwoUpstreamsLogsEachRequestOnce) {
  add("a", 1, false);
  add("b", 1, false);
  const Plan made = plan_with(
      "upstream a { server a:8000; }\r\nupstream b { server b:8000; }\r\n"
      "map $http_x $to { default a; big b; }\r\nserver {\r\n\tproxy_http_version 1.1;\r\n"
      "\tlocation / { # all\r\n\t\tproxy_pass http://$to;\r\n\t}\r\n"
      "\tlocation /ui { set $to http://ui:80; proxy_pass $to; }\r\n}");
  EXPECT_TRUE(text_of(made, project_ + "/nginx.conf")
                  .ends_with("# all\r\n\t\taccess_log /a;\r\n\t\terror_log /e;\r\n"
                             "\t\tinclude /etc/nginx/fettle/a.logs;\r\n"
                             "\t\tinclude /etc/nginx/fettle/b.logs;\r\n"
                             "\t\tproxy_pass http://$to;\r\n\t}\r\n"
                             "\tlocation /ui { set $to http://ui:80; proxy_pass $to; }\r\n}"))
      << text_of(made, project_ + "/nginx.conf");
  EXPECT_FALSE(text_of(made, project_ + "/fettle/a.logs").contains("access_log /a;"));
}

TEST_F(ComposeProject, AMountedFolderNeedsNoVolumeAndNoNewContainer) {
  add("llm", 1, false);
  mount("/conf.d/default.conf", kSite, std::string(kUpstream) + kServer);
  all_[0].mounts = {{"/etc/nginx/conf.d", project_ + "/conf.d"}};
  const Plan made = plan();
  ASSERT_EQ(made.connection.value().files.size(), 1U);
  EXPECT_TRUE(made.connection->files[0].text.starts_with("include /etc/nginx/conf.d/fettle/llm."));
  EXPECT_FALSE(made.connection->recreates);
  EXPECT_EQ(made.member.allow.at("nginx"), Words{project_ + "/conf.d/fettle/llm.conf"});
}

TEST_F(ComposeProject, WithoutEditTheFolderIsTheHostsAndTheLinesAreNamed) {
  add("llm", 1, false);
  mount("/nginx.conf", kSite, std::string(kUpstream) + kServer);
  const Plan made = plan(false);
  EXPECT_FALSE(made.connection);
  EXPECT_EQ(made.member.allow.at("nginx"), Words{"/etc/nginx/fettle/llm.conf"});
  EXPECT_EQ(made.balancers.at(0).changes.at(2).lines.back(),
            "  - \"/etc/nginx/fettle:/etc/nginx/fettle:ro\"");
}

TEST_F(ComposeProject, ALayoutThatCannotBeEditedIsNamedWithItsReason) {
  add("llm", 1, false);
  const auto expect_reason = [&](const std::string& reason) {
    const Plan made = plan();
    EXPECT_FALSE(made.connection);
    EXPECT_TRUE(made.balancers.at(0).not_edited.contains(reason)) << made.balancers[0].not_edited;
    EXPECT_EQ(made.balancers.at(0).changes.at(0).lines,
              Words{"include /etc/nginx/fettle/llm.conf;"});
  };
  mount("/nginx.conf", kSite, std::string(kUpstream) + kServer);
  put(project_ + "/more.yaml", "services: {llm: {network_mode: 'service:nginx'}}");
  expect_reason("llm would lose its network");
  std::filesystem::remove(project_ + "/nginx.conf");
  put(project_ + "/nginx.conf", "# saved by an editor that replaces the file");
  expect_reason("is not what nginx's container sees");
  all_[0].mounts.clear();
  expect_reason("part of the image");
  put(project_ + "/more.yaml", "services: {nginx: {configs: [site]}}");
  expect_reason("Compose's `configs`");
  put(all_[0].root + "/etc/nginx/templates/default.conf.template", "");
  expect_reason("envsubst");
}

}  // namespace fettle::cli::setup::compose_project_test
