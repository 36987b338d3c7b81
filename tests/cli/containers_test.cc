// What `fettle setup` makes of containers: their ports, their units, and a load balancer in one.
#include "cli/setup/containers.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/listeners.h"
#include "cli/setup/plan.h"

namespace fettle::cli::setup::containers_test {

/// Its first process is 100 + `number`, and its address 10.89.0.`number`.
Container container(const std::string& name, int number, const std::string& command) {
  Container one{.id = "id-" + name, .name = name, .spec_name = name, .image = "localhost/image:1"};
  one.pid = 100 + number;
  one.command = split(command, " ");
  one.networks["llm"] = {"10.89.0." + std::to_string(number), {name + "-alias"}};
  one.socket = "/run/docker.sock";
  return one;
}

Container engine(const std::string& name, int number) {
  Container one = container(name, number, "vllm serve m");
  one.ports = {{{"0.0.0.0", static_cast<std::uint16_t>(8100 + number)}, 8000}};
  return one;
}

std::string addresses_of(const Containers& all) {
  Words words;
  for (const core::Address& one : engine_addresses(all, all.front())) {
    words.push_back(to_string(one));
  }
  return joined(words);
}

TEST(SetupContainers, OnlyPortsThatMayBeAnEnginesAreQueried) {
  Container one = container("a", 2, "vllm serve --port=9000");
  one.ports = {{{"0.0.0.0", 1}, 9000}, {{"::", 1}, 9000}, {{"0.0.0.0", 2}, 29500}};
  EXPECT_EQ(addresses_of({one}), "127.0.0.1:1");
  one.ports.clear();
  EXPECT_EQ(addresses_of({one}), "10.89.0.2:9000");
  one.unit = "llm.service";  // Fettle cannot follow its address
  EXPECT_EQ(addresses_of({one}), "");
  Container proxy = container("lb", 3, "/entrypoint.sh traefik");
  EXPECT_EQ(addresses_of({one, proxy}), "10.89.0.2:9000");
  EXPECT_EQ(addresses_of({container("b", 4, "ollama serve"), proxy}), "10.89.0.4:11434");
  EXPECT_EQ(addresses_of({container("db", 4, "redis-server --port 6379"), proxy}), "");
  proxy.ports = {{{"0.0.0.0", 8000}, 8000}};
  EXPECT_EQ(addresses_of({proxy}), "");
  proxy.networks = {{"other", {"10.90.0.3", {}}}};
  EXPECT_EQ(addresses_of({one, proxy}), "");
}

TEST(SetupContainers, APortThatTheRuntimePicksIsNoAddress) {
  Container one = engine("a", 2);
  one.ports[0].lasting = false;
  EXPECT_EQ(addresses_of({one}), "10.89.0.2:8000");
}

TEST(SetupContainers, AnEngineThatCannotBeReachedIsNamed) {
  const auto note = [](const Container& one) { return note_if_unpublished({one}, one); };
  Container one = container("a", 2, "ollama serve");
  EXPECT_EQ(note(one), "");
  one.networks.clear();
  EXPECT_TRUE(note(one).starts_with("The container a is left out")) << note(one);
  EXPECT_TRUE(note(one).contains("the port 11434"));
  one.network_mode = "host";
  EXPECT_EQ(note(one), "");
  EXPECT_EQ(note(engine("b", 3)), "");
  EXPECT_EQ(note(container("db", 4, "redis-server")), "");
}

TEST(SetupContainers, APodsPortBelongsToItsEngine) {
  Containers all{engine("infra", 2), container("a", 3, "python app.py")};
  all[0].command = {"/catatonit", "-P"};
  all[1].network_mode = "container:id-infra";
  share_networks(all);
  EXPECT_EQ(container_at(all, {"127.0.0.1", 8102}, true), &all[1]);
  EXPECT_EQ(container_at(all, {"10.89.0.2", 8000}, false), &all[1]);
  EXPECT_EQ(container_at(all, {"10.0.0.9", 8102}, false), nullptr);
  all.push_back(all[1]);
  EXPECT_EQ(container_at(all, {"127.0.0.1", 8102}, true), nullptr);
}

TEST(SetupContainers, ARestartMustBringTheEngineBack) {
  const auto reason = [](const std::string& command) {
    return reason_not_to_restart(container("a", 2, command));
  };
  EXPECT_EQ(reason("sh -c vllm serve m & sleep infinity"), "");
  EXPECT_TRUE(reason("/bin/bash").contains("does not start the engine"));
  EXPECT_TRUE(reason("sleep infinity").contains("does not start the engine"));
  EXPECT_TRUE(reason("/docker-entrypoint.sh nginx -g daemon off;").contains("is a proxy"));
}

/// The units of the containers a and b, if process 7 is the main process of every unit.
std::string units_with(const std::map<int, std::pair<int, std::string>>& commands,
                       const std::string& unit = "llm.service") {
  Containers all{engine("a", 2), engine("b", 3)};
  ProcessTable table{{102, {.parent = 7}}, {103, {.parent = 8}}};
  for (const auto& [pid, one] : commands) table[pid] = {one.first, split(one.second, " "), unit};
  find_wrapping_units(all, table, [](const std::string&) { return 7; });
  return all[0].unit + "," + all[1].unit;
}

TEST(SetupContainers, AUnitThatWrapsOneContainerIsProposed) {
  EXPECT_EQ(units_with({{7, {1, "/usr/bin/conmon -c id-a"}}}), "llm.service,");
  EXPECT_EQ(units_with({{7, {1, "/usr/bin/docker run --rm --name=b image"}}}), ",llm.service");
  EXPECT_EQ(units_with({{7, {1, "docker start -a b"}}}), ",llm.service");
  EXPECT_EQ(units_with({{7, {1, "docker run -p 8103:8000 image serve m"}}}), ",llm.service");
  EXPECT_EQ(units_with({{7, {1, "/bin/sh start.sh"}}, {9, {7, "docker run --name a image"}}}),
            "llm.service,");
}

TEST(SetupContainers, AUnitThatRunsMoreIsNotProposed) {
  EXPECT_EQ(units_with({{7, {1, "conmon"}}, {8, {1, "conmon"}}}), ",");
  EXPECT_EQ(units_with({{7, {1, "conmon"}}}, "podman.service"), ",");
  EXPECT_EQ(units_with({{7, {1, "docker compose run a"}}}), ",");
  EXPECT_EQ(units_with({{7, {1, "docker logs -f a"}}}), ",");
  EXPECT_EQ(units_with({{7, {1, "docker run image serve m"}}}), ",");
  EXPECT_EQ(units_with({{7, {1, "cron -f"}}, {9, {7, "docker run --name a image"}}}), ",");
  EXPECT_EQ(units_with({{7, {1, "python3 podman-compose up"}}, {8, {1, "conmon"}}}), ",");
}

TEST(SetupContainers, WithoutTheSocketNoUnitOfSeveralContainersIsProposed) {
  EXPECT_FALSE(owns_unit({{}, {"8"}, "docker-proxy", "docker.service"}, "7", "dockerd -g /vllm"));
  EXPECT_FALSE(owns_unit({{}, {"7"}, "vllm serve", "containerd.service"}, "7", "containerd"));
  EXPECT_FALSE(owns_unit({{}, {"8"}, "vllm serve", "vllm.service"}, "7", "podman-compose up"));
  EXPECT_FALSE(owns_unit({{}, {"8"}, "/usr/bin/conmon", "vllm.service"}, "0", ""));
  EXPECT_TRUE(owns_unit({{}, {"7"}, "/usr/bin/conmon", "chat.service"}, "7", "/usr/bin/conmon"));
}

TEST(SetupContainers, EnginesWithoutALoadBalancerAreFollowed) {
  Found found{.host_name = "gpu1"};
  for (const int number : {2, 3}) {
    Container one = container("llm-chat-" + std::to_string(number), number, "vllm serve");
    found.loose.push_back({one.networks["llm"].ip, 8000});
    found.servers[found.loose.back()] = {
        .identity = {true, "vllm"}, .local = true, .container = one.name};
    found.containers.push_back(one);
  }
  const Plan plain = make_plan(found, {}).value();
  EXPECT_EQ(plain.files.at(0).path, kSpecPath);
  EXPECT_TRUE(plain.spec.value().services.at(0).nodes.at(1).follows_container);
  EXPECT_TRUE(plain.container_changes.empty());
  for (Container& one : found.containers) {
    one.project = "llm";
    one.service = "chat";
    one.number = static_cast<std::uint32_t>(one.pid - 100);
  }
  EXPECT_EQ(make_plan(found, {})->spec.value().services.at(0).discover.compose, Words{"llm/chat"});
}

/// A load balancer in the container `lb`, beside two engines, of which only `a` publishes its port.
class SetupInContainer : public testing::Test {
 protected:
  void SetUp() override {
    folder_ = testing::TempDir() + "fettle-setup-XXXXXX";
    ASSERT_NE(mkdtemp(folder_.data()), nullptr);
    all_[0].root = folder_ + "/root";
  }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(folder_of(folder_ + name));
    std::ofstream(folder_ + name) << text;
  }

