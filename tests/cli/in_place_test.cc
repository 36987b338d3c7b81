// `fettle up --in-place`: the addresses that a command would bind, and the moved command.
#include "cli/setup/in_place.h"

#include <gtest/gtest.h>

#include "base/text.h"

namespace fettle::cli::setup::in_place_test {

constexpr const char* kOwnProfiles = R"(version: 2
engines:
  - {name: ocr, commands: [ocr.py], host: {variable: H}, port: {variable: P, default: "9400"},
     probes: [{name: port, kind: tcp}]}
  - {name: web, commands: [web], address: {flags: [--bind, -b], default: "127.0.0.1:8000"},
     probes: [{name: port, kind: tcp}]}
  - {name: tts, commands: [tts], port: {flags: [-p]}, probes: [{name: port, kind: tcp}]}
)";

const std::map<std::string, std::string> kFiles{
    {"a.yaml", "host: \"10.0.0.1\"\nx:\n  port: 1\nport: 81 # ours\n"},
    {"grpc.yaml", "grpc: True\n"},
    {"http.yaml", "grpc: false\nheadless: false\n"},
    {"keys", "# ours\nsecret\n"},
    {"no-keys", "# none yet\n"},
    {"/open/.config/llama.cpp/config.ini",
     "port = 8080 ; ours\r\n[*]\nport = 1\nLLAMA_ARG_HOST=0.0.0.0\n[big]\nhost = 10.0.0.9\n"},
    {"/tools/llama.cpp/config.ini", "agent = true\nhost = 0.0.0.0\n"}};

/// `line` is as in a shell, with its variables first.
Result<InPlace> plan_of(const std::string& line, const std::string& listen = "", bool ipv6 = true) {
  InPlaceHost host{
      .has_ipv6 = ipv6,
      .resolve =
          [](const std::string& name) {
            return name == "localhost" ? Words{"::1", "127.0.0.1"} : Words{};
          },
      .read_file =
          [](const std::string& path) { return kFiles.contains(path) ? kFiles.at(path) : ""; },
      .output_of = [](const Words& command) -> std::string {
        if (command.front() == "llama-server-old") return "--help\n--port P (default: 80)";
        if (command.front() == "llama-server-new") return "file: /open/config.ini\n--help";
        const bool helps = command == Words{"llama", "serve", "--help"};
        return helps ? "--port PORT      port to listen (default: 9931)\n" : "";
      }};
  Words words = setup::split(line, " ");
  for (; words.front().contains('='); words.erase(words.begin())) {
    const Words parts = setup::split(words.front(), "=");
    host.environment[parts.front()] = parts.back();
  }
  static const spec::Engines kEngines = spec::engines_with({"own.yaml", kOwnProfiles});
  return plan_in_place({words, 5555, core::parse_address(listen), kEngines}, host);
}

std::string moved(const std::string& line, const std::string& listen = "") {
  const InPlace plan = plan_of(line, listen).value();
  std::string text;
  for (const auto& [name, value] : plan.variables) text.append(name).append("=" + value + " ");
  return text + joined(plan.command, " ");
}

