// Distress: a page that needs no log, for it says that the log does not work: there is no leader,
// or the disk hangs. Voters that have the same trouble send it under one id, so a receiver that
// counts ids hears of it once.
#pragma once

#include <string>

#include "group/host.h"

namespace fettle::group {

class Distress {
 public:
  /// So long a trouble lasts before people are told.
  static constexpr core::Duration kAfter = std::chrono::seconds(60);

  /// `state` outlives it. The ids of its messages begin with `prefix`, and count from `first`.
  Distress(const core::State& state, std::string prefix, core::Time now,
           core::Duration after = kAfter, std::uint64_t first = 1)
      : state_(state), prefix_(std::move(prefix)), after_(after), first_(first), well_at_(now) {}

  /// `last`: the newest entry, which is mostly the same for all who miss a leader. True: a message
  /// is due.
  bool look(core::Time now, bool in_trouble, Index last);
  /// The trouble has got worse: another message is due. Nothing happens before the first.
  void worsen(core::Time now);
  /// The message that is due, with one of the two texts. Without a route it names no receiver.
  Sending take(const core::Spec& spec, std::string trouble, std::string over);
  bool is_firing() const { return message_.status == core::AlertStatus::Firing; }
  bool is_own(const std::string& key) const { return key.starts_with(prefix_); }
  void finished(core::Time now, const core::command::AlertFinished& finished);

 private:
  struct Message {
    core::AlertStatus status = core::AlertStatus::Resolved;
    core::Time due = core::kNever;  // of the next try
    std::uint32_t attempt = 0;
    std::uint32_t unanswered = 0;
    std::size_t refused = 0;    // receivers that did not take it: the next one is asked
    std::size_t receivers = 1;  // of the spec, at the newest try
  };
  std::string key() const;

  const core::State& state_;
  std::string prefix_;
  core::Duration after_;
  std::uint64_t first_;
  core::Time well_at_;
  Index last_;
  std::uint64_t number_ = 0;  // grows whenever the trouble comes or gets worse since that entry
  std::uint32_t alarm_ = 1;   // core::Alert::alarm
  Message message_;
};

}  // namespace fettle::group
