#include "core/detect/trigger_judge.h"

#include <algorithm>
#include <cmath>

#include "base/text.h"
#include "core/model/calendar.h"
#include "core/model/playbook_traits.h"

namespace fettle::core {
namespace {

/// Each is that of the node's worst GPU.
Values readings_of_gpus(const std::map<std::string, Values>& gpus) {
  Values worst;
  const auto keep = [&](const char* name, double value) {
    worst[name] = worst.contains(name) ? std::max(value, std::get<double>(worst[name])) : value;
  };
  for (const auto& [index, gpu] : gpus) {
    const auto number = [&](const char* name) { return std::get<double>(gpu.at(name)); };
    if (gpu.contains("temperature")) keep("gpu.temperature", number("temperature"));
    if (gpu.contains("utilization"))
      keep("gpu.busy_percent", std::round(100 * number("utilization")));
    if (gpu.contains("others_memory")) keep("gpu.others_memory", number("others_memory"));
    if (!gpu.contains("memory_used") || !gpu.contains("memory_total") ||
        number("memory_total") == 0)
      continue;
    keep("gpu.memory", number("memory_used"));
    keep("gpu.memory_percent", std::round(100 * number("memory_used") / number("memory_total")));
    if (!gpu.contains("others_memory")) continue;
    keep("gpu.others_memory_percent",
         std::round(100 * number("others_memory") / number("memory_total")));
  }
  return worst;
}

std::optional<Firing> newest_of_schedule(const TriggerSpec& trigger, WallTime now,
                                         const TriggerJudge::Zones& zones) {
  if (const auto period = parse_period(trigger.schedule))
    return Firing{{now.ms - (now.ms % (*period / std::chrono::milliseconds(1)))}};
  const auto schedule = parse_schedule(trigger.schedule);
  const auto zone = zones.find(trigger.location);
  if (!schedule || zone == zones.end()) return std::nullopt;
  return Firing{newest_of(*schedule, zone->second, now)};
}

}  // namespace

const std::vector<ValueSpec>& derived_readings() {
  static const std::vector<ValueSpec> known{
      {"gpu.temperature", ValueType::Number},    {"gpu.memory", ValueType::Number},
      {"gpu.memory_percent", ValueType::Number}, {"gpu.busy_percent", ValueType::Number},
      {"gpu.others_memory", ValueType::Number},  {"gpu.others_memory_percent", ValueType::Number},
      {"requests.running", ValueType::Number},   {"requests.idle", ValueType::Span}};
  return known;
}

void TriggerJudge::watch(const TriggerWatches& watches) {
  std::erase_if(triggers_, [&](const auto& one) {
    return !watches.contains(one.first) ||
           encode(watches.at(one.first)) != encode(one.second.watch);
  });
  for (const auto& [playbook, watch] : watches) {
    const auto [one, is_new] = triggers_.try_emplace(playbook, Watched{watch});
    if (!is_new) continue;
    if (auto condition = Expression::read(watch.trigger.when))
      one->second.condition = *std::move(condition);
  }
}

void TriggerJudge::read(const std::string& source, Values values, Time until) {
  sources_[source] = {std::move(values), until};
}

void TriggerJudge::probed(const Sample& sample, Time until) {
  Values values = sample.from == From::Host ? readings_of_gpus(sample.ranks) : Values{};
  const std::string prefix = as_identifier(sample.probe) + ".";
  for (const auto& [name, value] : sample.readings) values[prefix + name] = value;
  values[prefix + "total"] = sample.latency;
  values[prefix + "result"] = std::string(to_string(sample.outcome));
  read(prefix, std::move(values), until);
}

void TriggerJudge::matched(const std::string& playbook, const std::string& line, WallTime at) {
  const auto found = triggers_.find(playbook);
  if (found == triggers_.end()) return;
  Watched& one = found->second;
  Firing firing{at,
                "a line of its log matches `" + one.watch.trigger.log + "`",
                {{kLogLine, shortened(printable(line), Firing::kTextBytesMax)}}};
  constexpr std::int64_t kReadAgainWithinMs = 2500;  // the reads of a journal overlap
  if (one.firing && one.firing->values == firing.values &&
      at.ms - one.firing->at.ms < kReadAgainWithinMs)
    return;
  one.next = std::move(firing);
}

Lookup TriggerJudge::readings(Time now) const {
  return [this, now](const std::string& name) -> std::optional<Value> {
    for (const auto& [source, read] : sources_) {
      if (read.second >= now && read.first.contains(name)) return read.first.at(name);
    }
    return std::nullopt;
  };
}

void TriggerJudge::judge_condition(Watched& one, const Expression& condition, Time now,
                                   WallTime wall) const {
  const Lookup lookup = readings(now);
  std::set<std::string> names;
  condition.names(names);
  // `!has(ps.model)` must not hold only because that probe has not run yet.
  const bool is_early = std::ranges::none_of(names, [&](const std::string& name) {
    return lookup(name) || sources_.contains(name.substr(0, name.rfind('.') + 1));
  });
  if (is_early || condition.value(lookup) != Value(true)) {
    one.holds_since = kNever;
    return one.firing.reset();
  }
  one.holds_since = std::min(one.holds_since, now);
  if (one.firing || now - one.holds_since < one.watch.trigger.lasts ||
      std::abs(wall.ms - one.fired_at.ms) < kFiresEveryMs)
    return;
  one.fired_at = wall;
  Firing& firing = one.firing.emplace(
      wall,
      shortened("`" + one.watch.trigger.when + "` holds: " + condition.values_in_words(lookup),
                Firing::kTextBytesMax));
  for (const std::string& name : names) {
    auto value = lookup(name);
    if (!value) continue;
    if (auto* text = std::get_if<std::string>(&*value))
      *text = shortened(printable(*text), Firing::kTextBytesMax);
    firing.values[name] = *std::move(value);
  }
}

Firings TriggerJudge::judge(Time now, WallTime wall, const Zones& zones) {
  const Value age = readings(now)("process.age").value_or(false);
  // The age is a little old by now, which must not void the first lines of a process.
  if (const auto* span = std::get_if<Duration>(&age))
    started({wall.ms - ((*span + std::chrono::seconds(3)) / std::chrono::milliseconds(1))});
  Firings firings;
  for (auto& [playbook, one] : triggers_) {
    if (one.next && std::abs(wall.ms - one.fired_at.ms) >= kFiresEveryMs) {
      one.firing = std::exchange(one.next, {});
      one.fired_at = wall;
    }
    if (one.watch.stops && one.firing && one.firing->at < started_) {
      one.firing.reset();
      one.holds_since = kNever;
    }
    if (one.watch.trigger.verdict == Trigger::Schedule)
      one.firing = newest_of_schedule(one.watch.trigger, wall, zones);
    if (one.condition) judge_condition(one, *one.condition, now, wall);
    if (one.firing && (one.condition || wall.ms - one.firing->at.ms < kFiringLastsMs))
      firings[playbook] = *one.firing;
  }
  return firings;
}

Texts TriggerJudge::explain(Time now) const {
  Texts texts;
  for (const auto& [playbook, one] : triggers_) {
    if (!one.condition) continue;
    const std::string holds =
        one.holds_since == kNever
            ? "does not hold"
            : "has held for " + to_string(Duration(std::chrono::floor<std::chrono::seconds>(
                                    now - one.holds_since)));
    texts[playbook] = "`" + one.watch.trigger.when + "` " + holds + ": " +
                      one.condition->values_in_words(readings(now));
  }
  return texts;
}

}  // namespace fettle::core
