// The checks that hold only over many seeds, because routing alone moves one seed's figures.
#include "tests/sim/fleets/score.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "tests/sim/fleets/scenario.h"

namespace fettle::sim::fleets {
namespace {

constexpr double kExtraWorkMax = 0.02;
/// The p90 of the waits may exceed the better proxy's by this share, or by these seconds.
constexpr double kExtraWaitShare = 0.1, kExtraWaitSeconds = 0.2;
constexpr double kP90 = 0.9;
/// In a smaller pool one seed's routing outweighs that. A run of 50 seeds judges only their sum.
constexpr std::size_t kSeedsOfKindMin = 100, kSeedsInAllMin = 25;
/// Two plain proxies that only break ties in another order differ by chance in the requests that
/// they lose. This is the standard deviation of that difference in one seed, as measured over 1,000
/// healthy ones.
constexpr double kLossDeviation = 0.76;
constexpr double kLossDeviationsMax = 3;
constexpr std::size_t kSeedsForLossesMin = 10;
constexpr const char* kAll = "all";
constexpr const char* kLight = "light load";
/// Mean waits and loads that are so much worse are listed.
constexpr double kListedFrom = 1.1;

template <typename... Values>
std::string printed(const char* format, Values... values) {
  std::array<char, 300> text{};
  std::snprintf(text.data(), text.size(), format, values...);
  return text.data();
}

/// The sum of many seeds' Tally.
struct Tallies {
  void add(const Tally& one) {
    computed += one.computed;
    served += one.served;
    requests += one.requests;
    lost += one.lost;
    loads += one.loads;
    repeated += one.repeated;
    cached += one.cached;
    waits.add(one.waits);
    later_waits.add(one.later_waits);
  }
  [[nodiscard]] double p90() const { return waits.quantile(kP90); }
  [[nodiscard]] double later_p90() const { return later_waits.quantile(kP90); }
  [[nodiscard]] std::string hits() const {
    if (repeated == 0) return "-";
    return printed("%.0f", 100 * static_cast<double>(cached) / static_cast<double>(repeated));
  }

  double computed = 0, served = 0;
  std::uint64_t requests = 0, lost = 0, loads = 0, repeated = 0, cached = 0;
  Waits<std::uint32_t> waits, later_waits;
};

/// Serving more than the plain proxy does is no harm, so that work is not counted.
template <typename Plays>
double extra_work(const Plays& plays) {
  return plays.fettle.computed - plays.plain.computed -
         std::max(plays.fettle.served - plays.plain.served, 0.0);
}
double extra_losses(const Score& score) {
  return static_cast<double>(score.fettle.lost) - static_cast<double>(score.plain.lost);
}

bool is_too_long(double wait, double of_proxy) {
  return wait > of_proxy + std::max(kExtraWaitShare * of_proxy, kExtraWaitSeconds);
}

struct Group {
  Group(std::string label, const std::vector<Score>& all,
        const std::function<bool(const Score&)>& has)
      : name(std::move(label)) {
    for (const Score& score : all) {
      if (!has(score)) continue;
      scores.push_back(score);
      fettle.add(score.fettle);
      plain.add(score.plain);
      sticky.add(score.sticky);
    }
  }

  [[nodiscard]] bool is_judged() const {
    return scores.size() >= (name == kAll ? kSeedsInAllMin : kSeedsOfKindMin);
  }
  [[nodiscard]] double extra_share() const {
    return extra_work(*this) / std::max(plain.computed, 1.0);
  }
  [[nodiscard]] std::string worst(const std::function<double(const Score&)>& measure) const {
    std::vector<Score> sorted = scores;
    std::ranges::stable_sort(sorted, std::greater(), measure);
    sorted.resize(std::min<std::size_t>(sorted.size(), 4));
    std::string text = "; most in seeds";
    for (const Score& score : sorted) {
      if (measure(score) > 0) text += printed(" %lu (%+.0f)", score.seed, measure(score));
    }
    return text;
  }
  /// The extra losses that chance explains. Seeds are independent, so it grows with their root.
  [[nodiscard]] double loss_margin() const {
    return std::floor(kLossDeviationsMax * kLossDeviation *
                      std::sqrt(static_cast<double>(scores.size())));
  }
  void check_losses(const char* who, double margin, std::vector<std::string>& failures) const {
    const double extra = static_cast<double>(fettle.lost) - static_cast<double>(plain.lost);
    if (scores.size() < kSeedsForLossesMin || extra <= margin) return;
    failures.push_back(printed("%s: %s lose %lu requests, against %lu and a margin of %.0f%s",
                               name.c_str(), who, fettle.lost, plain.lost, margin,
                               worst(extra_losses).c_str()));
  }
  [[nodiscard]] double better_p90() const { return std::min(plain.p90(), sticky.p90()); }
  /// It names the seeds that add most requests beyond the better proxy's p90.
  [[nodiscard]] std::string waits_in_words() const {
    const auto better = sticky.p90() < plain.p90() ? &Score::sticky : &Score::plain;
    const auto extra = [better, from = better_p90()](const Score& one) {
      return one.fettle.waits.count_from(from) - (one.*better).waits.count_from(from);
    };
    return printed("%s: a first token takes %.2f s at p90, against %.2f%s", name.c_str(),
                   fettle.p90(), better_p90(), worst(extra).c_str());
  }
  [[nodiscard]] std::string row() const {
    std::string text = printed("| %s | %zu | %lu | %+.1f%% |", name.c_str(), scores.size(),
                               plain.requests, 100 * extra_share());
    const auto add = [&](std::string (*figure)(const Tallies&)) {
      text += " " + figure(fettle) + " / " + figure(plain);
      text += sticky.requests > 0 ? " / " + figure(sticky) + " |" : " |";
    };
    add([](const Tallies& one) { return printed("%.2f", one.waits.quantile(0.5)); });
    add([](const Tallies& one) { return printed("%.1f", one.p90()); });
    add([](const Tallies& one) { return printed("%.1f", one.waits.mean()); });
    add([](const Tallies& one) {
      return one.repeated == 0 ? "-" : printed("%.1f", one.later_p90());
    });
    add([](const Tallies& one) { return one.hits(); });
    add([](const Tallies& one) { return std::to_string(one.loads); });
    add([](const Tallies& one) { return std::to_string(one.lost); });
    return text + "\n";
  }

