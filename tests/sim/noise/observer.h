// Observer: one member's looks at its nodes, begun by core::LookTimes and judged by core::Judge.
// Now and then it is ill itself: it stands still, gets too little time, or loses packets.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/detect/judge.h"
#include "core/detect/look_times.h"
#include "tests/sim/noise/server.h"

namespace fettle::sim::noise {

class Fleet;

class Observer {
 public:
  Observer(Fleet& fleet, std::string name, std::shared_ptr<core::WorkRecords> records, Rng rng);

  void watch(const std::vector<core::Watch>& watches);
  void hurry(const std::string& node, core::Duration gap, core::Question which);
  const std::string& name() const { return name_; }
  bool stands_still() const;
  core::MemberReport warnings() const { return judge_.warnings(); }

 private:
  enum class Kind : std::uint8_t { Port, Health, Users, Counters, Canary };
  struct Target final : Asker {
    explicit Target(Observer& observer, const core::LookTimes::Target& of) : by(observer), at(of) {}
    void answer_begins(std::uint64_t) override {}
    void answer_grows(std::uint64_t number) override { by.heard_token(*this, number); }
    void answer_ends(std::uint64_t number, bool ok) override { by.answered(*this, number, ok); }
    const std::string& node() const { return at.node; }
    const core::ProbeSpec& spec() const { return at.spec; }

    Observer& by;
    const core::LookTimes::Target& at;
    Kind kind = Kind::Port;
    Instant began{0};
    std::uint64_t looks = 0;                // numbers them: an older one is void
    int questions = 0;                      // of a canary, answered so far
    std::uint64_t tokens = 0;               // numbers those of all its canaries, and their ends
    Instant first_token{0}, last_token{0};  // of its stream
    bool in_flight = false;
    std::uint32_t passes = 0;  // in a row
  };

  core::LookTimes::Now now() const;
  void arm();
  void run_due();
  void look(Target& target);
  void answer_after(Target& target, Instant latency);
  void later(Target& target, Instant when, core::Outcome outcome);
  void ask(Target& target);
  void heard_token(Target& target, std::uint64_t number);
  void answered(Target& target, std::uint64_t number, bool ok);
  void arrives(Target& target, std::uint64_t number, core::Outcome outcome);
  void finished(Target& target, core::Outcome outcome, Instant latency, core::Duration lag);
  void leave_out(Target& target);
  bool changes_nothing(const Target& target) const;
  Instant way();

  void fall_ill();

  Fleet& fleet_;
  std::string name_;
  Rng rng_;
  core::Judge judge_;
  core::LookTimes times_;
  std::vector<std::unique_ptr<Target>> targets_;  // by core::LookTimes::Target::id
  core::Time armed_ = core::kNever;               // the next run_due()
  Instant ill_at_{0};                             // next
  Instant still_until_{0};
  Instant slow_until_{0};
  Instant lossy_until_{0};
  Instant stood_still_{0};  // the last time, so long
};

}  // namespace fettle::sim::noise
