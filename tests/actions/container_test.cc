// The unit actions on a container, against a scripted runtime: what is ordered, and how a runtime
// that is away, slow or wrong shows in the result. The real ones are in e2e/containers.test.js.
#include <gtest/gtest.h>

#include <list>
#include <nlohmann/json.hpp>

#include "actions/action.h"
#include "actions/container_facts.h"
#include "io/net/listener.h"
#include "tests/actions/programs.h"

namespace fettle::actions::container_test {
namespace {

using core::TaskState;
using nlohmann::json;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

std::string id(char digit = 'a') {
  std::string digits(64, digit);
  return digits;
}

core::WallTime before(core::Duration length) {
  return {io::Loop::wall_now().ms - (length / milliseconds(1))};
}

std::string response(int status, const std::string& body) {
  return "HTTP/1.1 " + std::to_string(status) +
         " X\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
}

std::string event(const std::string& action, core::Duration ago, const json& attributes = {}) {
  const json actor{{"ID", id()}, {"Attributes", attributes}};
  return json{{"Action", action}, {"Actor", actor}, {"timeNano", before(ago).ms * 1'000'000}}
             .dump() +
         "\n";
}

json listed(char digit, const std::string& state, const std::string& number) {
  const json labels{{io::kComposeProject, "llm"},
                    {io::kComposeService, "chat"},
                    {"com.docker.compose.container-number", number}};
  return {{"Id", id(digit)},
          {"Names", json::array({"/llm-chat-" + number})},
          {"State", state},
          {"Labels", labels}};
}

class OnAContainer : public testing::Test {
 public:
  OnAContainer() {
    runs_since(minutes(10));
    door.use_container_socket(socket);
    EXPECT_TRUE(listener.listen_unix(socket, [this](uv_stream_t* from, bool unix_socket) {
      io::Stream& client = clients.emplace_back(loop);
      const auto on_data = [this, &client](std::string_view request) {
        const std::string reply = serve(std::string(request.substr(0, request.find(" HTTP/"))));
        if (reply == "silence") return;
        client.write(reply);
        client.finish();
      };
      client.accept(from, unix_socket,
                    {.on_open = [] {}, .on_data = on_data, .on_end = [](auto&&...) {}});
    }));
  }

  void runs_since(core::Duration age) {
    container["State"] = {{"Status", "running"},
                          {"Pid", 1},
                          {"StartedAt", to_string(before(age))},
                          {"FinishedAt", "0001-01-01T00:00:00Z"}};
  }
  void exited(int code, core::Duration ago = seconds(20)) {
    container["State"].update({{"Status", "exited"},
                               {"Pid", 0},
                               {"ExitCode", code},
                               {"FinishedAt", to_string(before(ago))}});
  }

  std::string serve(const std::string& request) {
    if (request.starts_with("POST")) {
      orders.push_back(request.substr(request.rfind('/') + 1));
      return on_order();
    }
    if (!always.empty()) return always;
    if (request.starts_with("GET /events")) return response(200, events);
    if (request.starts_with("GET /containers/json")) return response(200, list.dump());
    if (request.contains("/logs?")) return response(200, std::string("\2\0\0\0\0\0\0\4oom\n", 12));
    on_inspect();
    return response(200, container.dump());
  }

