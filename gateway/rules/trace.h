// Trace: follows one request for operators. It stands before the client's port, gives the response
// its ID, and counts for the Meter and the RequestList. Nothing is decided by it. Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/reported_tokens.h"
#include "gateway/formats/request.h"
#include "gateway/protocol/refusal_reason.h"
#include "gateway/rules/keep_alive.h"
#include "gateway/rules/request_list.h"

namespace fettle::gateway {

class Answer;
class Attempt;
class Server;
class Service;

class Trace final : public ClientPort {
 public:
  static constexpr std::size_t kTextBytesMax = 200;  // of what a client chose, its ID too
  static constexpr std::size_t kAttemptsKeptMax = 8;

  /// `client` outlives each call of the port.
  Trace(const std::shared_ptr<RequestList>& list, const RequestHead& head, ClientPort& client);
  ~Trace() override;
  Trace(const Trace&) = delete;
  Trace& operator=(const Trace&) = delete;
  Trace(Trace&&) = delete;
  Trace& operator=(Trace&&) = delete;

  void head(const ResponseHead& head) override;
  void body(std::string_view bytes) override;
  void end() override { keep_alive_.end(); }
  void abort() override { client_.abort(); }
  void cut() override { client_.cut(); }
  [[nodiscard]] bool is_behind() const override { return client_.is_behind(); }
  void hold_upload(bool held) override { client_.hold_upload(held); }
  void tunnel(std::unique_ptr<ServerPort> server) override { client_.tunnel(std::move(server)); }
  /// Before head(). The record shows nothing of it.
  void keep_alive(Api api) { keep_alive_.comment(api, id_); }

  [[nodiscard]] const Origin& origin() const { return open_.record.origin; }
  [[nodiscard]] const std::string& id() const { return id_; }
  void names_model(std::string_view model);
  /// The gateway refuses it, with that status if it can still send one. Without a service, which
  /// would end it, it ends here and is listed for `service`.
  void refused(const std::string& service, RefusalReason why, std::uint16_t status);

  // From its Exchange and its Attempts, until finish().
  void begin(Service& service, const Route& route);
  void waits();
  /// False: it was a false alarm.
  void set_rescuing(bool rescuing);
  void started(const Attempt& attempt);
  /// `answer`: null for a response that is no stream. This is the hot path.
  void progressed(const Attempt& attempt, const Answer* answer);
  void ended(const Attempt& attempt, const AttemptReport& report);
  void broke(const Attempt& attempt, const Break& why);
  /// `cause` is a constant.
  void given_up(const Attempt& attempt, std::string_view cause);
  void finish(const Answer* answer, const std::optional<RescueReport>& rescue, bool client_left,
              std::uint64_t request_bytes);

 private:
  [[nodiscard]] double ms_until(Time time) const;
  AttemptRecord* record_of(const Attempt& attempt);
  void set_result(RequestResult result);
  void count_output(std::uint64_t tokens);
  void count_tokens(const Answer* answer);
  void note_rescue(const RescueReport& rescue);
  void count_times();
  void close();

  std::shared_ptr<RequestList> list_;
  ClientPort& client_;
  KeepAlive keep_alive_{client_};
  RequestList::Open open_;
  std::string id_;  // the client's, the server's, or else one of the gateway
  bool id_is_clients_ = false;
  bool is_closed_ = false;

  Service* service_ = nullptr;
  std::string_view operation_;  // empty: it is no inference
  bool body_has_counts_ = false;
  ReportedTokens in_body_;
  std::shared_ptr<Server> writer_;  // of the newest token
  std::uint64_t writing_ = 0;       // its attempt
  std::uint64_t tokens_ = 0;        // of the answer, as far as they are counted
  std::optional<Time> first_token_at_;
  Time last_token_at_;
  bool rescuing_ = false;
};

}  // namespace fettle::gateway
