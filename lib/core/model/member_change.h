// MemberChange: a person's wish to change who the group is. The leader checks name and address.
#pragma once

#include <cstdint>
#include <string>

namespace fettle::core {

struct MemberChange {
  enum class Kind : std::uint8_t { Add, Remove, Promote };
  Kind kind = Kind::Add;
  std::string name;
  std::string address;  // host:port, of an Add
  bool promote = true;  // of an Add: it becomes a voter once it has caught up
};
constexpr MemberChange::Kind enum_last(MemberChange::Kind) { return MemberChange::Kind::Promote; }

}  // namespace fettle::core
