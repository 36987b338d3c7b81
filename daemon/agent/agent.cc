// Happy path: links to two voters → each says whom it follows → one of them is spoken to → it sends
// what to watch → opinions and answers go up, orders come down. Failures: a voter that is lost (the
// other is spoken to, what it was asked is in doubt), no voter (the agent goes on looking, answers
// reads with what it knew last, and finishes what it was ordered).
#include "daemon/agent/agent.h"

#include <algorithm>

#include "base/check.h"
#include "daemon/common/log.h"
#include "daemon/common/overload.h"

namespace fettle::daemon {
namespace {

constexpr core::Duration kSweepEvery = std::chrono::seconds(1);

}  // namespace

Agent::Agent(io::Loop& loop, io::Loop& work, AgentConfig config,
             std::shared_ptr<io::TlsContext> tls, GroupEvents events)
    : loop_(loop),
      work_(work),
      config_(std::move(config)),
      events_(std::move(events)),
      uplinks_(
          loop, std::move(tls), config_.facts.name, config_.seed,
          {.hello = [this] { return agent_.own_hello(); },
           .on_hello = [this](const wire::Hello& h) { return on_hello(h); },
           .on_up =
               [this](const std::string& v) { agent_.on_up(v, uplinks_.voters_up().size() == 1); },
           .on_down = [this](const std::string& v) { on_down(v); },
           .on_frame = [this](const std::string& v, wire::Frame f) { on_frame(v, std::move(f)); },
           .on_time = [this](core::Time said,
                             core::Time asked) { agent_.on_time(io::Loop::now(), said, asked); }}),
      agent_(config_.facts, config_.cluster, config_.generation, edges()),
      sweeper_(loop),
      saved_(loop, config_.data_dir),
      recaller_(loop),
      next_id_(config_.seed) {}

Agent::~Agent() = default;

void Agent::start() {
  if (config_.stores) {
    uplinks_.set_configured(config_.configured);
    uplinks_.set_voters(config_.voters);
  }
  sweeper_.start_repeating(kSweepEvery, [this] { sweep(); });
  recaller_.start(kRecallsAfter, [this] {
    if (auto watches = saved_.take()) agent_.recall(std::move(*watches));
  });
}

void Agent::to_work(std::function<void()> message) {
  FETTLE_ASSERT_MSG(work_.post(std::move(message)), "the work loop's mailbox is full");
}

group::AgentEdges Agent::edges() {
  return {
      .send = [this](const std::string& voter, const wire::Frame& f) { uplinks_.send(voter, f); },
      .ask_time = [this] { uplinks_.ask_time(); },
      .set_voters = [this](std::vector<wire::Voter> all) { take_voters(std::move(all)); },
      .give_up = [this](const std::string& v) { uplinks_.give_up(v, "it reaches no leader"); },
      .way_is_new = [this] { tell_leader(); },
      .watch =
          [this](std::vector<core::Watch> all) {
            to_work([this, nodes = std::move(all)] { events_.watches(nodes); });
          },
      .perform =
          [this](const core::OrdersIn::Order& order, core::HostClock clock) {
            to_work([this, order, clock] { events_.perform(order, clock); });
          },
      .cancel =
          [this](const wire::Cancel& order) {
            to_work([this, order] { events_.cancel(order.key, order.fence, order.reason); });
          },
      .told = [this](const wire::Watches& watches) { take_watches(watches); }};
}

void Agent::take_watches(const wire::Watches& watches) {
  saved_.keep(watches);
  AgentFallback fallback{.cluster = config_.cluster,
                         .voters = uplinks_.voters(),
                         .index = watches.index,
                         .has_gateway = has_gateway(watches),
                         .told = watches.fallback};
  uplinks_.set_eager(fallback.has_gateway);
  to_work([this, fallback = std::move(fallback), extract = watches.extract] {
    events_.extract(extract, fallback.told.spare);
    events_.fallback(fallback);
  });
}

void Agent::take_voters(std::vector<wire::Voter> all) {
  if (!config_.stores) return;
  if (std::string told = encode(all); told != voters_kept_) {
    voters_kept_ = std::move(told);
    to_work([this, all] { config_.keep_voters(all); });
  }
  uplinks_.set_voters(std::move(all));
}

Status Agent::on_hello(const wire::Hello& hello) {
  FETTLE_CHECK(agent_.on_hello(hello));
  return outdated_.check(io::Loop::now(), hello.facts);
}

std::unexpected<Error> Agent::no_voter() const {
  const std::string note = outdated_.note(io::Loop::now());
  return fail(Code::NotLeader, "no voter is reachable" + (note.empty() ? "" : " (" + note + ")"));
}

void Agent::on_down(const std::string& voter) {
  std::vector<Pending> lost;
  for (auto at = pending_.begin(); at != pending_.end();) {
    if (at->second.voter != voter) {
      ++at;
      continue;
    }
    lost.push_back(std::move(at->second));
    at = pending_.erase(at);
  }
  for (Pending& one : lost) give_up(std::move(one));
  agent_.on_down(voter);
}

void Agent::on_frame(const std::string& voter, wire::Frame frame) {
  if (const auto* done = std::get_if<wire::Forwarded>(&frame)) return take_forwarded(*done);
  if (auto* read = std::get_if<wire::StateRead>(&frame)) return take_state(std::move(*read));
  if (const auto* perform = std::get_if<wire::Perform>(&frame)) {
    log::debug("task.received key=" + core::to_string(perform->task.key) + " by=" + voter);
  }
  if (const auto* led = std::get_if<wire::Led>(&frame); led != nullptr && led->guarded) {
    to_work([this] { events_.rights({.guarded = true}); });
  }
  agent_.on_frame(io::Loop::now(), voter, std::move(frame));
}

/// The work loop then tells its whole table: to a new leader, or by another way.
void Agent::tell_leader() {
  log::debug("agent.speaks_to voter=" + agent_.voter() + " leader=" + agent_.follows().leader);
  to_work([this, leader = agent_.follows().leader, generation = agent_.generation(),
           term = agent_.follows().term] { events_.leader_changed(leader, generation, term); });
}

void Agent::directors(DirectorWatches done) {
  loop_.post([this, done = std::move(done)] {
    to_work([done, index = agent_.applied().index, watches = agent_.directors()] {
      done(index, watches);
    });
  });
}

void Agent::report(std::vector<core::Opinion> opinions) {
  loop_.post([this, opinions = std::move(opinions)] { agent_.report(opinions); });
}

void Agent::report_replicas(std::map<std::string, core::Replicas> replicas) {
  loop_.post([this, replicas = std::move(replicas)] { agent_.report_replicas(replicas); });
}

void Agent::report_directors(std::map<std::string, core::DirectorView> views) {
  loop_.post([this, views = std::move(views)] { agent_.report_directors(views); });
}

void Agent::applied(std::function<void(Index, core::Time)> done) {
  loop_.post([this, done = std::move(done)] {
    to_work([done, told = agent_.applied()] { done(told.index, told.now); });
  });
}

void Agent::answer(core::TaskKey key, core::TaskResult result) {
  loop_.post(
      [this, key = std::move(key), result = std::move(result)] { agent_.answer(key, result); });
}

void Agent::add_pending(std::uint64_t id, Pending pending) {
  pending.voter = agent_.voter();
  pending.deadline = io::Loop::now() + kAnswerTimeout;
  pending_.emplace(id, std::move(pending));
}

void Agent::ask_write(const std::function<wire::Frame(std::uint64_t id)>& make, std::string key,
                      WriteDone done) {
  const std::uint64_t id = next_id_++;
  if (pending_.size() >= kPendingMax) {
    return to_work([done] { done(fail(Code::Busy, "too many commands wait")); });
  }
  const wire::Frame frame = make(id);
  if (wire::to_bytes(frame).size() > wire::kAgentFrameBytesMax) {
    return to_work([done] {
      done(fail(Code::Refused, "this is too large for an agent's link: ask a voter"));
    });
  }
  if (agent_.voter().empty() || !uplinks_.send(agent_.voter(), frame)) {
    return to_work([done, error = no_voter()] { done(error); });
  }
  add_pending(id, {.key = std::move(key), .write = std::move(done)});
}

void Agent::ask_state(wire::ReadState read, StateDone done) {
  read.id = next_id_++;
  const auto up = uplinks_.voters_up();
  // Without a leader any voter still answers what it knows.
  const std::string& voter = agent_.voter().empty() && !up.empty() ? up.front() : agent_.voter();
  if (pending_.size() >= kPendingMax) return done(fail(Code::Busy, "too many reads wait"));
  if (voter.empty() || !uplinks_.send(voter, read)) return done(no_voter());
  add_pending(read.id, {.read = std::move(done)});
  pending_.at(read.id).voter = voter;
}

void Agent::take_forwarded(const wire::Forwarded& frame) {
  const auto found = pending_.find(frame.id);
  if (found == pending_.end() || !found->second.write) return;
  Result<core::ClientAnswer> answer = frame.answer;
  if (!frame.ok) answer = fail(frame.code, frame.text);
  to_work([done = std::move(found->second.write), answer = std::move(answer)] { done(answer); });
  pending_.erase(found);
}

void Agent::take_state(wire::StateRead read) {
  const auto found = pending_.find(read.id);
  if (found == pending_.end() || !found->second.read) return;
  const StateDone done = std::move(found->second.read);
  pending_.erase(found);
  if (!read.ok) return done(fail(read.code, read.text));
  done(std::move(read));
}

/// The voter is lost, or says nothing.
void Agent::give_up(Pending pending) {
  if (pending.read) return pending.read(fail(Code::NotLeader, "no voter responded in time"));
  to_work([done = std::move(pending.write), key = std::move(pending.key)] {
    done(fail(Code::InDoubt,
              "the voter did not respond: it may or may not have happened; ask again with "
              "Idempotency-Key " +
                  key));
  });
}

void Agent::sweep() {
  const core::Time now = io::Loop::now();
  agent_.tick(now);
  saved_.flush();
  if (uplinks_.up(agent_.voter())) copy_.tick(uplinks_.voters().size());
  std::vector<Pending> overdue;
  for (auto at = pending_.begin(); at != pending_.end();) {
    if (at->second.deadline > now) {
      ++at;
      continue;
    }
    overdue.push_back(std::move(at->second));
    at = pending_.erase(at);
  }
  for (Pending& one : overdue) give_up(std::move(one));
}

void Agent::write(core::Command command, std::string key, core::Caller caller, WriteDone done) {
  post_or_refuse(
      loop_, work_,
      [this, command, key, caller, done] {
        ask_write([&](std::uint64_t id) { return wire::Forward{id, key, command, caller}; }, key,
                  done);
      },
      done);
}

void Agent::take_files(OwnFiles files) {
  loop_.post([this, files = std::move(files)] {
    auto own_report = std::move(config_.facts.report);
    config_.facts = files.facts;
    config_.facts.report = std::move(own_report);
    tell_facts();
  });
}

void Agent::use(std::shared_ptr<io::TlsContext> tls) {
  loop_.post([this, tls = std::move(tls)] { uplinks_.use(tls); });
}

void Agent::change_facts(std::function<void(core::MemberFacts&)> change) {
  loop_.post([this, change = std::move(change)] {
    const core::MemberFacts before = config_.facts;
    change(config_.facts);
    if (config_.facts != before) tell_facts();
  });
}

void Agent::tell_facts() {
  for (const std::string& voter : uplinks_.voters_up()) uplinks_.send(voter, agent_.own_hello());
}

void Agent::hand_over(std::function<void()> done) { done(); }

}  // namespace fettle::daemon
