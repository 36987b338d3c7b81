// Exchange: one request of a client, from its first attempt to its end. Start reading here. Pure.
//
// It passes events between three parts, each of which owns its state: the Race of its attempts, the
// ClientStream, and the SecondOpinion on a run of equal tokens.
//
//   Waiting <-> Running -> Closing -> Done
//                 ^  |
//                 |  v
//               Stranded
//
// It has attempts in every state but Waiting and Done. Service decides when a queued one may start.
// Every request ends through finish(), once, which records it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "gateway/rules/race.h"
#include "gateway/rules/refusal.h"
#include "gateway/rules/trace.h"

namespace fettle::gateway {

class Exchange final : public Pinned {
 public:
  Exchange(Service& service, std::uint64_t arrival, Request request, std::shared_ptr<Trace> client);

  /// From 1, by arrival. Requests are taken in this order, so that a simulation repeats itself.
  const std::uint64_t number;

  // From the client. After the end they do nothing.
  void upload(std::string_view bytes, bool last);
  void client_caught_up();
  void client_left();

  // From the service.
  void begin();
  /// Starts an attempt if it is queued and a server can take it, or fails if none will.
  /// `is_among_last`: fewer than Replay::kInLineMax follow it in the queue.
  void try_to_start(bool is_among_last = true);
  void tick(Time now);
  /// Decides on errors that are held back, as far as their servers' states allow.
  void review_held();
  void end_attempts_at(const Server& server, const std::shared_ptr<const Fault>& death);
  void fail(Lost why);
  void fail(Lost why, const Refusal& refusal);
  /// While its server is well, tick() has nothing to do for hours.
  [[nodiscard]] bool is_calm() const;
  [[nodiscard]] bool is_queued() const {
    return state_ == State::Waiting || state_ == State::Stranded;
  }
  [[nodiscard]] bool is_done() const { return state_ == State::Done; }
  [[nodiscard]] bool waits_for_server() const {
    return state_ == State::Waiting && race_.waits_since();
  }
  /// Lower goes first: rescued streams and then suspects by their size, then new requests, and then
  /// those that began just before the only node crashed. Among equals the oldest is first.
  using Place = std::tuple<Duration, Need::Is, std::size_t, std::uint64_t>;
  [[nodiscard]] Place place_in_queue() const;
  [[nodiscard]] const auto& attempts() const { return race_.attempts(); }
  void list_attempts(std::vector<RunningAttempt>& into, Time now) const;

  // From its attempts.
  [[nodiscard]] std::string_view model() const { return race_.model(); }
  [[nodiscard]] Trace& trace() const { return *trace_; }
  void connected(Attempt& attempt);
  void server_caught_up();
  void responded(Attempt& attempt);
  void plain_body(Attempt& attempt, std::string_view bytes);
  void event(Attempt& attempt, std::string_view event);
  void ended(Attempt& attempt);
  void broke(Attempt& attempt, const Break& why);
  void count_kept();
  void wake_service();

 private:
  enum class State : std::uint8_t {
    Waiting,   // for a server. It has no attempt
    Running,   // its attempts are open, or have failed and wait for a check of their server
    Stranded,  // the same, at servers that are stalled or slow. It waits for a second attempt
    Closing,   // the client has the last event, and the server has not ended its response
    Done
  };

  using Cause = Race::Cause;

  // exchange.cc
  [[nodiscard]] std::optional<Duration> short_lead() const;
  void start(const Choice& choice);
  static void make_room(const Server& server);
  void queue(State as);
  void give_up(Attempt& attempt, Cause cause);
  void hold_error(Attempt& attempt, std::string_view first_bytes);
  void note_failure(const Attempt& attempt);
  void watch_silence(Time now);
  [[nodiscard]] bool awaits_repair() const;
  void keep_alive(Time now);

  // exchange_response.cc
  void become_tunnel(Attempt& attempt);
  bool wins_with(Attempt& attempt, std::string_view event);
  bool take_over(Attempt& attempt);
  void progressed(Attempt& attempt, std::size_t bytes);
  void close_rivals(Attempt& winner);
  void send(std::string_view bytes);

  void note_hold(Attempt& attempt, bool is_first);
  void owe_sign_of_life(const Attempt& attempt);
  void review_hold(Time now);
  [[nodiscard]] bool must_release(Time now);
  void release();

  static bool may_write_nonsense(const Server& server);
  static bool most_hold_symbols(const Server& server);
  void begin_doubt(Attempt& attempt);
  void review_doubt(Time now);
  bool doubts_body(Attempt& attempt, std::string_view bytes);
  void end_doubt();
  void pass_run();
  void reject_run(const Attempt& peer);

  void pass_error(Attempt& attempt);
  bool close_stream();
  void complete(Attempt& attempt);
  void describe_loss(RescueReport& report);
  /// `server`: of its first failed attempt, or else of its last one.
  void record_harm(const std::string& server);
  void finish(std::optional<Lost> lost, AttemptEnd open_attempts = AttemptEnd::Dropped);

  Service& service_;
  State state_ = State::Waiting;
  std::shared_ptr<Trace> trace_;  // also the client's port
  Request request_;
  Origin origin_;
  Time began_;
  bool uploading_;
  std::optional<Time> kept_alive_at_;  // the newest comment by `keep_alive`, until a token comes

  ClientStream stream_;
  SecondOpinion opinion_;
  Race race_;

  std::optional<RescueReport> rescue_;  // since its first trouble
  bool in_trouble_ = false;             // no token has come since the newest
  Time troubled_at_;                    // its first failed attempt, or the start of its wait
  Time retaken_at_ = core::kNever;      // the start of the first attempt after that
};

}  // namespace fettle::gateway
