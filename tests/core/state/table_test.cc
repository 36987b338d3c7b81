// A table is a map whose rows always tell the truth about its values.
#include "core/state/table.h"

#include <gtest/gtest.h>

#include "base/bytes.h"
#include "base/rng.h"

namespace fettle::core {
namespace table_test {

struct Thing {
  std::uint64_t number = 0;
  friend bool operator==(const Thing&, const Thing&) = default;
};
template <typename Archive>
void fields(Archive& ar, Thing& v) {
  ar(v.number);
}
struct ThingBrief {
  bool odd = false;
  friend bool operator==(const ThingBrief&, const ThingBrief&) = default;
};
ThingBrief brief_of(const Thing& thing) { return {thing.number % 2 == 1}; }

using Things = Table<std::string, Thing>;

TEST(Table, ARowFollowsAReferenceThatIsHeldAcrossAWalk) {
  Things things;
  things["a"];
  things.take_back();
  Thing& held = things.at("a");
  EXPECT_FALSE(things.rows().front().odd);
  held.number = 1;
  EXPECT_TRUE(things.rows().front().odd);
  held.number = 2;
  EXPECT_FALSE(things.row("a").odd);
}

TEST(Table, AChangeOfAValueThatIsNotLentIsFound) {
  Things things;
  Thing& held = things["a"];
  things.take_back();
  EXPECT_TRUE(things.briefs_are_true());
  held.number = 1;
  EXPECT_FALSE(things.briefs_are_true());
}

TEST(Table, IsAMapWhateverIsDoneToIt) {
  Rng rng(1);
  Things things;
  std::map<std::string, Thing> plain;
  for (std::uint64_t step = 0; step < 2000; ++step) {
    const std::string key = std::to_string(rng.between(0, 20));
    if (rng.chance(50)) things[key].number = plain[key].number = step;
    if (rng.chance(20)) {
      things.erase(key);
      plain.erase(key);
    }
    if (const auto found = things.find(key); found != things.end()) {
      found->second.number = ++plain.at(key).number;
    }
    if (rng.chance(30)) things.take_back();
    if (rng.chance(5)) {
      for (auto& [name, thing] : things.to_change()) thing.number = ++plain.at(name).number;
    }
    if (rng.chance(5)) things = Things(things);
    if (rng.chance(5)) things = decode<Things>(encode(things)).value();
    ASSERT_EQ(encode(things), encode(plain));
    ASSERT_TRUE(things.briefs_are_true());
    ASSERT_TRUE(std::ranges::equal(things.rows(), std::views::keys(plain), {}, &Things::Row::key));
    for (const auto& [name, thing] : plain) ASSERT_EQ(things.row(name).value(), thing);
  }
}

}  // namespace table_test
}  // namespace fettle::core