TEST(InPlace, TheGatewayGetsTheAddressesThatTheEngineWouldBind) {
  const std::map<std::string, std::string> cases{
      {"ollama serve", "127.0.0.1:11434"},
      {"OLLAMA_HOST=0.0.0.0 ollama serve", "[::]:11434"},
      {"OLLAMA_HOST=:5000 ollama serve", "[::]:5000"},
      {"OLLAMA_HOST=localhost ollama serve", "127.0.0.1:11434"},
      {"OLLAMA_HOST=http://10.0.0.1/x ollama serve", "10.0.0.1:80"},
      {"OLLAMA_HOST=:1 env OLLAMA_HOST=[::1]:77 /bin/ollama start", "[::1]:77"},
      {"llama serve -m a", "127.0.0.1:9931"},
      {"LLAMA_ARG_HOST=0.0.0.0 LLAMA_ARG_PORT=1 llama-server --port 2 --port 3", "0.0.0.0:3"},
      {"llama serve --host 127.0.0.1,::1", "127.0.0.1:9931, [::1]:9931"},
      {"llama serve --host 0.0.0.0,::", "[::]:9931"},
      {"uv run vllm serve m", "0.0.0.0:8000"},
      {"vllm serve --config a.yaml", "10.0.0.1:81"},
      {"vllm serve --port=82 --config a.yaml", "10.0.0.1:82"},
      {"python -m sglang.launch_server --host localhost", "127.0.0.1:30000, [::1]:30000"},
      {"HOSTNAME=gpu1 text-generation-launcher -p 80", "0.0.0.0:80"},
      {"HOSTNAME=localhost text-embeddings-router", "0.0.0.0:3000"},
      {"HOSTNAME=10.0.0.1 text-embeddings-router", "10.0.0.1:3000"},
      {"llama serve --host localhost", "[::1]:9931"},
      {"HOME=/open llama-server", "0.0.0.0:8080"},
      {"HOME=/open llama-server-new", "0.0.0.0:8080"},
      {"HOME=/open llama-server-old", "127.0.0.1:80"},
      {"HOME=/open LLAMA_ARG_HOST=10.0.0.1 llama service run --port 2", "10.0.0.1:2"},
      {"vllm serve --config http.yaml", "0.0.0.0:8000"},
      {"vllm serve m --nnodes 2 --node-rank 0", "0.0.0.0:8000"},
      {"sglang serve --disaggregation-mode null", "127.0.0.1:30000"},
      {"H=10.0.0.1 python ocr.py", "10.0.0.1:9400"},
      {"web", "127.0.0.1:8000"},
      {"web -b :81", "0.0.0.0:81"},
      {"tritonserver", "0.0.0.0:8000"}};
  for (const auto& [line, addresses] : cases) {
    const auto plan = plan_of(line);
    EXPECT_EQ(plan ? joined(plan->addresses()) : plan.error().what, addresses) << line;
  }
  EXPECT_EQ(plan_of("OLLAMA_HOST=:1 ollama serve", "", false)->addresses(), Words{"0.0.0.0:1"});
  EXPECT_EQ(plan_of("ollama serve", "10.0.0.1:1")->addresses(), Words{"10.0.0.1:1"});
}

TEST(InPlace, AKnownEngineMovesToLoopbackByItsFlagOrVariable) {
  EXPECT_EQ(moved("conda run -p e vllm serve m --port=1 --host :: -q awq"),
            "conda run -p e vllm serve m -q awq --host 127.0.0.1 --port 5555");
  EXPECT_EQ(moved("env OLLAMA_HOST=:1 ollama serve"),
            "OLLAMA_HOST=127.0.0.1:5555 env OLLAMA_HOST=127.0.0.1:5555 ollama serve");
}

TEST(InPlace, AListenerThatFollowsTheHostStaysWhereItWas) {
  EXPECT_EQ(moved("tritonserver --http-address=10.0.0.1"),
            "tritonserver --http-address 127.0.0.1 --http-port 5555 --metrics-address 10.0.0.1");
  EXPECT_TRUE(moved("tritonserver").ends_with("--metrics-address 0.0.0.0"));
  EXPECT_TRUE(moved("tritonserver --metrics-address=::1").ends_with("--http-port 5555"));
}

TEST(InPlace, AnOperatorsProfileMovesItsServer) {
  EXPECT_EQ(moved("python ocr.py"), "H=127.0.0.1 P=5555 python ocr.py");
  EXPECT_EQ(moved("web -b :81 app"), "web app --bind 127.0.0.1:5555");
  EXPECT_EQ(moved("tts -p 1"), "tts -p 5555");
}

TEST(InPlace, AnyOtherCommandMovesByThePlaceholder) {
  EXPECT_EQ(moved("./serve --port={port} ${port}", "0.0.0.0:80"), "./serve --port=5555 ${port}");
  EXPECT_EQ(moved("A={port} B=h:{port} URL=http://h/{{port}} ./start.sh", "0.0.0.0:80"),
            "A=5555 B=h:5555 ./start.sh");
  EXPECT_EQ(moved("A={host} B={host}:{port} C=//{host}/ ./serve {host} ${host}", "0.0.0.0:80"),
            "A=127.0.0.1 B=127.0.0.1:5555 ./serve 127.0.0.1 ${host}");
  EXPECT_EQ(moved("tts -p 1 {host}"), "tts {host} -p 5555");
}

