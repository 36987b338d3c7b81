#include "daemon/work/cause_watcher.h"

#include "actions/error_line.h"
#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/known_errors.h"
#include "core/model/unit_name.h"
#include "io/host/proc_files.h"
#include "probes/host/gpus.h"

namespace fettle::daemon {
namespace {

/// Names the largest process on the GPUs that is not the node's. It reads /proc.
void name_gpu_holder(core::Diagnosis& found, const std::vector<probes::GpuHolder>& holders,
                     const std::vector<io::UnitProcess>& own) {
  constexpr std::uint64_t kMebibyte = 1U << 20U;
  for (const probes::GpuHolder& holder : holders) {
    const std::string pid = std::to_string(holder.pid);
    const auto name = io::short_name_of(holder.pid);
    if (!name || std::ranges::count(own, holder.pid, &io::UnitProcess::pid) > 0) continue;
    found.advice += " Process " + pid + " (" + printable(*name) + ") holds " +
                    std::to_string(holder.bytes / kMebibyte) + " MiB of GPU " +
                    std::to_string(holder.gpu) + ".";
    return;
  }
}

/// What a failed probe saw beyond its outcome; empty: nothing.
std::string error_of_probe(const core::Sample& sample, const core::Judgement& judgement) {
  using enum core::Outcome;
  const core::Outcome seen = judgement.counted;
  if (seen != BadStatus && seen != BadBody && seen != Full && seen != Warned) return "";
  if (!sample.host.text.empty()) return "";  // the verdict's reason has that
  if (sample.outcome == Pass) return judgement.why;
  return sample.detail.contains(": ") ? sample.detail : "";
}

core::WallTime wall_time_of(core::Time at) {
  return {io::Loop::wall_now().ms - ((io::Loop::now() - at) / std::chrono::milliseconds(1))};
}

}  // namespace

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
    node->errors = watch.errors;
    node->is_down = watch.hints.must_prove;
  }
}

void CauseWatcher::probed(const core::Sample& sample, const core::Judgement& judgement) {
  const auto known = nodes_.find(sample.node);
  if (known == nodes_.end()) return;
  Node& node = *known->second;
  if (const auto since = judgement.needs.gpu_error_since) search_gpu_error(known->second, *since);
  // Of several parts on this host, the log of the first that ends explains the fault.
  if (!sample.host.part.ended.empty() && !node.has_ended_part)
    node.part.unit = sample.host.part.ended;
  if (!sample.host.part.ended.empty()) node.has_ended_part = true;
  if (judgement.opinion)
    node.fails = std::ranges::any_of(judgement.opinion->classes,
                                     [](const auto& said) { return core::is_bad(said.grade); });
  const bool is_well = !node.fails && !node.is_down;
  if (sample.outcome == core::Outcome::Pass && (is_well || sample.cause.status != 0)) {
    node.served_at = wall_time_of(sample.at);
    node.started = {};
  }
  if (is_well) {
    node.has_ended_part = false;
    node.log.reset();
    node.read_at = {};
    if (!std::exchange(node.diagnosis, {}).line.empty()) found_(node.name, {});
    return;
  }
  if (const std::string error = error_of_probe(sample, judgement); !error.empty())
    take(node, core::diagnose(core::Diagnosis::Source::Response, core::without_confidences(error),
                              node.errors));
  if (node.is_down && io::Loop::now() >= node.read_at) read_log(known->second);
}

/// Each report costs an entry of the replicated log, so a change of mere figures is none.
void CauseWatcher::take(Node& node, const core::Diagnosis& found) {
  const auto words_of = [](const core::Diagnosis& one) {
    std::string words = one.cause.empty() ? one.line : one.advice;
    std::erase_if(words, [](unsigned char c) { return std::isxdigit(c) != 0; });
    return words;
  };
  const bool is_other_start = found.source == core::Diagnosis::Source::StartLog &&
                              words_of(found) != words_of(node.diagnosis);
  if (!is_other_start && found.rank() <= node.diagnosis.rank()) return;
  node.diagnosis = found;
  found_(node.name, found);
}

bool CauseWatcher::has_log(const Node& node) const {
  const std::string& unit = node.part.unit;
  return !unit.empty() && core::unit_kind(unit) != core::UnitKind::Command &&
         !core::missing_entry(allow_, "units", unit);
}

void CauseWatcher::search_gpu_error(const std::shared_ptr<Node>& node, core::Time since) {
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
            return core::diagnose(core::Diagnosis::Source::ServingLog, line, {}).kind ==
                   core::kFatalGpuKind;
          });
        },
        [this, is_fatal, weak] {
          if (const auto held = weak.lock(); held && *is_fatal) gpu_failed_(held->name);
        });
  };
  node->gpu_log->read({actions::kErrorLinesRead, wall_time_of(since)}, take_log);
}

void CauseWatcher::read_log(const std::shared_ptr<Node>& node) {
  // An engine may respond to probes for a while after its fatal error.
  constexpr std::int64_t kErrorPrecedesMs = 10'000;
  if (!has_log(*node)) return;
  const core::WallTime since =
      node->started.ms != 0 ? node->started : core::WallTime{node->served_at.ms - kErrorPrecedesMs};
  node->read_at = core::kNever;
  node->log = door_.runtime_of(node->part.unit);
  node->log->read({actions::kErrorLinesRead, since},
                  [this, weak = std::weak_ptr(node)](const auto& reading) {
                    const auto held = weak.lock();
                    held->read_at = io::Loop::now() + std::chrono::seconds(2);
                    if (reading) search(held, *reading);
                  });
}

void CauseWatcher::search(const std::shared_ptr<Node>& node, const actions::UnitReading& reading) {
  const bool is_start = node->started.ms != 0;
  const bool has_successor = reading.started > std::max(node->started, node->served_at);
  if (has_successor) node->started = reading.started;
  if (has_successor && !is_start) node->read_at = {};
  // A start that goes on may log errors that it survives.
  if (is_start && !has_successor && !reading.processes.empty()) return;
  auto found = std::make_shared<core::Diagnosis>();
  files_.submit(
      host_.loop(),
      [found, reading, is_start, errors = node->errors,
       holders = host_.shared<probes::Gpus>()->holders_of(node->part.gpus)] {
        *found = actions::error_in_log(reading.log, is_start, errors);
        if (found->kind == core::kGpuMemoryKind)
          name_gpu_holder(*found, holders, reading.processes);
      },
      [this, found, weak = std::weak_ptr(node)] {
        if (const auto held = weak.lock()) take(*held, *found);
      });
}

}  // namespace fettle::daemon
