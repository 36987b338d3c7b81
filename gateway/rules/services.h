// Services: all that one gateway serves. It carries out fettled's orders. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {

class Services final : public Pinned {
 public:
  explicit Services(Outside& outside) : outside_(outside) {}

  /// Any order but Follow. The caller adds to the reply what concerns the process and its sockets,
  /// and the running attempts.
  Reply carry_out(const Order& order);
  /// The orders that bring a new gateway into the present state.
  [[nodiscard]] std::vector<Order> saved() const;
  [[nodiscard]] std::set<std::string> listeners() const;
  [[nodiscard]] Result<Service*> find(const std::string& name) const;
  /// In the order of their names.
  [[nodiscard]] std::vector<Service*> at(const std::string& listener) const;

  /// Every kTick.
  void tick();
  void fail_all(Lost why);
  [[nodiscard]] bool is_idle() const;
  [[nodiscard]] Kept kept() const { return Kept(kept_); }

 private:
  Status carry_out(const Configure& order, Reply& reply);
  Status carry_out(const KeepOnly& order, Reply& reply);
  Status carry_out(const SetServer& order, Reply& reply);
  Status carry_out(const Suspicions& order, Reply& reply);
  Status carry_out(const EndAttempts& order, Reply& reply);
  Status carry_out(const Survey& order, Reply& reply);
  static Status carry_out(const Follow& /*order*/, Reply& /*reply*/) { return {}; }
  [[nodiscard]] Result<Server*> find(const std::string& service, const std::string& name) const;

  Outside& outside_;
  std::uint64_t attempt_ids_ = 0;
  std::shared_ptr<std::size_t> kept_ = std::make_shared<std::size_t>(0);
  std::map<std::string, std::shared_ptr<Service>> services_;
  std::vector<std::shared_ptr<Service>> removed_;  // until their requests have ended
};

}  // namespace fettle::gateway
