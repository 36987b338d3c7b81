// OneVoter: the voter m1 under virtual time. A story plays its peers, and reads what it sent.
#pragma once

#include <deque>
#include <memory>
#include <set>

#include "group/voter.h"
#include "tests/support/engine_story.h"

namespace fettle::group {

class OneVoter final : public Host, public Network {
 public:
  explicit OneVoter(const std::vector<std::string>& members = {"m1", "m2", "m3"}) {
    for (const std::string& name : members) config.members.push_back({name, {name, 7701}});
    start();
  }

  /// From what its disk holds, and without links.
  void start() {
    tasks_.clear();
    linked_.clear();
    engine = core::Engine();
    voter = std::make_unique<Voter>(config, disk, engine, *this);
    voter->start(*this);
  }
  void pass(core::Duration length) {
    for (const core::Time end = now_ + length; now_ < end;) {
      now_ = now_ + std::chrono::milliseconds(50);
      if (alarm_ <= now_) voter->on_alarm();
      voter->tick();
      for (; !tasks_.empty(); tasks_.pop_front()) tasks_.front()();
    }
  }
  LinkEvents links() const { return voter->link_events(); }
  /// Of a peer that has the same file and an empty disk.
  wire::Hello hello_of(const std::string& peer) const {
    return {.cluster = config.cluster,
            .founders = links().hello().founders,
            .address = {hosts.contains(peer) ? hosts.at(peer) : peer, 7701},
            .facts = {.name = peer, .incarnation = "i-" + peer, .level = core::kEngineLevel}};
  }
  /// From now on the peer grants every vote and takes every entry.
  void is_followed_by(const std::string& peer) {
    linked_[peer] = hello_of(peer);
    FETTLE_ASSERT(links().on_hello(linked_[peer]).has_value());
    links().on_up(peer);
  }
  const wire::Hello& hello_heard(const std::string& peer) const { return linked_.at(peer); }
  void loses(const std::string& peer) {
    linked_.erase(peer);
    links().on_down(peer);
  }

  Config config{.facts = {.name = "m1", .incarnation = "i-m1", .level = core::kEngineLevel},
                .cluster = "test",
                .address = {"m1", 7701},
                .spec = core::story_spec({"a", "b"})};
  raft::Start disk;
  bool disk_hangs = false;
  core::Engine engine;
  std::unique_ptr<Voter> voter;
  std::vector<Sending> sent;
  std::map<std::string, wire::Hello> hellos_sent;  // the newest over an open link, by peer
  std::set<std::string> mute;                      // peers whose answers do not arrive
  std::map<std::string, raft::Instant> round_trips;
  std::map<std::string, std::string> hosts;  // of peers that have moved

 private:
  core::Time now() const override { return now_; }
  core::WallTime wall() const override { return {now_.ns / 1'000'000}; }
  void at_end_of_turn(std::function<void()> task) override { tasks_.push_back(std::move(task)); }
  void in_next_turn(std::function<void()> task) override { tasks_.push_back(std::move(task)); }
  void set_alarm(core::Time at) override { alarm_ = at; }
  void save(raft::Persist batch) override {
    if (batch.hard) disk.hard = *batch.hard;
    if (batch.snapshot != nullptr) disk.snapshot = batch.snapshot;
    disk.entries.insert(disk.entries.end(), batch.entries.begin(), batch.entries.end());
    if (!disk_hangs) in_next_turn([this, number = batch.batch] { voter->saved(number); });
  }
  void log(Level, const std::string&) override {}
  void halt(const std::string& why) override { FETTLE_ASSERT_MSG(false, why.c_str()); }
  void parse(core::Spec, std::function<void(Result<core::Spec>)>) override {}
  void watches_changed() override {}
  void way_is_new() override {}
  void perform(core::OrdersIn::Order, core::HostClock) override {}
  void cancel(wire::Cancel) override {}
  void deliver(Sending sending) override { sent.push_back(std::move(sending)); }
  void agent_reads(const std::string&, const wire::ReadState&) override {}
  void applied(const AppliedEntry&) override {}
  void loaded(const raft::SnapshotMeta&) override {}

  bool up(const std::string& peer) const override { return linked_.contains(peer); }
  const wire::Hello* hello(const std::string& peer) const override {
    return up(peer) ? &linked_.at(peer) : nullptr;
  }
  void renew(const std::string& peer, const wire::Hello& said) override {
    if (up(peer)) linked_[peer] = said;
  }
  std::optional<raft::Instant> round_trip(const std::string& peer) const override {
    return round_trips.contains(peer) ? std::optional(round_trips.at(peer)) : std::nullopt;
  }
  bool send(const std::string& peer, const wire::Frame& frame) override {
    const auto* greeting = std::get_if<wire::Hello>(&frame);
    if (greeting != nullptr && up(peer)) hellos_sent[peer] = *greeting;
    const auto* said = std::get_if<wire::Raft>(&frame);
    if (said == nullptr || !up(peer) || mute.contains(peer)) return up(peer);
    raft::Message reply{peer, "m1", said->message.term, {}};
    if (const auto* asked = std::get_if<raft::VoteRequest>(&said->message.body)) {
      reply.body = raft::VoteReply{asked->pre, true};
    } else if (const auto* append = std::get_if<raft::Append>(&said->message.body)) {
      const Index match{append->prev_index.value + append->entries.size()};
      reply.body = raft::AppendReply{.success = true, .match = match, .round = append->round};
    } else {
      return true;
    }
    in_next_turn([this, peer, reply] { links().on_frame(peer, wire::Raft{reply}); });
    return true;
  }

  core::Time now_{1'000'000'000};
  core::Time alarm_ = core::kNever;
  std::deque<std::function<void()>> tasks_;
  std::map<std::string, wire::Hello> linked_;
};

}  // namespace fettle::group
