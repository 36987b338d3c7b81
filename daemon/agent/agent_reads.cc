// What an agent's clients read, and the orders of people about members: a voter answers. Without
// one, a read that may be stale gets the last answer to the same question, with its age.
#include "api/questions.h"
#include "api/routes/reads.h"
#include "daemon/agent/agent.h"
#include "daemon/common/overload.h"

namespace fettle::daemon {
namespace {

using Part = wire::ReadState::Part;

/// The same for equal questions, whatever this agent has measured meanwhile.
std::string key_of(const api::Question& asked) {
  return "view " +
         api::to_bytes(api::Question{
             .wants = asked.wants, .path = asked.path, .query = asked.query, .whole = asked.whole});
}

/// Any other error is the voter's answer to the question, such as "no node named x".
bool is_unanswered(const Error& error) {
  return error.code == Code::NotLeader || error.code == Code::Busy;
}

}  // namespace

void Agent::catch_up(std::function<void(bool)> done) {
  const auto answer = [this, done](const Result<wire::StateRead>& read) {
    to_work([done, caught_up = read.has_value() && !agent_.recalls()] { done(caught_up); });
  };
  post_or_refuse(
      loop_, work_, [this, answer] { ask_state({.part = Part::Nothing}, answer); },
      [done](const Result<bool>&) { done(false); });
}

void Agent::read(api::Question question, bool linearizable, api::ReadDone done) {
  auto ask = [this, question = std::move(question), linearizable, done]() mutable {
    for (const std::string& voter : uplinks_.voters_up()) {
      if (const auto rtt_ms = uplinks_.rtt_ms(voter)) question.rtt_ms[voter] = *rtt_ms;
    }
    const auto answer = [question, done, name = self()](Result<api::Rendered> read, bool recalled) {
      if (recalled) read->bytes = api::as_read_last(question, std::move(read->bytes), name);
      done(std::move(read));
    };
    ask_or_recall({.linearizable = linearizable, .question = api::to_bytes(question)},
                  key_of(question), answer);
  };
  post_or_refuse(loop_, work_, std::move(ask), std::move(done));
}

void Agent::read_kv(api::KvQuery query, bool linearizable,
                    std::function<void(Result<api::KvRead>)> done) {
  const wire::ReadState asked{
      .linearizable = linearizable, .part = Part::Kv, .question = api::to_bytes(query)};
  const auto answer = [done](const Result<api::Rendered>& read, bool) { done(api::kv_in(read)); };
  post_or_refuse(
      loop_, work_, [this, asked, answer] { ask_or_recall(asked, "kv " + asked.question, answer); },
      done);
}

void Agent::ask_or_recall(wire::ReadState read, std::string key, Recall done) {
  const auto take = [this, stale = !read.linearizable, key = std::move(key),
                     done = std::move(done)](Result<wire::StateRead> said) {
    Result<api::Rendered> answer;
    if (said) {
      answer = api::Rendered{std::move(said->bytes), said->stale_ms};
      last_read_.keep(key, *answer, io::Loop::now());
    } else if (!stale || !is_unanswered(said.error())) {
      answer = std::unexpected(said.error());
      if (!is_unanswered(said.error())) last_read_.forget(key);
    } else if (auto last = last_read_.find(key, io::Loop::now())) {
      answer = std::move(*last);
    } else {
      answer =
          fail(said.error().code, said.error().what + ", and this agent has not read this before");
    }
    const bool recalled = !said && answer;
    to_work([done, recalled, answer = std::move(answer)]() mutable {
      done(std::move(answer), recalled);
    });
  };
  // A voter drops the link of an agent whose frame is too large.
  if (read.question.size() > wire::kAgentFrameBytesMax / 2) {
    return take(fail(Code::Refused, "the question is too large for an agent's link: ask a voter"));
  }
  ask_state(std::move(read), take);
}

void Agent::snapshot_file(std::function<void(Result<std::string>)> done) {
  const auto answer = [this, done](Result<wire::StateRead> read) {
    Result<std::string> file = read ? std::move(read->bytes) : std::string();
    if (!read) file = std::unexpected(read.error());
    to_work([done, file = std::move(file)] { done(file); });
  };
  post_or_refuse(loop_, work_, [this, answer] { ask_state({.part = Part::File}, answer); }, done);
}

void Agent::change_members(api::MemberChange change,
                           std::function<void(Result<std::string>)> done) {
  post_or_refuse(
      loop_, work_,
      [this, change = std::move(change), done] {
        ask_write([&](std::uint64_t id) { return wire::ChangeMembers{id, change}; }, "",
                  as_text(done));
      },
      done);
}

void Agent::transfer(std::string to, std::function<void(Result<std::string>)> done) {
  post_or_refuse(
      loop_, work_,
      [this, to = std::move(to), done] {
        ask_write([&](std::uint64_t id) { return wire::HandOver{id, to}; }, "", as_text(done));
      },
      done);
}

void Agent::metrics(std::function<void(Result<api::GroupMetrics>)> done) {
  post_or_refuse(
      loop_, work_,
      [this, done] {
        api::GroupMetrics metrics;
        metrics.cluster = config_.cluster;
        metrics.self = self();
        metrics.raft.term = agent_.follows().term.value;
        metrics.raft.has_leader = !agent_.voter().empty();
        for (const std::string& voter : uplinks_.voters_up()) {
          metrics.peers.push_back({voter, true, uplinks_.rtt_ms(voter)});
        }
        metrics.handshakes = uplinks_.handshakes();
        metrics.loop = api::loop_metrics(loop_);
        to_work([done, metrics = std::move(metrics)] { done(metrics); });
      },
      done);
}

std::string Agent::summary() const {
  const auto voters = uplinks_.voters_up();
  if (voters.empty()) return "agent without a link to a voter";
  std::string text = "agent, linked to " + voters.front();
  for (std::size_t i = 1; i < voters.size(); ++i) text += " and " + voters[i];
  return text;
}

}  // namespace fettle::daemon
