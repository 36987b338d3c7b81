// Attempt: one request at one server. It cuts the response into events, holds an error back, keeps
// the server's counts, and reports its end. Its Exchange decides what follows from each. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "gateway/formats/answer.h"
#include "gateway/formats/failure.h"
#include "gateway/rules/server.h"

namespace fettle::gateway {

class Answer;
class Exchange;

class Attempt final : public ServerEvents {
 public:
  /// `report`: with the service and the request filled in.
  Attempt(Exchange& exchange, std::shared_ptr<Server> at, std::uint64_t its_id,
          AttemptReport report, const Workload::Plan& plan, Outside& outside);

  /// Counts against the server's pace until its first token. `alone`: it is a suspect at the last
  /// server.
  void pace(bool alone);
  /// Counts in Server::copies until its first token.
  void mark_as_copy();
  /// So many bytes of tokens have come.
  void progressed(std::size_t bytes);
  /// Notes for its report what the text looks like: after each event of a stream, and for the
  /// first bytes of any other response.
  void inspect(const Answer& answer, EventIs event);
  void inspect(std::string_view body);
  /// It has failed, and waits for that check of its server. The rest of its response goes to
  /// `held`.
  void hold(std::string_view first_bytes, std::uint64_t check);
  /// Reports its end, once, and takes it off the server's counts.
  void count_end(AttemptEnd how);
  /// The same, and no event follows.
  void close(AttemptEnd how);
  /// Frees `rest` once the port no longer reads it.
  void forget_sent_rest();

  /// It may still serve the request.
  [[nodiscard]] bool is_live() const { return port && !held_since; }
  /// It has no token yet, and a healthy server may need this long for its prompt.
  [[nodiscard]] bool may_be_in_prefill(Time now) const;
  /// It has had a token, or a part of a response that is no stream.
  [[nodiscard]] bool has_moved() const { return report_.first_token != Duration{0}; }
  [[nodiscard]] bool is_copy() const { return is_copy_; }
  [[nodiscard]] std::uint16_t status() const { return response.status; }
  /// By its status, and by the error that it holds.
  [[nodiscard]] Failure failure() const { return failure_of(status(), held); }
  [[nodiscard]] Exchange& exchange() const { return exchange_; }
  [[nodiscard]] std::size_t kept_bytes() const;
  [[nodiscard]] RunningAttempt running(Time now) const;

  const std::shared_ptr<Server> server;
  const std::string version;  // of the server, when it began
  const Time began;
  const std::uint64_t id;
  std::unique_ptr<ServerPort> port;
  /// If it asks for the rest of an answer: the request until it is sent, and the proof for that.
  std::optional<std::string> rest;
  std::shared_ptr<const ServiceConfig> config;
  bool continues = false;
  std::uint64_t request_bytes = 0;
  bool needs_preparing = false;  // as RequestFacts has it
  bool is_opaque = false;        // its response passes unread, even if it has events
  bool sent = false;
  bool is_dropped = false;             // it is among Suspicions::dropped
  bool reused = false;                 // its connection has carried another request
  bool paused = false;                 // its response is not read, so that a second attempt can win
  std::shared_ptr<const Fault> fault;  // of its server, if that counts against the request
  /// It replaces an attempt that began then on a reused connection, which the server may have got.
  std::optional<Time> replaces_since;
  std::optional<Duration> earlier_lead;  // as Blame::first_lead() was at its start
  std::string body_hash;                 // with that, if its request has had no token
  bool was_one_of_several = false;       // its request, at an earlier fault (replay.h)

  ResponseHead response;           // status 0: none yet
  std::optional<Framing> framing;  // of a response that is a stream of events
  bool has_events = false;         // its content type says so, also if it passes unread
  std::string waiting;             // its response so far, until it is chosen for the client
  Time moved_at;                   // its newest token, or its start
  std::optional<Time> held_since;
  std::string held;
  std::uint64_t awaits_check = 0;
  bool is_broken = false;   // it is held without an error
  bool held_whole = false;  // the response ended properly

 private:
  void connected() override;
  void caught_up() override;
  void head(ResponseHead head) override;
  void body(std::string_view bytes) override;
  void end() override;
  void broken(const Break& why) override;
  void keep_held(std::string_view bytes);
  void gather(std::string_view bytes);
  void cut_events(std::string_view bytes);
  [[nodiscard]] std::size_t older_running() const;
  void note_first_token();
  void end_pacing();
  void end_as_copy();
  void end_waiting();

  Exchange& exchange_;
  Outside& outside_;
  AttemptReport report_;
  std::uint32_t events_ = 0;
  bool counted_ = false;
  bool is_copy_ = false;
  bool is_waiting_ = false;              // it counts in ServerTraffic::waiting
  std::uint64_t inferences_before_ = 0;  // begun at its server
  std::optional<Workload::Job> job_;     // of an inference
  bool is_work_ = false;                 // its bytes show that the engine works
  std::size_t uncounted_bytes_ = 0;      // since Exchange::count_kept()
  std::string partial_;                  // the beginning of an event, or of a body of JSON
  bool paces_ = false;
  bool paces_suspects_ = false;
};

}  // namespace fettle::gateway
