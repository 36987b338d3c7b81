#include "daemon/work/cause_watcher.h"

#include "core/act/confidences.h"
#include "core/model/error_text.h"
#include "core/model/known_errors.h"
#include "core/model/unit_name.h"
#include "daemon/work/memory_holder.h"

namespace fettle::daemon {
namespace cause_watcher {
namespace {

using namespace std::chrono_literals;

constexpr core::Duration kTickEvery = 100ms;
/// The journal gets a process's last lines a moment after its exit.
constexpr core::Duration kLogSettlesWithin = 200ms;
/// Engines fail requests for a moment before they exit.
constexpr core::Duration kExitFollowsWithin = 3s;
constexpr core::Duration kCanaryFailsWithin = 6s;
/// An engine may respond to probes for a while after its fatal error.
constexpr core::Duration kErrorPrecedesProbes = 10s;

/// What a failed probe saw beyond its outcome; empty: nothing.
std::string error_of_probe(const core::Sample& sample, const core::Judgement& judgement) {
  using enum core::Outcome;
  const core::Outcome seen = judgement.counted;
  if (seen != BadStatus && seen != BadBody && seen != Full && seen != Warned) return "";
  if (!sample.host.text.empty()) return "";  // the verdict's reason has that
  if (sample.outcome == Pass) return judgement.why;
  return sample.detail.contains(": ") ? sample.detail : "";
}

core::WallTime before(core::WallTime at, core::Duration span) { return {at.ms - (span / 1ms)}; }

core::WallTime wall_time_of(core::Time at) {
  return before(io::Loop::wall_now(), io::Loop::now() - at);
}

}  // namespace
}  // namespace cause_watcher

void CauseWatcher::watch(const std::vector<core::Watch>& watches) {
  auto before = std::exchange(nodes_, {});
  for (const core::Watch& watch : watches) {
    auto& node = nodes_[watch.node] = before[watch.node];
    if (!node) node = std::make_shared<Node>(watch.node);
    const auto part =
        std::ranges::find(watch.parts, host_.settings().member, &core::PartSpec::host);
    const auto is_chosen = [&](const core::PartSpec& one) {
      return one.host == node->part.host && one.unit == node->part.unit;
    };
    if (!watch.hints.must_prove || std::ranges::none_of(watch.parts, is_chosen))
      node->part = part == watch.parts.end() ? core::PartSpec{} : *part;
    node->service = watch.service;
    node->errors = watch.errors;
    node->has_canary = std::ranges::any_of(
        watch.probes, [](const core::ProbeSpec& probe) { return is_canary(probe.question()); });
    node->sees_users =
        std::ranges::count(watch.probes, core::From::Director, &core::ProbeSpec::from) > 0;
    node->is_down = watch.hints.must_prove;
    node->has_fault = watch.has_fault;
    node->outage_at = watch.outage_at;
    follow(node);
  }
}

void CauseWatcher::probed(const core::Sample& sample, const core::Judgement& judgement) {
  const auto known = nodes_.find(sample.node);
  if (known == nodes_.end()) return;
  Node& node = *known->second;
  if (const auto since = judgement.needs.gpu_error_since) search_gpu_error(known->second, *since);
  if (judgement.opinion)
    node.fails = std::ranges::any_of(judgement.opinion->classes,
                                     [](const auto& said) { return core::is_bad(said.grade); });
  const bool is_well = !node.fails && !node.is_down;
  if (sample.outcome == core::Outcome::Pass && (is_well || sample.cause.status != 0)) {
    node.served_at = cause_watcher::wall_time_of(sample.at);
    // A new process has a log of its own, whatever has ended the one before.
    if (std::exchange(node.started, {}).ms != 0 && node.search) {
      node.search->since = node.served_at;
      node.search->until = {};
      node.search->is_dead = node.search->was_stopped = false;
    }
  }
  note_process(node, sample);
  if (!node.search && !is_well) begin_search(node);
  if (node.search) note_failure(node, sample, judgement);
  if (node.search) follow(known->second);
}

void CauseWatcher::ends_process_of(const std::string& name) {
  const auto known = nodes_.find(name);
  if (known != nodes_.end() && known->second->search) known->second->search->was_stopped = true;
}

void CauseWatcher::note_process(Node& node, const core::Sample& sample) {
  // Of several parts on this host, the log of the first that ends explains the fault.
  if (!sample.host.part.ended.empty() && !std::exchange(node.has_ended_part, true))
    node.part.unit = sample.host.part.ended;
  if (!sample.processes.empty() && sample.processes.back().anonymous_bytes > 0)
    node.memory_bytes = sample.processes.back().anonymous_bytes;
  const core::ProcessEnds& ends = sample.ends;
  const bool is_news = ends.main_at > node.ends.main_at ||
                       (ends.main_at.ns != 0 && ends.main.kind > node.ends.main.kind);
  if (ends.main_at > node.ends.main_at) node.earlier_ends = node.ends;
  if (is_news) {
    node.ends.main_at = ends.main_at;
    node.ends.main = ends.main;
  }
  node.ends.worker_killed_at = std::max(node.ends.worker_killed_at, ends.worker_killed_at);
  if (ends.memory_limit > 0 || !sample.processes.empty())
    node.ends.memory_limit = ends.memory_limit;
  if (is_news && node.search) reopen(*node.search);
}

/// The fault has changed, so its first alert waits for another reading.
void CauseWatcher::reopen(Search& search) {
  search.is_done = false;
  // The restart that follows a crash must not prevent that reading.
  search.has_read = search.has_read && search.was_stopped;
  search.news_at = io::Loop::now() + cause_watcher::kLogSettlesWithin;
  if (search.read_at != core::kNever) search.read_at = search.news_at;
}

void CauseWatcher::note_failure(Node& node, const core::Sample& sample,
                                const core::Judgement& judgement) {
  using enum core::Outcome;
  Search& search = *node.search;
  if (sample.canary) search.awaits_canary = false;
  if (sample.host.stop == core::StopSign::Stopped) search.was_stopped = true;
  const bool is_dead = judgement.counted == Refused || judgement.counted == Exited;
  if (is_dead && !std::exchange(search.is_dead, true)) reopen(search);
  // A process that starts or stops fails probes with errors that explain nothing.
  if (search.was_stopped || node.started.ms != 0) return;
  if (judgement.counted == BadStatus || judgement.counted == BadBody) {
    note_error(node);
    search.awaits_canary = search.awaits_canary && !sample.canary;
  }
  const std::string error = cause_watcher::error_of_probe(sample, judgement);
  if (error.empty()) return;
  core::Diagnosis found = core::diagnose_error(core::Diagnosis::Source::Response,
                                               core::without_confidences(error), node.errors);
  found.type.clear();  // a front end names its own exception, and the log the deciding one
  if (found.rank() > search.found.rank() || search.found.probe_error.empty())
    search.found = core::combined(found, search.found);
}

/// Begins, continues or ends the node's search.
void CauseWatcher::follow(const NodePtr& node) {
  const bool is_well = !node->fails && !node->is_down && !node->has_fault;
  if (is_well && node->outage_at.ms == 0) {
    node->search.reset();
    node->has_ended_part = false;
    return report(*node);
  }
  if (!node->search) begin_search(*node);
  take_users_error(*node);
  if (node->part.unit.empty()) {
    node->search->read_began = io::Loop::now();
    end_if_complete(*node->search);
  } else if (io::Loop::now() >= node->search->read_at) {
    read(node);
  }
  report(*node);
}

void CauseWatcher::begin_search(Node& node) {
  using namespace cause_watcher;
  const core::Time now = io::Loop::now();
  const core::Time good_at = good_response_at(node);
  core::WallTime since = good_at.ns == 0 ? before(node.served_at, kErrorPrecedesProbes)
                                         : before(wall_time_of(good_at), 1s);
  // Some requests may be served during an outage.
  if (node.outage_at.ms != 0) since = std::min(since, before(node.outage_at, kErrorPrecedesProbes));
  node.search = std::make_shared<Search>(now, since);
  if (!node.part.unit.empty()) node.search->read_at = now + kLogSettlesWithin;
  if (!records_.of(node.service, node.name).work().failed.empty()) note_error(node);
  if (!tick_.active()) tick_.start_repeating(kTickEvery, [this] { tick(); });
}

/// The canary's error holds no user's text, so an alert may quote it.
void CauseWatcher::note_error(Node& node) {
  Search& search = *node.search;
  if (search.error_at != core::kNever) return;
  search.error_at = io::Loop::now();
  search.awaits_canary = node.has_canary && node.outage_at.ms != 0;
  if (search.awaits_canary) calls_.send_canary(node.name);
}

void CauseWatcher::take_users_error(Node& node) {
  Search& search = *node.search;
  const core::ServiceRecord* record = records_.services.find(node.service);
  // At a node that is down, users get the load balancer's own errors.
  if (record == nullptr || node.outage_at.ms == 0 || search.is_dead || search.was_stopped ||
      (search.is_done && search.found.source != core::Diagnosis::Source::None))
    return;
  const core::UserError error =
      record->errors().commonest(io::Loop::now() - std::chrono::minutes(1));
  if (error.message.empty()) return;
  note_error(node);
  search.found = core::combined(core::diagnose_users_error(core::without_confidences(error.message),
                                                           error.is_shared, node.errors),
                                search.found);
}

void CauseWatcher::tick() {
  bool is_needed = false;
  for (const auto& [name, node] : nodes_) {
    if (!node->search || (node->search->is_done && node->part.unit.empty())) continue;
    is_needed = true;
    follow(node);
  }
  if (!is_needed) tick_.stop();
}

void CauseWatcher::report(Node& node) {
  core::Diagnosis now = node.search ? node.search->found : core::Diagnosis{};
  now.is_pending =
      (!node.part.unit.empty() || node.sees_users) && !(node.search && node.search->is_done);
  if (std::exchange(node.reported, now) != now) calls_.found(node.name, now);
}

/// Each report costs an entry of the replicated log, so a change of mere figures is none.
void CauseWatcher::take(Search& search, const core::Diagnosis& found) {
  const auto words_of = [](const core::Diagnosis& one) {
    std::string words = one.cause.empty() ? one.line : one.advice;
    std::erase_if(words, [](unsigned char c) { return std::isxdigit(c) != 0; });
    return std::tuple(one.source, words, one.ending, one.holder.empty());
  };
  if (found.source != core::Diagnosis::Source::StartLog) {
    if (search.found.source == core::Diagnosis::Source::StartLog) return;
    search.found =
        search.is_done ? core::combined(found, search.found) : core::combined(search.found, found);
  } else if (words_of(found) != words_of(search.found)) {
    search.found = core::combined(search.found, found);
  }
}

void CauseWatcher::end_if_complete(Search& search) {
  using namespace cause_watcher;
  if (search.read_began < search.news_at) return;
  const bool needs_canary = search.awaits_canary && search.found.cause.empty();
  search.is_done = search.is_done || search.is_dead || search.error_at == core::kNever ||
                   search.read_began - search.error_at >=
                       (needs_canary ? kCanaryFailsWithin : kExitFollowsWithin);
}

/// To a user or a canary. Zero: none is known.
core::Time CauseWatcher::good_response_at(const Node& node) const {
  const core::WorkRecord& record = records_.of(node.service, node.name);
  return std::max(record.work().completed_at, record.probes.canary_passed_at);
}

bool CauseWatcher::has_log(const Node& node) const {
  const std::string& unit = node.part.unit;
  return !unit.empty() && core::unit_kind(unit) != core::UnitKind::ByCommand &&
         !core::missing_entry(allow_, "units", unit);
}

actions::LogEnding CauseWatcher::ending_between(const Node& node, actions::LogTail window) const {
  using namespace cause_watcher;
  const auto is_within = [&](core::Time at) {
    const core::WallTime wall = wall_time_of(at);
    return at.ns != 0 && wall >= window.since && (window.until.ms == 0 || wall <= window.until);
  };
  actions::LogEnding ending{.lost_worker_to_memory = is_within(node.ends.worker_killed_at),
                            .was_stopped = node.search->was_stopped};
  if (is_within(node.ends.main_at)) {
    ending.exit = node.ends.main;
  } else if (window.until.ms != 0 && is_within(node.earlier_ends.main_at)) {
    ending.exit = node.earlier_ends.main;
  }
  const core::Time good_at = good_response_at(node);
  ending.none_served = good_at.ns != 0 && good_at <= node.search->began;
  return ending;
}

void CauseWatcher::read(const NodePtr& node) {
  using namespace cause_watcher;
  Search& search = *node->search;
  actions::LogTail window{actions::kErrorLinesRead, search.since, search.until};
  if (node->started.ms != 0) {
    window.since = node->started;
  } else if (wall_time_of(node->ends.main_at) > node->served_at) {
    // An idle engine's last good response may be hours before its exit.
    window.since = std::max(window.since, before(node->served_at, 1min));
  }
  search.read_at = core::kNever;
  search.read_began = io::Loop::now();
  if (!has_log(*node)) return analyse(node, window, false, {});
  search.log = door_.runtime_of(node->part.unit);
  search.log->read(window, [this, window, weak = std::weak_ptr(node)](const auto& reading) {
    const NodePtr held = weak.lock();
    reading ? take_reading(held, window, *reading) : analyse(held, window, false, {});
  });
}

void CauseWatcher::take_reading(const NodePtr& node, actions::LogTail window,
                                actions::UnitReading reading) {
  Search& search = *node->search;
  const bool is_start = node->started.ms != 0;
  const bool has_successor = window.until.ms != 0;
  if (!has_successor && reading.started > std::max(node->started, node->served_at)) {
    search.until = reading.started;  // read again, without the successor's lines
    search.read_at = {};
    return;
  }
  if (has_successor && window.until > node->served_at) node->started = window.until;
  search.until = {};
  // A start that goes on may log errors that it survives. So may a node that still serves.
  const bool goes_on = is_start ? !has_successor && !reading.processes.empty()
                                : node->outage_at.ms == 0 && !search.is_dead &&
                                      good_response_at(*node) > search.began;
  if (goes_on || (!is_start && search.was_stopped && search.has_read)) return end_reading(*node);
  // The gateway can reach a new process before any probe does. Its log then has a user's text.
  const core::Time taken_at = records_.of(node->service, node->name).balancer.taken_at;
  const bool has_had_user =
      taken_at.ns != 0 && cause_watcher::wall_time_of(taken_at) >= window.since;
  analyse(node, window, is_start && !has_had_user, std::move(reading));
  if (has_successor) search.was_stopped = false;
}

void CauseWatcher::analyse(const NodePtr& node, actions::LogTail window, bool is_start,
                           actions::UnitReading reading) {
  const actions::LogEnding ending = ending_between(*node, window);
  std::optional<MemoryUse> use;  // without its own processes, the node could be named as another
  if (ending.exit || has_log(*node)) {
    use = {host_.shared<probes::Gpus>()->holders_of(node->part.gpus), std::move(reading.processes),
           node->memory_bytes, node->ends.memory_limit};
  }
  const auto found = std::make_shared<core::Diagnosis>(node->search->found);
  const auto work = [found, log = std::move(reading.log), is_start, ending, use,
                     errors = node->errors] {
    core::Diagnosis in_log = actions::error_in_log(log, is_start, errors, ending);
    if (in_log.kind.empty() && !is_start) in_log = core::combined(*found, in_log);
    if (use && in_log.holder.empty()) in_log.holder = memory_holder(in_log.kind, *use);
    *found = std::move(in_log);
  };
  const auto done = [this, found, weak = std::weak_ptr(node),
                     search = std::weak_ptr(node->search)] {
    if (search.expired()) return;
    const NodePtr held = weak.lock();
    take(*held->search, *found);
    held->search->has_read = true;
    end_reading(*held);
  };
  if (!files_.submit(host_.loop(), work, done)) end_reading(*node);
}

/// The readings of a lasting fault become rare, unless a start may fail.
void CauseWatcher::end_reading(Node& node) {
  using namespace std::chrono_literals;
  Search& search = *node.search;
  end_if_complete(search);
  const core::Time now = io::Loop::now();
  const core::Duration gap =
      node.is_down ? 2s : std::clamp<core::Duration>((now - search.began) / 4, 2s, 30s);
  search.read_at = now + (search.is_done ? gap : 500ms);
  report(node);
}

void CauseWatcher::search_gpu_error(const NodePtr& node, core::Time since) {
  if (!has_log(*node) || io::Loop::now() < node->gpu_search_at) return;
  node->gpu_search_at = core::kNever;
  node->gpu_log = door_.runtime_of(node->part.unit);
  const auto take_log = [this, weak = std::weak_ptr(node)](const auto& reading) {
    weak.lock()->gpu_search_at = io::Loop::now() + std::chrono::seconds(2);
    if (!reading) return;
    const auto is_fatal = std::make_shared<bool>();
    files_.submit(
        host_.loop(),
        [is_fatal, log = reading->log] {
          *is_fatal = std::ranges::any_of(log, [](const std::string& line) {
            return core::diagnose_error(core::Diagnosis::Source::ServingLog, line, {}).kind ==
                   core::kFatalGpuKind;
          });
        },
        [this, is_fatal, weak] {
          if (const auto held = weak.lock(); held && *is_fatal) calls_.gpu_failed(held->name);
        });
  };
  node->gpu_log->read({actions::kErrorLinesRead, cause_watcher::wall_time_of(since)}, take_log);
}

}  // namespace fettle::daemon
