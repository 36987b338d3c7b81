// `fettle setup --in-place` for Compose: which services get Fettle, and what is copied of them.
#include <elf.h>
#include <gtest/gtest.h>

#include <cstring>

#include "base/text.h"
#include "cli/setup/override/container_command.h"
#include "cli/setup/override/dot_env.h"
#include "cli/setup/override/launcher.h"
#include "cli/setup/override/override_plan.h"
#include "cli/setup/override/relocate.h"
#include "cli/up/lost_gpu_rule.h"

namespace fettle::cli::setup::compose_override_test {

using testing::IsSubstring;

ComposeService ollama(const std::string& name = "ollama") {
  return {.name = name,
          .image = "ollama/ollama",
          .restarts = true,
          .pulled = ComposeImage{{"/bin/ollama"}, {"serve"}, {{"OLLAMA_HOST", "0.0.0.0:11434"}}}};
}

OverrideInputs inputs_of(std::vector<ComposeService> services, const std::string& script = "") {
  return {
      .call = {.folder = "/ai", .files = {"/ai/compose.yaml"}},
      .project = {"ai", std::move(services)},
      .common = {.receiver = "https://hooks.example/secret", .programs = "1", .written = "first"},
      .read_file = [script](const ComposeService& /*service*/,
                            const std::string& path) { return path == "/start.sh" ? script : ""; },
      .has_shell = [](const ComposeService& service) { return service.image != "distroless"; },
      .folder = "/state/ai"};
}

OverridePlan plan_of(const ComposeService& service, const std::string& script = "") {
  return plan_override(inputs_of({service}, script));
}

void set_entrypoint(ComposeService& service, const Words& words) {
  service.entrypoint = words;
  service.written_entrypoint = WrittenEntrypoint{words};
}

TEST(ComposeOverride, OnlyEnginesGetFettle) {
  ComposeService pull = ollama("pull"), off = ollama("off");
  pull.command = {"pull", "qwen3"};
  off.labels["fettle.enable"] = "false";
  const ComposeService front{.name = "webui",
                             .image = "open-webui",
                             .command = {"app", "--url", "http://llama-server:80"},
                             .pulled = ComposeImage{}};
  const OverridePlan plan = plan_override(inputs_of({front, ollama(), pull, off}));
  ASSERT_EQ(plan.engines.size(), 1U);
  EXPECT_EQ(plan.engines[0].settings.service, "ollama");
  EXPECT_EQ(plan.left_out, Words{});
}

TEST(ComposeOverride, TheFileHasNoSecretAndNoCommand) {
  ComposeService service = ollama();
  service.entrypoint = {"vllm", "serve", "--api-key", "secret"};
  service.written_entrypoint =
      WrittenEntrypoint{Words{"vllm", "serve", "--api-key", "${KEY}"}, false};
  service.command = {"some-model"};
  service.labels["fettle.options"] = "--path /a$b";
  const std::string text = plan_of(service).override_text();
  EXPECT_FALSE(text.contains("secret") || text.contains("some-model")) << text;
  EXPECT_PRED_FORMAT2(IsSubstring, "/a$$b", text);
  EXPECT_PRED_FORMAT2(IsSubstring, R"("fettle", "vllm", "serve", "--api-key", "${KEY}"])", text);
  EXPECT_EQ(folder_in_override(text), "/state/ai");
  EXPECT_TRUE(is_fettles_override(text));
  EXPECT_FALSE(is_edited_override(text));
  EXPECT_TRUE(is_edited_override(text + "# mine\n"));
}

TEST(ComposeOverride, TheCommandIsWhatDockerWouldRun) {
  ComposeService service = ollama();
  const ContainerSettings of_image = plan_of(service).engines.at(0).settings;
  EXPECT_EQ(of_image.command_for({"/bin/ollama"}), (Words{"/bin/ollama", "serve"}));
  EXPECT_EQ(of_image.command_for({"/bin/ollama", "list"}), (Words{"/bin/ollama", "list"}));
  const Words own{"ollama", "start"};
  set_entrypoint(service, own);
  EXPECT_EQ(plan_of(service).engines.at(0).settings.command_for(own), own);
  set_entrypoint(service, {""});
  service.command = {"ollama", "serve"};
  const WrappedService engine = plan_of(service).engines.at(0);
  EXPECT_EQ(engine.former.words, Words{});
  EXPECT_EQ(engine.settings.command_for(service.command), service.command);
}

TEST(ComposeOverride, AShellOrAClientRunsWithoutFettle) {
  const InPlaceHost host{
      .read_file = [](const std::string& /*path*/) { return "ollama serve &\nexec \"$@\""; }};
  EXPECT_TRUE(engine_in({"/start.sh"}, host));
  for (const Words& command :
       {Words{"sh"}, {"/start.sh", "bash"}, {"ollama", "list"}, {"llama-server", "--help"}})
    EXPECT_FALSE(engine_in(command, host)) << joined(command, " ");
}

TEST(ComposeOverride, AScriptGetsFettleIfAVariableMovesItsEngine) {
  ComposeService service = ollama();
  set_entrypoint(service, {"sh", "/start.sh"});
  EXPECT_EQ(plan_of(service, "ollama serve &\nollama pull x\nwait").engines.size(), 1U);
  EXPECT_PRED_FORMAT2(IsSubstring, "sets that itself",
                      joined(plan_of(service, "export OLLAMA_HOST=:1\nollama serve").left_out));
  EXPECT_PRED_FORMAT2(IsSubstring, "inside /start.sh",
                      joined(plan_of(service, "vllm serve m --port 80").left_out));
  service.restarts = false;
  EXPECT_PRED_FORMAT2(IsSubstring, "a job",
                      joined(plan_of(service, "ollama serve &\nollama pull x").notes));
}

TEST(ComposeOverride, AScriptThatPassesItsArgumentsOnIsMovedByThem) {
  const auto moved = [](const std::string& script, const Words& command) {
    const InPlaceHost host{
        .read_file = [&](const std::string& /*path*/) { return script; },
        .output_of =
            [](const Words& asked) {
              return asked.front() == "llama-server" ? "--port PORT (default: 8080)" : "";
            }};
    const auto plan = plan_in_container({command, 7000}, host);
    return plan ? joined(plan->command, " ") : plan.error().what;
  };
  const Words command{"/start.sh", "--host", "0.0.0.0", "--port", "80"};
  EXPECT_EQ(moved("ldconfig\nexec llama-server -t 1 \"$@\"", command),
            "/start.sh --host 127.0.0.1 --port 7000");
  EXPECT_EQ(moved("exec llama-server $@", {"/start.sh"}), "/start.sh --host 127.0.0.1 --port 7000");
  EXPECT_PRED_FORMAT2(IsSubstring, "inside /start.sh",
                      moved("shift\nexec llama-server \"$@\"", command));
  EXPECT_PRED_FORMAT2(IsSubstring, "inside /start.sh", moved("exec llama-server", command));
}

TEST(ComposeOverride, AnEngineThatIsLeftOutComesWithAdvice) {
  ComposeService absent = ollama(), odd = ollama();
  absent.pulled.reset();
  odd.stop_signal = "SIGUSR1";
  EXPECT_PRED_FORMAT2(IsSubstring, "docker compose pull ollama", joined(plan_of(absent).left_out));
  EXPECT_PRED_FORMAT2(IsSubstring, "stop_signal", joined(plan_of(odd).left_out));
  ComposeService unread = ollama();
  unread.entrypoint = {"ollama", "serve"};
  EXPECT_PRED_FORMAT2(IsSubstring, "--no-interpolate", joined(plan_of(unread).left_out));
}

TEST(ComposeOverride, AScriptThatOnlyChoosesTheProgramIsToBeLeftOut) {
  const ComposeService full{.name = "llama",
                            .image = "llama.cpp:full",
                            .command = {"--server", "-m", "a.gguf", "--port", "80"},
                            .pulled = ComposeImage{{"/app/tools.sh"}}};
  OverrideInputs inputs = inputs_of({full});
  inputs.read_file = [](const ComposeService& /*service*/, const std::string& path) {
    return path == "/app/tools.sh" ? "shift\nexec ./llama-server \"$@\"" : "";
  };
  // Without the image's own variable, only running the program would tell its port.
  inputs.project.services[0].environment["LLAMA_ARG_PORT"] = "80";
  EXPECT_PRED_FORMAT2(IsSubstring, "`entrypoint: /app/llama-server`",
                      joined(plan_override(inputs).left_out));
}

TEST(ComposeOverride, AWorkerIsLeftOut) {
  ComposeService worker = ollama();
  set_entrypoint(worker, {"vllm", "serve", "m", "--nnodes", "2", "--node-rank", "1", "--headless"});
  const OverridePlan plan = plan_of(worker);
  EXPECT_TRUE(plan.engines.empty());
  EXPECT_EQ(plan.left_out.size(), 1U);
}

TEST(ComposeOverride, AReceiverThatTheContainerCannotReachIsRefused) {
  OverrideInputs inputs = inputs_of({ollama()});
  EXPECT_EQ(plan_override(inputs).refusal, "");
  for (const char* url : {"http://localhost/x", "http://127.0.0.2:9/", "https://[::1]/"}) {
    inputs.common.receiver = url;
    EXPECT_NE(plan_override(inputs).refusal, "") << url;
  }
  inputs.project.services[0].network_mode = "host";
  EXPECT_EQ(plan_override(inputs).refusal, "");
}

TEST(ComposeOverride, OnlyAnImageWithoutAShellNeedsTheCopyToStart) {
  ComposeService service = ollama();
  EXPECT_EQ(plan_of(service).engines.at(0).launcher().front(), "/bin/sh");
  service.image = "distroless";
  const WrappedService engine = plan_of(service).engines.at(0);
  EXPECT_EQ(engine.launcher().front(), kBinaryInContainer);
  EXPECT_EQ(engine.settings.program(), kBinaryInContainer);
}

TEST(ComposeOverride, DotEnvGetsTheOverrideAndLosesNothing) {
  for (const DotEnv& owners : std::vector<DotEnv>{std::nullopt, "", "A=1", "A=1\r\n", "A=1\n\n"}) {
    const std::string text = with_override_in_dot_env(owners, {"a.yml", "b.yml"}, "f.yml");
    EXPECT_TRUE(text.starts_with(owners.value_or("#")));
    EXPECT_TRUE(text.ends_with("\nCOMPOSE_FILE=\"${COMPOSE_FILE:-a.yml:b.yml}:f.yml\"\n")) << text;
    EXPECT_EQ(with_override_in_dot_env(text, {"a.yml", "b.yml"}, "f.yml"), text);
    EXPECT_EQ(files_in_dot_env(text), Words{});
    EXPECT_EQ(without_override_in_dot_env(text), owners);
  }
  const std::string later = with_override_in_dot_env("COMPOSE_FILE=x:y", {"x"}, "f") + "B=2\n";
  EXPECT_EQ(without_override_in_dot_env(later), "COMPOSE_FILE=x:y\nB=2\n");
  EXPECT_EQ(files_in_dot_env(later), (Words{"x", "y"}));
  EXPECT_FALSE(can_list_in_dot_env(std::nullopt, {"a:b.yml"}));
}

TEST(ComposeOverride, ASecondSetupChangesTheFileOnlyForNews) {
  OverrideInputs inputs = inputs_of({ollama()});
  const OverridePlan first = plan_override(inputs);
  inputs.earlier[settings_file_of("ollama")] = first.engines.at(0).settings;
  inputs.common = {.programs = "1", .written = "second"};
  EXPECT_EQ(plan_override(inputs).override_text(), first.override_text());
  inputs.common.programs = "2";
  const OverridePlan upgraded = plan_override(inputs);
  EXPECT_NE(upgraded.override_text(), first.override_text());
  EXPECT_EQ(upgraded.engines.at(0).settings.receiver, "https://hooks.example/secret");
}

TEST(ComposeOverride, OnlyAChangeOfWhatWasCopiedIsTold) {
  ComposeService service = ollama();
  const ContainerSettings copied = plan_of(service).engines.at(0).settings;
  service.command = {"start"};
  service.environment["A"] = "1";
  service.image += ":newer";
  EXPECT_EQ(changes_since_setup(service, copied), Words{});
  service.pulled = ComposeImage{{"/usr/bin/ollama"}, {"serve"}};
  service.restarts = false;
  EXPECT_EQ(changes_since_setup(service, copied),
            (Words{"ollama: its entrypoint has changed since setup copied it.",
                   "ollama: its restart policy has changed since setup copied it."}));
  EXPECT_TRUE(hides_other_command(service, copied));
}

TEST(ComposeOverride, AVariableInAnEntrypointMayChange) {
  ComposeService service = ollama();
  service.entrypoint = {"ollama", "serve"};
  service.written_entrypoint = WrittenEntrypoint{Words{"ollama ${VERB}"}, true};
  const ContainerSettings copied = plan_of(service).engines.at(0).settings;
  service.entrypoint = {"ollama", "start"};
  EXPECT_FALSE(hides_other_command(service, copied));
  service.written_entrypoint->words = {"ollama start"};
  EXPECT_TRUE(hides_other_command(service, copied));
}

TEST(ComposeOverride, TheOverrideTakesOnlyAFreePlace) {
  ComposeCall call{.folder = "/ai", .files = {"/ai/docker-compose.yml"}};
  EXPECT_EQ(call.override_file(), "/ai/docker-compose.override.yml");
  EXPECT_EQ(call.typed(true), "docker compose");
  call.files.emplace_back("/ai/docker-compose.override.yml");
  EXPECT_EQ(call.typed(false), "docker compose");
  EXPECT_EQ(
      call.typed(true),
      "docker compose -f docker-compose.yml -f docker-compose.override.yml -f compose.fettle.yaml");
  call.listed_override = call.override_file();
  EXPECT_EQ(call.typed(true), "docker compose");
  call = {.folder = "/ai", .files = {"/ai/gpu.yaml"}, .names_files = true, .project = "x"};
  EXPECT_EQ(call.typed(true), "docker compose -p x -f gpu.yaml -f compose.fettle.yaml");
}

TEST(ComposeOverride, ComposesOutputIsRead) {
  const auto project = compose_project_in(R"(WARN a variable is not set
{"name": "ai", "services": {"llm": {"build": {"context": "/ai"}, "command": ["a$$b"],
 "entrypoint": null, "environment": {"UNSET": null}, "stop_grace_period": "1m30.5s",
 "deploy": {"restart_policy": {"condition": "any"}}}}})");
  ASSERT_TRUE(project);
  const ComposeService& service = project->services.at(0);
  EXPECT_EQ(service.image, "ai-llm");
  EXPECT_EQ(service.command, Words{"a$b"});
  EXPECT_FALSE(service.entrypoint);
  EXPECT_EQ(service.grace_ms, 90500);
  EXPECT_TRUE(service.restarts);
  EXPECT_FALSE(compose_project_in("services:\n  llm: {}\n"));
  const auto written = written_entrypoints_in(
      R"({"services": {"a": {"entrypoint": "x ${Y}"}, "b": {"entrypoint": ["$$"]}, "c": {}}})");
  ASSERT_EQ(written.size(), 2U);
  EXPECT_EQ(entrypoint_yaml({"sh", "a $b"}, written.at("a")), R"("sh 'a $$b' x ${Y}")");
  EXPECT_EQ(entrypoint_yaml({"sh", "a\n$b"}, written.at("b")), R"(["sh", "a\n$$b", "$$"])");
}

TEST(ComposeOverride, ACommandInTheProjectFindsItsEngine) {
  const auto meant = [](const std::string& name, bool for_all) {
    const auto engines = engines_meant({{.name = "chat"}, {.name = "chat-big"}}, name, for_all);
    std::string names = engines ? "" : "error";
    for (const auto& one : engines.value_or(std::vector<ContainerSettings>{}))
      names += one.name + " ";
    return names;
  };
  EXPECT_EQ(meant("chat-gpu1", false), "chat ");
  EXPECT_EQ(meant("chat-big", true), "chat-big ");
  EXPECT_EQ(meant("chatty", false), "");
  EXPECT_EQ(meant("", true), "chat chat-big ");
  EXPECT_EQ(meant("", false), "error");
}

TEST(ComposeOverride, AProgramThatIsCutOffIsNotEdited) {
  const Elf64_Ehdr header{.e_ident = {ELFMAG0, 'E', 'L', 'F', ELFCLASS64},
                          .e_phoff = sizeof header,
                          .e_phentsize = sizeof(Elf64_Phdr),
                          .e_phnum = 2};
  std::string bytes(sizeof header, '\0');
  std::memcpy(bytes.data(), &header, sizeof header);
  const std::string before = bytes;
  EXPECT_FALSE(relocate_program(bytes, "/ld.so"));
  EXPECT_EQ(bytes, before);
}

TEST(ComposeOverride, ALostGpuEndsTheContainerOnceAndNeverUnderAnEngineThatHasIt) {
  using up::GpuStep;
  using up::step_for;
  EXPECT_EQ(step_for({.restarts = true}), GpuStep::None);
  EXPECT_EQ(step_for({.is_lost = true, .runs_on_gpu = true, .restarts = true}), GpuStep::None);
  EXPECT_EQ(step_for({.is_lost = true, .restarts = true}), GpuStep::Exit);
  EXPECT_EQ(step_for({.is_lost = true}), GpuStep::Alert);
  EXPECT_EQ(step_for({.is_lost = true, .restarts = true, .has_exited = true}), GpuStep::Alert);
  EXPECT_EQ(step_for({.runs_on_gpu = true, .has_exited = true}), GpuStep::None);
  EXPECT_EQ(step_for({.runs_on_gpu = true, .engine_is_up = true, .has_exited = true}),
            GpuStep::ForgetExit);
}

}  // namespace fettle::cli::setup::compose_override_test
