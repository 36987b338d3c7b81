// Exchange: one request of a client, from its first attempt to its end. Start reading here. Pure.
//
//   queued -> an attempt -> its response goes to the client                   exchange_response.cc
//     ^          |- broke, or ended without its last event ----------.
//     |          |- an error: held while the server is checked ------+-> may it move?  exchange.cc
//     |          '- silent at a server that hangs: it stays open ----'      | no: it fails visibly
//     '---------------------------------------------------------------------' yes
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
  Exchange(Service& service, Request request, ClientPort& client);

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
  void end_attempts_at(const Server& server);
  void fail(Lost why);
  /// While its server is well, tick() has nothing to do for hours.
  [[nodiscard]] bool is_calm() const;
  [[nodiscard]] bool is_queued() const { return queued_; }
  [[nodiscard]] bool is_done() const { return client_ == nullptr; }
  [[nodiscard]] bool waits_for_server() const { return queued_ && waits_since_ && !has_live(); }
  /// Lower goes first: new requests by their arrival, then streams and then suspects by their size.
  [[nodiscard]] std::pair<Need::Is, std::size_t> place_in_queue() const;
  void list_attempts(std::vector<RunningAttempt>& into, Time now) const;

  // From its attempts.
  void connected(Attempt& attempt);
  void server_caught_up();
  void responded(Attempt& attempt);
  void plain_body(Attempt& attempt, std::string_view bytes);
  void event(Attempt& attempt, std::string_view event);
  void ended(Attempt& attempt);
  void broke(Attempt& attempt);
  void count_kept();
  void wake_service();

 private:
  // exchange.cc
  [[nodiscard]] bool is_repeatable() const;
  [[nodiscard]] bool has_live() const;
  [[nodiscard]] bool has_tokens() const;
  [[nodiscard]] Need::Is need_is() const;
  [[nodiscard]] Need need() const;
  [[nodiscard]] std::optional<Lost> why_not_move();
  Choice choose();
  void start(const Choice& choice);
  void wait_for_server(const Choice& choice);
  void queue();
  void move_on();
  void reconnect(Attempt& attempt);
  void retire(Attempt& attempt, AttemptEnd how);
  void note_failure(const Attempt& attempt);
  void count_death(Attempt& attempt);
  void take_death_back(Attempt& attempt);
  void acquit(Attempt& attempt);
  const Suspects::Key& key();
  void watch_silence(Time now);
  bool review(Attempt& attempt, Time now);
  bool review_broken(Attempt& attempt, Time now);

  // exchange_response.cc
  bool looks_elsewhere_for_state(Attempt& attempt);
  [[nodiscard]] bool holds_opening() const;
  void hold_error(Attempt& attempt, std::string_view first_bytes);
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
  ClientPort* client_;  // null: it is done
  Request request_;
  Origin origin_;
  Time began_;
  bool uploading_;

  std::vector<std::unique_ptr<Attempt>> attempts_;  // open or held, the oldest first
  Attempt* present_ = nullptr;                      // whose response the client is getting
  Servers tried_;
  std::uint32_t sent_ = 0;  // attempts
  bool queued_ = false;
  std::optional<Time> waits_since_;
  bool tried_for_room_ = false;
  // Of the answer since its newest token. To find each out costs a pass over the request.
  std::optional<bool> may_rest_anew_;  // false: it needs a continuation
  std::optional<Lost> no_rest_;
  bool closing_asked_ = false;

  std::uint32_t deaths_ = 0;
  std::uint32_t earlier_deaths_ = 0;  // of equal requests before it
  std::optional<Suspects::Key> key_;

  // What the client has got.
  bool head_sent_ = false;
  std::optional<Answer> answer_;  // if that is a stream of events
  std::optional<Framing> framing_;
  std::string version_;  // of the server that wrote it
  bool progressed_ = false;
  std::optional<Time> last_event_at_;
  bool client_behind_ = false;
  bool id_noted_ = false;
  Time sent_at_;  // the newest token, or the start
  Time commented_at_;

  std::optional<RescueReport> rescue_;  // since its first trouble
  bool in_trouble_ = false;             // no token has come since the newest
};

}  // namespace fettle::gateway
