#include "group/distress.h"

#include <algorithm>

#include "core/paging/outbox.h"

namespace fettle::group {

bool Distress::look(core::Time now, bool in_trouble, Index last) {
  const bool told = message_.status == core::AlertStatus::Firing;
  if (!in_trouble) {
    well_at_ = now;
    // The receiver that took the page hears of its end.
    if (told) message_ = {.due = now, .refused = message_.refused};
  } else if (!told && now - well_at_ >= after_) {
    number_ = last_ == last ? std::max(number_ + 1, first_) : first_;
    alarm_ = 1;
    last_ = last;
    message_ = {core::AlertStatus::Firing, now};
  }
  return message_.due <= now;
}

void Distress::worsen(core::Time now) {
  if (message_.status != core::AlertStatus::Firing) return;
  ++number_;
  ++alarm_;
  message_ = {.status = core::AlertStatus::Firing, .due = now, .refused = message_.refused};
}

Sending Distress::take(const core::Spec& spec, std::string trouble, std::string over) {
  message_.due = core::kNever;
  Sending sending{.attempt = ++message_.attempt, .lasts = true};
  core::Alert& alert = sending.alert;
  const bool firing = message_.status == core::AlertStatus::Firing;
  alert = {.key = key(),
           .status = message_.status,
           .severity = firing ? core::Severity::Critical : core::Severity::Info,
           .text = std::move(firing ? trouble : over),
           .alarm = alarm_};
  const auto names = core::receivers_of_pages(spec);
  const auto first = std::ranges::find(names, spec.route.receiver);
  if (first == names.end()) return sending;
  const auto place = static_cast<std::size_t>(first - names.begin()) + message_.refused;
  message_.receivers = names.size();
  alert.receiver = names[place % names.size()];
  sending.receiver = *std::ranges::find(spec.receivers, alert.receiver, &core::ReceiverSpec::name);
  return sending;
}

std::string Distress::key() const {
  return prefix_ + std::to_string(last_.value) + "/" + std::string(to_string(message_.status)) +
         "/" + core::message_number(state_, number_);
}

/// A message that did not arrive goes to the next receiver of the spec.
void Distress::finished(core::Time now, const core::command::AlertFinished& finished) {
  constexpr core::Duration kAgain = std::chrono::seconds(10);
  constexpr core::Duration kRepeat = std::chrono::minutes(5);
  constexpr std::uint32_t kRepeatsMax = 3;
  if (finished.attempt != message_.attempt || finished.key != key()) return;
  const bool refused = finished.result == core::DeliveryResult::Refused;
  if (refused || finished.result == core::DeliveryResult::NotSent) {
    const bool all_asked = ++message_.refused % message_.receivers == 0;
    message_.due = now + (refused && all_asked ? kRepeat : kAgain);
  } else if (finished.result == core::DeliveryResult::Unanswered) {
    if (++message_.unanswered > kRepeatsMax) {
      if (message_.status == core::AlertStatus::Resolved) return;
      message_.unanswered = 0;
      ++message_.refused;
    }
    message_.due = now + kRepeat;
  }
}

}  // namespace fettle::group
