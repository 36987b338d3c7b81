#include "tests/sim/fleets/canary.h"

#include <utility>

#include "base/bytes.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {

class Canary::Question final : public gateway::ServerEvents {
 public:
  Question(Canary& canary, const Request& request)
      : canary_(canary), request_(request), port_(canary.node_.open(&request, true, *this)) {}

  [[nodiscard]] bool is_open() const { return port_ != nullptr; }
  [[nodiscard]] bool is_stream() const { return request_.stream; }

 private:
  [[nodiscard]] bool is_awaited() const { return canary_.question_.get() == this; }
  void close(core::Outcome outcome) {
    port_.reset();
    if (!is_awaited()) return;
    canary_.after(Instant{0}, [&canary = canary_, outcome] { canary.answered(outcome); });
  }

  void connected() override { port_->send("", true); }
  void caught_up() override {}
  void head(gateway::ResponseHead head) override { status_ = head.status; }
  void body(std::string_view bytes) override {
    if (!is_awaited()) return port_.reset();
    canary_.responded_at_ = canary_.play_.clock.now();
    is_whole_ = !request_.stream ||
                (wire::has_final_event(request_, bytes) && !bytes.contains(wire::kOfNode));
    if (!request_.stream) return;
    while (const auto tokens = wire::next_tokens(bytes)) canary_.heard_tokens(*tokens);
  }
  void end() override {
    using core::Outcome;
    if (status_ == gateway::status::kUnavailable) return close(Outcome::Full);
    if (status_ != gateway::status::kOk) return close(Outcome::BadStatus);
    close(is_whole_ ? Outcome::Pass : Outcome::BadBody);
  }
  void broken(const gateway::Break& /*why*/) override { close(core::Outcome::Reset); }

  Canary& canary_;
  const Request& request_;
  std::unique_ptr<gateway::ServerPort> port_;
  std::uint16_t status_ = 0;
  bool is_whole_ = false;
};

Canary::Canary(Play& play, Node& node, UsersSay users)
    : play_(play), node_(node), users_(std::move(users)), model_before_(node.model()) {
  const bool embeds = play.scenario.traffic == Traffic::Embeddings;
  for (int model = 0; auto& ways : requests_) {
    ways.fill({.api = embeds ? Api::Embeddings : Api::Chat,
               .stream = false,
               .model = model++,
               .prompt = kCanaryPrompt,
               .text = embeds ? 0 : kCanaryTokens});
    ways[1].stream = !embeds;
  }
}

Canary::~Canary() = default;

void Canary::after(Instant delay, std::function<void()> task) {
  play_.clock.after(delay, [this, look = look_, task = std::move(task)] {
    if (look == look_) task();
  });
}

void Canary::set_deadline(Instant within) {
  deadline_ = play_.clock.now() + within;
  after(within, [this] {
    if (play_.clock.now() >= deadline_) finish(core::Outcome::Timeout);
  });
}

/// Its first request asks for the models, and is answered like one for the health path.
void Canary::look(Instant timeout, Done done) {
  done_ = std::move(done);
  timeout_ = timeout;
  began_ = play_.clock.now();
  loads_ = false;
  first_token_at_.reset();
  readings_.clear();
  sent_.reset();
  gap_ = {};
  set_deadline(timeout);
  if (!node_.listens()) return after(kHop, [this] { finish(core::Outcome::Refused); });
  node_.get_health([this, look = look_](std::uint16_t status) {
    if (look != look_) return;
    after(kHop, [this, status] {
      if (status == 0) return finish(core::Outcome::Reset);
      if (!play_.scenario.is_ollama()) return obey(policy.canary(asked(), situation()));
      const bool is_new = std::exchange(model_before_, node_.model()) != node_.model();
      choose_model(is_new, node_.used_at(), began_ + seconds(10));
    });
  });
}

core::NodeSituation Canary::situation() const {
  core::NodeSituation node{.now = play_.now(),
                           .hints = hints,
                           .users = users_(),
                           .observers = observers,
                           .canary_in_doubt = in_doubt_,
                           .is_untimed = work->counters.steps.needs_canary()};
  const auto next = node.users.activity.next_model;
  node.changes_model = play_.scenario.is_ollama() && next && next != stable_hash(asked().model);
  return node;
}