  Plan plan_for(Result<Balancer> balancer) {
    show_host_paths(all_[0], balancer);
    Found found{.host_name = "gpu1", .balancers = {balancer.value()}, .containers = all_};
    translate_servers(all_, all_[0], found.balancers[0], found.notes);
    found.servers[{"10.89.0.2", 8000}] = {
        .identity = {true, "vllm"}, .local = true, .container = "llm/a"};
    found.servers[{"10.89.0.3", 8000}] = {
        .identity = {true, "vllm"}, .local = true, .container = "b"};
    Plan plan = make_plan(found, {}).value();
    EXPECT_EQ(plan.obstacle, "");
    changes_.clear();
    for (const Change& change : plan.balancers.at(0).changes) {
      changes_ += change.text + "\n" + joined(change.lines, "\n") + "\n";
    }
    return plan;
  }

  Plan nginx() {
    write("/root/etc/nginx/nginx.conf", "http { include /etc/nginx/conf.d/*.conf; }");
    const Started started{.config = "/etc/nginx/nginx.conf", .user = 101, .container = all_.data()};
    return plan_for(read_nginx(started));
  }

  static std::string setting(const Plan& plan, const std::string& key) {
    return core::text_option(plan.spec.value().services.at(0).traffic.options, key);
  }

  std::string folder_;
  Containers all_{container("lb", 9, "nginx"), engine("a", 2), container("b", 3, "vllm serve")};
  std::string changes_;
};

