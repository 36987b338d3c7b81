// ClientRecord: checks "told" by what the clients got and what the receiver heard, without a look
// at the nodes or at Fettle's state.
#pragma once

#include <map>
#include <optional>
#include <set>

#include "core/state/state.h"
#include "tests/sim/fleets/play.h"

namespace fettle::sim::fleets {

class ClientRecord {
 public:
  explicit ClientRecord(Play& play) : play_(play) {}

  /// It has got a token, or its whole response.
  void served(const Request& request);
  /// It has got an error.
  void failed(const Request& request);
  void delivered(const core::Alert& alert);
  /// Once a second.
  void check();

 private:
  /// The time since a client last got anything.
  struct Spell {
    Instant since{0};
    std::set<std::uint32_t> failed;
    Instant first_failure{0};
    Instant due = Instant::max();  // of its alert
    bool is_told = false;
  };

  [[nodiscard]] bool waits_too_long() const;

  Play& play_;
  Spell service_;
  std::map<int, Spell> models_;
  std::map<std::optional<IncidentId>, core::Severity> alerts_;  // that are open
};

}  // namespace fettle::sim::fleets
