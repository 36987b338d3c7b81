#include "tests/sim/fleets/users.h"

#include <charconv>
#include <utility>

#include "base/check.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {

class Users::Try final : public gateway::ClientPort {
 public:
  Try(Users& users, const Request& request, std::uint32_t number)
      : users_(users), request_(request), number_(number), heard_at_(users.play_.clock.now()) {}

  void head(const gateway::ResponseHead& head) override {
    FETTLE_ASSERT(status_ == 0 && !ended_);
    status_ = head.status;
    forbids_retry_ = gateway::value_of(head.headers, "x-should-retry") == "false";
    const std::string_view after = gateway::value_of(head.headers, "retry-after");
    std::from_chars(after.begin(), after.end(), retry_after_);
    heard(false);
  }
  void body(std::string_view bytes) override {
    FETTLE_ASSERT(status_ != 0 && !ended_);
    // A sign of life stands for the tokens of a call that is held.
    heard(bytes.contains(R"("delta":{},"logprobs":null,"finish_reason":null)"));
    while (const auto tokens = wire::next_tokens(bytes)) take(*tokens);
    has_final_event_ = has_final_event_ || wire::has_final_event(request_, bytes);
    const std::size_t error = bytes.find(R"("error":)");
    if (error != std::string_view::npos)
      error_ = bytes.substr(error, bytes.find('\n', error) - error);
  }
  void end() override {
    FETTLE_ASSERT(!std::exchange(ended_, true));
    users_.play_.clock.after(Instant{0}, [&users = users_, &request = request_, number = number_] {
      users.conclude(request, number);
    });
  }
  void abort() override {
    aborted_ = true;
    end();
  }
  void cut() override { abort(); }
  [[nodiscard]] bool is_behind() const override { return false; }
  void hold_upload(bool /*held*/) override {}

  [[nodiscard]] TryEnd how_it_ended() const {
    if (!ended_) return TryEnd::GaveUp;
    if (error_.contains(wire::kOfNode)) return TryEnd::NodeError;
    if (aborted_ || !error_.empty() || status_ != gateway::status::kOk) return TryEnd::ProxyError;
    const bool has_all = text_ == request_.text && call_ == request_.call;
    if (request_.stream && !has_final_event_) return TryEnd::CutCleanly;
    return has_all ? TryEnd::Whole : TryEnd::CutCleanly;
  }
  [[nodiscard]] std::string in_words() const {
    if (!ended_) return "gives up";
    return "gets status " + std::to_string(status_) + (aborted_ ? ", a broken connection" : "") +
           ", " + std::to_string(text_) + " tokens of text " + error_;
  }
  /// As the SDKs of OpenAI and Anthropic do it.
  [[nodiscard]] std::optional<Instant> retries_after() const {
    constexpr std::uint32_t kTriesMax = 3;
    const bool retries = request_.client == Client::Sdk || request_.client == Client::Agent;
    const bool has_begun = status_ == gateway::status::kOk && request_.stream;
    const bool is_own_mistake = status_ / 100 == 4 && status_ != gateway::status::kTooMany &&
                                status_ != gateway::status::kTimeout;
    if (!retries || number_ == kTriesMax || forbids_retry_ || is_own_mistake) return std::nullopt;
    if (has_begun && request_.client == Client::Sdk) return std::nullopt;
    if (retry_after_ > 0 && retry_after_ <= 60) return seconds(retry_after_);
    return milliseconds(500) * number_;
  }
  [[nodiscard]] std::uint64_t& entry_in(Play::ClientLog& log) const {
    if (how_it_ended() == TryEnd::Whole) return log.served;
    if (!ended_) return log.given_up;
    const bool is_nodes_4xx = status_ / 100 == 4 && how_it_ended() == TryEnd::NodeError;
    return is_nodes_4xx ? log.rejected : log.failed;
  }
  [[nodiscard]] Instant gives_up_at() const { return heard_at_ + request_.patience; }
  [[nodiscard]] Instant first_token_at() const { return first_token_at_.value(); }
  [[nodiscard]] std::uint32_t number() const { return number_; }

  Proxy::Call call;

 private:
  /// A person looks at tokens, and an SDK's timeout at bytes.
  void heard(bool token) {
    const Instant now = users_.play_.clock.now();
    if (token || request_.client != Client::GivesUp) heard_at_ = now;
    if (token) first_token_at_ = first_token_at_.value_or(now);
  }
  void take(const wire::Tokens& tokens) {
    heard(true);
    users_.play_.fates[request_.id].got_tokens = true;
    users_.promises_.got_tokens(request_);
    if (tokens.part == wire::Part::Call) users_.play_.fates[request_.id].got_call = true;
    const bool is_reasoning = tokens.part == wire::Part::Reasoning;
    std::uint32_t& has = is_reasoning                      ? reasoning_
                         : tokens.part == wire::Part::Text ? text_
                                                           : call_;
    if (std::exchange(has, tokens.to) == tokens.from) return;
    users_.promises_.got_twice(request_, is_reasoning && text_ + call_ == 0);
  }

