#include "core/detect/trigger_judge.h"

#include <algorithm>
#include <cmath>

#include "base/text.h"
#include "core/detect/engine_reading.h"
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
  return Firing{newest_of(*schedule, *zone->second, now)};
}

}  // namespace

const std::vector<ValueSpec>& derived_readings() {
  static const std::vector<ValueSpec> known{
      {"gpu.temperature", ValueType::Number, "", Measure::Celsius},
      {"gpu.memory", ValueType::Number, "", Measure::Bytes},
      {"gpu.memory_percent", ValueType::Number, "", Measure::Percent},
      {"gpu.busy_percent", ValueType::Number, "", Measure::Percent},
      {"gpu.others_memory", ValueType::Number, "", Measure::Bytes},
      {"gpu.others_memory_percent", ValueType::Number, "", Measure::Percent},
      {"requests.running", ValueType::Number, "", Measure::Count},
      {"requests.idle", ValueType::Span}};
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
    const auto condition = Expression::read(watch.trigger.when);
    if (!condition) continue;
    Watched& watched = one->second;
    watched.condition = *condition;
    condition->names(watched.unread);
    condition->each([&](const Expression::Node& node) {
      if (node.op == Expression::Op::Has) watched.unread.erase(node.of.front().name);
    });
  }
}

void TriggerJudge::read(const std::string& source, Values values, Time until) {
  for (auto& [playbook, one] : triggers_)
    std::erase_if(one.unread, [&](const std::string& name) { return values.contains(name); });
  sources_[source] = {std::move(values), until};
}

void TriggerJudge::probed(const Sample& sample, Time until) {
  if (sample.host.life != 0) {
    starts_ = !sample.host.start.served;
    if (life_ != 0 && life_ != sample.host.life) await_conditions_anew();
    life_ = sample.host.life;
  }
  if (const auto age = reading_in<Duration>(sample.readings, "age");
      age && sample.probe == "process")
    process_began_ = sample.at - *age;
  Values values = sample.from == From::Host ? readings_of_gpus(sample.ranks) : Values{};
  const std::string prefix = as_identifier(sample.probe) + ".";
  for (const auto& [name, value] : sample.readings) values[prefix + name] = value;
  values[prefix + "total"] = sample.latency;
  values[prefix + "result"] = std::string(to_string(sample.outcome));
  read(prefix, std::move(values), until);
}

/// A new process is stopped only for what has held for `for` in its own time. A condition on the
/// process itself has ended with the old one.
void TriggerJudge::await_conditions_anew() {
  for (auto& [playbook, one] : triggers_) {
    if (!one.condition || !one.watch.stops) continue;
    one.firing.reset();
    one.holds_since = kNever;
    std::set<std::string> names;
    one.condition->names(names);
    if (std::ranges::any_of(names, [](const auto& name) { return name.starts_with("process."); }))
      one.first_fired_at.reset();
  }
}

void TriggerJudge::matched(const std::string& playbook, const std::string& line, WallTime at) {
  const auto found = triggers_.find(playbook);
  if (found == triggers_.end()) return;
  Watched& one = found->second;
  // The cluster tells firings apart by their times, and lines may share one.
  if (one.firing) at.ms = std::max(at.ms, one.firing->at.ms + 1);
  one.next = Firing{at,
                    "a line of its log matches `" + one.watch.trigger.log + "`",
                    {{kLogLine, shortened(valid_utf8(printable(line)), Firing::kTextBytesMax)}}};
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
    one.first_fired_at.reset();
    return one.firing.reset();
  }
  one.holds_since = std::min(one.holds_since, now);
  if (one.firing || now - one.holds_since < one.watch.trigger.lasts ||
      std::abs(wall.ms - one.fired_at.ms) < kFiresEveryMs)
    return;
  one.fired_at = wall;
  one.first_fired_at = one.first_fired_at.value_or(wall);
  Firing& firing = one.firing.emplace(
      *one.first_fired_at,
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
  // An age is rounded, which must not void the first lines of a process.
  if (const auto began = std::exchange(process_began_, {}))
    started({wall.ms - ((now - *began + std::chrono::seconds(3)) / std::chrono::milliseconds(1))});
  Firings firings;
  for (auto& [playbook, one] : triggers_) {
    if (one.next && std::abs(wall.ms - one.fired_at.ms) >= kFiresEveryMs) {
      one.firing = std::exchange(one.next, {});
      one.waits_since = one.fired_at = wall;
    }
    const bool waits = wall.ms - one.waits_since.ms < kFiringLastsMs;
    if (waits && starts_ && wall.ms - one.fired_at.ms < kStartLastsMs) one.waits_since = wall;
    if (one.watch.stops && !one.condition && one.firing && one.firing->at < started_)
      one.firing.reset();
    if (one.watch.trigger.verdict == Trigger::Schedule)
      one.firing = newest_of_schedule(one.watch.trigger, wall, zones);
    if (one.condition) judge_condition(one, *one.condition, now, wall);
    if (one.firing && (one.condition || waits || wall.ms - one.firing->at.ms < kFiringLastsMs))
      firings[playbook] = *one.firing;
  }
  return firings;
}

Texts TriggerJudge::missing_readings() const {
  Texts missing;
  for (const auto& [playbook, one] : triggers_) {
    if (!one.unread.empty()) missing[playbook] = few({one.unread.begin(), one.unread.end()});
  }
  return missing;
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