  std::string name;
  std::vector<Score> scores;
  Tallies fettle, plain, sticky;
};

/// By engine, by traffic, by fault, and in all.
std::vector<Group> groups_of(const std::vector<Score>& scores, bool faulty) {
  std::vector<Group> groups;
  const auto add_one = [&](const char* name, const std::function<bool(const Score&)>& has) {
    Group group(name, scores,
                [&](const Score& score) { return (score.fault != 0) == faulty && has(score); });
    if (!group.scores.empty()) groups.push_back(std::move(group));
  };
  const auto add = [&](const auto& names, std::uint8_t Score::* kind) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      add_one(names.at(i), [&](const Score& score) { return score.*kind == i; });
    }
  };
  add(kEngineNames, &Score::engine);
  add(kTrafficNames, &Score::traffic);
  if (faulty) add(kFaultNames, &Score::fault);
  if (!faulty) {
    // In the other groups, slow and overloaded fleets set the p90.
    add_one(kLight, &Score::is_light);
    // What routing gains with two models would hide a loss with one.
    add_one("ollama with one model", [](const Score& score) {
      return score.has_one_model && static_cast<EngineKind>(score.engine) == EngineKind::Ollama;
    });
    add_one("agents at vllm", [](const Score& score) {
      return score.is_vllm && static_cast<Traffic>(score.traffic) == Traffic::Agents;
    });
  }
  add_one("one node", [](const Score& score) { return has_one_node(score.seed); });
  add_one(kAll, [](const Score&) { return true; });
  return groups;
}

std::string table_of(const char* title, const std::vector<Group>& groups) {
  std::string table = printed(
      "%s\n\n| kind | seeds | requests | extra work | wait p50, s | p90 | mean | p90 of later "
      "turns | "
      "cache hits, %% | "
      "loads | lost |\n"
      "|---|---|---|---|---|---|---|---|---|---|---|\n",
      title);
  for (const Group& group : groups) table += group.row();
  return groups.empty() ? "" : table + "\n";
}

std::string for_routing(const Group& group) {
  const Tallies &fettle = group.fettle, &plain = group.plain;
  std::string list;
  if (fettle.lost > plain.lost) {
    list += printed("- %s: %lu requests are lost, against %lu%s\n", group.name.c_str(), fettle.lost,
                    plain.lost, group.worst(extra_losses).c_str());
  }
  if (group.fettle.p90() > group.better_p90()) list += "- " + group.waits_in_words() + "\n";
  if (fettle.waits.mean() > kListedFrom * plain.waits.mean()) {
    const auto extra = [](const Score& one) { return one.fettle.waits.sum - one.plain.waits.sum; };
    list +=
        printed("- %s: a first token takes %.1f s on average, against %.1f%s\n", group.name.c_str(),
                fettle.waits.mean(), plain.waits.mean(), group.worst(extra).c_str());
  }
  if (static_cast<double>(fettle.loads) > kListedFrom * static_cast<double>(plain.loads)) {
    list += printed("- %s: %lu models are loaded, against %lu\n", group.name.c_str(), fettle.loads,
                    plain.loads);
  }
  return list;
}

}  // namespace

Pooled pool(std::vector<Score> scores) {
  std::erase_if(scores, [](const Score& score) { return score.plain.requests == 0; });
  std::ranges::sort(scores, {}, &Score::seed);
  const std::vector<Group> healthy = groups_of(scores, false);
  const std::vector<Group> faulty = groups_of(scores, true);
  Pooled pooled{.tables = table_of("Healthy: Fettle / least connections / sticky", healthy) +
                          table_of("With a fault: Fettle / least connections", faulty)};
  std::string listed;
  for (const Group& group : healthy) {
    listed += for_routing(group);
    group.check_losses("healthy fleets", group.loss_margin(), pooled.failures);
    if (!group.is_judged()) continue;
    if (is_too_long(group.fettle.p90(), group.better_p90())) {
      pooled.failures.push_back(group.waits_in_words());
    }
    const double later = std::min(group.plain.later_p90(), group.sticky.later_p90());
    if (group.name == kLight && is_too_long(group.fettle.later_p90(), later)) {
      pooled.failures.push_back(printed("%s: a later turn waits %.2f s at p90, against %.2f",
                                        kLight, group.fettle.later_p90(), later));
    }
    if (group.extra_share() <= kExtraWorkMax) continue;
    pooled.failures.push_back(printed("%s: healthy servers compute %.1f%% more%s",
                                      group.name.c_str(), 100 * group.extra_share(),
                                      group.worst(extra_work<Score>).c_str()));
  }
  for (const Group& group : faulty) {
    const bool is_by_fault = std::ranges::find(kFaultNames, group.name) != kFaultNames.end();
    // A large pool of mixed faults needs no margin, since repairs gain far more than chance.
    const double margin = is_by_fault || !group.is_judged() ? group.loss_margin() : 0;
    group.check_losses("faults", margin, pooled.failures);
  }
  if (!listed.empty()) pooled.tables += "For better routing, on healthy seeds:\n" + listed + "\n";
  return pooled;
}

}  // namespace fettle::sim::fleets
