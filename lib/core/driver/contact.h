// Contact: which members a leader reaches, from its links → what it is to commit of them. Slow on
// purpose in both directions, so that a flapping link moves no observers about. Pure: time comes
// in.
#pragma once

#include <map>
#include <string>

#include "core/state/command.h"
#include "core/state/state.h"

namespace fettle::core {

class Contact {
 public:
  /// A link that is down this long (beside Links::kSilenceMax, if its peer only fell silent) is a
  /// lost member.
  static constexpr Duration kLostAfter = std::chrono::seconds(3);
  /// A voter from which nothing comes for this long is silent, though the link to it is up: its own
  /// connection to the leader is down. Its time until it is lost begins then.
  static constexpr Duration kSilentAfter = std::chrono::seconds(5);
  /// A link that is up this long is a member that is back.
  static constexpr Duration kBackAfter = std::chrono::seconds(2);
  /// It is enough if the link had stood for kSteady before: what its host missed is made good at
  /// once.
  static constexpr Duration kBackSoon = std::chrono::milliseconds(200);
  static constexpr Duration kSteady = std::chrono::seconds(60);
  /// What was proposed and is not applied is proposed again after this.
  static constexpr Duration kAgainAfter = std::chrono::seconds(2);

  explicit Contact(Duration lost_after = kLostAfter, Duration back_after = kBackAfter)
      : lost_after_(lost_after), back_after_(back_after) {}

  void up(const std::string& peer, Time now);
  void down(const std::string& peer, Time now);
  void set_silent(const std::string& peer, bool silent, Time now);
  /// This member leads from now on: nobody's silence before counts.
  void begin_to_lead(Time now);

  /// Who is lost and who is back, as the leader `self` is to propose it now; `state` holds them for
  /// something else.
  command::UpdateMembers due(const State& state, const std::string& self, Time now);

 private:
  struct Link {
    bool up = false;
    Time since;
    bool steady = false;  // it had stood for long when it was lost
    Time silent_since = kNever;
  };

  Duration lost_after_;
  Duration back_after_;
  std::map<std::string, Link> links_;
  std::map<std::string, Time> proposed_;
  Time leads_since_;
};

}  // namespace fettle::core
