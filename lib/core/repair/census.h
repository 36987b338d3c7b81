// Census: how the nodes of a service share the work, as the limits count it. It is taken once, and
// read for each node; what it counts is of the moment at which it was taken. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// `leaves`: it is being isolated.
bool is_out(const NodeBrief& node, bool leaves);

class Census {
 public:
  /// `together`: these leave at the same time.
  Census(const State& state, const ServiceSpec& service,
         const std::set<std::string>& together = {});

  /// The other active nodes than `name`.
  struct Others {
    std::size_t out = 0;
    std::string who;  // is out: `a, b and 3 more`
    std::uint32_t in_service = 0;
    std::uint32_t healthy = 0;  // of those in service
    std::uint32_t able = 0;     // of those in service: they serve, or nothing is known against them
  };
  Others without(const std::string& name) const;

  /// The node at that place of the service is being isolated.
  bool is_leaving(std::uint32_t place) const { return leaving_[place]; }

  /// Counts the node as it is now. False: more may have changed than that, and it is to be taken
  /// anew.
  bool update(const std::string& name);

  friend bool operator==(const Census& a, const Census& b) {
    return a.counted_ == b.counted_ && a.leaving_ == b.leaving_ && a.all_ == b.all_;
  }

 private:
  struct Counted {
    bool out = false;
    bool in_service = false;
    bool healthy = false;
    bool able = false;
    friend bool operator==(const Counted&, const Counted&) = default;
  };
  struct Sum {
    std::uint32_t out = 0, in_service = 0, healthy = 0, able = 0;
    Sum& operator+=(const Counted& one);
    Sum& operator-=(const Counted& one);
    friend bool operator==(const Sum&, const Sum&) = default;
  };
  Counted count(const NodeRow& node) const;

  const State& state_;
  const ServiceSpec& service_;
  std::size_t staying_;           // from this place on the nodes leave the spec
  std::vector<bool> leaving_;     // by place
  bool by_itself_ = true;         // each node leaves by a run of its own, and none is replaced
  std::vector<Counted> counted_;  // by place; who is replaced by a standby counts for nothing
  Sum all_;
};

}  // namespace fettle::core
