// Happy path: begin → fetch, wait, ask … → finish. Failures: as the connection ends; the deadline.
#include "probes/canary/canary_client.h"

#include <algorithm>
#include <utility>

#include "probes/completion.h"
#include "probes/probed_node.h"

namespace fettle::probes {

CanaryClient::CanaryClient(Target target, ProbeContext& context)
    : target_(std::move(target)),
      context_(context),
      channel_(std::make_unique<Channel>(target_, context)),
      pause_(context.loop),
      overdue_(context.loop) {}

void CanaryClient::begin(core::Duration timeout, Probe::Done done, std::function<void()> first) {
  done_ = std::move(done);
  timeout_ = timeout;
  reached_ = false;
  deadline_ = io::Loop::now() + timeout;
  restart_latency();
  const auto ended = [this, channel = channel_.get()](Look look) {
    channel->ended = channel->abandoned;
    if (!channel->abandoned) tell(std::move(look));
  };
  channel_->asker.begin(timeout, ended, std::move(first));
}

void CanaryClient::fetch(const std::string& path, Fetched fetched, const std::string& body) {
  page_.clear();
  channel_->asker.set_on_body([this](std::string_view bytes, core::Duration) {
    page_ += bytes;
    return page_.size() <= Completion::kBytesMax;
  });
  io::HttpRequest request{.path = path, .body = body};
  if (!body.empty()) {
    request.method = "POST";
    request.headers = {{"content-type", "application/json"}};
  }
  channel_->asker.ask(std::move(request),
                      [this, fetched = std::move(fetched)](const io::HttpAnswer& answer) {
                        reached_ = true;
                        fetched({answer.status, answer.headers, std::exchange(page_, {})});
                      });
}

void CanaryClient::ask(const std::string& path, const std::string& body, Patience patience,
                       OnBody on_body, std::function<void(int status)> answered) {
  Channel* channel = channel_.get();
  if (measured_from_ == core::kNever) restart_latency();
  set_deadline(patience);
  channel->received = 0;
  channel->asker.set_on_body([this, channel, patience, on_body = std::move(on_body)](
                                 std::string_view bytes, core::Duration since) {
    const bool begins = channel->received == 0;
    channel->received += bytes.size();
    if (channel->abandoned) return channel->received <= Completion::kBytesMax;
    if (begins && patience == Patience::Linger) {
      outlast_probe(std::max(target_.start_period, 2 * timeout_));
    }
    return on_body(bytes, since);
  });
  const auto responded = [this, channel, patience,
                          answered = std::move(answered)](const io::HttpAnswer& answer) {
    if (channel->abandoned) return channel->asker.look().answer(core::Outcome::Nothing, "");
    if (patience == Patience::Load) deadline_ = io::Loop::now() + timeout_;
    if (patience != Patience::Timeout) {
      overdue_.stop();
      channel->asker.look().set_deadline(deadline_ - io::Loop::now());
    }
    answered(answer.status);
  };
  channel->asker.ask({.method = "POST",
                      .path = path,
                      .headers = {{"content-type", "application/json"}},
                      .body = body},
                     responded, /*open=*/false);
}

void CanaryClient::set_deadline(Patience patience) {
  const bool one_lingers = lingering_ != nullptr && !lingering_->ended;
  if (patience == Patience::Timeout || target_.start_period <= timeout_) return;
  if (patience == Patience::Load) return channel_->asker.look().set_deadline(target_.start_period);
  if (!one_lingers) outlast_probe(target_.start_period);
}

/// The probe still ends at its deadline, but the request only after `limit`.
void CanaryClient::outlast_probe(core::Duration limit) {
  if (!overdue_.active()) io::start_deadline(overdue_, time_left(), [this] { leave_open(); });
  channel_->asker.look().set_deadline(limit);
}

void CanaryClient::leave_open() {
  channel_->abandoned = true;
  std::unique_ptr<Channel>& kept = channel_->received > 0 ? finishing_ : lingering_;
  kept = std::exchange(channel_, std::make_unique<Channel>(target_, context_));
  tell({core::Outcome::Timeout, "no response in time"});
}

void CanaryClient::wait(core::Duration time, std::function<void()> then) {
  pause_.start(time, std::move(then));
}

void CanaryClient::finish(core::Outcome outcome, const std::string& detail, core::Values readings) {
  channel_->asker.look().answer(outcome, detail, std::move(readings));
}

void CanaryClient::give_up(core::Obstacle obstacle, const std::string& detail) {
  channel_->asker.look().answer(obstacle, core::Outcome::CannotProbe, detail);
}

void CanaryClient::rest(const std::string& why) {
  channel_->asker.look().answer(core::Obstacle::Resting, core::Outcome::Nothing,
                                kRestingPrefix + why);
}

void CanaryClient::withhold(const core::InferencePolicy::Decision& decision) {
  skipped_ = decision.is == core::InferencePolicy::Decision::Is::Skip;
  rest(std::string(decision.why));
}

void CanaryClient::tell(Look look) {
  look.skipped = std::exchange(skipped_, false);
  pause_.stop();
  overdue_.stop();
  look.latency = latency();
  // A request whose kept connection ends is sent again, and finds nobody if it killed the server.
  if (reached_ && look.outcome == core::Outcome::Refused) {
    look.outcome = core::Outcome::Reset;
    look.detail = "the node crashed during the canary";
  }
  std::exchange(done_, nullptr)(std::move(look));
}

}  // namespace fettle::probes
