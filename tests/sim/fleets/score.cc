// The checks that hold only over many seeds, because routing alone moves one seed's figures.
#include "tests/sim/fleets/score.h"

#include <algorithm>
#include <functional>

#include "tests/sim/fleets/scenario.h"

namespace fettle::sim::fleets {
namespace {

constexpr double kExtraWorkMax = 0.02;
/// In a smaller pool one seed's routing outweighs that. A run of 50 seeds judges only their sum.
constexpr std::size_t kSeedsOfKindMin = 100, kSeedsInAllMin = 25;
constexpr const char* kAll = "all";
/// Waits and loads that are so much worse are listed.
constexpr double kListedFrom = 1.1;

template <typename... Values>
std::string printed(const char* format, Values... values) {
  std::array<char, 300> text{};
  std::snprintf(text.data(), text.size(), format, values...);
  return text.data();
}

/// Serving more than the plain proxy does is no harm, so that work is not counted.
double extra_work(const Score& score) {
  return score.fettle.computed - score.plain.computed -
         std::max(score.fettle.served - score.plain.served, 0.0);
}
double extra_losses(const Score& score) {
  return static_cast<double>(score.fettle.lost) - static_cast<double>(score.plain.lost);
}
double mean_wait(const Tally& tally) {
  return tally.waited / std::max(static_cast<double>(tally.requests - tally.lost), 1.0);
}

struct Group {
  Group(std::string label, const std::vector<Score>& all,
        const std::function<bool(const Score&)>& has)
      : name(std::move(label)) {
    for (const Score& score : all) {
      if (!has(score)) continue;
      scores.push_back(score);
      sum.fettle += score.fettle;
      sum.plain += score.plain;
    }
  }

  [[nodiscard]] bool is_judged() const {
    return scores.size() >= (name == kAll ? kSeedsInAllMin : kSeedsOfKindMin);
  }
  [[nodiscard]] double extra_share() const {
    return extra_work(sum) / std::max(sum.plain.computed, 1.0);
  }
  [[nodiscard]] std::string worst(double (*measure)(const Score&)) const {
    std::vector<Score> sorted = scores;
    std::ranges::stable_sort(sorted, std::greater(), measure);
    sorted.resize(std::min<std::size_t>(sorted.size(), 4));
    std::string text = "; most in seeds";
    for (const Score& score : sorted) {
      if (measure(score) > 0) text += printed(" %lu (%+.0f)", score.seed, measure(score));
    }
    return text;
  }
  [[nodiscard]] std::string row() const {
    return printed("| %s | %zu | %lu | %+.1f%% | %lu | %lu | %.1f | %.1f |\n", name.c_str(),
                   scores.size(), sum.plain.requests, 100 * extra_share(), sum.fettle.lost,
                   sum.plain.lost, mean_wait(sum.fettle), mean_wait(sum.plain));
  }

  std::string name;
  std::vector<Score> scores;
  Score sum;
};

/// By engine, by traffic, by fault, and in all.
std::vector<Group> groups_of(const std::vector<Score>& scores, bool faulty) {
  std::vector<Group> groups;
  const auto add = [&](const auto& names, std::uint8_t Score::* kind) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      Group group(names.at(i), scores, [&](const Score& score) {
        return score.*kind == i && (score.fault != 0) == faulty;
      });
      if (!group.scores.empty()) groups.push_back(std::move(group));
    }
  };
  add(kEngineNames, &Score::engine);
  add(kTrafficNames, &Score::traffic);
  if (faulty) add(kFaultNames, &Score::fault);
  Group all(kAll, scores, [&](const Score& score) { return (score.fault != 0) == faulty; });
  if (!all.scores.empty()) groups.push_back(std::move(all));
  return groups;
}

std::string table_of(const char* title, const std::vector<Group>& groups) {
  std::string table = printed(
      "| %s | seeds | requests | extra work | lost | lost, plain | wait, s | wait, plain |\n"
      "|---|---|---|---|---|---|---|---|\n",
      title);
  for (const Group& group : groups) table += group.row();
  return groups.empty() ? "" : table + "\n";
}

std::string for_routing(const Group& group) {
  const auto& [fettle, plain] = std::pair(group.sum.fettle, group.sum.plain);
  std::string list;
  if (fettle.lost > plain.lost) {
    list += printed("- %s: %lu requests are lost, against %lu%s\n", group.name.c_str(), fettle.lost,
                    plain.lost, group.worst(extra_losses).c_str());
  }
  if (mean_wait(fettle) > kListedFrom * mean_wait(plain)) {
    const auto extra = [](const Score& one) { return one.fettle.waited - one.plain.waited; };
    list += printed("- %s: a first token takes %.1f s, against %.1f%s\n", group.name.c_str(),
                    mean_wait(fettle), mean_wait(plain), group.worst(extra).c_str());
  }
  if (static_cast<double>(fettle.loads) > kListedFrom * static_cast<double>(plain.loads)) {
    list += printed("- %s: %lu models are loaded, against %lu\n", group.name.c_str(), fettle.loads,
                    plain.loads);
  }
  return list;
}

}  // namespace

Tally& Tally::operator+=(const Tally& other) {
  computed += other.computed;
  served += other.served;
  waited += other.waited;
  requests += other.requests;
  lost += other.lost;
  loads += other.loads;
  return *this;
}

Pooled pool(std::vector<Score> scores) {
  std::erase_if(scores, [](const Score& score) { return score.plain.requests == 0; });
  std::ranges::sort(scores, {}, &Score::seed);
  const std::vector<Group> healthy = groups_of(scores, false);
  const std::vector<Group> faulty = groups_of(scores, true);
  Pooled pooled{.tables = table_of("healthy", healthy) + table_of("with a fault", faulty)};
  std::string listed;
  for (const Group& group : healthy) {
    listed += for_routing(group);
    if (!group.is_judged() || group.extra_share() <= kExtraWorkMax) continue;
    pooled.failures.push_back(printed("%s: healthy servers compute %.1f%% more%s",
                                      group.name.c_str(), 100 * group.extra_share(),
                                      group.worst(extra_work).c_str()));
  }
  for (const Group& group : faulty) {
    const bool is_by_fault = std::ranges::find(kFaultNames, group.name) != kFaultNames.end();
    if (is_by_fault || !group.is_judged() || extra_losses(group.sum) <= 0) continue;
    pooled.failures.push_back(printed("%s: faults lose %lu requests, against %lu%s",
                                      group.name.c_str(), group.sum.fettle.lost,
                                      group.sum.plain.lost, group.worst(extra_losses).c_str()));
  }
  if (!listed.empty()) pooled.tables += "For better routing, on healthy seeds:\n" + listed + "\n";
  return pooled;
}

}  // namespace fettle::sim::fleets
