// Blame: the faults of servers at which one request ran. They decide whether it counts as fatal.
// Until it has a token, they are shared with equal requests through the service's Suspects. Pure.
#pragma once

#include "gateway/rules/client_stream.h"
#include "gateway/rules/suspects.h"

namespace fettle::gateway {

class Blame {
 public:
  Blame(Service& service, const Request& request, const ClientStream& stream)
      : service_(service), request_(request), stream_(stream) {}

  [[nodiscard]] const Faults& faults() const { return faults_; }
  /// It gets no further attempt.
  [[nodiscard]] bool is_fatal() const;
  /// Nor do its repeats.
  [[nodiscard]] bool is_banned() const;
  /// At its first death (replay.h). Nothing: it ran at none.
  [[nodiscard]] std::optional<Duration> first_lead() const;
  /// The same, if the service has only one node.
  [[nodiscard]] std::optional<Duration> lead() const;
  [[nodiscard]] bool was_one_of_several() const { return clues_.shared != nullptr; }
  /// It repeats one of several requests that may have caused a second crash, and none is banned
  /// yet.
  [[nodiscard]] bool must_run_alone() const;
  /// It has run at a second fault, which did not count.
  [[nodiscard]] bool was_bystander() const { return was_bystander_; }
  /// Equal for equal requests. Empty: it has never been a suspect.
  [[nodiscard]] std::string body_hash() const { return key_ ? key_->second : ""; }
  /// Takes over the faults of equal requests before it.
  void inherit();
  /// `fault`: of the attempt's server; null if that has none.
  void count(Attempt& attempt, std::shared_ptr<const Fault> fault);
  /// Call it before the attempt is closed. A hang that it has caused may not show before the
  /// request goes elsewhere.
  void count_silence(Attempt& attempt);
  /// The attempt's server has worked on the request. So that did not stop it, and is no suspect.
  void clear(Attempt& attempt);
  /// Equal for equal requests.
  const Suspects::Key& key();

 private:
  Service& service_;
  const Request& request_;
  const ClientStream& stream_;
  Faults faults_;
  std::size_t earlier_faults_ = 0;  // the first so many are inherited
  Suspects::Clues clues_;
  bool was_bystander_ = false;
  std::optional<Suspects::Key> key_;
};

}  // namespace fettle::gateway
