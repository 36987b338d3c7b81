#include "probes/one_look.h"

#include <cmath>
#include <utility>

#include "base/text.h"
#include "io/loop/deadline.h"

namespace fettle::probes {
namespace {

/// Without numbers that are not finite, and with short texts.
core::Values bounded(core::Values readings) {
  std::erase_if(readings, [](const auto& reading) {
    const auto* number = std::get_if<double>(&reading.second);
    return number != nullptr && !std::isfinite(*number);
  });
  while (readings.size() > kReadingsMax) readings.erase(std::prev(readings.end()));
  for (auto& [name, value] : readings) {
    auto* text = std::get_if<std::string>(&value);
    if (text != nullptr) *text = beginning(std::move(*text), kReadingBytesMax);
  }
  return readings;
}

}  // namespace

OneLook::OneLook(core::Address address, ProbeContext& context, std::function<void()> hang_up)
    : address_(std::move(address)),
      context_(context),
      hang_up_(std::move(hang_up)),
      timer_(context.loop),
      closing_(context.loop),
      all_(context.looks),
      entry_(all_->emplace(address_, this)) {}

OneLook::~OneLook() {
  *lookup_ = -1;
  all_->erase(entry_);
}

/// A crash resets the connection within the delay, and the probe reports that instead.
void OneLook::port_has_closed() {
  constexpr core::Duration kDelay = std::chrono::seconds(1);
  if (done_ == nullptr || answered_ || closing_.active() || !connected_ || !connected_()) return;
  closing_.start(kDelay, [this] { answer(core::Outcome::Nothing, "its port has closed"); });
}

void OneLook::begin(core::Duration timeout, Probe::Done done, Ask ask) {
  done_ = std::move(done);
  answered_ = false;
  cause_ = {};
  began_ = io::Loop::now();
  const auto known = context_.resolver.known(address_.host, address_.port);
  if (known) return asks(*known, timeout, ask);
  resolve(timeout, std::move(ask));
}

void OneLook::resolve(core::Duration timeout, Ask ask) {
  timer_.start(timeout, [this] {
    answer(core::Outcome::CannotProbe, "resolve " + address_.host + ": no response in time");
  });
  const int number = ++*lookup_;
  context_.resolver.resolve(
      address_.host, address_.port,
      [this, number, timeout, lookup = lookup_, ask = std::move(ask)](Result<io::SockAddress> at) {
        if (*lookup != number) return;
        // Its container does not run.
        if (!at && at.error().code == Code::Refused) {
          return answer(core::Outcome::Refused, at.error().what);
        }
        if (!at) return answer(core::Outcome::CannotProbe, at.error().what);
        asks(*at, began_ + timeout - io::Loop::now(), ask);
      });
}

void OneLook::asks(const io::SockAddress& at, core::Duration timeout, const Ask& ask) {
  // If the name took most of the time, the node is not to blame.
  const bool fair = timeout > io::Loop::now() - began_;
  io::start_deadline(timer_, timeout, [this, fair] {
    answer(fair ? core::Outcome::Timeout : core::Outcome::CannotProbe, "no response in time");
  });
  asking_ = true;
  ask(at);
  asking_ = false;
}

void OneLook::set_deadline(core::Duration left) {
  if (answered_) return;
  io::start_deadline(timer_, left,
                     [this] { answer(core::Outcome::Timeout, "no response in time"); });
}

void OneLook::answer(core::Outcome outcome, const std::string& detail, core::Values readings) {
  if (done_ == nullptr || answered_) return;
  answered_ = true;
  ++*lookup_;  // one that is still under way is for nobody
  unconnected_ = outcome == core::Outcome::Timeout && !(connected_ && connected_());
  hang_up_();
  closing_.stop();
  if (outcome == core::Outcome::Refused) {
    const auto [first, last] = all_->equal_range(address_);
    for (auto other = first; other != last; ++other) other->second->port_has_closed();
  }
  if (asking_) {  // nobody is answered from within
    return timer_.start(core::Duration{0}, [=, this] { tell(outcome, detail, readings); });
  }
  tell(outcome, detail, std::move(readings));
}

void OneLook::answer(core::Obstacle obstacle, core::Outcome outcome, const std::string& detail) {
  if (!answered_) cause_.obstacle = obstacle;
  answer(outcome, detail);
}

void OneLook::set_status(int status) {
  if (!answered_) cause_.status = static_cast<std::uint32_t>(status);
}

void OneLook::tell(core::Outcome outcome, const std::string& detail, core::Values readings) {
  timer_.stop();
  const Probe::Done done = std::exchange(done_, nullptr);
  done({.outcome = outcome,
        .detail = shortened(detail, kDetailBytesMax),
        .readings = bounded(std::move(readings)),
        .latency = io::Loop::now() - began_,
        .cause = cause_,
        .unconnected = unconnected_});
}

}  // namespace fettle::probes