const std::string kUpstream = "upstream chat { server a:8000; server b-alias:8000; }\n";
const std::string kServer = "server { location / { proxy_pass http://chat; } }\n";

TEST_F(SetupInContainer, NginxGetsAMountAndItsServersByName) {
  write("/root/etc/nginx/conf.d/default.conf", kUpstream + kServer);
  all_[0].mounts = {{"/etc/nginx/conf.d/default.conf", "/srv/llm/chat.conf"}};
  const Plan plan = nginx();
  const std::vector<core::NodeSpec>& nodes = plan.spec.value().services.at(0).nodes;
  EXPECT_EQ(nodes.at(0).name + " " + nodes.at(0).server, "a a:8000");
  EXPECT_EQ(nodes.at(1).name + " " + nodes.at(1).server, "b-alias b-alias:8000");
  EXPECT_TRUE(nodes.at(0).follows_container && nodes.at(1).follows_container);
  EXPECT_EQ(plan.member.allow,
            (std::map<std::string, Words>{{"containers", {"llm/a", "b", "lb"}},
                                          {"nginx", {"/etc/nginx/fettle/chat.conf"}}}));
  EXPECT_EQ(setting(plan, "requests") + " " + setting(plan, "container"),
            "/etc/nginx/fettle/chat.sock lb");
  for (const char* wanted :
       {"\n--volume /etc/nginx/fettle:/etc/nginx/fettle:ro\n",
        "/srv/llm/chat.conf:2: add this inside", "\ninclude /etc/nginx/fettle/chat.logs;\n"}) {
    EXPECT_TRUE(changes_.contains(wanted)) << wanted << "\n" << changes_;
  }
  EXPECT_FALSE(changes_.contains("--publish") || changes_.contains(folder_)) << changes_;
  EXPECT_TRUE(plan.files.at(1).text.contains("unix:/etc/nginx/fettle/chat.sock,"));
  EXPECT_TRUE(plan.container_changes.empty());
}

