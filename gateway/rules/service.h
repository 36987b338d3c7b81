// Service: the servers and the open requests of one service. It keeps the queue of requests that
// need a server, and starts them in order when something has changed. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/rules/exchange.h"
#include "gateway/rules/meter.h"
#include "gateway/rules/recent.h"
#include "gateway/rules/refusal.h"
#include "gateway/rules/replay.h"

namespace fettle::gateway {

class Service final : public Pinned, public std::enable_shared_from_this<Service> {
 public:
  /// `attempt_ids`: the newest of all services. It outlives this, as `outside` does.
  Service(Outside& outside, std::uint64_t& attempt_ids);

  void configure(ServiceConfig config);
  void suspect(const Suspicions& suspicions);
  void end_attempts_at(const Server& server);
  void fail_all(Lost why);
  /// Returns how many have that ID.
  std::size_t end_requests(const std::string& id);
  /// Without its running attempts.
  [[nodiscard]] ServiceStatus status(bool with_traffic) const;
  /// Appends those of the next `count` requests. `next` begins as 0, and is so again at the end.
  void list_attempts(std::uint64_t& next, std::size_t count,
                     std::vector<RunningAttempt>& into) const;

  std::shared_ptr<Exchange> take(Request request, std::shared_ptr<Trace> client);
  /// The same for a request that its caller ends before it has begun.
  std::shared_ptr<Exchange> add(Request request, std::shared_ptr<Trace> client);
  /// Counts a request that has ended, also in an older process. `reason`: why it was saved or lost.
  void count(RequestResult result, std::string_view reason);
  void tick();
  [[nodiscard]] bool is_idle() const { return exchanges_.empty(); }
  /// No request is open and no server in doubt, so tick() need not come every kTick.
  [[nodiscard]] bool is_at_rest() const;
  /// The gateway's host is in maintenance. That expires also without fettled.
  [[nodiscard]] bool is_maintained() const;
  /// A server's state has changed, so the queue is served when the events at hand are done.
  void wake();

  // For its exchanges.
  [[nodiscard]] Outside& outside() const { return outside_; }
  [[nodiscard]] const std::shared_ptr<const ServiceConfig>& config() const { return config_; }
  std::uint64_t next_attempt_id() { return ++attempt_ids_; }
  /// Empty. It is valid until the next call.
  std::string& scratch();
  /// A pass over so many bytes of a body is being made.
  void note_work(std::size_t bytes) { worked_bytes_ += bytes; }
  /// True: enough of those were made for one turn. The next turn gives all watched requests a tick.
  bool yields();
  void queue(Exchange& exchange);
  /// It gets each tick until it is calm.
  void watch(Exchange& exchange) { watched_.emplace(exchange.number, &exchange); }
  /// For a request that has found no server since then.
  [[nodiscard]] Time waits_until(Time since) const;
  /// What a client is told of a request that is lost.
  [[nodiscard]] Refusal refusal(Lost why) const;
  /// It is destroyed when the events at hand are done, since one of them may be its own.
  void discard(std::unique_ptr<Attempt> attempt);
  /// For an attempt that has an `earlier_lead`.
  Replay::Part part_in(const std::shared_ptr<const Fault>& fault, const Attempt& attempt);
  void finished(Exchange& exchange, std::optional<RescueReport> rescue);

  Pool pool;
  Suspects suspects;
  Replay replay;
  Meter meter;
  core::HarmLog harm;
  Recent<std::string, std::string> stored{kStoredIdsMax};     // by a response's id: its server
  Recent<std::string, Time> accepted_keys{kAcceptedKeysMax};  // by hash; see key_check.h
  bool has_refused_a_key = false;
  std::size_t key_checks = 0;  // that run

 private:
  void settle();
  void tick_exchanges(Time now);
  void sort_queue();
  /// `whole`: also those far behind the first that cannot start.
  void serve_queue(bool whole);
  [[nodiscard]] std::vector<std::shared_ptr<Exchange>> all() const;

  Outside& outside_;
  std::uint64_t& attempt_ids_;
  std::shared_ptr<const ServiceConfig> config_;
  Servers former_;  // they have left the list, and requests still run there
  std::uint64_t taken_ = 0;
  std::map<std::uint64_t, std::shared_ptr<Exchange>> exchanges_;  // by Exchange::number
  std::map<std::uint64_t, Exchange*> watched_;
  std::uint64_t next_calm_ = 0;                                 // they get a tick in turns
  std::map<Exchange::Place, std::shared_ptr<Exchange>> queue_;  // also some that have left it
  std::vector<std::shared_ptr<void>> discarded_;
  std::string scratch_;
  std::size_t worked_bytes_ = 0;  // since the last tick or yield
  bool has_yielded_ = false;
  bool woken_ = false;
  bool checked_ = false;  // a check has ended, or a suspicion has changed

  /// Nothing: fettled is away. After the gateway's start it gets that long to come.
  std::optional<Time> suspicions_until_;
  bool recovering_ = false;
  std::optional<Duration> repair_takes_;
  bool stopped_ = false;
  std::optional<Duration> starts_in_;
  std::optional<Time> no_server_since_;

  std::uint64_t requests_ = 0;
  std::map<std::string, std::uint64_t> saved_;
  std::map<std::string, std::uint64_t> lost_;
};

}  // namespace fettle::gateway
