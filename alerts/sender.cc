// Happy path: sent → the receiver answers → told. Failures: a receiver that cannot be made, for
// want of its secret: nothing was sent, and another member may have it.
#include "alerts/sender.h"

#include <utility>

#include "base/text.h"

namespace fettle::alerts {
namespace {

/// A quotation may have any bytes, for which a receiver would refuse the whole message.
Delivery in_valid_utf8(Delivery delivery) {
  for (std::string* text : {&delivery.text, &delivery.title, &delivery.json})
    *text = valid_utf8(std::move(*text));
  return delivery;
}

}  // namespace

Sender::Sender(io::Loop& loop, ReceiverContext context)
    : loop_(loop), context_(std::move(context)) {}

Sender::~Sender() { *alive_ = false; }

void Sender::send(const core::ReceiverSpec& receiver, const Delivery& delivery, Done done) {
  const auto is_outdated = [&](const Restore& one) {
    return one.delivery.cause() == delivery.cause();
  };
  const bool interrupts = !restores_.empty() && is_outdated(restores_.front());
  std::erase_if(restores_, is_outdated);
  if (interrupts) {
    under_way_.erase(restoring_);
    restore_next();
  }
  auto made = make_unless_held(receiver);
  if (!made) {
    loop_.post([alive = alive_, done = std::move(done), why = made.error().what] {
      if (*alive) done({core::DeliveryResult::NotSent, why});
    });
    return;
  }
  const std::uint64_t number = next_++;
  Receiver& one = *under_way_.emplace(number, std::move(*made)).first->second;
  one.deliver(in_valid_utf8(delivery), [this, number, receiver, delivery,
                                        done = std::move(done)](const Receipt& receipt) {
    forget(number);
    if (!receipt.may_be_too_large) return done(hold_if_asked(receiver, receipt));
    const Delivery brief = delivery.in_short();
    if (brief.text.size() + brief.json.size() >= delivery.text.size() + delivery.json.size())
      return done(hold_if_asked(receiver, receipt));
    send(receiver, brief, [done, refusal = receipt.reason](Receipt second) {
      if (second.result == core::DeliveryResult::Delivered)
        second.reason += " It takes large alerts only in a short form: " + refusal + ".";
      done(second);
    });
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

void Sender::restore(std::vector<Restore> alerts, std::function<void(const std::string&)> failed) {
  cancel_restores();
  for (Restore& one : alerts) {
    one.delivery.restores = true;
    restores_.push_back(std::move(one));
  }
  on_restore_failure_ = std::move(failed);
  restore_next();
}

void Sender::cancel_restores() {
  if (!restores_.empty()) under_way_.erase(restoring_);
  restores_.clear();
}

void Sender::restore_next() {
  while (!restores_.empty()) {
    auto made = make_unless_held(restores_.front().receiver);
    if (!made) {
      restore_failed(made.error().what);
      continue;
    }
    restoring_ = next_++;
    Receiver& one = *under_way_.emplace(restoring_, std::move(*made)).first->second;
    return one.deliver(in_valid_utf8(restores_.front().delivery), [this](const Receipt& receipt) {
      forget(restoring_);
      if (receipt.result == core::DeliveryResult::Delivered) {
        restores_.pop_front();
      } else {
        restore_failed(hold_if_asked(restores_.front().receiver, receipt).reason);
      }
      restore_next();
    });
  }
}

void Sender::restore_failed(const std::string& reason) {
  const std::string name = restores_.front().receiver.name;
  std::erase_if(restores_, [&](const Restore& one) { return one.receiver.name == name; });
  on_restore_failure_("could not check that " + name + " has the firing alerts: " + reason);
}

Result<std::unique_ptr<Receiver>> Sender::make_unless_held(const core::ReceiverSpec& receiver) {
  std::erase_if(holds_,
                [now = io::Loop::now()](const auto& one) { return one.second.until <= now; });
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
