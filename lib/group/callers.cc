#include "group/callers.h"

#include <utility>

namespace fettle::group {
namespace {

void tell_doubt(const Callers::Write& write, const std::string& why) {
  write.done(
      fail(Code::InDoubt, why + ": it may or may not have happened; ask again" +
                              (write.key.empty() ? "" : " with Idempotency-Key " + write.key)));
}

}  // namespace

bool Callers::answer(std::uint64_t token, Result<core::ClientAnswer> answer,
                     const std::string& from) {
  const auto found = asking_.find(token);
  if (found == asking_.end() || found->second.asked != from) return false;
  asking_.extract(found).mapped().done(std::move(answer));
  return true;
}

void Callers::accepted(const raft::Accepted& accepted) {
  auto write = asking_.extract(accepted.token);
  if (write.empty()) return;
  write.mapped().term = accepted.term;
  logged_.emplace(accepted.index, std::move(write.mapped()));
}

void Callers::applied(const raft::Entry& entry, const core::ClientAnswer& answer) {
  const auto write = logged_.extract(entry.index);
  if (write.empty()) return;
  if (write.mapped().term == entry.term) return write.mapped().done(answer);
  write.mapped().done(fail(Code::NotLeader, "another leader took over"));
}

void Callers::leadership_lost() {
  for (const auto& [index, write] : std::exchange(logged_, {})) {
    tell_doubt(write, "the leader changed");
  }
}

void Callers::leader_is_gone(const std::string& leader) {
  std::erase_if(asking_, [&](const auto& one) {
    const bool lost = one.second.asked == leader;
    if (lost) tell_doubt(one.second, "the leader changed");
    return lost;
  });
}

void Callers::wait_to_read(std::uint64_t token, core::Time now, ReadReady ready) {
  reads_.emplace(token, Read{std::move(ready), now});
}

void Callers::read_confirmed(const raft::ReadDone& read) {
  const auto found = reads_.find(read.token);
  if (found == reads_.end()) return;
  found->second.index = read.index;
  if (!read.ok) refuse_read(read.token, "the leader lost its majority");
}

void Callers::refuse_read(std::uint64_t token, const std::string& why) {
  const auto read = reads_.extract(token);
  if (!read.empty()) read.mapped().ready(fail(Code::NotLeader, why));
}

std::vector<std::uint64_t> Callers::unconfirmed_reads() const {
  std::vector<std::uint64_t> tokens;
  for (const auto& [token, read] : reads_) {
    if (!read.index) tokens.push_back(token);
  }
  return tokens;
}

void Callers::finish_reads(Index applied) {
  std::erase_if(reads_, [&](const auto& one) {
    const bool ready = one.second.index && *one.second.index <= applied;
    if (ready) one.second.ready({});
    return ready;
  });
}

void Callers::give_up_overdue(core::Time now) {
  const auto give_up = [&](const auto& one) {
    const bool over = now - one.second.since >= kPatience;
    if (over) tell_doubt(one.second, "no response in time");
    return over;
  };
  std::erase_if(asking_, give_up);
  std::erase_if(logged_, give_up);
  std::erase_if(reads_, [&](const auto& one) {
    const bool over = now - one.second.since >= kPatience;
    if (over)
      one.second.ready(fail(Code::NotLeader, "no leader with a majority responded in time"));
    return over;
  });
}

}  // namespace fettle::group
