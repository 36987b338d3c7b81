// A voter handles the frames of its peers: one function for each kind.
#include "core/engine/usable.h"
#include "group/voter.h"

namespace fettle::group {

void Voter::on_frame(const std::string& peer, wire::Frame frame) {
  peers_heard_[peer] = host_.now();
  std::visit(
      [&](auto& held) {
        if constexpr (requires { this->on(peer, held); }) on(peer, held);
      },
      frame);
}

/// It says anew what it is: its files were read again. Which incarnation a new member is, only its
/// own address can say: a removed daemon of the same name may still call.
void Voter::on(const std::string& peer, wire::Hello& frame) {
  if (frame.facts.name != peer || !acquaintance_.is_known_incarnation(frame)) return;
  const wire::Hello* at_address = links_->hello(peer);
  const bool same =
      at_address != nullptr && at_address->facts.incarnation == frame.facts.incarnation;
  if (!same && acquaintance_.incarnation_of(peer).empty()) return;
  links_->renew(peer, frame);
  carry_out(duties_.hears({frame.facts}));
}

void Voter::on(const std::string& peer, wire::Raft& frame) {
  if (frame.message.from != peer) return;
  if (std::holds_alternative<raft::Append>(frame.message.body)) leader_heard_ = host_.now();
  step(raft::Received{std::move(frame.message)});
}

void Voter::on(const std::string& peer, wire::Report& frame) {
  if (frame.report.observer == peer) hears(frame.report);
}

void Voter::on(const std::string& peer, wire::Directors& frame) {
  if (frame.report.host == peer) hears(frame.report);
}

void Voter::on(const std::string& peer, wire::Hashed& frame) {
  if (frame.said.voter == peer) carry_out(duties_.hears(frame.said));
}

void Voter::on(const std::string& peer, wire::Forward& frame) {
  if (!may_ask(peer, frame.id)) return;
  const auto done = reply_to(peer, frame.id);
  if (!leads()) return done(fail(Code::NotLeader, self() + " does not lead"));
  const auto* told = std::get_if<core::command::AlertFinished>(&frame.command);
  const bool own_word = told != nullptr && told->by == peer;
  if (!own_word && !core::is_clients(frame.command)) {
    return done(fail(Code::Refused, "no client asks for this: it is for the leader to decide"));
  }
  read_anew(std::move(frame.command), done,
            [this, done, client = std::move(frame.client),
             caller = std::move(frame.caller)](core::Command command) {
              if (!leads()) return done(fail(Code::NotLeader, self() + " does not lead"));
              propose(std::move(command), client, done, caller);
            });
}

void Voter::on(const std::string& peer, wire::Forwarded& frame) {
  Result<core::ClientAnswer> answer = frame.answer;
  if (!frame.ok) answer = fail(frame.code, frame.text);
  callers_.answer(frame.id, std::move(answer), peer);
}

void Voter::on(const std::string& peer, wire::ChangeMembers& frame) {
  if (!may_ask(peer, frame.id)) return;
  const auto done = reply_to(peer, frame.id);
  if (!leads()) return done(fail(Code::NotLeader, self() + " does not lead"));
  change_members(frame.change, done);
}

void Voter::on(const std::string& peer, wire::HandOver& frame) {
  if (!may_ask(peer, frame.id)) return;
  const auto done = reply_to(peer, frame.id);
  if (!leads()) return done(fail(Code::NotLeader, self() + " does not lead"));
  transfer(frame.to, done);
}

void Voter::on(const std::string& peer, wire::Perform& frame) {
  if (frame.task.key.host != self() || peer != raft_.leader()) return;
  host_.log(Level::Debug, "task.received key=" + core::to_string(frame.task.key) + " from=" + peer);
  orders_in_.came({std::move(frame.task), frame.finished_below, frame.sent}, host_.now());
  links_->ask_time();
}

/// What came before somebody was asked can begin now, or is over.
void Voter::on_time(core::Time said, core::Time asked) {
  host_clock_.heard(said, asked, host_.now());
  for (core::OrdersIn::Order& order : orders_in_.ready(asked)) {
    host_.perform(std::move(order), host_clock_);
  }
}

void Voter::on(const std::string& peer, wire::Cancel& frame) {
  if (frame.key.host != self() || peer != raft_.leader()) return;
  host_.cancel(std::move(frame));
}

void Voter::on(const std::string& peer, wire::Answer& frame) {
  if (frame.key.host != peer) return;
  hears(core::command::TaskFinished{frame.key, frame.result});
}

void Voter::on(const std::string& peer, wire::ReadIndex& frame) {
  if (raft_.role() != raft::Role::Leader || peer_reads_.size() >= Callers::kWaitingMax) {
    links_->send(peer, wire::ReadIndexReply{.id = frame.id});
    return;
  }
  const std::uint64_t token = next_token_++;
  peer_reads_.emplace(token, std::pair(peer, frame.id));
  step(raft::Read{token});
}

void Voter::on(const std::string& peer, wire::ReadIndexReply& frame) {
  // Only what was asked of this peer: a reply must never confirm a dispatch of our own.
  if (peer == raft_.leader()) {
    if (frame.ok) leader_quorum_ = frame.quorum_round_trip;
    callers_.read_confirmed({frame.id, frame.ok, frame.index});
  }
  callers_.finish_reads(applied_);
}

}  // namespace fettle::group