core::InferencePolicy::Canary Canary::asked() const {
  return {.probe = "canary",
          .model = std::string(wire::kModels.at(static_cast<std::size_t>(model_)))};
}

bool Canary::is_suspect() const { return hints.must_prove || situation().is_suspect(); }

void Canary::obey(core::InferencePolicy::Decision decision) {
  using enum core::InferencePolicy::Decision::Is;
  decision.is == Send ? ask(true) : finish(core::Outcome::Nothing, decision.is == Skip);
}

void Canary::choose_model(bool is_new, Instant used_before, Instant until) {
  began_ = play_.clock.now();
  model_ = node_.model().value_or(model_);
  loads_ = !node_.model();
  if (hints.must_prove || (loads_ && work->failing_model(play_.now()))) return ask(true);
  if (loads_) return finish(core::Outcome::Nothing);
  const bool is_held = users_().running > 0 || node_.used_at() != used_before;
  const auto decision = policy.canary(asked(), {is_new, is_held}, situation());
  if (decision.is != core::InferencePolicy::Decision::Is::Wait || began_ >= until)
    return obey(decision);
  after(seconds(1), [=, this] { choose_model(is_new, used_before, until); });
}

void Canary::ask(bool stream) {
  if (stream) policy.send(asked(), evicts(), situation());
  in_doubt_ = true;
  asked_at_ = play_.clock.now();
  if (stream) sent_ = play_.now();
  if (loads_) set_deadline(kStartPeriod);
  const Request& request = requests_.at(static_cast<std::size_t>(model_)).at(stream ? 1 : 0);
  question_ = std::make_unique<Question>(*this, request);
}

/// A stream that stands still for half the timeout crawls.
void Canary::heard_tokens(const wire::Tokens& tokens) {
  const Instant now = play_.clock.now();
  first_token_at_ = first_token_at_.value_or(now);
  readings_["ttft"] = core::Duration(*first_token_at_ - asked_at_);
  if (tokens.from > 0) {
    gap_ = std::max(gap_, (now - token_at_) / (tokens.to - tokens.from));
    readings_["tpot"] = core::Duration((now - *first_token_at_) / (tokens.to - 1));
  }
  token_at_ = now;
  readings_["gap"] = gap_;
  readings_["tokens"] = static_cast<double>(tokens.to);
  after(timeout_ / 2, [this, now] {
    if (responded_at_ == now && question_->is_stream()) finish(core::Outcome::Crawls);
  });
}

void Canary::answered(core::Outcome outcome) {
  if (outcome != core::Outcome::Pass) return finish(outcome);
  model_before_ = model_;
  if (std::exchange(loads_, false)) {
    began_ = play_.clock.now();
    set_deadline(timeout_);
  }
  question_->is_stream() ? ask(false) : finish(outcome);
}

void Canary::finish(core::Outcome outcome, bool skipped) {
  constexpr std::uint32_t kPace = 10;
  const Scenario& scenario = play_.scenario;
  ++look_;
  in_doubt_ = question_ != nullptr && outcome != core::Outcome::Pass;
  const bool one_lingers = lingering_ != nullptr && lingering_->is_open();
  if (outcome == core::Outcome::Timeout && scenario.is_ollama() && !one_lingers) {
    lingering_ = std::move(question_);
  }
  question_.reset();
  const bool has_one_slot = scenario.is_ollama() || scenario.machines.front().slots == 1;
  core::Sample sample{.outcome = outcome,
                      .latency = play_.clock.now() - began_,
                      .pace = has_one_slot || evicts() ? 0 : kPace};
  sample.sent = sent_;
  sample.skipped = skipped;
  if (sent_) readings_["model"] = std::string(wire::kModels.at(static_cast<std::size_t>(model_)));
  if (outcome == core::Outcome::Pass) sample.readings = readings_;
  if (outcome == core::Outcome::Timeout) sample.partial = readings_;
  if (outcome == core::Outcome::Full) sample.cause.status = gateway::status::kUnavailable;
  if (outcome == core::Outcome::Nothing) sample.cause.obstacle = core::Obstacle::Resting;
  std::exchange(done_, nullptr)(std::move(sample));
}

}  // namespace fettle::sim::fleets
