// Addresses and replicas of this host's containers, against a scripted runtime.
#include <gtest/gtest.h>

#include <list>
#include <nlohmann/json.hpp>

#include "daemon/work/container_addresses.h"
#include "daemon/work/replica_reporter.h"
#include "io/net/listener.h"
#include "tests/actions/programs.h"

namespace fettle::daemon::containers_test {

using nlohmann::json;

json replica(int number, const std::string& ip, const std::string& prefix = "") {
  const std::string digit = std::to_string(number);
  const json labels{
      {io::kComposeProject, "llm"}, {io::kComposeService, "a"}, {io::kComposeNumber, digit}};
  const json network{{"IPAddress", ip}, {"IPPrefixLen", 24}, {"Gateway", "172.18.0.1"}};
  return {{"Id", std::string(64, digit[0])},
          {"Names", json::array({"/" + prefix + "llm-a-" + digit})},
          {"State", ip.empty() ? "exited" : "running"},
          {"Labels", labels},
          {"NetworkSettings", {{"Networks", {{"llm_default", network}}}}}};
}

class Containers : public testing::Test {
 protected:
  Containers() {
    EXPECT_TRUE(listener.listen_unix(socket, [this](uv_stream_t* from, bool unix_socket) {
      io::Stream& client = clients.emplace_back(loop);
      client.accept(from, unix_socket,
                    {.on_open = [] {},
                     .on_data = [this, &client](std::string_view bytes) { serve(client, bytes); },
                     .on_end = [](auto&&...) {}});
    }));
  }

  void serve(io::Stream& client, std::string_view request) {
    if (request.starts_with("GET /events")) {
      events = &client;
      client.write("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n");
      return;
    }
    if (hangs) return;
    const std::string body = list.dump();
    client.write("HTTP/1.1 200 OK\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
                 body);
    client.finish();
  }
  void happens(const std::string& action, int number) {
    ASSERT_TRUE(until([this] { return events != nullptr; }));
    const json actor{{"ID", replica(number, "")["Id"]}};
    events->write(
        json{{"Type", "container"}, {"Action", action}, {"Actor", actor}, {"timeNano", 9'000'000}}
            .dump() +
        "\n");
  }
  bool until(const std::function<bool()>& holds) { return turn_until(loop, holds); }

  void watch(const std::string& at, bool follows) {
    core::Watch one;
    one.node = "a";
    one.address = {.host = at, .port = 80};
    one.parts = {{.host = "gpu1", .unit = "container/llm/a/1", .gpus = {}}};
    one.follows_container = follows;
    addresses.watch({one});
  }
  /// The address, or the error; `spec` if the spec's own holds.
  [[nodiscard]] std::string address(const std::string& of = "llm-a-1") const {
    const auto found = addresses.address_of(of);
    if (!found) return "spec";
    return *found ? **found : found->error().what;
  }
  bool becomes(const std::string& text, const std::string& of = "llm-a-1") {
    return until([&] { return address(of).contains(text); });
  }
  [[nodiscard]] bool is_refused() const {
    const auto found = addresses.address_of("llm-a-1");
    return found && !*found && found->error().code == Code::Refused;
  }

