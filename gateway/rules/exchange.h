// Exchange: one request of a client, from its first attempt to its end. Start reading here. Pure.
//
//   Waiting <-> Running -> Closing -> Done     exchange.cc           where an attempt starts
//                 ^  |                         exchange_failure.cc   when one is given up
//                 |  v                         exchange_response.cc  what the client gets
//               Stranded                       exchange_hold.cc      what it does not get yet
//
// Of two open attempts, the first with a token wins. Service decides when a queued one may start.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/rules/attempt.h"
#include "gateway/rules/kept.h"
#include "gateway/rules/pool.h"
#include "gateway/rules/suspects.h"
#include "gateway/rules/trace.h"

namespace fettle::gateway {

class Service;

struct Request {
  RequestHead head;
  Route route;
  RequestFacts facts;
  std::string body;
  bool whole = true;  // else `body` is its beginning, and upload() brings the rest
  Kept kept;

  /// The stored response that it refers to; empty: none.
  [[nodiscard]] const std::string& stored_id() const {
    return route.stored_id.empty() ? facts.stored_id : route.stored_id;
  }
};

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
  void try_to_start();
  void tick(Time now);
  /// Decides on errors that are held back, as far as their servers' states allow.
  void review_held();
  void end_attempts_at(const Server& server, const std::shared_ptr<const Fault>& death);
  void fail(Lost why);
  /// While its server is well, tick() has nothing to do for hours.
  [[nodiscard]] bool is_calm() const;
  [[nodiscard]] bool is_queued() const {
    return state_ == State::Waiting || state_ == State::Stranded;
  }
  [[nodiscard]] bool is_done() const { return state_ == State::Done; }
  [[nodiscard]] bool waits_for_server() const { return state_ == State::Waiting && waits_since_; }
  /// Lower goes first: rescued streams and then suspects by their size, then new requests.
  [[nodiscard]] std::pair<Need::Is, std::size_t> place_in_queue() const;
  void list_attempts(std::vector<RunningAttempt>& into, Time now) const;

  // From its attempts.
  [[nodiscard]] std::string_view model() const { return demand_.model; }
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

  /// Why an attempt is given up.
  enum class Cause : std::uint8_t {
    // No server is to blame.
    Shortage,    // of the gateway
    ClosedIdle,  // the server closed a kept connection just as it was used
    NoState,     // another server may have the stored response
    NoModel,     // another server may have the model
    Queued,      // it only waits behind a silent request, and a peer has a free slot
    Yields,      // it is a second attempt, and keeps a user's request or its own stream waiting
    Unfit,       // it cannot supply the rest of what the client has
    // Its server has failed it.
    Unreached,
    Full,
    Broken,  // the connection, or a response at a server that fettled suspects
    Death,
    Error  // the server lives and is not suspected, so the error is its answer
  };

  /// An attempt has written a run of equal tokens, which a peer is to confirm or refute.
  struct Doubt {
    Attempt* first = nullptr;
    Time since;
    bool was_rescued = false;
    bool first_has_ended = false;
    bool is_strong = false;  // see may_write_nonsense(). It then waits for a busy peer too
    bool asked = false;
    std::int64_t tokens_due = 0;  // from the peer, as is the next
    TokenRun run;
  };

  // exchange.cc
  [[nodiscard]] bool is_repeatable() const;
  [[nodiscard]] bool may_be_sent_twice() const;
  [[nodiscard]] bool has_live() const;
  [[nodiscard]] bool has_tokens() const;
  [[nodiscard]] std::size_t runs() const;
  [[nodiscard]] Need::Is need_is() const;
  [[nodiscard]] Need need() const;
  [[nodiscard]] std::optional<Lost> why_not_move();
  Choice choose();
  void start(const Choice& choice);
  void note_reader(const Server& server);
  void make_room(const Server& server);
  void wait_for_server(const Choice& choice);
  void queue(State as);
  void retire(Attempt& attempt, AttemptEnd how);
  const Suspects::Key& key();

