// The decisions of a repeated `fettle up --install`.
#include <gtest/gtest.h>

#include <memory>

#include "base/text.h"
#include "cli/up/changes.h"
#include "cli/up/login_gpus.h"
#include "cli/up/shared_trial.h"
#include "cli/up/trial_judge.h"

namespace fettle::cli::up::repeat_test {

using nlohmann::ordered_json;
using setup::Words;
using Kind = Procedure::Kind;
using Is = Judgement::Is;
using Phase = SharedTrial::Phase;

Installation bare(const std::string& command = "llama-server -m a.gguf -np 1") {
  return {{.after_dashes = setup::split(command, " "), .folder = "/srv/sam"}, {{"PATH", "/bin"}}};
}

Installation installed() {
  Installation all = bare();
  all.options.in_place = true;
  all.options.receiver = "https://ntfy.sh/hush";
  all.options.receiver_kind = "ntfy";
  all.environment["HF_TOKEN"] = "hush";
  return all;
}

Changes changes_to(const Installation& given) {
  return changes_between(installed(), given).value();
}
std::string text_of(const Changes& changes) { return joined(changes.lines, "\n"); }

TEST(Repeat, WhatIsLeftOutIsKeptAndNamed) {
  const Changes changes = changes_to(bare());
  EXPECT_EQ(changes.next.options, installed().options);
  EXPECT_EQ(changes.next.environment, installed().environment);
  EXPECT_EQ(text_of(changes),
            "Kept, although left out  --in-place, --receiver, --receiver-kind ntfy, $HF_TOKEN\n"
            "  To remove one, add: --drop in-place");
  EXPECT_FALSE(changes.of_engine);
  EXPECT_EQ(changes.fixed_options, Words{});
}

TEST(Repeat, DropRemovesAnOptionOrAVariable) {
  Installation given = bare();
  given.options.drop = {"--in-place", "HF_TOKEN"};
  const Changes changes = changes_to(given);
  EXPECT_FALSE(changes.next.options.in_place);
  EXPECT_EQ(changes.next.environment, bare().environment);
  EXPECT_EQ(changes.fixed_options, Words{"--in-place"});
  EXPECT_TRUE(text_of(changes).starts_with(
      "Removed options          --in-place\nRemoved variables        HF_TOKEN\n"));
}

TEST(Repeat, DropRefusesWhatIsUnknownOrGiven) {
  Installation given = installed();
  given.options.drop = {"in-plaec"};
  EXPECT_TRUE(changes_between(installed(), given).error().what.contains("no such option"));
  given.options.drop = {"in-place"};
  EXPECT_TRUE(changes_between(installed(), given).error().what.contains("also given"));
}

TEST(Repeat, AGivenOptionReplacesThoseThatItExcludes) {
  Installation given = bare();
  given.options.no_gateway = true;
  given.options.receiver = "https://hooks.slack.com/new";
  const Options next = changes_to(given).next.options;
  EXPECT_FALSE(next.in_place);
  EXPECT_EQ(next.receiver_kind, "");
}

TEST(Repeat, AnAddressThatEqualsTheDefaultIsKeptToo) {
  Installation before = bare();
  before.options.listen_is_given = true;
  EXPECT_TRUE(changes_between(before, bare())->next.options.listen_is_given);
}

TEST(Repeat, OnlyTheFlagsThatDifferArePrinted) {
  const Changes changes = changes_to(bare("llama-server -np 1 -m b.gguf -ngl -1"));
  EXPECT_EQ(changes.lines.at(0), "The command loses        -m a.gguf");
  EXPECT_EQ(changes.lines.at(1), "The command gains        -m b.gguf -ngl -1");
  EXPECT_TRUE(changes_to(bare("llama-server -np 1 -m a.gguf")).of_engine);
}

TEST(Repeat, NoSecretAndNoVariablesValueIsPrinted) {
  Installation given = bare("env MODE=hush vllm --api-key hush hush --hf-token=hush -hft hush");
  given.options.receiver = "https://ntfy.sh/hush2";
  given.environment = {{"HF_TOKEN", "hush2"}, {"NEW", "hush"}};
  const std::string text = text_of(changes_to(given));
  EXPECT_FALSE(text.contains("hush")) << text;
  for (const char* name : {"MODE", "--api-key", "Changed options          --receiver",
                           "New variables            NEW", "Changed variables        HF_TOKEN"})
    EXPECT_TRUE(text.contains(name)) << name;
}

TEST(Repeat, FettlesOwnVariablesCountAsItsOptions) {
  Installation given = bare();
  given.environment["FETTLE_API_KEY"] = "new";
  EXPECT_EQ(changes_to(given).fixed_options, Words{"FETTLE_API_KEY"});
}

const Changes kSame, kCommand{.of_engine = true}, kOption{.fixed_options = {"--file"}};

Present running() { return {.has_served = true, .is_watched = true, .takes_commands = true}; }

TEST(Procedure, ARunningFettleTakesACommandButNoOption) {
  EXPECT_EQ(choose_procedure(kSame, running()).kind, Kind::Nothing);
  EXPECT_EQ(choose_procedure(kCommand, running()).kind, Kind::HandOver);
  EXPECT_EQ(choose_procedure(kOption, running()).kind, Kind::RestartOnTrial);
  EXPECT_EQ(choose_procedure(kOption, running()).why, "it reads --file only at its start");
}

TEST(Procedure, AnEngineThatIsDownIsStartedEvenWithoutAChange) {
  Present present = running();
  present.is_down = true;
  EXPECT_EQ(choose_procedure(kSame, present).kind, Kind::HandOver);
}

TEST(Procedure, OnlyAChangeStartsAStoppedEngine) {
  Present present = running();
  present.is_down = present.is_stopped = true;
  EXPECT_EQ(choose_procedure(kSame, present).kind, Kind::Nothing);
  EXPECT_EQ(choose_procedure(kCommand, present).kind, Kind::HandOver);
}

TEST(Procedure, OnlyACommandThatHasServedIsProtected) {
  EXPECT_EQ(choose_procedure(kCommand, {.has_served = true}).kind, Kind::RestartOnTrial);
  EXPECT_EQ(choose_procedure(kCommand, {}).kind, Kind::Restart);
  EXPECT_EQ(choose_procedure(kSame, {.has_served = true}).kind, Kind::Restart);
}

TEST(Procedure, AfterAnUpgradeOnlyANewCommandKeepsThePortOpen) {
  Present present = running();
  present.is_other_program = true;
  EXPECT_EQ(choose_procedure(kSame, present).kind, Kind::Restart);
  EXPECT_EQ(choose_procedure(kCommand, present).kind, Kind::HandOver);
  present.is_down = true;
  EXPECT_EQ(choose_procedure(kSame, present).kind, Kind::Restart);
  present.takes_commands = false;
  EXPECT_EQ(choose_procedure(kCommand, present).kind, Kind::RestartOnTrial);
  EXPECT_TRUE(choose_procedure(kCommand, present).why.contains("cannot restart this engine alone"));
}

TEST(Procedure, AGatewayThatMovesIsAnnounced) {
  Present present = running();
  present.old_addresses = "127.0.0.1:8001";
  present.new_addresses = "0.0.0.0:8001";
  EXPECT_EQ(choose_procedure(kCommand, present).why,
            "the gateway moves from 127.0.0.1:8001 to 0.0.0.0:8001");
}

const Launch kGood{.command = {"good"}}, kNew{.command = {"new"}, .environment = {"A=\xff"}};

std::unique_ptr<SharedTrial> staged() {
  auto trial = std::make_unique_for_overwrite<SharedTrial>();
  EXPECT_TRUE(trial->set_first(kGood) && trial->stage(kNew));
  return trial;
}

TEST(SharedTrial, ACommandThatHasServedIsTheNextOnesFallback) {
  const auto trial = staged();
  EXPECT_EQ(std::pair(trial->running(), trial->next()), std::pair(kGood, kNew));
  EXPECT_TRUE(trial->begin());
  trial->accept();
  trial->reject("too late");
  trial->close();
  ASSERT_TRUE(trial->stage(kGood));
  trial->reject("the drain has failed");
  EXPECT_EQ(trial->phase(), Phase::Withdrawn);
  EXPECT_FALSE(trial->begin());
  EXPECT_EQ(trial->running(), kNew);
}

TEST(SharedTrial, ACommandThatHasFailedIsNeitherAcceptedNorStartedAgain) {
  const auto trial = staged();
  trial->begin();
  trial->reject("exit code 1");
  trial->reject("the run has failed");
  trial->accept();
  EXPECT_FALSE(trial->begin());
  EXPECT_EQ(trial->phase(), Phase::TakenBack);
  EXPECT_EQ(trial->running(), kGood);
  EXPECT_EQ(trial->failure(), "exit code 1");
}

ordered_json node(const std::string& verdict, const Words& canaries, const char* detail = "") {
  ordered_json looks = ordered_json::array();
  for (const std::string& one : canaries) looks.push_back({{"outcome", one}, {"took_ms", 5}});
  ordered_json all{{"verdict", verdict}, {"reason", "it hangs"}};
  all["says"]["for"] = Words{"canary: passes"};
  all["probes"].push_back({{"probe", "canary"}, {"detail", detail}, {"looks", looks}});
  return all;
}

const ordered_json kSucceeded{{"state", "succeeded"}};

Is after_restart(const ordered_json& now, const ordered_json& run = kSucceeded) {
  TrialJudge judge;
  judge.note_old_command(node("healthy", {"pass"}));
  return judge.judge_restart(run, now, {}).is;
}

TEST(TrialJudge, TheOldCommandsCanaryDoesNotSpeakForTheNewOne) {
  EXPECT_EQ(after_restart(node("healthy", {"pass"})), Is::Open);
  EXPECT_EQ(after_restart(node("healthy", {"pass", "reset"})), Is::Open);
  EXPECT_EQ(after_restart(node("healthy", {"pass", "reset", "pass"})), Is::Served);
  EXPECT_EQ(after_restart(node("down", {"pass"})), Is::Failed);
}

TEST(TrialJudge, TheRunDecidesUntilItHasSucceeded) {
  const ordered_json serves = node("healthy", {"pass", "pass"});
  EXPECT_EQ(after_restart(serves, {{"state", "waiting"}}), Is::Open);
  EXPECT_EQ(after_restart(serves, {{"state", "waiting"}, {"awaits", "resume"}}), Is::Failed);
  EXPECT_EQ(after_restart(serves, {{"state", "cancelled"}}), Is::Failed);
}

TEST(TrialJudge, Repeated5xxIsAFailureAnd4xxIsNone) {
  const Words errors{"pass", "bad_status", "bad_status"};
  EXPECT_EQ(after_restart(node("degraded", {"pass", "bad_status"}, "status 500")), Is::Open);
  EXPECT_EQ(after_restart(node("degraded", errors, "status 500")), Is::Failed);
  EXPECT_EQ(after_restart(node("degraded", errors, "status 400")), Is::Served);
  EXPECT_EQ(after_restart(node("healthy", {"pass", "cannot_probe"})), Is::Served);
}

TEST(TrialJudge, HealthIsEnoughWhereNoCanaryIsSent) {
  EXPECT_EQ(after_restart({{"verdict", "healthy"}}), Is::Served);
  EXPECT_EQ(after_restart(node("healthy", {"nothing"})), Is::Served);
  TrialJudge judge;
  const core::Time began;
  EXPECT_EQ(judge.judge_start(node("healthy", {}), began).is, Is::Open);
  EXPECT_EQ(judge.judge_start(node("healthy", {}), began + TrialJudge::kCanaryAwaitedFor).is,
            Is::Served);
}

TEST(LoginGpus, ADeviceThatOnlyAnAclOpensGetsAWarning) {
  const GpuDevice render{"/dev/dri/renderD128", 0660, 0, 105, "render"};
  EXPECT_TRUE(
      about_login_gpus({render}, {"sam", 1000, {1000}}).ends_with("usermod -aG render sam"));
  EXPECT_EQ(about_login_gpus({render}, {"sam", 1000, {1000, 105}}), "");
  EXPECT_EQ(about_login_gpus({render}, {"root", 0, {0}}), "");
  EXPECT_EQ(about_login_gpus({{"/dev/nvidiactl", 0666, 0, 0, "root"}}, {"sam", 1000, {1000}}), "");
  EXPECT_TRUE(
      about_login_gpus({{"/dev/kfd", 0660, 0, 0, "root"}}, {"sam", 1000, {}}).contains("udev"));
}

}  // namespace fettle::cli::up::repeat_test
