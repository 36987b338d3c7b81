// AtHand: looks at what this host must have at hand to tell people, to run programs and to ask
// nodes: at the start, after each change of the spec or of the member's files, and once a minute.
// Work loop only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "alerts/sender.h"
#include "core/model/allow.h"
#include "core/repair/at_hand.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class AtHand {
 public:
  static constexpr core::Duration kEvery = std::chrono::minutes(1);
  /// Answers what this host needs, on the work loop; it may not answer at all.
  using Needs = std::function<void(std::function<void(const core::NeededThings&)>)>;

  /// `worker` looks at files; it and `sender` outlive this.
  AtHand(io::Loop& loop, io::Worker& worker, alerts::Sender& sender, Needs needs,
         std::function<void(core::HostProblems)> report);
  ~AtHand();
  AtHand(const AtHand&) = delete;
  AtHand& operator=(const AtHand&) = delete;

  /// Looks now, and from the first call on again and again by itself.
  void look(core::AllowList allow, alerts::Secrets secrets);

 private:
  struct Round {
    core::HostProblems lacks;
    std::size_t open = 0;  // looks that have not ended
  };
  void look_at(const core::NeededThings& needed);
  void look_at_secrets(const std::vector<std::string>& secrets, Round& round) const;
  void look_at_files(const core::NeededThings& needed, const std::shared_ptr<Round>& round);
  void ended(const std::shared_ptr<Round>& round);

  io::Loop& loop_;
  io::Worker& worker_;
  alerts::Sender& sender_;
  Needs needs_;
  std::function<void(core::HostProblems)> report_;
  core::AllowList allow_;
  alerts::Secrets secrets_;
  io::Timer timer_;
  std::shared_ptr<Round> newest_;  // an older one that ends later says nothing
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
