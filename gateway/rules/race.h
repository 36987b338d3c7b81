// Race: the attempts of one request. It knows whether and where the next one may start, and when
// one has failed. Pure.
//
// An attempt is live, or it has failed and is held until its server's state shows why. It leaves
// only through retire(). A second attempt may run beside one that stalls, is slow or is doubted,
// and the first with a token wins. At most one attempt is the present one, whose response the
// client is getting. No server has two of them, and servers work on at most kAttemptsMax.
#pragma once

#include <memory>
#include <vector>

#include "gateway/rules/blame.h"
#include "gateway/rules/pool.h"
#include "gateway/rules/second_opinion.h"

namespace fettle::gateway {

class Race {
 public:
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
    Broken,   // the connection, or a response at a server that fettled suspects
    Dropped,  // it has taken the request, and will never begin it
    Death,
    Retried,   // the same as Error, but one peer gets a try
    Nonsense,  // a peer has refuted its run of equal tokens
    Error      // the server lives and is not suspected, so the error is its answer
  };

  /// What the timer of its attempts finds, and what follows from that.
  enum class Pace : std::uint8_t {
    Normal,
    Queued,   // behind a silent request: it moves if a peer has a free slot
    Dropped,  // by its server: it is sent again, also to the same one
    Slow,     // its server is slow or vacates: a second attempt starts
    Stalled   // the same at a stalled server; if none can, the request may be ended
  };

  /// For the record of a request. docs/reference/api.md lists them.
  static std::string_view word_for(Cause cause);

  /// All four outlive it.
  Race(Service& service, Request& request, ClientStream& stream, SecondOpinion& opinion);

  /// The oldest comes first.
  [[nodiscard]] const std::vector<std::unique_ptr<Attempt>>& attempts() const { return attempts_; }
  [[nodiscard]] Attempt* present() const { return present_; }
  [[nodiscard]] std::string_view model() const { return demand_.model; }
  [[nodiscard]] bool has_live() const;
  [[nodiscard]] bool was_sent() const { return sent_; }
  /// Of its newest attempt: see AttemptReport::remote.
  [[nodiscard]] bool is_remote() const { return is_remote_; }
  /// A server may have worked on an attempt that is gone.
  [[nodiscard]] bool has_lost_work() const { return ran_ > 0; }
  [[nodiscard]] std::size_t runs() const;
  [[nodiscard]] Need::Is need_is() const;
  [[nodiscard]] std::optional<Time> waits_since() const { return waits_since_; }

  // Starting, in race.cc.
  void recognise_conversation();
  void note_reader(const Server& server);
  [[nodiscard]] std::optional<Lost> why_not_move();
  Choice choose();
  /// The same for a request in the service's queue, whose waiting time it notes.
  /// `in_line`: it also waits for its turn in the Replay.
  Choice choose_in_queue(bool in_line);
  /// Returns until when it may wait for a server.
  Time wait(const Choice& choice);
  /// `rest`: the body that asks for the rest of a begun response.
  Attempt& open(Exchange& exchange, const Choice& choice, const Origin& origin,
                std::optional<std::string> rest);
  void note_sent(Attempt& attempt) { attempt.sent = sent_ = true; }
  /// The client gets the response of this attempt from now on.
  void make_present(Attempt& attempt);
  void update_reading();
  void retire(Attempt& attempt, AttemptEnd how);

  // Failing, in race_failure.cc.
  void give_up(Attempt& attempt, Cause cause);
  /// A younger attempt has won.
  void overtake(Attempt& loser);
  [[nodiscard]] std::optional<Cause> cause_of_held(const Attempt& attempt, Time now);
  [[nodiscard]] std::shared_ptr<Server> next_for_state(const Attempt& attempt) const;
  [[nodiscard]] bool peer_may_have_model(const Attempt& attempt) const;
  /// The only timer of an attempt. Whether a server stalls is for Server to say.
  [[nodiscard]] Pace pace(Time now);
  [[nodiscard]] bool only_unlike_peers() const;
  [[nodiscard]] bool waits_in_vain(Time now) const;
  [[nodiscard]] bool would_harm(Time now) const;
  /// For Pace::Queued. It has no server if no peer has a free slot.
  Choice shorter_queue(Time now);

  Blame blame;

 private:
  [[nodiscard]] Need need() const;
  [[nodiscard]] bool runs_alone() const;
  [[nodiscard]] bool is_rescued() const;
  /// A fault has delayed it, and no server refuses it for a reason of its own.
  [[nodiscard]] bool is_in_backlog() const;
  void note_refusal(Server& server);
  [[nodiscard]] bool only_queues(const Attempt& attempt, Time now) const;
  [[nodiscard]] std::optional<Cause> cause_of_full(const Attempt& attempt, Time now);
  [[nodiscard]] bool may_retry_error(Time now);
  [[nodiscard]] bool peer_has_room(Time now);

  Service& service_;
  Request& request_;
  ClientStream& stream_;
  SecondOpinion& opinion_;
  Demand demand_;

  std::vector<std::unique_ptr<Attempt>> attempts_;
  Attempt* present_ = nullptr;
  Servers tried_;
  Servers without_model_;
  std::size_t ran_ = 0;  // attempts that are gone, and that a server may have worked on
  bool sent_ = false;    // to any server
  Time starts_after_;    // a shortage
  std::uint32_t yields_ = 0;
  std::optional<Time> waits_since_;
  Time waits_anew_;  // a long wait for its turn leaves it the whole time for the next restart
  std::optional<Time> paced_since_;
  bool found_no_server_ = false;
  std::uint32_t refusals_ = 0;              // see kRefusalsMax
  std::uint64_t completed_at_refusal_ = 0;  // Server::completed() at the newest one
  bool tried_for_room_ = false;
  bool is_remote_ = false;
  bool was_dropped_ = false;
};

}  // namespace fettle::gateway
