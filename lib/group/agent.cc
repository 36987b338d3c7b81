#include "group/agent.h"

#include <algorithm>

namespace fettle::group {

wire::Hello Agent::own_hello() const {
  return {.cluster = cluster_, .generation = generation_, .in_group = true, .facts = facts_};
}

Status Agent::on_hello(const wire::Hello& hello) const {
  if (hello.cluster != cluster_) {
    return fail(Code::Refused, "it is of cluster '" + hello.cluster + "'");
  }
  if (hello.generation < generation_) {
    return fail(Code::Refused, "it is of generation " + std::to_string(hello.generation) +
                                   ", this agent has heard of " + std::to_string(generation_));
  }
  return {};
}

/// No group goes on alone so often, or elects so many leaders. Whoever believed it would hear no
/// other voter from then on.
bool Agent::is_absurd(const wire::Led& led) const {
  constexpr std::uint64_t kGenerationsMissedMax = 1000;
  constexpr std::uint64_t kTermsMissedMax = std::uint64_t{1} << 32U;
  return led.follows.generation > generation_ + kGenerationsMissedMax ||
         led.follows.term.value > follows_.term.value + kTermsMissedMax;
}

void Agent::take_led(const std::string& voter, wire::Led led) {
  const std::uint64_t generation = led.follows.generation;
  if (generation < generation_ || is_absurd(led)) return;
  if (generation > generation_) {  // its log may count from an older index
    generation_ = generation;
    applied_ = {};
    watches_at_ = Index{};
    orders_in_ = {};
    clock_ = {};
  }
  const auto age = [](const core::Followed& one) { return std::pair(one.generation, one.term); };
  const bool newest = std::ranges::none_of(
      led_, [&](const auto& other) { return age(other.second) > age(led.follows); });
  led_[voter] = std::move(led.follows);
  if (newest && !led.voters.empty()) {
    voters_ = led.voters.size();
    edges_.set_voters(std::move(led.voters));
  }
  choose_voter();
}

void Agent::choose_voter() {
  const std::string chosen = core::way_up(led_, voter_);
  core::Followed follows = follows_;
  follows.leader.clear();
  if (!chosen.empty()) follows = led_.at(chosen);
  if (chosen == voter_ && follows == follows_) return;
  voter_ = chosen;
  follows_ = std::move(follows);
  edges_.way_is_new();
  send_answers();
}

void Agent::take_watches(wire::Watches watches) {
  if (watches.index < watches_at_) return;
  watches_at_ = watches.index;
  source_ = Source::Voter;
  use_watches(std::move(watches));
}

void Agent::recall(wire::Watches watches) {
  if (source_ != Source::None) return;
  source_ = Source::Recalled;
  use_watches(std::move(watches));
}

void Agent::use_watches(wire::Watches watches) {
  edges_.told(watches);
  directors_ = std::move(watches.directors);
  edges_.watch(std::move(watches.nodes));
}

/// By both links: after a cut one may stand for seconds before the kernel sends on it again. One
/// that is lost on its way is asked for again by the leader, and answered from the journal.
void Agent::send_answers() {
  if (voter_.empty()) return;
  for (const auto& [key, result] : unsent_answers_) {
    for (const auto& [voter, follows] : led_) edges_.send(voter, wire::Answer{key, result});
  }
  unsent_answers_.clear();
}

void Agent::on_up(const std::string& voter, bool first) {
  led_.erase(voter);
  if (first) clock_.forget();  // while there was no link, all may have stood
  send_answers();
}

void Agent::on_down(const std::string& voter) {
  led_.erase(voter);
  choose_voter();
}

void Agent::on_frame(core::Time now, const std::string& voter, wire::Frame frame) {
  if (auto* led = std::get_if<wire::Led>(&frame)) return take_led(voter, std::move(*led));
  if (auto* watches = std::get_if<wire::Watches>(&frame)) return take_watches(std::move(*watches));
  if (const auto* told = std::get_if<wire::Applied>(&frame)) {
    applied_ = {std::max(applied_.index, told->index), std::max(applied_.now, told->now)};
    clock_.passed(told->now, now);
  } else if (auto* perform = std::get_if<wire::Perform>(&frame)) {
    if (perform->task.key.host != facts_.name) return;
    orders_in_.came({std::move(perform->task), perform->finished_below, perform->sent}, now);
    edges_.ask_time();
  } else if (auto* cancel = std::get_if<wire::Cancel>(&frame)) {
    if (cancel->key.host == facts_.name) edges_.cancel(std::move(*cancel));
  }
}

/// What came before somebody was asked can begin now, or is over.
void Agent::on_time(core::Time now, core::Time said, core::Time asked) {
  clock_.heard(said, asked, now);
  for (auto& order : orders_in_.ready(asked)) edges_.perform(std::move(order), clock_);
}

/// Its voters answer, and may still be a minority that is cut off from the leader.
void Agent::tick(core::Time now) {
  const bool stranded = voter_.empty() && !led_.empty() && led_.size() * 2 < voters_;
  stranded_ = stranded ? std::min(stranded_, now) : core::kNever;
  if (!stranded || now - stranded_ < kStrandedAfter) return;
  stranded_ = now;
  edges_.give_up(std::string(led_.begin()->first));
}

/// Without a way nothing is kept: the whole table follows once there is one.
void Agent::report(std::vector<core::Opinion> opinions) {
  if (voter_.empty()) return;
  edges_.send(voter_, wire::Report{{facts_.name, facts_.incarnation, std::move(opinions)}});
}

void Agent::report_directors(std::map<std::string, core::DirectorView> views) {
  if (!voter_.empty()) edges_.send(voter_, wire::Directors{{facts_.name, std::move(views)}});
}

void Agent::report_replicas(std::map<std::string, core::Replicas> replicas) {
  if (voter_.empty()) return;
  edges_.send(voter_, wire::Directors{{.host = facts_.name, .replicas = std::move(replicas)}});
}

void Agent::answer(const core::TaskKey& key, core::TaskResult result) {
  if (unsent_answers_.size() >= kUnsentMax) unsent_answers_.erase(unsent_answers_.begin());
  unsent_answers_[key] = std::move(result);
  send_answers();
}

}  // namespace fettle::group
