// Files that are the spec: what they no longer name leaves, except what Fettle holds out; and the
// incident of a member whose files are wrong.
#include "core/repair/spec_files.h"

#include <gtest/gtest.h>

#include "core/health/troubles.h"
#include "core/state/codec.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace spec_files_test {

class Files : public testing::Test {
 protected:
  Files() : story(story_spec({"a", "b", "c"}), {"m1"}) { story.everything_is_healthy(); }

  ClientAnswer apply(const Spec& spec, command::Removal removal = command::Removal::Keep) {
    return story.tell(command::ApplySpec{.spec = spec, .removal = removal, .by = "m1's files"});
  }
  void isolate_a() {
    story.all_say("a", Verdict::Down, Outcome::Refused);
    story.done("7", "ready", "maint");
    ASSERT_EQ(story.node("a").owner, Owner::Fettle);
  }
  bool has_node(const std::string& name) const { return story.engine.state().nodes.contains(name); }

  EngineStory story;
};

TEST_F(Files, DeleteWhatTheyNoLongerName) {
  EXPECT_TRUE(apply(story_spec({"b", "c"})).ok);
  EXPECT_FALSE(has_node("a"));
}

TEST_F(Files, KeepANodeThatFettleHoldsOutUntilItIsBack) {
  isolate_a();
  const Spec files = story_spec({"b", "c"});
  EXPECT_TRUE(apply(files).ok);
  EXPECT_TRUE(has_node("a"));
  EXPECT_EQ(story.node("a").admin, Admin::Isolated);
  const std::uint64_t revision = story.engine.state().revision;
  EXPECT_TRUE(
      apply(files).text.starts_with("unchanged. a leaves once it is back in traffic: a is"));
  EXPECT_EQ(story.engine.state().revision, revision);

  story.pass(std::chrono::hours(1));
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_FALSE(has_node("a")) << "nobody has to apply them again";
  EXPECT_EQ(encode(story.engine.state().spec), encode(files));
}

TEST_F(Files, ThatDroppedANodeMayBeAppliedAgainWithoutAWord) {
  isolate_a();
  apply(story_spec({"b", "c"}));
  EXPECT_TRUE(apply(story_spec({"b", "c"}), command::Removal::Refuse).ok);
  EXPECT_TRUE(has_node("a")) << "it waits";
}

TEST_F(Files, DropANodeOnceEveryDirectorHasItBack) {
  Spec two = story_spec({"a", "b", "c"});
  two.services[0].traffic.hosts = {"m1", "m2"};
  EngineStory both(two);
  both.everything_is_healthy();
  both.all_say("a", Verdict::Down, Outcome::Refused);
  both.host_answers("m1", TaskState::Done, {{"pid", "7"}, {"found", "ready"}, {"set", "maint"}});
  both.host_answers("m2", TaskState::Done, {{"pid", "8"}, {"found", "ready"}, {"set", "maint"}});
  ASSERT_EQ(both.node("a").admin, Admin::Isolated);
  Spec without = two;
  std::erase_if(without.services[0].nodes, [](const NodeSpec& node) { return node.name == "a"; });
  both.tell(command::ApplySpec{.spec = without, .removal = command::Removal::Keep});
  both.all_say("a", Verdict::Healthy);
  both.host_answers("m1", TaskState::Done, {{"pid", "7"}, {"found", "maint"}, {"set", "ready"}});
  both.host_answers("m2", TaskState::Unreachable);
  EXPECT_TRUE(both.engine.state().nodes.contains("a")) << "m2's director still has it in maint";
}

TEST_F(Files, ThatGiveItsServerToAnotherNodeAreFollowedAtOnce) {
  isolate_a();
  Spec files = story_spec({"a2", "b", "c"});
  files.services[0].nodes[0].server = "a";
  EXPECT_TRUE(apply(files, command::Removal::Prune).ok) << "the machine was replaced";
  EXPECT_FALSE(has_node("a"));
  EXPECT_EQ(story.node("a2").owner, Owner::Fettle) << "its director has that server in maint";
  story.all_say("a2", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.node("a2").admin, Admin::InService);
}

TEST_F(Files, ThatDropWhatAPersonTookOutSaySoOrGiveItBackFirst) {
  story.tell(command::Isolate{"a", "ann", ""});
  story.done("7", "ready", "maint");
  EXPECT_EQ(apply(story_spec({"b", "c"}), command::Removal::Prune).text,
            "revision 2. a stays out of traffic at its load balancer, where an "
            "operator took it out");
  story.all_say("b", Verdict::Healthy);  // it has another address now
  story.tell(command::Isolate{"b", "ann", ""});
  story.done("7", "ready", "maint");
  Spec files = story.engine.state().spec;
  std::erase_if(files.services[0].nodes, [](const NodeSpec& node) { return node.name == "b"; });
  EXPECT_EQ(apply(files, command::Removal::Restore).text,
            "revision 3. b leaves once it is back in traffic");
  EXPECT_TRUE(has_node("b"));
  EXPECT_EQ(story.performed.back().action, kRestore);
  story.done("7", "maint", "ready");
  EXPECT_FALSE(has_node("b"));
}

