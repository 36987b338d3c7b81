#include "cli/setup/adopt/adoption.h"

#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/adopt/engine_unit.h"
#include "cli/setup/unit/open_moves.h"

namespace fettle::cli::setup::adopt::adoption_test {
namespace {

using testing::IsSubstring;

constexpr const char* kUpUnit = "anna/fettle-up-chat.service";

/// anna's llama-server, in place at port 8000.
class Adopting : public testing::Test {
 protected:
  Result<Plan> plan(const std::optional<core::Address>& opened = {}) {
    Found found{.host_name = "gpu1"};
    found.listeners = {{.address = {clients_host, 8000}, .unit = holder},
                       {.address = {"127.0.0.1", 17800}, .unit = kUpUnit}};
    found.units.program = "/usr/bin/fettle";
    FETTLE_TRY(const Adoption one, plan_adoption(candidate, options, opened, found));
    std::vector<Service> services = others;
    services.push_back(one.service);
    FETTLE_TRY(Plan made, make_plan(found, options, services));
    FETTLE_CHECK(add_to_plan({one}, found, options, made));
    return made;
  }
  std::string refusal() {
    const auto made = plan();
    return made ? made->obstacle : made.error().what;
  }
  void use_file(const std::string& text) {
    candidate.description.file = {"/srv/anna/own.yaml", "version: 2\n" + text};
  }
  void use_step(const std::string& step) {
    use_file("playbooks: [{name: p, trigger: {verdict: down}, steps: [{id: s, " + step + "}]}]\n");
  }