TEST(InPlace, ItGivesAllAddressesAndWarnsOnlyBeyondLoopback) {
  const InPlace plan = plan_of("llama-server --host 127.0.0.1,::1 --port 1").value();
  EXPECT_EQ(plan.addresses(), (Words{"127.0.0.1:1", "[::1]:1"}));
  EXPECT_TRUE(plan.warnings.empty());
  EXPECT_TRUE(plan_of("llama-server --host 0.0.0.0 --port 1")
                  ->warnings.at(0)
                  .contains("all remote clients"));
}

TEST(InPlace, WhatCannotBeMovedIsRefusedWithItsCause) {
  const std::map<std::string, std::string> cases{
      {"./llama-server.sh", "Write {port}"},
      {"./serve {port}", "with --listen"},
      {"llama-server", "Give it --port"},
      {"llama-server --port 0", "port `0` is no number"},
      {"llama-server --host /run/a.sock", "unix socket"},
      {"llama serve --host 127.0.0.1,::", "only IPv6"},
      {"sglang serve --host ::", "only IPv6"},
      {"sglang serve --disaggregation-mode prefill", "with --disaggregation-mode=prefill"},
      {"vllm serve --uds /run/a", "with --uds"},
      {"vllm serve --grpc", "with --grpc"},
      {"vllm serve --config grpc.yaml", "with --grpc"},
      {"SGLANG_GRPC_PORT=1 sglang serve", "with SGLANG_GRPC_PORT"},
      {"llama serve --api-prefix /llm", "with --api-prefix"},
      {"LLAMA_ARG_API_PREFIX=/llm llama serve", "with LLAMA_ARG_API_PREFIX"},
      {"llama service start --port 1", "no known engine"},
      {"uv run vllm serve m --headless", "several-hosts.md"},
      {"python -m sglang.launch_server --nnodes 2 --node-rank=1", "several-hosts.md"},
      {"nice ggml-rpc-server -p {port}", "several-hosts.md"},
      {"./app --peer rpc-server", "no known engine"},
      {"vllm serve --ssl-certfile c", "HTTPS"},
      {"vllm serve --host nowhere", "`nowhere` has no address"},
      {"vllm serve --config b.yaml", "b.yaml cannot be read"}};
  for (const auto& [line, cause] : cases) {
    const auto plan = plan_of(line);
    EXPECT_TRUE(!plan && plan.error().what.contains(cause)) << line;
  }
}

TEST(InPlace, ToolsThatTheEngineWouldNotOpenStayClosed) {
  for (const char* line :
       {"llama serve --host 0.0.0.0 --tools all", "llama serve --host 127.0.0.1,10.0.0.1 -ag",
        "LLAMA_ARG_MCP_SERVERS_CONFIG=m llama serve --host 0.0.0.0 --api-key ,",
        "llama serve --host 0.0.0.0 --ui_mcp_proxy --api-key-file no-keys",
        "XDG_CONFIG_HOME=/tools llama serve",
        "XDG_CONFIG_HOME=/tools LLAMA_ARG_ALLOW_UNAUTHENTICATED_TOOLS=0 llama serve"}) {
    const auto plan = plan_of(line);
    EXPECT_TRUE(!plan && plan.error().code == Code::Refused &&
                plan.error().what.contains("no API key"))
        << line;
  }
  EXPECT_FALSE(plan_of("llama serve --tools all", "0.0.0.0:80"));
  for (const char* line :
       {"llama serve --tools all", "LLAMA_ARG_AGENT=0 llama serve --host 0.0.0.0",
        "XDG_CONFIG_HOME=/tools LLAMA_API_KEY=k llama serve",
        "XDG_CONFIG_HOME=/tools llama serve --api-key-file keys",
        "XDG_CONFIG_HOME=/tools llama serve --allow-unauthenticated-tools"}) {
    EXPECT_TRUE(plan_of(line)) << line;
  }
}

TEST(InPlace, AnEngineThatTrustsLoopbackIsNotOpened) {
  EXPECT_FALSE(check_trust(spec::profile_of("comfyui"), {{"0.0.0.0", 8188}}));
  EXPECT_TRUE(check_trust(spec::profile_of("comfyui"), {{"127.0.0.1", 8188}}));
  EXPECT_TRUE(check_trust(spec::profile_of("gradio"), {{"0.0.0.0", 7860}}));
}

}  // namespace fettle::cli::setup::in_place_test
