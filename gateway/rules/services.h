// Services: all that one gateway serves. It carries out fettled's orders. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "gateway/protocol/refusal_reason.h"
#include "gateway/rules/departure.h"
#include "gateway/rules/kept.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {

class Services final : public Pinned {
 public:
  explicit Services(Outside& outside,
                    std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>())
      : outside_(outside), memory_(std::move(memory)) {}

  /// Any order but Follow. The caller adds to the reply what concerns the process and its sockets,
  /// and the running attempts.
  Reply carry_out(const Order& order);
  /// The orders that bring a new gateway into the present state.
  [[nodiscard]] std::vector<Order> saved() const;
  [[nodiscard]] std::set<std::string> listeners() const;
  /// The `listen` for which one of those stands.
  [[nodiscard]] std::string listener_for(const std::string& address) const;
  [[nodiscard]] Result<Service*> find(const std::string& name) const;
  /// In the order of their names.
  [[nodiscard]] std::vector<Service*> at(const std::string& listener) const;

  /// Every kTick.
  void tick();
  /// Every kTick. `has_clients`: a connection is open. True: the host's maintenance has found no
  /// idle moment and has failed the requests, so the caller ends the other connections.
  bool follow_maintenance(bool has_clients);
  void fail_all(Lost why);
  [[nodiscard]] bool is_idle() const;
  /// Nothing waits for the next tick, so that may come seconds later.
  [[nodiscard]] bool is_at_rest() const;
  [[nodiscard]] Kept kept() const { return Kept(memory_); }
  [[nodiscard]] MemoryBudget& memory() const { return *memory_; }
  [[nodiscard]] const std::shared_ptr<RequestList>& requests() const { return requests_; }
  [[nodiscard]] Time now() const { return outside_.now(); }

  /// `retry` is called at each tick, the oldest first, for as long as its owner keeps it.
  void each_tick(const std::shared_ptr<std::function<void()>>& retry) { waiting_.push_back(retry); }
  /// Lists and counts a request that has ended in an older process, from its to_json().
  void adopt(std::string_view json);
  /// A request of that service has come.
  void note_request(const Service& service);
  /// Most refusals come before the service is known. So each counts for the service that got the
  /// listener's newest request, which shares them out as the traffic is.
  /// `had_service`: the request was handed to one, which counts it as ended.
  /// Returns that service's name; empty: the listener has none.
  std::string count_refusal(const std::string& listener, RefusalReason why,
                            bool had_service = false);

  Departure departure;

 private:
  struct Refusals {
    std::map<std::string, std::uint64_t> by_reason;
    std::uint64_t requests = 0;  // lost ones that their service has not counted
  };

  /// A service that does not listen as it was configured.
  struct Followed {
    ListenAt order;
    std::vector<std::string> configured;  // its addresses by the last Configure
  };

  [[nodiscard]] ServiceConfig configured(const Service& service) const;
  void configure(Service& service, ServiceConfig config);
  Status carry_out(const ListenAt& order, Reply& reply);
  Status carry_out(const Configure& order, Reply& reply);
  Status carry_out(const KeepOnly& order, Reply& reply);
  Status carry_out(const SetServer& order, Reply& reply);
  Status carry_out(const Suspicions& order, Reply& reply);
  Status carry_out(const EndAttempts& order, Reply& reply);
  Status carry_out(const Survey& order, Reply& reply);
  Status carry_out(const EndRequest& order, Reply& reply);
  Status carry_out(const ListRequests& order, Reply& reply);
  static Status carry_out(const Follow& /*order*/, Reply& /*reply*/) { return {}; }
  [[nodiscard]] Result<Server*> find(const std::string& service, const std::string& name) const;

  Outside& outside_;
  std::uint64_t attempt_ids_ = 0;
  std::shared_ptr<MemoryBudget> memory_;
  std::shared_ptr<RequestList> requests_ = std::make_shared<RequestList>(outside_);
  std::vector<std::weak_ptr<std::function<void()>>> waiting_;  // for the next tick
  std::map<std::string, std::string> newest_;                  // by listener: a service
  std::map<std::string, Refusals> refusals_;                   // by service
  std::map<std::string, Followed> followed_;                   // by service
  std::map<std::string, std::shared_ptr<Service>> services_;
  std::vector<std::shared_ptr<Service>> removed_;  // until their requests have ended
};

}  // namespace fettle::gateway