TEST_F(SetupInContainer, AListedAddressMustBeFixed) {
  write("/root/etc/nginx/conf.d/default.conf",
        "upstream chat { server 10.89.0.3:8000; }" + kServer);
  const Plan plan = nginx();
  EXPECT_EQ(plan.spec.value().services.at(0).nodes.at(0).server, "10.89.0.3:8000");
  ASSERT_EQ(plan.container_changes.size(), 1U);
  EXPECT_TRUE(plan.container_changes[0].text.contains("10.89.0.3, and b is then lost"));
  EXPECT_EQ(plan.container_changes[0].lines, Words{"--publish 127.0.0.1:8101:8000"});
  all_[2].service = "chat";  // a replica: a fixed port would keep the others from starting
  EXPECT_EQ(nginx().container_changes.at(0).lines, Words{});
  all_[2].networks["llm"].fixed = true;
  const Plan fixed = nginx();
  EXPECT_TRUE(fixed.container_changes.empty());
  EXPECT_FALSE(fixed.spec.value().services.at(0).nodes.at(0).follows_container);
}

TEST_F(SetupInContainer, AMountedFolderOfNginxIsUsedWhereItIs) {
  write("/root/etc/nginx/conf.d/default.conf", "include fettle/*.conf;" + kServer);
  write("/root/etc/nginx/fettle/chat.conf", kUpstream + "server { listen 8099; return 200 x; }");
  EXPECT_EQ(nginx().spec.value().services.at(0).traffic.kind, "");
  EXPECT_TRUE(changes_.contains("lb:/etc/nginx/fettle/chat.conf:1: ")) << changes_;
  all_[0].mounts = {{"/etc/nginx", "/srv/other"}, {"/etc/nginx/fettle", "/srv/steered"}};
  write("/root/etc/nginx/fettle/chat.conf", kUpstream);
  const Plan plan = nginx();
  EXPECT_EQ(setting(plan, "file") + " " + setting(plan, "requests"),
            "/srv/steered/chat.conf /srv/steered/chat.sock");
  EXPECT_TRUE(changes_.contains("add this above that line:\nlog_format fettle_chat")) << changes_;
  EXPECT_FALSE(changes_.contains("--volume") || changes_.contains("--publish")) << changes_;
}

TEST_F(SetupInContainer, ANameOfSeveralContainersIsNoNode) {
  all_.push_back(container("c", 4, "vllm serve"));
  all_.back().networks["llm"].aliases = {"b-alias"};
  write("/root/etc/nginx/conf.d/default.conf", kUpstream + kServer);
  const Plan plan = nginx();
  EXPECT_EQ(plan.services.at(0).nodes.size(), 1U);
  EXPECT_TRUE(joined(plan.notes).contains("b-alias:8000 stands for 2 containers"));
  EXPECT_TRUE(changes_.contains("A file named lb:PATH is not mounted")) << changes_;
}

TEST_F(SetupInContainer, TraefikIsSteeredThroughAMountedFolder) {
  const std::string text =
      "http:\n  services:\n    chat:\n      loadBalancer:\n        servers:\n"
      "          - url: http://a:8000\n          - url: http://b:8000\n";
  write("/root/dynamic/chat.yaml", text);
  write("/mounted/chat.yaml", text);
  all_[0].project = "llm";
  all_[0].service = "proxy";
  const Started started{.arguments = {"traefik", "--providers.file.directory=/dynamic"},
                        .folder = "/",
                        .container = all_.data()};
  Words notes;
  all_[0].mounts = {{"/dynamic/chat.yaml", folder_ + "/mounted/chat.yaml"}};
  plan_for(read_traefik(started, {}, notes));
  EXPECT_TRUE(changes_.contains("its whole folder must be mounted")) << changes_;
  all_[0].mounts = {{"/dynamic", folder_ + "/mounted"}};
  const Plan plan = plan_for(read_traefik(started, {8080}, notes));
  EXPECT_EQ(setting(plan, "file"), folder_ + "/mounted/chat.yaml");
  EXPECT_EQ(setting(plan, "api"), "http://127.0.0.1:8081");
  EXPECT_EQ(plan.spec.value().services.at(0).nodes.at(1).server, "b:8000");
  EXPECT_TRUE(changes_.contains("project llm:\nports:\n  - \"127.0.0.1:8081:8080\"\n")) << changes_;
  EXPECT_TRUE(changes_.contains("volumes:\n  - \"/var/log/traefik:/var/log/traefik\"")) << changes_;
}

}  // namespace fettle::cli::setup::containers_test
