// Setup finds an engine at any port, and takes none of its children for a node.
#include "cli/setup/engine_ports.h"

#include <gtest/gtest.h>

#include "cli/setup/containers.h"

namespace fettle::cli::setup::engine_ports_test {

using Ports = std::vector<int>;

constexpr const char* kRunner = "/usr/lib/ollama/llama-server --model /b/sha256-f0 --port 40001";

/// The process's pid is its port.
Listener process(std::uint16_t port, const std::string& command, const Words& ancestors = {"1"}) {
  return {.address = {"127.0.0.1", port},
          .pids = {std::to_string(port)},
          .command = command,
          .ancestors = ancestors};
}

Ports queried(const std::vector<Listener>& all) {
  Ports ports;
  for (const Listener* one : listeners_to_query(all)) ports.push_back(one->address.port);
  return ports;
}

TEST(EnginePorts, AProgramThatSwapsModelsIsFoundAtAnyPortWithoutItsChildren) {
  for (const char* parent : {"/usr/bin/ollama serve", "llama-server --models-dir /m",
                             "./llama-swap -listen :7001", "/tmp/.mount/lm-studio", "llmster"}) {
    EXPECT_EQ(queried({process(7001, parent), process(40001, kRunner, {"7001", "1"}),
                       process(40002, "ollama runner --port 40002", {"7001", "1"}),
                       process(8000, "python vllm serve", {"55", "7001", "1"})}),
              Ports{7001})
        << parent;
  }
}

TEST(EnginePorts, TwoServersOfAScriptThatEndsWithExecAreBothFound) {
  for (const char* command : {"ollama serve", "llama-server-cuda -m a.gguf"}) {
    EXPECT_EQ(queried({process(7001, command), process(7002, command, {"7001"})}),
              (Ports{7001, 7002}));
  }
}

TEST(EnginePorts, TheUnknownParentOfALlamaServerIsQueriedButNoFurtherAncestor) {
  EXPECT_EQ(queried({process(22, "/usr/sbin/dropbear"), process(7001, "swapper", {"22"}),
                     process(40001, kRunner, {"7001", "22"})}),
            (Ports{7001, 40001}));
}

TEST(EnginePorts, AContainerThatLlamaSwapRunsIsItsChild) {
  Containers containers{{.name = "swapped"}, {.name = "own"}};
  find_swapped(containers, {{7, {.parent = 1, .arguments = {"/app/llama-swap"}}},
                            {8, {.parent = 7, .arguments = {"docker", "run", "--name=swapped"}}},
                            {9, {.parent = 1, .arguments = {"docker", "run", "--name=own"}}}});
  EXPECT_TRUE(containers[0].is_swapped);
  EXPECT_FALSE(containers[1].is_swapped);
}

TEST(EnginePorts, AContainerIsQueriedAtThePortWhereItListens) {
  const Container one{.command = {"/app/llama-server", "-m", "a.gguf"},
                      .networks = {{"default", {.ip = "172.18.0.2"}}},
                      .listening = {9931}};
  EXPECT_EQ(engine_addresses({one}, one), (std::vector<core::Address>{{"172.18.0.2", 9931}}));
}

TEST(EnginePorts, LlamaServeIsLlamaServer) {
  EXPECT_EQ(queried({process(7001, "/bin/llama serve -m a.gguf"), process(8080, "llama server"),
                     process(40001, "llama serve -m a.gguf", {"8080"}), process(7002, "llama"),
                     process(7003, "llama cli"), process(3000, "webui --model llama")}),
            (Ports{7001, 8080}));
  const Container one{.command = {"sh", "-c", "cd /app; ./llama serve -hf a/b"},
                      .networks = {{"default", {.ip = "172.18.0.2"}}},
                      .listening = {9931}};
  EXPECT_EQ(engine_addresses({one}, one), (std::vector<core::Address>{{"172.18.0.2", 9931}}));
  EXPECT_EQ(engine_named_in("ollama serve"), "ollama");
}

TEST(EnginePorts, LmStudiosControlPortIsNoSecondNode) {
  EXPECT_EQ(queried({process(1234, "llmster"), process(41343, "llmster")}), Ports{1234});
}

TEST(EnginePorts, APortIsReadFromTheEnginesConfigurationFile) {
  EXPECT_EQ(config_file_in("vllm serve --config=a.yaml"), "a.yaml");
  EXPECT_EQ(config_file_in("vllm serve --config") + config_file_in("db --config a.yaml"), "");
  EXPECT_EQ(port_in_config("master-port: 1\nkv:\n  port: 2\nport: \"7001\" # ours\r\n"), 7001);
  EXPECT_EQ(port_in_config("port:\nport: 70000\n"), 0);
  std::vector all{process(7001, "vllm serve"), process(29500, "vllm serve")};
  for (Listener& one : all) one.configured_port = 7001;
  EXPECT_EQ(queried(all), Ports{7001});
}

TEST(EnginePorts, AnEngineWhoseHttpPortIsUnknownIsNamedAndNotQueried) {
  const std::vector all{process(7001, "python my_vllm.py"), process(8000, "vllm serve"),
                        process(29500, "VLLM::EngineCore", {"8000"}), process(6379, "redis")};
  EXPECT_EQ(queried(all), Ports{8000});
  EXPECT_EQ(unexplained_ports(all, {8000}), Words{"7001"});
}

}  // namespace fettle::cli::setup::engine_ports_test
