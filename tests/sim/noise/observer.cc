// Happy path: due → look → the server's time → a sample → the judge → perhaps an opinion. Failures:
// no answer in time; the server is full; the observer itself is ill.
#include "tests/sim/noise/observer.h"

#include <algorithm>
#include <cmath>

#include "base/check.h"
#include "core/detect/requests/users_say.h"
#include "tests/sim/noise/fleet.h"

namespace fettle::sim::noise {
namespace {

using core::Outcome;

/// The daemon measures its lag so often.
constexpr Instant kLagEvery = milliseconds(100);
/// Requests for each canary, at an engine with several slots.
constexpr std::uint32_t kPace = 10;
constexpr Work kCanary{.size = 0.05, .prompt_tokens = 30, .output_tokens = 8};

}  // namespace

Observer::Observer(Fleet& fleet, std::string name, std::shared_ptr<core::WorkRecords> records,
                   Rng rng)
    : fleet_(fleet), name_(std::move(name)), rng_(rng), judge_(std::move(records)) {
  fall_ill();
}

bool Observer::stands_still() const { return fleet_.clock().now() < still_until_; }

/// The spec never changes here, so each probe stays.
void Observer::watch(const std::vector<core::Watch>& watches) {
  judge_.watch(watches);
  const core::LookTimes::Changes changes = times_.watch(watches, now());
  FETTLE_ASSERT(changes.gone.empty());
  for (const auto& [added, watch] : changes.added) {
    const std::string& kind = added->spec.kind;
    auto target = std::make_unique<Target>(*this, *added);
    target->kind = kind == "tcp"        ? Kind::Port
                   : kind == "http"     ? Kind::Health
                   : kind == "director" ? Kind::Users
                   : kind == "engine"   ? Kind::Counters
                                        : Kind::Canary;
    FETTLE_ASSERT(target->kind != Kind::Canary || kind == "inference");
    if (targets_.size() <= added->id) targets_.resize(added->id + 1);
    targets_[added->id] = std::move(target);
  }
  arm();
}

void Observer::hurry(const std::string& node, core::Duration gap, core::Question which) {
  times_.hurry(node, gap, now(), which);
  arm();
}

core::LookTimes::Now Observer::now() const { return {fleet_.time_of(fleet_.clock().now())}; }

void Observer::arm() {
  const core::Time due = times_.due();
  if (due >= armed_) return;
  armed_ = due;
  fleet_.clock().at(fleet_.instant_of(due), [this, due] {
    if (armed_ == due) run_due();
  });
}

void Observer::run_due() {
  if (stands_still()) {
    fleet_.clock().at(still_until_, [this] { run_due(); });
    return;
  }
  armed_ = core::kNever;
  for (const auto& [target, late] : times_.begin(now()).begin) look(*targets_[target->id]);
  arm();
}

/// There and back: a packet that is lost is sent again after a second.
Instant Observer::way() {
  const double loss = fleet_.clock().now() < lossy_until_ ? 0.3 : 0.0001;
  Instant takes = std::chrono::microseconds(300);
  while (chance_of(rng_) < loss) takes += std::chrono::seconds(1);
  return takes;
}

void Observer::look(Target& target) {
  target.in_flight = true;
  target.began = fleet_.clock().now();
  ++target.looks;
  ++fleet_.counts()[Count::Looks];
  Server& server = fleet_.server(target.node());
  switch (target.kind) {
    case Kind::Port:
      return answer_after(target, way());
    case Kind::Health:
      return answer_after(target, way() + server.health_takes());
    case Kind::Counters:
      return answer_after(target, way() + server.metrics_take());
    case Kind::Users: {
      const Outcome outcome = fleet_.users_say(target.node()).outcome;
      if (outcome == Outcome::Pass && changes_nothing(target)) return leave_out(target);
      return finished(target, outcome, Instant{0}, Instant{0});
    }
    case Kind::Canary:
      target.questions = 0;
      target.first_token = target.last_token = Instant{0};
      later(target, target.began + target.spec().timeout, Outcome::Timeout);
      fleet_.clock().after(way() + server.health_takes(), [&target, number = target.looks] {
        if (target.in_flight && target.looks == number) target.by.ask(target);
      });
  }
}

void Observer::leave_out(Target& target) {
  target.in_flight = false;
  times_.finished(target.at, {.counted = Outcome::Pass}, now());
}

/// The judge has found the node healthy by this probe, and one more pass leaves all as it is.
bool Observer::changes_nothing(const Target& target) const {
  return target.passes >= target.spec().rise && !fleet_.order().every_look;
}

void Observer::answer_after(Target& target, Instant latency) {
  const Instant now = fleet_.clock().now();
  const bool in_time = latency < target.spec().timeout;
  const bool soon =
      latency < target.spec().interval && now + latency < ill_at_ && now >= slow_until_;
  if (in_time && soon && target.kind != Kind::Counters && changes_nothing(target)) {
    return leave_out(target);
  }
  later(target, now + std::min<Instant>(latency, target.spec().timeout),
        in_time ? Outcome::Pass : Outcome::Timeout);
}

void Observer::later(Target& target, Instant when, Outcome outcome) {
  fleet_.clock().at(when, [&target, number = target.looks, outcome] {
    target.by.arrives(target, number, outcome);
  });
}

/// A canary is asked as a stream, and then whole.
void Observer::ask(Target& target) {
  if (!fleet_.server(target.node()).ask(target, target.looks, kCanary)) {
    arrives(target, target.looks, Outcome::Full);
  }
}

/// As the real probe does, it ends a stream that stands still for half the timeout.
void Observer::heard_token(Target& target, std::uint64_t number) {
  if (target.questions > 0) return;
  target.last_token = fleet_.clock().now();
  if (target.first_token == Instant{0}) target.first_token = target.last_token;
  fleet_.clock().after(target.spec().timeout / 2, [&target, number, token = ++target.tokens] {
    if (target.tokens == token) target.by.arrives(target, number, Outcome::Crawls);
  });
}

void Observer::answered(Target& target, std::uint64_t number, bool ok) {
  if (!target.in_flight || target.looks != number) return;
  ++target.tokens;
  if (!ok) return arrives(target, number, Outcome::BadStatus);
  if (fleet_.server(target.node()).fault() == Fault::Garbage)
    return arrives(target, number, Outcome::Nonsense);
  constexpr int kQuestions = 2;
  if (++target.questions < kQuestions) return ask(target);
  arrives(target, number, Outcome::Pass);
}

/// Who stood still finds its timers due before it reads what came.
void Observer::arrives(Target& target, std::uint64_t number, Outcome outcome) {
  if (!target.in_flight || target.looks != number) return;
  const Instant now = fleet_.clock().now();
  if (now < still_until_) {
    const bool late = still_until_ - target.began >= target.spec().timeout;
    return later(target, still_until_, late ? Outcome::Timeout : outcome);
  }
  Instant lag = now < still_until_ + kLagEvery ? stood_still_ : Instant{0};
  if (now < slow_until_) lag = milliseconds(rng_.between(0, 400));
  const Instant latency = now - target.began + (now < slow_until_ ? lag : Instant{0});
  if (latency >= target.spec().timeout && outcome == Outcome::Pass) outcome = Outcome::Timeout;
  finished(target, outcome, std::min<Instant>(latency, target.spec().timeout), lag);
}

void Observer::finished(Target& target, Outcome outcome, Instant latency, core::Duration lag) {
  target.in_flight = false;
  if (target.kind == Kind::Canary && (outcome == Outcome::Timeout || outcome == Outcome::Crawls)) {
    ++fleet_.counts()[Count::LateCanaries];
    fleet_.server(target.node()).give_up(target, target.looks);
  }
  core::Sample sample{.node = target.node(),
                      .probe = target.spec().name,
                      .outcome = outcome,
                      .at = fleet_.time_of(target.began),
                      .latency = latency,
                      .from = target.spec().from,
                      .canary = target.kind == Kind::Canary,
                      .pace = fleet_.server(target.node()).batches() ? kPace : 0};
  if (target.kind == Kind::Canary) {
    sample.readings["tpot"] =
        core::Duration((target.last_token - target.first_token) / (kCanary.output_tokens - 1));
  }
  if (target.kind == Kind::Counters) {
    sample.outcome = outcome == Outcome::Pass ? outcome : Outcome::Nothing;
    if (outcome == Outcome::Pass) sample.readings = fleet_.server(target.node()).counters();
    const core::UsersSay users = fleet_.users_say(target.node());
    if (name_ == Fleet::kAtDirector && users.unanswered > 0) {
      sample.readings[core::kGiven] = double(users.unanswered);
    }
  }
  const core::Judgement judgement = judge_.observe(sample, lag);
  fleet_.probed(name_, sample, judgement.counted);
  target.passes = judgement.counted == Outcome::Pass ? target.passes + 1 : 0;
  times_.finished(target.at, judgement, now());
  arm();
  if (judgement.opinion) fleet_.report(name_, *judgement.opinion);
}

/// Some twice an hour.
void Observer::fall_ill() {
  const double hours = -std::log(1 - chance_of(rng_)) / 2;
  ill_at_ = fleet_.clock().now() + Instant(static_cast<std::int64_t>(hours * 3600e9));
  fleet_.clock().at(ill_at_, [this] {
    const Instant now = fleet_.clock().now();
    const Instant lasts = milliseconds(rng_.between(100, 20'000));
    ++fleet_.counts()[Count::Pauses];
    fleet_.trace(name_, "is ill for " + core::to_string(lasts));
    switch (rng_.between(0, 2)) {
      case 0:
        still_until_ = now + lasts;
        stood_still_ = lasts;
        fleet_.stands_still(name_, still_until_);
        break;
      case 1:
        slow_until_ = now + 3 * lasts;
        break;
      default:
        lossy_until_ = now + lasts;
    }
    fall_ill();
  });
}

}  // namespace fettle::sim::noise
