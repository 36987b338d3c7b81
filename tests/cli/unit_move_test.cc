// `fettle setup --in-place` for systemd units: reading a unit, the drop-in, and the refusals.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/unit/unit_start.h"
#include "site.h"

namespace fettle::cli::setup::unit_move_test {

constexpr const char* kVllm = "ExecStart=/bin/vllm serve m --host 127.0.0.1 --port 8000\n";
const core::Address kFormer{"127.0.0.1", 8000};

UnitFiles files_of(const std::string& service) {
  return {"chat@a-b.service", {{"/etc/systemd/system/chat@.service", "[Service]\n" + service}}};
}

Words command_of(const std::string& service, const Variables& variables = {}) {
  const UnitFiles unit = files_of(service);
  return expand_command(start_line_of(unit).value(), unit.name, variables).value();
}

/// A host with one vLLM at kFormer. `others`: further files, by path.
Found host_with(const std::string& service, const Variables& others = {}) {
  Found found{.host_name = "gpu1", .loose = {kFormer}, .ports = {8000}};
  const UnitFiles files = files_of(service);
  found.servers[kFormer] = {{true, "vllm", "it says so", "m"}, true, files.name};
  found.units.by_name[files.name] = {.files = files, .listening = {kFormer}};
  found.units.program = "/usr/bin/fettle";
  found.units.host.read_file = [others](const std::string& path) {
    return others.contains(path) ? others.at(path) : "";
  };
  found.units.host.output_of = [](const Words&) { return ""; };
  return found;
}

EngineUnit& unit_in(Found& found) { return found.units.by_name.begin()->second; }

Plan plan_for(const Found& found) {
  return make_plan(found, {.yes = true, .in_place = true}).value();
}

Found after_setup(Found found) {
  const Plan plan = plan_for(found);
  for (const File& file : plan.files) found.files[file.path] = file.text;
  unit_in(found).files.drop_in = plan.moves.at(0).drop_in.text;
  unit_in(found).is_moved = true;
  found.ports = {plan.moves.at(0).move.engine.port};
  return found;
}

TEST(UnitText, ACommandIsExpandedAsSystemdDoes) {
  const Variables variables{{"A", "one 'two three'"}};
  EXPECT_EQ(command_of("ExecStart=-/x $A ${A} a$A $$A $NONE ${NONE} ${A:-b}\n", variables),
            (Words{"/x", "one", "two three", "one 'two three'", "a$A", "$A", "", "${A:-b}"}));
  EXPECT_EQ(command_of("ExecStart=:/x $A\n", variables), (Words{"/x", "$A"}));
  EXPECT_EQ(command_of("ExecStart=/x %i %I %p 5%% 5%\n"),
            (Words{"/x", "a-b", "a/b", "chat", "5%", "5%"}));
  EXPECT_EQ(command_of("ExecStart=/x --j='{\"a\": 1}' \\\n# a comment\n \"\\x41\\t\" \\d \\;\r\n"),
            (Words{"/x", "--j={\"a\": 1}", "A\t", "\\d", ";"}));
  EXPECT_EQ(command_of("ExecStart=/old\nExecStart=\nExecStart = /new\n[Install]\nExecStart=/no"),
            Words{"/new"});
}

TEST(UnitText, AnEnvironmentFileWinsOverEnvironment) {
  const auto read = [](const std::string& path) {
    return path == "/etc/a-b" ? "# A=no\nA=\"from file\"\n" : "";
  };
  EXPECT_EQ(variables_of(files_of("EnvironmentFile=-/etc/%i\nEnvironment=A=1 \"B=2 3\"\n"), read),
            (Variables{{"A", "from file"}, {"B", "2 3"}}));
}

TEST(UnitMove, TheGatewayTakesTheAddressAndTheNodeIsOnLoopback) {
  Found found = host_with(kVllm);
  found.ports.insert(28000);
  const Plan plan = plan_for(found);
  ASSERT_EQ(plan.obstacle, "");
  EXPECT_EQ(plan.gateway_addresses(), Words{"127.0.0.1:8000"});
  EXPECT_EQ(to_string(plan.spec->services.at(0).nodes.at(0).address), "127.0.0.1:28001");
  EXPECT_EQ(move_of({.drop_in = plan.moves.at(0).drop_in.text}), plan.moves.at(0).move);
  EXPECT_TRUE(joined(plan.notes).contains("will restart"));
}

TEST(UnitMove, ThePortMayComeFromAFlagAVariableOrTheDefault) {
  for (const char* service :
       {"ExecStart=/bin/llama-server --port=8000", "ExecStart=/bin/llama-server",
        "Environment=LLAMA_ARG_PORT=8000\nExecStart=/bin/llama-server"}) {
    const Plan plan = plan_for(host_with(service));
    ASSERT_EQ(plan.obstacle, "") << service;
    EXPECT_EQ(plan.moves.at(0).move, (Move{{"127.0.0.1", 28000}, {kFormer}}));
  }
}

TEST(UnitMove, ASecondRunChangesNothing) {
  const Plan plan = plan_for(after_setup(host_with(kVllm)));
  EXPECT_EQ(plan.obstacle, "");
  EXPECT_FALSE(plan.moves.at(0).changes());
  EXPECT_TRUE(std::ranges::none_of(plan.files, &File::changes));
}

/// How the unit of kVllm starts after a later override with these lines.
UnitStart start_after(const std::string& lines, const Variables& others = {}) {
  Found found = after_setup(host_with(kVllm, others));
  unit_in(found).files.files.push_back({"/override.conf", "[Service]\nExecStart=\n" + lines});
  return plan_start(unit_in(found), found.units);
}

TEST(UnitStart, AScriptWithAHostOfItsOwnIsMovedOnlyBehindThePortFilter) {
  Found found = after_setup(host_with(
      kVllm, {{"/opt/run", "#!/bin/sh\n # x ${FETTLE_HOST}\nx 0.0.0.0 ${FETTLE_PORT:-8000}"}}));
  UnitFiles& files = unit_in(found).files;
  files.files.push_back({"/override.conf", "[Service]\nExecStart=\nExecStart=/opt/run"});
  EXPECT_TRUE(plan_start(unit_in(found), found.units).why_unwatched.contains("${FETTLE_HOST:-"));
  files.drop_in = move_text(files, {.command = "/opt/run"}, {{"0.0.0.0", 28000}, {kFormer}}, "/f");
  EXPECT_EQ(plan_start(unit_in(found), found.units).why_unwatched, "");
}

TEST(UnitStart, TheGatewayFollowsTheOwnersAddress) {
  const Variables script{{"/opt/run", "#!/bin/sh\nx ${FETTLE_HOST:-0.0.0.0} ${FETTLE_PORT:-82}"}};
  const std::map<std::string, std::optional<Words>> addresses{
      {kVllm, std::nullopt},
      {"ExecStart=/bin/vllm serve other --host 127.0.0.1", std::nullopt},
      {"ExecStart=/bin/vllm serve --host 10.0.0.1 --port 81", Words{"10.0.0.1:81"}},
      {"ExecStart=/bin/llama-server --host 0.0.0.0", Words{"0.0.0.0:8000"}},
      {"ExecStart=/opt/run", Words{"0.0.0.0:82"}},
      {"ExecStart=/opt/run\nEnvironment=FETTLE_HOST=127.0.0.1", Words{"127.0.0.1:82"}}};
  for (const auto& [lines, listen] : addresses) {
    const UnitStart start = start_after(lines, script);
    EXPECT_EQ(start.why_unwatched, "") << lines;
    EXPECT_EQ(start.listen, listen) << lines;
  }
}

TEST(UnitStart, AnEditThatFettleCannotFollowStartsTheOwnersCommand) {
  const Variables causes{{"ExecStart=-/opt/other", "cannot set the address"},
                         {std::string(kVllm) + "IPAddressDeny=any", "`IPAddressDeny=`"},
                         {std::string(kVllm) + "ExecStartPre=fuser -k 8000/tcp", "`ExecStartPre=`"},
                         {"ExecStart=/bin/vllm serve --ssl-certfile a.pem", "HTTPS"}};
  for (const auto& [lines, cause] : causes) {
    const UnitStart start = start_after(lines);
    EXPECT_TRUE(start.why_unwatched.contains(cause)) << lines << ": " << start.why_unwatched;
    EXPECT_TRUE(lines.starts_with("ExecStart=" + start.line) && !start.line.empty()) << lines;
  }
}

TEST(UnitStart, AnOutdatedCopyNeverStandsInForACommandThatCannotBeRead) {
  const UnitStart start = start_after("ExecStart=/bin/vllm serve %m --api-key new");
  EXPECT_EQ(start.line, "");
  EXPECT_TRUE(start.why_unwatched.contains("%m"));
}

TEST(UnitStart, TheDecisionReachesTheStartUnchanged) {
  const UnitStart start{R"(/x "$A" '`b`' \d %i)", "why"};
  const Variables read = variables_of(files_of("EnvironmentFile=/decision"),
                                      [&](const auto&) { return start_variables_text(start); });
  EXPECT_EQ(read, (Variables{{kStartLineVariable, start.line}, {kUnwatchedVariable, "why"}}));
}

TEST(UnitStart, TheDropInsCopyFollowsTheOwnersCommand) {
  Found found = after_setup(host_with(kVllm));
  EXPECT_FALSE(renewed_drop_in(unit_in(found), found.units.program));
  unit_in(found).files.files.push_back({"/a.conf", "[Service]\nExecStart=\nExecStart=/later"});
  const File renewed = renewed_drop_in(unit_in(found), found.units.program).value_or(File{});
  EXPECT_TRUE(renewed.text.contains("\n  /later\n"));
  EXPECT_EQ(move_of({.drop_in = renewed.text}), move_of(unit_in(found).files));
}

TEST(UnitMove, OtherCommandsMayOnlySendRequestsToTheOldPort) {
  const Variables scripts{{"/opt/free.sh", "lsof -ti :$PORT | xargs kill"}};
  const auto obstacle = [&](const std::string& line) {
    return plan_for(host_with(kVllm + line + "\nEnvironment=PORT=8000", scripts)).obstacle;
  };
  for (const std::string line : {"ExecStartPre=-fuser -k 8000/tcp", "ExecStopPost=/opt/free.sh",
                                 "ExecStartPre=sh -c '! ss -Hltn sport = :8000 | grep -q .'",
                                 "ExecCondition=sh -c '! curl http://localhost:${PORT}/health'"}) {
    EXPECT_TRUE(obstacle(line).contains("`" + line.substr(0, line.find('=')) + "=`")) << line;
  }
  for (const char* line :
       {"ExecStartPost=sh -c 'until curl -sf localhost:8000/health; do sleep 1; done'",
        "ExecStartPre=curl http://db:8000/ready", "ExecStartPre=sleep 18000"}) {
    EXPECT_EQ(obstacle(line), "") << line;
  }
}

TEST(UnitMove, AUnitThatCannotBeMovedIsAnObstacleThatNamesTheCause) {
  const Variables causes{
      {std::string(kVllm) + "IPAddressAllow=10.0.0.0/8", "`IPAddressAllow=`"},
      {std::string(kVllm) + "PrivateNetwork=yes", "`PrivateNetwork=`"},
      {std::string(kVllm) + "Sockets=a.socket", "socket activation"},
      {"ExecStart=@/bin/vllm name serve", "prefix"},
      {"ExecStart=/bin/vllm serve %m", "%m"},
      {"ExecStart=/bin/vllm serve --port 9", "its files say"},
      {"ExecStart=/bin/docker run -p 8000:8000 a vllm serve", "-p ${FETTLE_HOST}"},
      {"ExecStart=/bin/sh -c 'vllm serve'", "Environment=FETTLE_HOST="}};
  for (const auto& [service, cause] : causes) {
    const Plan plan = plan_for(host_with(service));
    EXPECT_TRUE(plan.obstacle.contains(cause)) << service << ": " << plan.obstacle;
    EXPECT_TRUE(plan.moves.empty());
  }
  EXPECT_EQ(plan_for(host_with(std::string(kVllm) + "PrivateNetwork=no")).obstacle, "");
}

TEST(UnitMove, AScriptIsMovedAfterTheEditThatSetupPrints) {
  const auto obstacle = [](const std::string& flags) {
    const Variables script{{"/opt/run", "#!/bin/sh\nexec vllm serve " + flags}};
    return plan_for(host_with("WorkingDirectory=/opt\nExecStart=/bin/sh run", script)).obstacle;
  };
  const std::string edit = "--host ${FETTLE_HOST:-127.0.0.1} --port ${FETTLE_PORT:-8000}";
  EXPECT_TRUE(obstacle("--port 8000").contains(edit));
  EXPECT_EQ(obstacle(edit), "");
}

TEST(UnitMove, ThePrintedEditComesFromTheProfile) {
  const auto obstacle = [](const std::string& engine) {
    Found found = host_with("ExecStart=/opt/run", {{"/opt/run", "#!/bin/sh\n$SERVER 8000"}});
    unit_in(found).engine = engine;
    unit_in(found).listening = {{"::", 8000}};
    return plan_for(found).obstacle;
  };
  EXPECT_TRUE(obstacle("ollama").contains(
      " OLLAMA_HOST=${FETTLE_HOST:-0.0.0.0}:${FETTLE_PORT:-8000} ollama serve\n"));
  EXPECT_TRUE(obstacle("").contains(" --host ${FETTLE_HOST:-::} --port ${FETTLE_PORT:-8000}\n"));
}

TEST(UnitMove, TheCopyOfAKeyIsPrivate) {
  const std::string service = std::string(kVllm) + "EnvironmentFile=/etc/chat";
  const std::string path = kSecretsFolder + key_secret_of("chat@a-b.service");
  const auto with_key = [&](const std::string& key) {
    Found found = host_with(service, {{"/etc/chat", "VLLM_API_KEY=" + key}, {path, "s3cret\n"}});
    unit_in(found).api_key = key;
    unit_in(found).with_key = found.servers.at(kFormer).identity;
    return found;
  };
  const Plan plan = plan_for(with_key("s3cret"));
  EXPECT_FALSE(plan.moves.at(0).drop_in.text.contains("s3cret"));
  for (const File& file : plan.files) {
    EXPECT_EQ(file.text.contains("s3cret"), file.path == path);
    EXPECT_EQ(file.secret, file.path == path);
  }
}

TEST(UnitMove, TheEnginesOwnFileGivesItsAddressButNoKey) {
  Found found = host_with("User=ai\nExecStart=/bin/llama-server\n",
                          {{"/ai/.config/llama.cpp/config.ini", "port = 8001\napi-key = s3cret"}});
  unit_in(found).is_moved = true;
  unit_in(found).home = "/ai";
  EXPECT_EQ(plan_move(unit_in(found), found.units, 5555).value().move.listen.at(0).port, 8001);
  EXPECT_EQ(api_key_of(unit_in(found).files, found.units.host), "");
}

TEST(UnitMove, TheOwnersVariablesMoveNoWorkerAndOpenNoComfyUi) {
  const auto refusal_of = [](const std::string& command, const std::string& engine) {
    Found found =
        host_with("Environment=FETTLE_HOST=0.0.0.0 FETTLE_PORT=8000\nExecStart=" + command +
                  " ${FETTLE_HOST} --port ${FETTLE_PORT}\n");
    unit_in(found).engine = engine;
    unit_in(found).listening = {{"0.0.0.0", 8000}};
    const auto move = plan_move(unit_in(found), found.units, 5555);
    return move ? "" : move.error().what;
  };
  EXPECT_TRUE(refusal_of("/bin/rpc-server -H", "").contains("runs a worker"));
  EXPECT_TRUE(refusal_of("/bin/python main.py --listen", "comfyui").contains("allows its clients"));
  EXPECT_EQ(refusal_of("/bin/python main.py --listen", "gradio"), "");
}

TEST(UnitMove, AnEscapeInAUnitsNameIsNoPatternInItsDropIn) {
  Found found = host_with(kVllm);
  unit_in(found).files.name = "my\\x2dchat.service";
  const std::string text = plan_move(unit_in(found), found.units, 5555).value().drop_in.text;
  EXPECT_TRUE(text.contains("EnvironmentFile=-/run/fettle-units/my+x2dchat.service.env\n"));
}

TEST(UnitMove, ThePrivateCommandOfAUnitStaysPrivate) {
  Found found = host_with("ExecStart=/bin/vllm serve --host 127.0.0.1 --api-key s3cret,b\n");
  EXPECT_FALSE(plan_for(found).moves.at(0).drop_in.secret);
  unit_in(found).files.files.front().is_private = true;
  const File drop_in = plan_for(found).moves.at(0).drop_in;
  EXPECT_TRUE(drop_in.secret);
  EXPECT_FALSE(with_hidden_command(drop_in.text).contains("s3cret"));
  EXPECT_EQ(api_key_of(unit_in(found).files, found.units.host), "s3cret");
}

TEST(UnitMove, ADropInKeepsNoPrivilegeThatTheOwnerHasRemoved) {
  Found found = after_setup(host_with("ExecStart=+/bin/vllm serve --host 127.0.0.1\n"));
  EXPECT_FALSE(outranks_owner(unit_in(found).files, {.prefixes = "-+"}));
  EXPECT_TRUE(outranks_owner(unit_in(found).files, {.prefixes = "-"}));
}

TEST(UnitMove, OnlyAnOperatorAtATerminalIsOfferedTheMoveUnasked) {
  const auto moves = [](const std::string& service, const Options& options) {
    return make_plan(host_with(service), options).value().moves.size();
  };
  EXPECT_EQ(moves(kVllm, {.recommends = true}), 1);
  EXPECT_EQ(moves("ExecStart=/run.sh", {.recommends = true}), 0);
  EXPECT_EQ(moves(kVllm, {}), 0);
  EXPECT_EQ(moves(kVllm, {.yes = true}), 0);
}

}  // namespace fettle::cli::setup::unit_move_test