  Options options{.receiver = "https://hooks.example/x",
                  .cluster = "fettle",
                  .address = "10.0.0.1",
                  .invite = "gpu2"};
  Candidate candidate{"chat",
                      "anna",
                      kUpUnit,
                      {.command = {"llama-server", "-m", "m.gguf", "--port", "8000"},
                       .folder = "/srv/anna",
                       .in_place = true,
                       .listen_port = 8000,
                       .node = "chat-gpu1",
                       .engine_port = 17800},
                      {.answers = true, .engine = "llamacpp"}};
  std::string clients_host = "0.0.0.0";
  std::string holder = kUpUnit;
  std::vector<Service> others;
};

TEST_F(Adopting, KeepsTheNamesAndTheClientsAddressAndLetsOtherHostsReachTheEngine) {
  const auto made = plan();
  ASSERT_TRUE(made) << made.error().what;
  EXPECT_EQ(made->obstacle, "");
  const core::ServiceSpec& service = made->spec->services.at(0);
  EXPECT_EQ(service.name, "chat");
  EXPECT_EQ(service.traffic.place, "0.0.0.0:8000");
  EXPECT_EQ(service.nodes.at(0).name, "chat-gpu1");
  EXPECT_EQ(to_string(service.nodes.at(0).address), "10.0.0.1:28000");
  EXPECT_EQ(to_string(made->moves.at(0).move.engine), "0.0.0.0:28000");
  EXPECT_EQ(made->member.allow.at("units"), Words{"chat-engine.service"});
}

TEST_F(Adopting, OpensAnEngineOnLoopbackOnlyIfTheOperatorSaysSo) {
  clients_host = "127.0.0.1";
  EXPECT_PRED_FORMAT2(IsSubstring, "--listen 0.0.0.0:8000", refusal());
  EXPECT_TRUE(plan(core::Address{"0.0.0.0", 8000}));
}

TEST_F(Adopting, MovesAScriptByItsHostPlaceholder) {
  candidate.description.command = {"./serve", "{port}"};
  EXPECT_PRED_FORMAT2(IsSubstring, "Write {host}", refusal());
  candidate.description.environment = {{"HOST", "{host}"}};
  const UnitMove move = plan().value().moves.at(0);
  EXPECT_EQ(to_string(move.move.engine), "0.0.0.0:28000");
  EXPECT_PRED_FORMAT2(IsSubstring, R"("HOST=${FETTLE_HOST}" ./serve "${FETTLE_PORT}")",
                      move.drop_in.text);
}

TEST_F(Adopting, TakesNoAddressThatTheUserDoesNotHold) {
  holder = "ssh.service";
  EXPECT_PRED_FORMAT2(IsSubstring, "does not serve now", refusal());
}

TEST_F(Adopting, RefusesALineBreakThatWouldAddASettingToTheUnit) {
  candidate.description.folder = "/srv/anna\nUser=root";
  EXPECT_PRED_FORMAT2(IsSubstring, "control character", refusal());
}

TEST_F(Adopting, MergesTheFilesServiceAndKeepsItsRoute) {
  use_file(
      "services:\n  - name: chat\n    hang_after: 3m\n    traffic: {keep_alive: false}\n"
      "receivers: [{name: team, kind: ntfy, url: 'https://ntfy.example/t'}]\n"
      "route: {receiver: team}\n");
  const auto made = plan();
  ASSERT_TRUE(made) << made.error().what;
  EXPECT_EQ(made->spec->services.at(0).hang_after, std::chrono::minutes(3));
  EXPECT_EQ(made->spec->services.at(0).traffic.options.at("keep_alive"), core::Option(false));
  EXPECT_EQ(made->spec->route.receiver, "team");
}

TEST_F(Adopting, AllowsAProgramOnlyAsItsUser) {
  use_step("action: exec.run, input: {command: ['/usr/bin/*']}");
  EXPECT_PRED_FORMAT2(IsSubstring, "a pattern in `allow.exec`", refusal());
  use_step("action: exec.run, input: {command: [/srv/anna/fix], user: root}");
  EXPECT_PRED_FORMAT2(IsSubstring, "Write `user: anna`", refusal());
  use_file(R"(probes:
  - {name: own, kind: exec, command: [/srv/anna/fix]}
playbooks:
  - name: p
    trigger: {verdict: down}
    on_failure: {rollback: true}
    steps:
      - id: s
        action: exec.run
        input:
          command: [/srv/anna/fix]  # a comment
        compensate: {action: exec.run, input: {command: [/srv/anna/fix, undo]}}
      - {id: t, action: wait.healthy}
)");
  const auto made = plan();
  ASSERT_TRUE(made) << made.error().what;
  const auto& playbooks = made->spec->playbooks;
  const core::StepSpec& step =
      std::ranges::find(playbooks, "p", &core::PlaybookSpec::name)->steps.at(0);
  EXPECT_EQ(core::text_option(step.input, "user"), "anna");
  EXPECT_EQ(core::text_option(step.compensate.input, "user"), "anna");
  EXPECT_EQ(made->member.allow.at("users"), Words{"anna"});
  EXPECT_EQ(made->member.allow.at("exec"), Words{"/srv/anna/fix"});
}

TEST_F(Adopting, RefusesOtherUsesOfRootsRights) {
  use_step("action: unit.restart, input: {unit: ssh.service}");
  EXPECT_PRED_FORMAT2(IsSubstring, "act on ssh.service as root", refusal());
  use_step("action: host.reboot, input: {command: [/usr/sbin/reboot]}");
  EXPECT_PRED_FORMAT2(IsSubstring, "run its program as root", refusal());
  use_step("action: http.request, input: {url: 'http://${node.address}/', secret: oncall_url}");
  EXPECT_PRED_FORMAT2(IsSubstring, "secret oncall_url, which is not anna's", refusal());
  use_file(
      "playbooks: [{name: p, trigger: {log: x, file: /var/log/auth.log}, limits: {max_attempts: "
      "3}, steps: [{id: s, action: "
      "traffic.isolate}]}]\n");
  EXPECT_PRED_FORMAT2(IsSubstring, "open /var/log/auth.log as root", refusal());
  use_file("tls: {ca: /etc/own.pem}\n");
  EXPECT_PRED_FORMAT2(IsSubstring, "open /etc/own.pem as root", refusal());
}

TEST_F(Adopting, PutsWhatMayBeSecretOnlyIntoPrivateFilesAndNoNote) {
  Description& it = candidate.description;
  it.command.insert(it.command.end(), {"--api-key", "hidden-1"});
  it.environment = {{"HF_TOKEN", "hidden-2"}};
  it.secrets = {{"api_key", "hidden-3"}};
  use_file(
      "services: [{name: chat, headers: {X-Team: hidden-4}}]\n"
      "receivers: [{name: team, kind: webhook, url: 'https://hooks.example/hidden-5'}]\n");
  const auto made = plan();
  ASSERT_TRUE(made) << made.error().what;
  std::string open = joined(made->notes), closed;
  std::vector<File> files = made->files;
  files.push_back(made->moves.at(0).drop_in);
  for (const File& file : files) (file.secret ? closed : open) += file.text;
  EXPECT_FALSE(open.contains("hidden-")) << open;
  for (const char* secret : {"hidden-1", "hidden-2", "hidden-3", "hidden-4", "hidden-5"})
    EXPECT_TRUE(closed.contains(secret)) << secret;
}

TEST_F(Adopting, RefusesAFileThatWouldAlsoHoldForAnotherService) {
  others = {{.name = "code", .nodes = {{.name = "code-1", .address = {"10.0.0.1", 9000}}}}};
  others[0].no_drill = "it has no unit";
  use_file("hang_after: 3m\n");
  EXPECT_PRED_FORMAT2(IsSubstring, "other services: `hang_after`", refusal());
}

TEST(AdoptedUnit, KeepsTheUsersTextAsText) {
  const std::string text =
      engine_unit_text({"chat", "anna", "/srv/100%", {"+serve", "$HOME %h", "-p={port}"}, 8000});
  const UnitFiles unit{"chat-engine.service", {{.text = text}}};
  EXPECT_EQ(setting_of(unit, "WorkingDirectory"), "/srv/100%%/");
  EXPECT_EQ(expand_command(start_line_of(unit).value(), unit.name, {{"FETTLE_PORT", "1"}}).value(),
            (Words{"/usr/bin/env", "+serve", "$HOME %h", "-p=1"}));
  EXPECT_EQ(variables_text({{"A", "\"$x"}, {"B%", "1"}, {"FETTLE_RECEIVER", "u"}}),
            "A=\"\\\"\\$x\"\n");
}

TEST(EmptyCluster, IsRefusedOnlyBesideAnEngine) {
  const Options options{.yes = true, .cluster = "llm", .address = "10.0.0.1"};
  Found found{.host_name = "gpu1"};
  EXPECT_EQ(make_plan(found, options).value().obstacle, "");
  found.listeners = {{.address = {"0.0.0.0", 8000}, .command = "vllm serve m"}};
  EXPECT_PRED_FORMAT2(IsSubstring, "would be empty", make_plan(found, options).value().obstacle);
  found.has_up_in_container = true;
  EXPECT_PRED_FORMAT2(IsSubstring, "`fettle uninstall` and `docker compose up -d`",
                      make_plan(found, options).value().obstacle);
}

/// After `open_moves()`, for a unit that an earlier setup has moved so.
Plan grown(const Move& move) {
  UnitFiles unit{"vllm.service", {{.text = "[Service]\nExecStart=/usr/bin/vllm serve m\n"}}};
  unit.drop_in = move_text(unit, start_line_of(unit).value(), move, "/usr/bin/fettle");
  Found found;
  found.units.by_name[unit.name].files = unit;
  found.files[kSpecPath] =
      "version: 2\nservices: [{name: chat, engine: vllm, nodes: [{name: a, address: "
      "'127.0.0.1:28000', host: gpu1, unit: vllm.service}]}]\n";
  Plan plan;
  open_moves(found, "10.0.0.1", plan);
  return plan;
}

TEST(MovedUnit, IsOpenedToTheClusterOnlyAsFarAsItsClientsAddress) {
  const Plan open = grown({{"127.0.0.1", 28000}, {{"0.0.0.0", 8000}}});
  EXPECT_EQ(to_string(open.moves.at(0).move.engine), "0.0.0.0:28000");
  EXPECT_PRED_FORMAT2(IsSubstring, "10.0.0.1:28000", open.files.at(0).text);
  EXPECT_EQ(to_string(grown({{"127.0.0.1", 28000}, {{"10.0.0.1", 8000}}}).moves.at(0).move.engine),
            "10.0.0.1:28000");
  EXPECT_PRED_FORMAT2(IsSubstring, "serves only at 127.0.0.1:8000",
                      grown({{"127.0.0.1", 28000}, {{"127.0.0.1", 8000}}}).obstacle);
}

TEST(MovedUnit, IsNotRestartedIfItIsOpenAlready) {
  const Plan plan = grown({{"0.0.0.0", 28000}, {{"127.0.0.1", 8000}}});
  EXPECT_EQ(plan.obstacle, "");
  EXPECT_TRUE(plan.moves.empty());
}

}  // namespace
}  // namespace fettle::cli::setup::adopt::adoption_test