  Users& users_;
  const Request& request_;
  std::uint32_t number_;
  Instant heard_at_;
  std::optional<Instant> first_token_at_;
  std::uint16_t status_ = 0;
  bool forbids_retry_ = false;
  int retry_after_ = 0;
  std::uint32_t reasoning_ = 0, text_ = 0, call_ = 0;
  std::string error_;
  bool has_final_event_ = false, ended_ = false, aborted_ = false;
};

/// A request is lost until it is served, so also if it or an earlier turn still waits at the end.
Users::Users(Play& play, Proxies proxies, Promises& promises)
    : play_(play), proxies_(std::move(proxies)), promises_(promises) {
  play.tally.requests = play.tally.lost = play.scenario.requests.size();
  for (const Request& request : play.scenario.requests) {
    if (!request.previous) play.clock.at(request.at, [this, &request] { send(request); });
  }
}

Users::~Users() {
  for (const auto& [id, one] : open_) {
    play_.trace(request_name(play_.scenario.requests[id]), "still waits: LOST");
    promises_.still_waits(play_.scenario.requests[id]);
    count_wait_of_lost(play_.scenario.requests[id]);
    one->call.reset();
  }
}

void Users::send(const Request& request) {
  Play::Fate& fate = play_.fates[request.id];
  const std::uint32_t number = ++fate.tries;
  fate.open = true;
  fate.tried_at = play_.clock.now();
  fate.was_failed = fate.was_saved = fate.was_moved = false;
  if (number == 1) fate.asked_at = fate.tried_at;
  if (play_.tracing && play_.behind_fettle) {
    play_.trace(request_name(request), number > 1 ? "tries again" : to_string(request));
  }
  Try& one = *(open_[request.id] = std::make_unique<Try>(*this, request, number));
  one.call = proxies_.at(play_.scenario.entry_of(request, play_.clock.now()))->take(request, one);
  if (request.client != Client::Waits) watch_patience(request, number);
}

void Users::watch_patience(const Request& request, std::uint32_t number) {
  const auto one = open_.find(request.id);
  if (one == open_.end() || one->second->number() != number) return;
  const Instant due = one->second->gives_up_at();
  if (play_.clock.now() >= due) return conclude(request, number);
  play_.clock.at(due, [this, &request, number] { watch_patience(request, number); });
}

void Users::conclude(const Request& request, std::uint32_t number) {
  const auto found = open_.find(request.id);
  if (found == open_.end() || found->second->number() != number) return;
  const std::unique_ptr<Try> one = std::move(open_.extract(found).mapped());
  const TryEnd end = one->how_it_ended();
  ++one->entry_in(play_.client_log);
  const auto again = end == TryEnd::Whole ? std::nullopt : one->retries_after();
  if (end == TryEnd::Whole) {
    --play_.tally.lost;
    const Play::Fate& fate = play_.fates[request.id];
    if (fate.was_saved || fate.was_moved)
      ++(fate.was_saved ? play_.client_log.saved : play_.client_log.moved);
    play_.tally.served += play_.scenario.cost(request.prompt, request.output());
    play_.served_at = play_.clock.now();
    const Instant waited = one->first_token_at() - play_.fates[request.id].asked_at;
    count_wait(request, waited);
    if (play_.behind_fettle)
      play_.note(request_name(request), "is served; it waited " + seconds_text(waited));
  } else {
    play_.note(request_name(request), one->in_words() + (again ? "" : ": LOST"));
  }
  promises_.try_ended(request, end, end == TryEnd::Whole ? "" : one->in_words());
  play_.fates[request.id].open = false;
  one->call.reset();
  if (again) return play_.clock.after(*again, [this, &request] { send(request); });
  ++done_;
  if (end != TryEnd::Whole) count_wait_of_lost(request);
  if (!request.next) return;
  const Request& next = play_.scenario.requests[*request.next];
  play_.clock.at(std::max(next.at, play_.clock.now() + request.pause),
                 [this, &next] { send(next); });
}

void Users::count_wait(const Request& request, Instant waited) {
  play_.tally.waits.add(in_seconds(waited));
  if (request.previous) play_.tally.later_waits.add(in_seconds(waited));
}

/// So that losing or refusing a slow request does not improve the waits.
void Users::count_wait_of_lost(const Request& request) {
  const Instant waited = play_.clock.now() - play_.fates[request.id].asked_at;
  count_wait(request, std::max(waited, request.patience));
}

}  // namespace fettle::sim::fleets
