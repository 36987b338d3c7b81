// Intake: one request as it arrives. It refuses closed paths, keeps the body as far as it may,
// chooses the service by `model`, and responds to what the gateway serves itself. Pure.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/rules/key_check.h"
#include "gateway/rules/model_listing.h"
#include "gateway/rules/refusal.h"
#include "gateway/rules/services.h"

namespace fettle::gateway {

class Intake final : public Pinned {
 public:
  /// An upload waits for memory for at most this long.
  static constexpr Duration kMemoryWithin = std::chrono::seconds(60);

  /// It may respond at once. All arguments but `head` outlive it.
  Intake(Services& services, const std::string& listener, RequestHead head, ClientPort& client);

  // After the response has ended, these do nothing.
  void body(std::string_view bytes);
  void complete();
  void client_caught_up();
  /// Ends the work at the server. The client's port is not used any more.
  void client_left();
  /// A service has the request.
  [[nodiscard]] bool is_handed_over() const { return exchange_ != nullptr; }
  /// As in ServiceConfig.
  [[nodiscard]] bool is_transparent() const { return is_transparent_; }
  [[nodiscard]] const std::shared_ptr<Trace>& trace() const { return trace_; }

 private:
  void begin();
  [[nodiscard]] bool passes_at(const Service& service) const;
  [[nodiscard]] Service* choose(const std::vector<Service*>& services) const;
  void read_facts();
  bool merge_lists();
  bool checks_key(Service& service, std::function<void()> then);
  std::shared_ptr<Exchange> leave_to(Service& service);
  void make_room();
  [[nodiscard]] std::size_t capacity_wanted() const;
  bool reserve(std::size_t capacity, std::size_t total_max);
  bool try_to_pass();
  void wait_for_memory(std::size_t capacity);
  void stop_waiting();
  void hand_over(bool whole);
  void refuse_with(const Refusal& refusal);
  void refuse_with(const Refusal& refusal, RefusalReason why);

  Services& services_;
  const std::string& listener_;
  std::shared_ptr<Trace> trace_;
  ClientPort& client_;              // the same
  std::optional<Request> request_;  // until it is handed over or has its response
  std::uint64_t body_max_ = 0;
  bool is_transparent_ = false;
  bool has_reserved_ = false;
  bool keeps_ = true;                             // else the body is only read to find its service
  std::shared_ptr<std::function<void()>> retry_;  // while it waits for memory
  bool is_complete_ = false;
  std::vector<std::unique_ptr<KeyCheck>> key_checks_;
  bool waits_for_key_ = false;
  std::unique_ptr<ModelListing> listing_;
  std::shared_ptr<Exchange> exchange_;
};

}  // namespace fettle::gateway
