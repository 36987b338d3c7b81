// Happy path: sent → the receiver answers → told. Failures: a receiver that cannot be made, for
// want of its secret: nothing was sent, and another member may have it.
#include "alerts/sender.h"

#include <utility>

namespace fettle::alerts {

Sender::Sender(io::Loop& loop, ReceiverContext context)
    : loop_(loop), context_(std::move(context)) {}

Sender::~Sender() { *alive_ = false; }

void Sender::send(const core::ReceiverSpec& receiver, const Delivery& delivery, Done done) {
  auto made = make_unless_held(receiver);
  if (!made) {
    loop_.post([alive = alive_, done = std::move(done), why = made.error().what] {
      if (*alive) done({core::DeliveryResult::NotSent, why});
    });
    return;
  }
  const std::uint64_t number = next_++;
  Receiver& one = *under_way_.emplace(number, std::move(*made)).first->second;
  one.deliver(delivery, [this, number, receiver, done = std::move(done)](const Receipt& receipt) {
    forget(number);
    done(hold_if_asked(receiver, receipt));
  });
}

void Sender::look(const core::ReceiverSpec& receiver, std::function<void(Status)> done) {
  auto made = make(receiver, context_);
  if (!made) {
    loop_.post([alive = alive_, done = std::move(done), why = made.error()] {
      if (*alive) done(std::unexpected(why));
    });
    return;
  }
  const std::uint64_t number = next_++;
  Receiver& one = *under_way_.emplace(number, std::move(*made)).first->second;
  one.look([this, number, done = std::move(done)](const Status& ready) {
    forget(number);
    done(ready);
  });
}

Result<std::unique_ptr<Receiver>> Sender::make_unless_held(const core::ReceiverSpec& receiver) {
  std::erase_if(holds_, [now = io::Loop::now()](const auto& one) { return one.second.until <= now; });
  const auto hold = holds_.find(receiver.name);
  if (hold != holds_.end() && hold->second.options == receiver.options) {
    return fail(Code::Busy, hold->second.reason);
  }
  return make(receiver, context_);
}

Receipt Sender::hold_if_asked(const core::ReceiverSpec& receiver, Receipt receipt) {
  if (receipt.retry_after <= core::Duration{0}) return receipt;
  const core::WallTime end{io::Loop::wall_now().ms +
                           receipt.retry_after / std::chrono::milliseconds(1)};
  receipt.reason += " (Retry-After: no request until " + to_string(end) + ")";
  holds_[receiver.name] = {receiver.options, io::Loop::now() + receipt.retry_after, receipt.reason};
  return receipt;
}

/// The receiver goes when it has returned: it may still use what it holds.
void Sender::forget(std::uint64_t number) {
  loop_.post([this, alive = alive_, number] {
    if (*alive) under_way_.erase(number);
  });
}

}  // namespace fettle::alerts