  Programs folder;
  std::string socket = folder.path("docker.sock");
  io::Loop loop;
  io::Listener listener{loop};
  std::list<io::Stream> clients;
  io::Stream* events = nullptr;
  json list = json::array({replica(1, "172.18.0.2"), replica(2, "172.18.0.3")});
  bool hangs = false;
  probes::HostContext host{loop, {.member = "gpu1", .container_socket = socket, .data_dir = ""}};
  ContainerAddresses addresses{host, [](const std::vector<std::string>&) {}};
};

TEST_F(Containers, AnAddressEndsWithTheEventAndTheNextOneIsFollowed) {
  watch("llm-a-1", true);
  ASSERT_TRUE(becomes("172.18.0.2"));
  list = json::array({replica(1, "172.18.0.3"), replica(2, "172.18.0.2")});
  happens("start", 1);
  ASSERT_TRUE(becomes("172.18.0.3"));
  hangs = true;
  happens("die", 1);
  EXPECT_TRUE(becomes("container llm/a/1 does not run"));
  EXPECT_TRUE(is_refused());
}

TEST_F(Containers, ARuntimeThatIsAwayOrWrongIsNamedAndRefusesNothing) {
  watch("llm-a-1", true);
  ASSERT_TRUE(becomes("172.18.0.2"));
  list = "no list";
  happens("start", 2);
  EXPECT_TRUE(becomes("gave no valid response"));
  EXPECT_FALSE(is_refused());
  list = json::array({replica(1, "172.18.0.2")});
  ASSERT_TRUE(becomes("172.18.0.2"));
  hangs = true;
  events->finish();
  EXPECT_TRUE(becomes("the container runtime at " + socket + " has gone away"));
  EXPECT_FALSE(is_refused());
}

TEST_F(Containers, AStopIsAnOrderOnlyIfTheRuntimeRespondsAfterIt) {
  watch("llm-a-1", true);
  ASSERT_TRUE(becomes("172.18.0.2"));
  const auto is_stopped = [this](int number) {
    return host.containers()->events_of(replica(number, "")["Id"]).stopped.ms != 0;
  };
  list = json::array({replica(1, ""), replica(2, "172.18.0.3")});
  happens("stop", 1);
  ASSERT_TRUE(becomes("does not run"));
  hangs = true;
  happens("stop", 2);
  ASSERT_TRUE(until([&] { return is_stopped(2); }));
  events->finish();
  ASSERT_TRUE(becomes("has gone away"));
  EXPECT_TRUE(is_stopped(1));
  EXPECT_FALSE(is_stopped(2));
}

TEST_F(Containers, AFixedAddressIsNotProbedOnceTheContainerHasAnother) {
  watch("172.18.0.3", false);
  EXPECT_TRUE(becomes("now has the address 172.18.0.2", "172.18.0.3"));
  watch("172.18.0.2", false);
  EXPECT_EQ(address("172.18.0.2"), "spec");
}

TEST_F(Containers, TheLoadBalancerLearnsEachReplicasAddress) {
  watch("llm-a-1", true);
  core::DirectorWatch steered;
  steered.servers = {{"a", "llm-a-1:80"}};
  steered.followed["a"] = {.container = "llm/a/1", .port = 80, .is_replica = true};
  EXPECT_FALSE(addresses.servers_of(steered)) << "the runtime has not responded yet";
  ASSERT_TRUE(becomes("172.18.0.2"));
  const directors::ServerContainers wanted{
      {"llm-a-1:80", {.addresses = {"172.18.0.2:80"}, .replica_of = "a:80"}}};
  EXPECT_EQ(addresses.servers_of(steered), wanted);
}

TEST_F(Containers, ReplicasAreReportedByTheirLastingNamesWithoutHooks) {
  json hook = replica(4, "");
  hook["Labels"]["com.docker.compose.hook"] = "pre_start";
  list = json::array({replica(1, "172.18.0.2"), replica(2, "", "0123456789ab_"), hook});
  core::Replicas reported;
  ReplicaReporter reporter(host, [&](auto all) { reported = all["chat"]; });
  core::DirectorWatch chat;
  chat.service = "chat";
  chat.compose = {"llm/a"};
  reporter.watch({chat});
  core::Replicas wanted;
  wanted.containers = {{"llm/a/1", "llm-a-1"}, {"llm/a/2", "llm-a-2"}};
  EXPECT_TRUE(until([&] { return reported == wanted; }));
  list.erase(1);
  happens("destroy", 2);
  wanted.containers.erase("llm/a/2");
  EXPECT_TRUE(until([&] { return reported == wanted; }));
}

}  // namespace fettle::daemon::containers_test
