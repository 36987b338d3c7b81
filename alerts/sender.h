// Sender: sends a message to its receiver, once, and says how that ended. Whether it is tried
// again, and by whom, the engine decides (core/outbox.h). Messages do not wait for each other.
// While a receiver's Retry-After lasts, a try fails here without a request.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "alerts/receiver.h"
#include "io/loop/loop.h"

namespace fettle::alerts {

class Sender {
 public:
  using Done = std::function<void(const Receipt&)>;

  Sender(io::Loop& loop, ReceiverContext context);
  ~Sender();
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  /// Answers exactly once, on the loop, never from within.
  void send(const core::ReceiverSpec& receiver, const Delivery& delivery, Done done);
  /// Whether a message would get there now; answers as send().
  void look(const core::ReceiverSpec& receiver, std::function<void(Status)> done);
  /// The secrets have changed, and with them perhaps the URLs that sent a Retry-After.
  void end_holds() { holds_.clear(); }

 private:
  /// A Retry-After of a receiver with these options.
  struct Hold {
    core::Options options;
    core::Time until;
    std::string reason;
  };

  Result<std::unique_ptr<Receiver>> make_unless_held(const core::ReceiverSpec& receiver);
  Receipt hold_if_asked(const core::ReceiverSpec& receiver, Receipt receipt);
  void forget(std::uint64_t number);

  io::Loop& loop_;
  ReceiverContext context_;
  std::uint64_t next_ = 0;
  std::map<std::uint64_t, std::unique_ptr<Receiver>> under_way_;
  std::map<std::string, Hold> holds_;  // by receiver
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::alerts