  core::TaskResult does(const std::string& action, core::Duration within = kPatience) {
    const core::Task task{.action = action, .input = input};
    const auto acts = *make(action, context);
    std::optional<core::TaskResult> result;
    acts->start(task, within, [&](core::TaskResult heard) { result = std::move(heard); });
    EXPECT_TRUE(turn_until(loop, [&] { return result.has_value(); }));
    return result.value_or(core::TaskResult{});
  }
  void ends_as(TaskState state, const std::string& text, core::Duration within = kPatience) {
    const core::TaskResult result = does("unit.restart", within);
    EXPECT_EQ(result.state, state) << result.text;
    EXPECT_TRUE(result.text.contains(text)) << result.text;
  }
  /// The node listens on a free port from now on.
  void serves(const std::string& ip = "127.0.0.1") {
    for (auto port = static_cast<std::uint16_t>(21000 + (getpid() % 5000)); port < 32000; ++port) {
      node = std::make_unique<io::Listener>(loop);
      const auto at = io::parse_numeric(ip, port).value_or(io::SockAddress{});
      const auto accept = [this](uv_stream_t* from, bool) {
        io::Stream& client = clients.emplace_back(loop);
        client.accept(from, false,
                      {.on_open = [] {}, .on_data = [](auto) {}, .on_end = [](auto&&...) {}});
        if (only_proxy) client.reset();
      };
      input["node_address"] = ip + ":" + std::to_string(port);
      if (node->listen_tcp(at, accept)) return;
    }
  }
  /// The node is the second replica of a Compose service, and the spec gives only its port.
  void is_followed() {
    const std::string address = core::text_option(input, "node_address");
    input["node_address"] = input["address"] = "llm-chat-2" + address.substr(address.find(':'));
    input["unit"] = std::string("container/llm/chat/2");
    input["follows_container"] = true;
    container["Name"] = "/llm-chat-2";
    list = {listed('b', "running", "1"), listed('a', "running", "2")};
    allow = {{"containers", {"llm/chat"}}};
  }
  void has_address(const std::string& ip) {
    container["NetworkSettings"]["Networks"]["llm"] = {{"IPAddress", ip}, {"IPPrefixLen", 24}};
  }
  /// As dockerd does with a container that outlasts its kill: it fails the order, and the container
  /// exits later.
  void dies_slowly() {
    input["kill_after"] = core::Duration(1);
    container["HostConfig"]["RestartPolicy"]["Name"] = "unless-stopped";
    on_order = [this] {
      if (orders.size() > 1) {
        EXPECT_EQ(container["State"]["Status"], "exited");
        runs_since(seconds(0));
        return response(204, "");
      }
      on_inspect = [this, polls = 0]() mutable {
        if (++polls == 3) exited(137, seconds(0));
      };
      return response(500,
                      R"({"message": "tried to kill container, but did not receive an exit"})");
    };
  }

  Programs folder;
  std::string socket = folder.path("docker.sock");
  io::Loop loop;
  io::Worker files{"files"};
  io::Resolver resolver{loop};
  io::Listener listener{loop};
  std::unique_ptr<io::Listener> node;
  std::list<io::Stream> clients;
  core::AllowList allow{{"containers", {"chat", "llm/*"}}};
  Door door{loop, files, allow};
  ActionContext context{
      .loop = loop, .allow = allow, .door = door, .resolver = resolver, .files = files};
  core::Options input{{"unit", std::string("container/chat")},
                      {"kill_after", core::Duration(seconds(7))}};

