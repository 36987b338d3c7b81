// Every key that the language describes must come into the log: another value gives other bytes.
// Else it would be read from the file and lost on its way.
#include "core/model/spec_keys.h"

#include <gtest/gtest.h>

#include "base/bytes.h"

namespace fettle::core {
namespace spec_keys_test {

/// Gives the key with this number another value.
class Changer {
 public:
  explicit Changer(int number) : number_(number) {}

  template <typename T>
  void key(const OptionSpec& spec, T& member) {
    if (number_-- != 0) return;
    changed = spec.name;
    if constexpr (std::is_same_v<T, std::string>) {
      member += "x";
    } else if constexpr (std::is_same_v<T, std::vector<std::string>>) {
      member.emplace_back("x");
    } else if constexpr (std::is_same_v<T, Texts>) {
      member["x"] = "y";
    } else if constexpr (std::is_same_v<T, Address>) {
      ++member.port;
    } else if constexpr (std::is_same_v<T, bool>) {
      member = !member;
    } else if constexpr (std::is_enum_v<T>) {
      member = member == enum_last(T{}) ? T{} : enum_last(T{});
    } else {
      member += T{1};
    }
  }
  template <typename T>
  void part(const std::string&, const char*, T& member, bool) {
    describe(*this, member);
  }
  template <typename T>
  void list(const std::string& name, const char*, std::vector<T>& members, bool) {
    if (number_-- != 0) return;
    changed = name;
    members.emplace_back();
  }
  void kind(const std::string& name, KindTable, std::string& kind, Options& options) {
    if (number_-- == 0) changed = name, kind += "x";
    if (number_-- == 0) changed = "options", options["x"] = true;
  }
  void later(const std::vector<std::string>&) {}

  std::string changed;  // empty: there is no such key

 private:
  int number_;
};

template <typename T>
class SpecKeys : public ::testing::Test {};
using Parts = ::testing::Types<ServiceSpec, NodeSpec, ProbeSpec, TrafficSpec, PlaybookSpec,
                               StepSpec, ReceiverSpec, RouteSpec>;
TYPED_TEST_SUITE(SpecKeys, Parts);

TYPED_TEST(SpecKeys, ComeIntoTheLog) {
  int keys = 0;
  for (;; ++keys) {
    TypeParam part{};
    Changer changer(keys);
    describe(changer, part);
    if (changer.changed.empty()) break;
    EXPECT_NE(encode(part), encode(TypeParam{})) << changer.changed;
  }
  EXPECT_GT(keys, 2);
}

}  // namespace spec_keys_test
}  // namespace fettle::core