TEST_F(Files, ThatDropAWholeServicePageNobody) {
  isolate_a();
  Spec files = story_spec({"x"});
  files.services[0].name = "talk";
  const auto outages = [this] { return story.engine.state().outages.contains("chat"); };
  ASSERT_FALSE(outages());
  EXPECT_TRUE(apply(files).ok);
  story.pass(std::chrono::minutes(1));
  EXPECT_FALSE(outages()) << "only the node that waits is left of it";
}

TEST_F(Files, ThatNameANodeAgainKeepIt) {
  isolate_a();
  const Spec whole = story.engine.state().spec;
  apply(story_spec({"b", "c"}));
  EXPECT_TRUE(apply(whole).ok);
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_EQ(story.node("a").admin, Admin::InService);
}

TEST_F(Files, ForcedWithRestoreGiveAHealthyNodeBackAtOnceAndDropIt) {
  for (int i = 0; i < 2; ++i) {  // the second time there is a hold-down
    isolate_a();
    story.all_say("a", Verdict::Healthy);
    if (i == 0) story.done("7", "maint", "ready");
  }
  ASSERT_EQ(story.performed.back().action, kIsolate);
  EXPECT_TRUE(apply(story_spec({"b", "c"}), command::Removal::Restore).ok);
  EXPECT_TRUE(has_node("a")) << "its director still has it in maint";
  ASSERT_EQ(story.performed.back().action, kRestore);
  story.done("7", "maint", "ready");
  EXPECT_FALSE(has_node("a"));
}

TEST_F(Files, ForcedWithRestoreKeepADeadNodeUntilItAnswers) {
  isolate_a();
  const ClientAnswer answer = apply(story_spec({"b", "c"}), command::Removal::Restore);
  EXPECT_NE(answer.text.find("a leaves once it is back in traffic: "), std::string::npos)
      << answer.text;
  EXPECT_EQ(story.effects_of<effect::Cancel>().size(), 0U) << "what repairs it goes on";
  story.pass(std::chrono::hours(1));
  EXPECT_EQ(story.performed.size(), 1U) << "no user is sent to a dead node";
  story.all_say("a", Verdict::Healthy);
  story.done("7", "maint", "ready");
  EXPECT_FALSE(has_node("a"));
}

TEST_F(Files, KeepTheServiceOfANodeThatIsHeldOut) {
  isolate_a();
  Spec files = story_spec({"b"});
  files.services[0].name = "talk";
  EXPECT_TRUE(apply(files).ok);
  ASSERT_NE(find_service(story.engine.state().spec, "chat"), nullptr);
  EXPECT_EQ(find_service(story.engine.state().spec, "chat")->nodes.size(), 1U);
  EXPECT_TRUE(has_node("a"));
  EXPECT_FALSE(has_node("c"));
}

TEST_F(Files, ThatAreWrongAreOneIncidentUntilTheyAreRead) {
  MemberFacts facts = story.engine.state().members.at("m1");
  const auto open = [this] { return story.engine.state().troubles.size(); };
  const auto say = [&](const std::string& problem) {
    facts.problem = problem;
    story.tell(command::UpdateMembers{.facts = {facts}, .lost = {}, .back = {}});
  };
  say("chat.yaml:3:1 is wrong");
  EXPECT_EQ(open(), 1U);
  EXPECT_EQ(story.last_incident().service, kOwnService);
  EXPECT_EQ(story.last_incident().reason, "chat.yaml:3:1 is wrong");
  const IncidentId first = story.last_incident().id;
  facts.zone = "az2";
  say("chat.yaml:3:1 is wrong");
  EXPECT_EQ(story.last_incident().id, first) << "the same fault is told once";
  say("chat.yaml:4:1 is wrong");
  EXPECT_EQ(open(), 1U);
  EXPECT_TRUE(story.engine.state().incidents.at(first).resolved_at);
  EXPECT_EQ(story.last_incident().reason, "chat.yaml:4:1 is wrong");
  story.tell(command::ApplySpec{.spec = story_spec({"a", "b", "c", "d"}), .by = "ann"});
  EXPECT_EQ(open(), 1U) << "another revision mends no file";
  say("");
  EXPECT_EQ(open(), 0U);
}

TEST(Digest, IsOfWhatTheFilesSayAndNotOfTheirNamesOrOrder) {
  const std::uint64_t digest = digest_of({{"a.yaml", "1"}, {"b.yaml", "2"}});
  EXPECT_EQ(digest_of({{"/x/b.yaml", "2"}, {"/x/a.yaml", "1"}}), digest);
  EXPECT_NE(digest_of({{"a.yaml", "1"}, {"b.yaml", "3"}}), digest);
  EXPECT_NE(digest_of({{"a.yaml", "1"}}), digest);
  EXPECT_NE(digest_of({{"a.yaml", ""}}), 0U);
  EXPECT_EQ(digest_of({}), 0U);
}

}  // namespace spec_files_test
}  // namespace fettle::core