  json container{{"Id", id()}, {"Name", "/chat"}};
  json list = json::array();
  std::string events;
  std::string always;  // the response to each GET
  bool only_proxy = false;
  std::vector<std::string> orders;
  std::function<void()> on_inspect = [] {};
  std::function<std::string()> on_order = [this] {
    runs_since(seconds(0));
    return response(204, "");
  };
};

using Orders = std::vector<std::string>;

TEST_F(OnAContainer, ARestartIsOrderedOnceAndAwaitsThePort) {
  serves();
  ends_as(TaskState::Done, "container chat started within");
  EXPECT_EQ(orders, Orders{"restart?t=7"});
}

TEST_F(OnAContainer, WithoutKillAfterItGetsItsOwnStopTimeout) {
  input.erase("kill_after");
  container["Config"]["StopTimeout"] = 300;
  serves();
  ends_as(TaskState::Done, "container chat started within");
  EXPECT_EQ(orders, Orders{"restart?t=300"});
}

TEST_F(OnAContainer, TheProxyOfAPublishedPortIsNotTheEngine) {
  only_proxy = true;
  serves();
  ends_as(TaskState::Failed, "accepts no connection yet", seconds(2));
}

TEST_F(OnAContainer, ARestartThatChangesItsAddressSaysSo) {
  serves();  // as another container would, which got the old address
  resolver.use([](const std::string&) -> Result<std::string> {
    return fail(Code::Invalid, "as fettled's does for an outdated address");
  });
  container["NetworkSettings"]["Networks"]["llm"] = {{"IPAddress", "127.0.0.9"},
                                                     {"IPPrefixLen", 24}};
  ends_as(TaskState::Failed,
          "container chat now has the address 127.0.0.9, and the spec says 127.0.0.1");
  EXPECT_EQ(orders.size(), 1U);
}

TEST_F(OnAContainer, AFollowedOneIsAwaitedAtTheAddressThatItsRestartGaveIt) {
  serves("127.0.0.9");
  is_followed();
  has_address("127.0.0.8");
  ends_as(TaskState::Failed, "accepts no connection yet", seconds(2));
  on_order = [this] {
    runs_since(seconds(0));
    has_address("127.0.0.9");
    return response(204, "");
  };
  runs_since(minutes(10));
  ends_as(TaskState::Done, "container llm/chat/2 started");
}

TEST_F(OnAContainer, AFollowedOneThatHadExitedIsAwaitedInTheHostsNetwork) {
  serves();
  is_followed();
  has_address("");
  exited(1);
  ends_as(TaskState::Done, "container llm/chat/2 started");
}

TEST_F(OnAContainer, ADrillNeedsTheAddressOfAFollowedOne) {
  serves();
  is_followed();
  exited(1);
  input["fault"] = std::string("load");
  input["lasts"] = core::Duration(minutes(1));
  const core::TaskResult result = does("drill.break");
  EXPECT_EQ(result.state, TaskState::Refused);
  EXPECT_EQ(result.text, "container llm/chat/2 does not run");
}

TEST_F(OnAContainer, OneThatOutlastsItsKillIsStartedOnceItHasExited) {
  serves();
  dies_slowly();
  ends_as(TaskState::Done, "container chat started");
  EXPECT_EQ(orders, (Orders{"restart?t=1", "start"}));
}

TEST_F(OnAContainer, OneThatOutlastsTheKillOfAStopIsOnlyAwaited) {
  dies_slowly();
  EXPECT_EQ(does("unit.stop").state, TaskState::Done);
  EXPECT_EQ(container["State"]["Status"], "exited");
  EXPECT_EQ(orders, Orders{"stop?t=1"});
}

TEST_F(OnAContainer, ARuntimeThatIsSilentBeforeTheOrderMeansNotNow) {
  always = "silence";
  const core::TaskResult result = does("unit.restart", minutes(1));
  EXPECT_EQ(result.state, TaskState::Refused);
  EXPECT_TRUE(core::flag_option(result.output, core::kLater));
  EXPECT_TRUE(result.text.contains("did not respond within 10s")) << result.text;
}

TEST_F(OnAContainer, OnlyWhatItsHostAllows) {
  allow = {{"units", {"*", "*/*"}}};
  ends_as(TaskState::Refused, "(allow.containers) does not hold chat");
  EXPECT_TRUE(clients.empty());
}

TEST_F(OnAContainer, ANameIsNotTheBeginningOfAnotherOnesId) {
  container["Name"] = "/database";
  EXPECT_EQ(does("evidence.collect").text, "there is no container chat on this host");
}

TEST_F(OnAContainer, WhatAnOperatorStoppedStaysStopped) {
  exited(137);
  events = event("kill", seconds(30), {{"signal", "15"}}) + event("die", seconds(20));
  ends_as(TaskState::Refused, "so it stays stopped. To start it: docker start chat");
  EXPECT_EQ(orders, Orders{});
}

TEST_F(OnAContainer, ACrashLoopUnderARestartPolicyIsNotFought) {
  on_inspect = [this, age = 100]() mutable {
    runs_since(seconds(--age));
    exited(1, seconds(0));
    container["State"]["Status"] = "restarting";
  };
  ends_as(TaskState::Failed, "container chat ended 3 times while it started: exit code 1");
  EXPECT_EQ(orders, Orders{});
}

TEST_F(OnAContainer, AComposeServiceIsFoundByItsLabels) {
  input["unit"] = std::string("container/llm/chat");
  container["Name"] = "/llm-chat-1";
  list = {listed('b', "exited", "1"), listed('a', "running", "1")};
  serves();
  ends_as(TaskState::Done, "container llm/chat started");
  list.push_back(listed('c', "running", "2"));
  ends_as(TaskState::Failed, "has several containers (llm-chat-1, llm-chat-2)");
  EXPECT_EQ(orders.size(), 1U);
}

TEST_F(OnAContainer, EvidenceHasTheLogAndTheCauseOfItsEnd) {
  exited(137);
  container["State"]["OOMKilled"] = true;
  const core::TaskResult result = does("evidence.collect");
  EXPECT_EQ(core::text_option(result.output, "log"), "oom\n");
  EXPECT_TRUE(core::text_option(result.output, "container").contains("OOMKilled: true"));
}

TEST_F(OnAContainer, ARuntimeThatIsAwaySlowOrWrongFailsTheStepWithItsCause) {
  always = "silence";
  EXPECT_EQ(does("unit.restart", milliseconds(100)).text,
            core::not_now("the container runtime did not answer in time").text);
  always = "SSH-2.0-OpenSSH\r\n";
  ends_as(TaskState::Failed, "gave no valid response: not HTTP");
  always = response(200, R"({"Id": ["a"], "State": 7})");
  ends_as(TaskState::Failed, "gave no valid response: it is not the JSON of a container");
  always = response(500, R"({"message": "storage is\nbroken"})");
  ends_as(TaskState::Failed, R"(responded 500: storage is\x0abroken)");
  door.use_container_socket(folder.path("none.sock"));
  ends_as(TaskState::Failed, "none.sock is not reachable");
  EXPECT_EQ(orders, Orders{});
}

TEST_F(OnAContainer, AnOrderThatTheRuntimeRejectsFailsWithItsCause) {
  on_order = [] { return response(500, R"({"message": "could not select device driver"})"); };
  ends_as(TaskState::Failed, "could not select device driver");
  EXPECT_EQ(orders.size(), 1U);
}

TEST_F(OnAContainer, AnOrderWhoseResponseIsLostIsNotSentAgain) {
  serves();
  on_order = [this] {
    on_inspect = [this, polls = 0]() mutable {
      if (++polls == 2) runs_since(seconds(0));
    };
    return "";
  };
  ends_as(TaskState::Done, "container chat started");
  EXPECT_EQ(orders.size(), 1U);
}

TEST_F(OnAContainer, ARestartThatOutlivedThisMemberIsAwaited) {
  events = event("kill", seconds(1), {{"signal", "15"}});
  on_inspect = [this, polls = 0]() mutable {
    if (++polls == 2) exited(143, seconds(0));
    if (polls == 3) runs_since(seconds(0));
  };
  std::optional<core::Finding> finding;
  const auto acts = *make("unit.restart", context);
  acts->inspect({.input = input}, seconds(2),
                [&](core::Finding found, const core::TaskResult&) { finding = found; });
  EXPECT_TRUE(turn_until(loop, [&] { return finding.has_value(); }));
  EXPECT_EQ(finding, core::Finding::WasDone);
}

TEST(ContainerFacts, TellACrashFromAnOperatorsStop) {
  constexpr core::WallTime kNow{1'000'000};
  const auto stays_stopped = [&](std::int64_t code, const char* policy, io::ContainerEvents events,
                                 bool oom = false) {
    const io::Container container{.status = "exited",
                                  .exit_code = code,
                                  .oom_killed = oom,
                                  .started = {100'000},
                                  .finished = {900'000},
                                  .restart_policy = policy};
    return facts_of(container, events, kNow, "docker").told_to_stop;
  };
  EXPECT_FALSE(stays_stopped(137, "no", {.died = {900'000}}));
  EXPECT_FALSE(stays_stopped(0, "no", {.died = {900'000}}));
  EXPECT_TRUE(stays_stopped(1, "no", {.died = {900'000}, .stopped = {900'100}}));
  EXPECT_FALSE(stays_stopped(1, "no", {.died = {900'000}, .stopped = {99'000}}))
      << "an earlier one";
  EXPECT_FALSE(stays_stopped(137, "no", with_kept({}, {.died = {900'000}})))
      << "the runtime has forgotten the crash";
  // Without events:
  EXPECT_FALSE(stays_stopped(1, "no", {}));
  EXPECT_FALSE(stays_stopped(137, "no", {}, true));
  EXPECT_TRUE(stays_stopped(137, "no", {}));
  EXPECT_TRUE(stays_stopped(1, "unless-stopped", {}));
}

/// The body of a chunked response that was recorded from a real runtime.
std::string recorded(const std::string& name, const std::string& runtime = "podman") {
  std::ifstream file("tests/actions/data/" + runtime + "/" + name + ".http");
  std::string line;
  while (std::getline(file, line) && line != "\r") {
  }
  std::string body;
  for (std::size_t size = 0; file >> std::hex >> size && size > 0;) {
    std::string chunk(size, ' ');
    file.ignore(2).read(chunk.data(), std::ssize(chunk));
    body += chunk;
  }
  return body;
}

void expect_recorded_facts(const std::string& runtime) {
  const auto facts_when = [&runtime](const std::string& state) {
    const auto container = io::parse_container(recorded("inspect_" + state, runtime)).value();
    const auto events =
        io::parse_container_events(recorded("events_" + state, runtime), container.id);
    return facts_of(container, events, {container.finished.ms + 3000}, runtime);
  };
  for (const std::string state : {"stopped", "stopped_with_policy", "killed", "crashed"}) {
    const core::UnitFacts facts = facts_when(state);
    EXPECT_EQ(facts.active, "inactive") << state;
    EXPECT_FALSE(facts.job) << state;
    EXPECT_EQ(facts.told_to_stop, state != "crashed") << state;
  }
  EXPECT_EQ(facts_when("crashed").end, "exit code 137");
  EXPECT_EQ(facts_when("restarted").active, "active");
}

TEST(ContainerFacts, OfARealPodman) { expect_recorded_facts("podman"); }

TEST(ContainerFacts, OfARealDockerd) { expect_recorded_facts("docker"); }

TEST(ContainerFacts, OnlyAnotherAddressInItsOwnNetworkIsWrong) {
  const auto mismatch = [](const std::string& state, const std::string& host) {
    return address_mismatch(io::parse_container(recorded("inspect_" + state)).value(), "a", host);
  };
  EXPECT_TRUE(mismatch("restarted", "10.88.0.2").contains("now has the address 10.88.0.9, and"));
  for (const char* host : {"10.88.0.9", "10.88.0.1", "127.0.0.1", "10.0.0.7", "engine", ""}) {
    EXPECT_EQ(mismatch("restarted", host), "") << host;
  }
  EXPECT_EQ(mismatch("crashed", "10.88.0.2"), "") << "it has no address";
}

TEST(ContainerFacts, ASignalThatReloadsIsNoStop) {
  const auto events =
      io::parse_container_events(event("kill", seconds(1), {{"signal", "1"}}), id());
  const io::Container container{.status = "running", .pid = 7, .started = before(minutes(1))};
  EXPECT_EQ(facts_of(container, events, io::Loop::wall_now(), "docker").active, "active");
}

TEST(ContainerResponses, TimesCountTheirOffset) {
  const json state{{"Status", "exited"},
                   {"StartedAt", "2026-01-01T02:00:00.123456789+02:00"},
                   {"FinishedAt", "0001-01-01T00:00:00Z"}};
  const auto container = io::parse_container(json{{"Id", id()}, {"State", state}}.dump()).value();
  EXPECT_EQ(to_string(container.started), "2026-01-01T00:00:00.123Z");
  EXPECT_EQ(container.finished.ms, 0);
}

TEST_F(OnAContainer, AProcessThatIsNotItsChildIsNotEnded) {
  const EndChild request{core::text_option(input, "unit"), {}, getpid(), kPatience};
  for (const char* why : {"no child", "allow-list"}) {
    core::TaskResult result;
    const auto visit =
        context.door.ask(request, [&](core::TaskResult heard) { result = std::move(heard); });
    ASSERT_TRUE(turn_until(loop, [&] { return !result.text.empty(); }));
    EXPECT_TRUE(result.text.contains(why)) << result.text;
    allow.clear();
  }
}

}  // namespace
}  // namespace fettle::actions::container_test
