// The specs that were applied before, and the way back to one.
#include "core/engine/revisions.h"

#include "tests/support/rule_story.h"

namespace fettle::core {
namespace revisions_test {

using command::Removal;

class Revisions : public testing::Test {
 protected:
  Revisions() : story(healthy({"a", "b", "c"})) {}

  void applies(const std::function<void(Spec&)>& change) {
    Spec spec = story.engine.state().spec;
    change(spec);
    const command::ApplySpec apply{.spec = spec, .removal = Removal::Prune, .by = "ann"};
    ASSERT_TRUE(story.tell(apply).ok);
  }
  ClientAnswer goes_back(std::uint64_t to, std::uint64_t base = 0,
                         Removal removal = Removal::Refuse) {
    return story.tell(
        command::Rollback{.revision = to, .base = base, .removal = removal, .by = "ann"});
  }
  std::uint32_t most_out() const { return story.engine.state().spec.services[0].max_isolated; }
  std::uint64_t revision() const { return story.engine.state().revision; }

  EngineStory story;
};

TEST_F(Revisions, AreAppliedAgainWhenAPersonSaysSo) {
  applies([](Spec& spec) { spec.services[0].max_isolated = 2; });
  EXPECT_EQ(most_out(), 2U);
  EXPECT_FALSE(goes_back(9).ok);
  EXPECT_FALSE(goes_back(1, 1).ok) << "somebody applied another one meanwhile";
  EXPECT_TRUE(goes_back(1, 2).ok);
  EXPECT_EQ(most_out(), 1U);
  EXPECT_EQ(revision(), 3U) << "what is applied again is a new one";
}

TEST_F(Revisions, DeleteWhatCameSinceOnlyIfThatIsSaid) {
  applies([](Spec& spec) { spec.playbooks = {playbook("new", {program()})}; });
  EXPECT_FALSE(goes_back(1).ok);
  EXPECT_TRUE(goes_back(1, 0, Removal::Prune).ok);
  EXPECT_TRUE(story.engine.state().spec.playbooks.empty());
}

TEST_F(Revisions, AreKeptByTheirNumberUpToABound) {
  for (std::uint32_t i = 0; i < 20; ++i) {
    applies([&](Spec& spec) { spec.services[0].max_isolated = 2 + i; });
  }
  const auto& kept = story.engine.state().revisions;
  EXPECT_EQ(kept.size(), kRevisionsKept);
  EXPECT_EQ(kept.back().number, revision());
  EXPECT_EQ(spec_of(kept.back()).value().services[0].max_isolated, most_out());
}

}  // namespace revisions_test
}  // namespace fettle::core
