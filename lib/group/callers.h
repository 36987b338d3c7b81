// Callers: who waits for this voter's answer. Each is answered once: with what came of it, or, when
// the leader or the time was lost in between, that nobody knows. No caller calls back from within
// its answer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/state/state.h"
#include "raft/step.h"

namespace fettle::group {

using WriteDone = std::function<void(Result<core::ClientAnswer>)>;
/// Called once the state is as new as was asked for, or cannot be.
using ReadReady = std::function<void(Status)>;

class Callers {
 public:
  /// How long a caller waits before it is told that the outcome is not known.
  static constexpr core::Duration kPatience = std::chrono::seconds(5);
  /// So many writes may wait, and so many reads.
  static constexpr std::size_t kWaitingMax = 4096;

  struct Write {
    WriteDone done;
    core::Time since;
    std::string key{};    // its idempotency key, if it has one
    std::string asked{};  // the leader that it was sent to; empty: this member's own Raft
    Term term{};          // of its entry
  };
  void wait(std::uint64_t token, Write write) { asking_.emplace(token, std::move(write)); }
  /// False: nobody waits for this answer of `from`.
  bool answer(std::uint64_t token, Result<core::ClientAnswer> answer, const std::string& from = "");
  /// It has a place in the log: applied() answers it.
  void accepted(const raft::Accepted& accepted);
  void applied(const raft::Entry& entry, const core::ClientAnswer& answer);
  /// What is in the log may or may not be committed by the next leader.
  void leadership_lost();
  /// The same for the writes that were sent to this former leader.
  void leader_is_gone(const std::string& leader);

  void wait_to_read(std::uint64_t token, core::Time now, ReadReady ready);
  void read_confirmed(const raft::ReadDone& read);
  void refuse_read(std::uint64_t token, const std::string& why);
  std::vector<std::uint64_t> unconfirmed_reads() const;
  /// Answers the reads whose index is applied.
  void finish_reads(Index applied);

  void give_up_overdue(core::Time now);
  std::size_t writes() const { return asking_.size() + logged_.size(); }
  std::size_t reads() const { return reads_.size(); }

 private:
  struct Read {
    ReadReady ready;
    core::Time since;
    std::optional<Index> index{};
  };
  std::map<std::uint64_t, Write> asking_;  // by token
  std::map<Index, Write> logged_;
  std::map<std::uint64_t, Read> reads_;  // by token
};

}  // namespace fettle::group
