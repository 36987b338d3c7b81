#include "daemon/work/trigger_watcher.h"

#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/line_pattern.h"
#include "core/model/playbook_traits.h"
#include "core/model/unit_name.h"
#include "daemon/common/time_zones.h"
#include "io/host/engine_link.h"
#include "io/host/proc_files.h"

namespace fettle::daemon {
namespace {

std::string logging_unit(const core::Watch& watch) {
  return watch.parts.empty() ? "" : watch.parts.front().unit;
}

/// Empty: `fettle up` has not passed that on.
std::string end_before_up(const std::string& file) {
  const char* ends =
      std::getenv(io::kLogEndsVariable);  // NOLINT(concurrency-mt-unsafe): none is set
  for (const std::string_view line : io::split_at(ends == nullptr ? "" : ends, '\n')) {
    if (line.starts_with(file + "\t")) return std::string(line.substr(file.size() + 1));
  }
  return "";
}

std::string missing_readings_text(const std::string& node, const std::string& playbook,
                                  const std::string& readings) {
  return "the `when` of the playbook `" + playbook + "` needs " + readings + ", for which " + node +
         " has had no value. To do: correct it, or test for the value with has()";
}

/// Of one read, by playbook: the first matching line and the last. The first may be of a process
/// that has ended.
using LineMatches = std::map<std::string, std::pair<io::LoggedLine, io::LoggedLine>>;

}  // namespace

io::Worker& TriggerWatcher::thread() {
  if (!thread_) thread_ = std::make_unique<io::Worker>("fettle-triggers");
  return *thread_;
}

void TriggerWatcher::watch(const std::vector<core::Watch>& watches) {
  std::set<std::string> watched;
  zone_problems_->clear();
  for (const core::Watch& watch : watches) {
    if (watch.triggers.empty() &&
        std::ranges::count(watch.probes, "exec", &core::ProbeSpec::kind) == 0)
      continue;
    watched.insert(watch.node);
    Node& node = nodes_[watch.node];
    if (logging_unit(node.watch) != logging_unit(watch)) node.logs.erase("");
    if (encode(node.watch.triggers) != encode(watch.triggers)) node.readings_due = core::kNever;
    node.watch = watch;
    node.scripts.watch(watch);
    node.judge.watch(watch.triggers);
    for (const auto& [path, log] : node.logs) log->patterns.clear();
    for (const auto& [playbook, one] : watch.triggers) {
      if (one.trigger.verdict == core::Trigger::Schedule) load_zone(one.trigger.location);
      if (one.trigger.verdict != core::Trigger::Log) continue;
      const std::string& file = one.trigger.file;
      std::shared_ptr<Log>& log = node.logs[file];
      if (!log) {
        log = std::make_shared<Log>();
        log->name = watch.node + " " + (file.empty() ? logging_unit(watch) : file);
        log->position = io::FollowedFile::later_of(positions_.of(log->name), end_before_up(file));
      }
      log->patterns[playbook] = lower_case(one.trigger.log);
    }
    std::erase_if(node.logs, [](const auto& log) { return log.second->patterns.empty(); });
  }
  std::erase_if(nodes_, [&](const auto& node) {
    if (watched.contains(node.first)) return false;
    if (!node.second.firings.empty()) fired_(node.first, {});
    return true;
  });
}

void TriggerWatcher::load_zone(const std::string& location) {
  if (zones_.contains(location) || !zone_problems_->emplace(location, "").second) return;
  auto found = std::make_shared<Result<const std::chrono::time_zone*>>();
  thread().submit(
      host_.loop(), [found, location] { *found = find_time_zone(location); },
      [this, found, location, alive = std::weak_ptr(zone_problems_)] {
        if (alive.expired()) return;
        if (*found) {
          zones_.emplace(location, **found);
        } else {
          (*zone_problems_)[location] =
              "no schedule of " + location + " fires: " + found->error().what;
        }
      });
}

void TriggerWatcher::probed(const core::Sample& sample) {
  constexpr core::Duration kReadingsWithin = std::chrono::minutes(1);
  if (!nodes_.contains(sample.node)) return;
  Node& node = nodes_.at(sample.node);
  const core::Watch& watch = node.watch;
  const auto probe = std::ranges::find(watch.probes, sample.probe, &core::ProbeSpec::name);
  if (probe == watch.probes.end()) return;
  const core::Time now = io::Loop::now();
  node.judge.probed(sample, now + (3 * watch.interval_of(*probe)) + probe->timeout);
  if (probe->kind == "exec") node.scripts.probed(watch, *probe, sample);
  // Many readings exist only once a model is loaded.
  const bool shows_service =
      watch.hangs.has_canary ? sample.canary : sample.from == core::From::Each;
  const bool serves =
      sample.host.start.served || (shows_service && sample.outcome == core::Outcome::Pass);
  if (!serves || node.readings_due != core::kNever) return;
  node.readings_due = now;
  for (const core::ProbeSpec& one : watch.probes)
    node.readings_due = std::max(node.readings_due, now + kReadingsWithin + watch.interval_of(one));
}

void TriggerWatcher::tick() {
  const core::Time now = io::Loop::now();
  if (now >= save_at_) save_positions();
  for (auto& [name, node] : nodes_) {
    node.judge.read("requests.", records_.of(node.watch.service, name).readings(now), core::kNever);
    const core::Firings firings = node.judge.judge(now, io::Loop::wall_now(), zones_);
    if (std::exchange(node.firings, firings) != firings) fired_(name, firings);
    for (const auto& [path, log] : node.logs) {
      if (log->is_read) continue;
      if (path.empty()) {
        read_runtime(node, log);
      } else if (core::is_plain_path(path) && core::allows(allow_, "logs", path)) {
        const bool resumes = !log->file && !log->position.empty();
        if (resumes && node.judge.started().ms == 0 && now < log->resumes_by) continue;
        if (!log->file) log->file = std::make_shared<io::FollowedFile>(path, log->position);
        match(node, log,
              [file = log->file, started = node.judge.started()](const io::TakeLine& take) {
                return file->read(take, started);
              });
      }
    }
  }
}

void TriggerWatcher::read_runtime(Node& node, const std::shared_ptr<Log>& log) {
  const std::string unit = logging_unit(node.watch);
  if (core::unit_kind(unit) == core::UnitKind::ByCommand ||
      core::missing_entry(allow_, "units", unit)) {
    log->problem =
        "`allow` has no unit or container for it. Add that, or give the trigger a `file`";
    return;
  }
  if (!door_) door_ = std::make_unique<actions::Door>(host_.loop(), thread(), allow_);
  door_->use_container_socket(host_.settings().container_socket);
  log->is_read = true;
  log->runtime = door_->runtime_of(unit);
  log->runtime->follow(log->position, [this, &node, weak = std::weak_ptr(log)](const auto& reader) {
    // A runtime is silent while it starts a container, and a missing one has its own alert.
    constexpr core::Duration kRespondsWithin = std::chrono::minutes(2);
    const auto held = weak.lock();
    const core::Time now = io::Loop::now();
    const bool fails = !reader && reader.error().code != Code::NotFound;
    held->is_read = false;
    held->fails_since = fails ? std::min(held->fails_since, now) : core::kNever;
    if (reader) return match(node, held, *reader);
    if (held->fails_since <= now - kRespondsWithin && held->problem.empty())
      held->problem = reader.error().what;
  });
}

void TriggerWatcher::match(Node& node, const std::shared_ptr<Log>& log, io::LogReader reader) {
  auto found = std::make_shared<LineMatches>();
  auto read = std::make_shared<Result<io::LogRead>>();
  const auto take = [found, patterns = log->patterns](core::WallTime at, const std::string& text) {
    const std::string lower = lower_case(text);
    for (const auto& [playbook, pattern] : patterns) {
      if (!core::line_matches(pattern, lower)) continue;
      const io::LoggedLine line{at, text};
      found->try_emplace(playbook, line, line).first->second.second = line;
    }
  };
  const auto finish = [this, &node, found, read, weak = std::weak_ptr(log)] {
    constexpr core::Duration kWarnsFor = std::chrono::minutes(10);
    const auto held = weak.lock();
    if (!held) return;
    held->is_read = false;
    held->problem = *read ? "" : read->error().what;
    const io::LogRead end = read->value_or(io::LogRead{.position = held->position});
    const bool is_first = std::exchange(held->position, end.position).empty();
    if (end.skipped) held->warns_until = io::Loop::now() + kWarnsFor;
    node.judge.started(end.started);
    for (const auto& [playbook, lines] : *found) {
      const io::LoggedLine& line =
          lines.first.at < node.judge.started() ? lines.second : lines.first;
      node.judge.matched(playbook, core::without_confidences(line.text), line.at);
    }
    if (!found->empty() || (is_first && !end.position.empty())) save_at_ = {};
  };
  log->is_read = thread().submit(
      host_.loop(), [read, take, reader = std::move(reader)] { *read = reader(take); }, finish);
}

void TriggerWatcher::save_positions() {
  save_at_ = io::Loop::now() + kSaveEvery;
  core::Texts positions;
  for (const auto& [name, node] : nodes_) {
    for (const auto& [path, log] : node.logs) positions[log->name] = log->position;
  }
  if (!positions.empty() || !positions_.empty()) positions_.save(positions, host_.loop(), thread());
}

core::HostProblems TriggerWatcher::problems() const {
  constexpr auto kTrigger = core::HostProblem::Kind::Trigger;
  core::HostProblems problems;
  for (const auto& [location, problem] : *zone_problems_) {
    if (!problem.empty()) problems[{kTrigger, location}] = problem;
  }
  for (const auto& [name, node] : nodes_) {
    const auto add = [&](const std::string& what, const std::string& text) {
      if (problems.size() < core::MemberReport::kTriggerProblemsMax)
        problems[{kTrigger, name + what}] = text;
    };
    for (const auto& [path, log] : node.logs) {
      if (!log->problem.empty())
        add("", "a playbook cannot follow the log of " + name + ": " + log->problem);
      if (log->warns_until <= io::Loop::now()) continue;
      add("/skipped", "lines of the log of " + name + " were skipped, so the playbook `" +
                          log->patterns.begin()->first +
                          "` may have missed one. To do: let the engine log less");
    }
    for (const auto& [probe, problem] : node.scripts.problems()) add("/probe/" + probe, problem);
    if (io::Loop::now() < node.readings_due) continue;
    for (const auto& [playbook, readings] : node.judge.missing_readings()) {
      add("/when/" + playbook, missing_readings_text(name, playbook, readings));
    }
  }
  return problems;
}

core::Texts TriggerWatcher::explain(const std::string& node) const {
  return nodes_.contains(node) ? nodes_.at(node).judge.explain(io::Loop::now()) : core::Texts{};
}

}  // namespace fettle::daemon