  // exchange_failure.cc
  static std::string_view word_for(Cause cause);
  void give_up(Attempt& attempt, Cause cause);
  void hold_error(Attempt& attempt, std::string_view first_bytes);
  [[nodiscard]] std::optional<Cause> cause_of_held(const Attempt& attempt, Time now);
  [[nodiscard]] std::optional<Cause> cause_of_full(const Attempt& attempt, Time now);
  [[nodiscard]] bool peer_has_room(Time now);
  [[nodiscard]] std::shared_ptr<Server> next_for_state(const Attempt& attempt) const;
  [[nodiscard]] bool peer_may_have_model(const Attempt& attempt) const;
  void note_failure(const Attempt& attempt);
  void count_fault(Attempt& attempt, std::shared_ptr<const Fault> fault);
  void count_silence(Attempt& attempt);
  void clear_faults(Attempt& attempt);
  void watch_silence(Time now);
  [[nodiscard]] bool only_unlike_peers() const;
  [[nodiscard]] bool waits_in_vain(Time now) const;
  [[nodiscard]] bool would_harm(Time now) const;
  void leave_queue_at(Attempt& attempt, Time now);

  // exchange_hold.cc
  [[nodiscard]] Holds holds() const;
  [[nodiscard]] bool holds_tokens() const { return answer_ && answer_->hold() > Hold::Opening; }
  void note_hold(Attempt& attempt, bool is_first);
  void owe_sign_of_life(const Attempt& attempt);
  void review_hold(Time now);
  [[nodiscard]] bool must_release(Time now);
  void release();
  static bool may_write_nonsense(const Server& server);
  void begin_doubt(Attempt& attempt);
  void review_doubt(Time now);
  bool refutes_run(Attempt& peer, std::string_view event);
  bool doubts_body(Attempt& attempt, std::string_view bytes);
  void end_doubt();
  void pass_run();
  void reject_run(const Attempt& peer);

  // exchange_response.cc
  bool wins_with(Attempt& attempt, std::string_view event);
  void forget_rest();
  void abandon_held();
  void update_reading();
  void send_head(Attempt& attempt);
  bool take_over(Attempt& attempt);
  void progressed(Attempt& attempt, std::size_t bytes);
  void close_rivals(Attempt& winner);
  void send(std::string_view bytes);
  void note_stored_id(const Attempt& attempt, std::string_view bytes);
  void pass_error(Attempt& attempt);
  bool close_stream();
  void complete(Attempt& attempt);
  void finish(std::optional<Lost> lost, AttemptEnd open_attempts = AttemptEnd::Dropped);

  Service& service_;
  State state_ = State::Waiting;
  std::shared_ptr<Trace> trace_;
  ClientPort* client_;  // the same; null once it is done
  Request request_;
  Origin origin_;
  Demand demand_;
  Time began_;
  bool uploading_;

  std::vector<std::unique_ptr<Attempt>> attempts_;  // open or held, the oldest first
  Attempt* present_ = nullptr;                      // whose response the client is getting
  Servers tried_;
  Servers without_model_;
  std::size_t ran_ = 0;  // attempts that are gone, and that a server may have worked on
  bool sent_ = false;    // to any server
  Time starts_after_;    // a shortage
  std::uint32_t yields_ = 0;
  std::optional<Time> waits_since_;
  std::optional<Time> paced_since_;
  bool tried_for_room_ = false;
  // Of the answer since its newest token. To find each out costs a pass over the request.
  std::optional<bool> may_rest_anew_;  // false: it needs a continuation
  std::optional<Lost> no_rest_;
  bool closing_asked_ = false;

  Faults faults_;                   // at which it ran
  std::size_t earlier_faults_ = 0;  // the first so many are those of equal requests before it
  std::optional<Suspects::Key> key_;

  // What the client has got.
  bool head_sent_ = false;
  std::optional<Answer> answer_;  // if that is a stream of events
  std::optional<Framing> framing_;
  std::string version_;  // of the server that wrote it
  bool progressed_ = false;
  bool client_behind_ = false;
  bool id_noted_ = false;
  Time sent_at_;   // the newest token, or the start
  Time wrote_at_;  // anything

  // What it has not got yet.
  Time hold_began_;
  bool hold_has_use_ = false;  // a rescue is known to be possible
  bool owes_sign_of_life_ = false;
  std::unique_ptr<Doubt> doubt_;

  std::optional<RescueReport> rescue_;  // since its first trouble
  bool in_trouble_ = false;             // no token has come since the newest
};

}  // namespace fettle::gateway
