// RecentLooks: the newest looks of one observer at each of its nodes. They are for people: nothing
// is decided by them, and they are in no log. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/model/sample.h"

namespace fettle::core {

/// The detail of a look begins so if something that it is to read is missing.
inline constexpr const char* kNotThere = "not there: ";

struct ProbeLooks {
  struct One {
    Outcome outcome = Outcome::Nothing;  // as it counts
    std::uint32_t took_ms = 0;
  };
  std::string probe;
  std::vector<One> looks;  // the newest is the last
  std::string detail;      // of the newest
  /// Of the newest too, for a probe on the node's host. They stay on this member.
  Values readings{};
  std::map<std::string, Values> devices{};  // the readings of each GPU or file system
  /// Of the newest. Absent: there is no result yet, or it came from another member without one.
  std::optional<ProbeCause> cause{};
};

class RecentLooks {
 public:
  static constexpr std::size_t kKept = 30;

  using Key = std::pair<std::string, std::string>;  // node, probe

  /// Forgets all others.
  void keep(const std::set<Key>& probes);
  /// `why` takes the place of the look's own words, unless it is empty.
  void took(const Sample& sample, Outcome counted, const std::string& why);
  /// Of each probe that has looked at the node, by name.
  std::vector<ProbeLooks> at(const std::string& node) const;

 private:
  std::map<Key, ProbeLooks> looks_;
};

}  // namespace fettle::core
