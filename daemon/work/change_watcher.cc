// Happy path: a new main process serves → its record is read and saved → its node fails → the
// changes are read again and again, since a later start may be another.
// Failures: a reading hangs, or a runtime does not respond. Then that is not known.
#include "daemon/work/change_watcher.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/model/unit_name.h"
#include "daemon/common/log.h"
#include "io/loop/files.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"

namespace fettle::daemon {
namespace change_watcher {
namespace {

using namespace std::chrono_literals;

constexpr core::Duration kReadEvery = 2s;
/// The first alert waits no longer for the changes.
constexpr core::Duration kFirstReadingWithin = 3s;
/// Behind a unit that runs a client, such as `docker run`.
constexpr core::Duration kContainerFoundWithin = 30s;
/// Without a good response, a start is good after passing its probes for so long. An idle engine
/// may get no canary.
constexpr core::Duration kPassesFor = 5s, kPassesForWithCanary = 1min;

/// A restart command's arguments stay out of the record.
std::string stored_unit(const probes::PartProcesses& processes) {
  const std::string& unit = processes.unit();
  return core::unit_kind(unit) == core::UnitKind::ByCommand ? "command" : unit;
}

io::StartedContainer start_of(const io::Container& container) {
  return {container.image, container.image_id, container.command, container.mounts};
}

io::StartSource source_of(const probes::PartProcesses& processes) {
  io::StartSource source{.command = processes.command(), .unit_files = processes.unit_files()};
  if (const auto& container = processes.container()) source.container = start_of(*container);
  return source;
}

}  // namespace
}  // namespace change_watcher

ChangeWatcher::ChangeWatcher(probes::HostContext& host, io::Worker& files,
                             const core::WorkRecords& records, Found found)
    : host_(host), files_(files), records_(records), found_(std::move(found)) {
  constexpr std::size_t kBootIdBytes = 36;
  boot_id_ =
      io::read_file("/proc/sys/kernel/random/boot_id", 64).value_or("").substr(0, kBootIdBytes);
  auto starts = io::read_good_starts(host.settings().data_dir);
  if (!starts) log::warn("good_starts.ignored: " + starts.error().what);
  starts_ = std::move(starts).value_or(io::GoodStarts{});
}

void ChangeWatcher::watch(const std::vector<core::Watch>& watches) {
  auto before = std::exchange(nodes_, {});
  for (const core::Watch& watch : watches) {
    const auto is_local = [&](const core::PartSpec& part) {
      return part.host == host_.settings().member && !part.unit.empty();
    };
    if (std::ranges::none_of(watch.parts, is_local)) continue;
    nodes_.insert(before.extract(watch.node));  // its readings refer to it
    Node& node = nodes_[watch.node];
    node.target = {.node = watch.node,
                   .address = watch.address,
                   .service = watch.service,
                   .start_period = core::start_period_of(watch.probes),
                   .parts = watch.parts};
    node.has_canary = std::ranges::any_of(
        watch.probes, [](const core::ProbeSpec& probe) { return is_canary(probe.question()); });
    node.fails_by_cluster = watch.hints.must_prove || watch.has_fault || watch.outage_at.ms != 0;
    follow(node);
  }
}

void ChangeWatcher::probed(const core::Sample& sample, const core::Judgement& judgement) {
  using enum core::Outcome;
  const auto known = nodes_.find(sample.node);
  if (known == nodes_.end()) return;
  Node& node = known->second;
  if (judgement.opinion)
    node.fails_here = std::ranges::any_of(
        judgement.opinion->classes, [](const auto& said) { return core::is_bad(said.grade); });
  follow(node);
  const core::Outcome seen = sample.outcome;
  if (seen == Refused || seen == Reset || seen == Timeout || seen == BadStatus || seen == BadBody)
    node.doubted_at = io::Loop::now();
  if (sample.from != core::From::Host || node.failing_since != core::kNever) return;
  const auto processes = probes::NodeProcesses::of(host_, node.target);
  const auto start = processes->start();
  if (!start || !has_served(node, start->boot)) return;
  for (const auto& part : processes->parts()) record_start(node, *part);
}

void ChangeWatcher::complete(const std::string& name, const core::Diagnosis& cause) {
  const auto known = nodes_.find(name);
  if (known == nodes_.end()) return found_(name, cause);
  known->second.cause = cause;
  follow(known->second);
}

void ChangeWatcher::follow(Node& node) {
  const bool is_failing = node.fails_by_cluster || node.fails_here;
  if (is_failing != (node.failing_since != core::kNever)) {
    node.doubted_at = io::Loop::now();
    node.failing_since = is_failing ? node.doubted_at : core::kNever;
    node.parts.clear();
  }
  core::Diagnosis whole = node.cause;
  if (is_failing) add_changes(node, whole);
  if (std::exchange(node.reported, whole) != whole) found_(node.target.node, whole);
}

bool ChangeWatcher::has_served(const Node& node, core::Time started) const {
  using namespace change_watcher;
  const core::WorkRecord& record = records_.of(node.target.service, node.target.node);
  return std::max(record.work().completed_at, record.probes.canary_passed_at) > started ||
         io::Loop::now() - std::max(started, node.doubted_at) >=
             (node.has_canary ? kPassesForWithCanary : kPassesFor);
}

/// Once for each process, since the files of one that runs may be replaced.
void ChangeWatcher::record_start(Node& node, const probes::PartProcesses& processes) {
  const probes::PartProcesses::State& state = processes.state();
  const bool awaits_container =
      state.usage.hidden_container && processes.wrapped_container().empty() &&
      io::Loop::now() - node.doubted_at < change_watcher::kContainerFoundWithin;
  if (!state.main || state.ended || awaits_container) return;
  const io::StartRecord head{.node = node.target.node,
                             .unit = change_watcher::stored_unit(processes),
                             .life = boot_id_ + " " + std::to_string(state.main->began.ns),
                             .at = io::Loop::wall_now()};
  const io::StartRecord* good = starts_.find(head.node, head.unit);
  Part& part = node.parts[processes.unit()];
  if ((good != nullptr && good->life == head.life) || part.is_reading ||
      io::Loop::now() < part.read_at)
    return;
  part.is_reading = true;
  const auto read_from = [this, &part, head, pid = state.main->pid](const io::StartSource& source) {
    const auto found = std::make_shared<std::optional<io::StartRecord>>();
    read(
        part, head.node + head.unit,
        [found, source, pid] { *found = io::read_good_start(source, pid); },
        [this, found, head] {
          if (!*found) return;
          io::StartRecord& record = **found;
          std::tie(record.node, record.unit, record.life, record.at) =
              std::tie(head.node, head.unit, head.life, head.at);
          save(record);
        });
  };
  io::StartSource source = change_watcher::source_of(processes);
  if (processes.wrapped_container().empty()) return read_from(source);
  runtime_for(part, processes.wrapped_container())
      .inspect([read_from, source](const Result<io::Container>& found) mutable {
        if (found) source.container = change_watcher::start_of(*found);
        read_from(source);
      });
}

void ChangeWatcher::add_changes(Node& node, core::Diagnosis& diagnosis) {
  const auto processes = probes::NodeProcesses::of(host_, node.target);
  for (const auto& one : processes->parts()) {
    const io::StartRecord* good = starts_.find(node.target.node, change_watcher::stored_unit(*one));
    if (good == nullptr) continue;
    Part& part = node.parts[one->unit()];
    if (one->state().settled) read_changes(node, *one, *good);
    if (diagnosis.changes.empty()) diagnosis.changes = part.changes.value_or("");
    if (!part.changes && io::Loop::now() - node.failing_since < change_watcher::kFirstReadingWithin)
      diagnosis.is_pending = true;
  }
}

void ChangeWatcher::read_changes(Node& node, const probes::PartProcesses& processes,
                                 const io::StartRecord& good) {
  Part& part = node.parts[processes.unit()];
  if (part.is_reading) return;
  const auto& main = processes.state().main;
  const std::string input = joined(processes.command()) + std::to_string(main ? main->pid : 0) +
                            (processes.container() ? processes.container()->id : "");
  if (std::exchange(part.input, input) == input && io::Loop::now() < part.read_at) return;
  part.is_reading = true;
  const auto read_from = [this, &node, &part, good](const io::StartSource& source) {
    const auto found = std::make_shared<std::string>();
    read(
        part, good.node + good.unit + good.life,
        [found, good, source] { *found = io::read_changes(good, source); },
        [this, found, &node, &part] {
          part.changes = *found;
          follow(node);
        });
  };
  io::StartSource source = change_watcher::source_of(processes);
  const auto image = good.facts.find(io::StartRecord::kImageName);
  if (image == good.facts.end()) return read_from(source);
  // The container of a `docker run --rm` that fails is gone at once.
  runtime_for(part, "").image_id(image->second,
                                 [read_from, source](const Result<std::string>& id) mutable {
                                   source.image_id = id.value_or("");
                                   read_from(source);
                                 });
}

io::ContainerApi& ChangeWatcher::runtime_for(Part& part, const std::string& container) {
  part.runtime = std::make_unique<io::ContainerApi>(
      host_.loop(), io::container_sockets(host_.settings().container_socket), container);
  return *part.runtime;
}

void ChangeWatcher::read(Part& part, const std::string& key, std::function<void()> work,
                         std::function<void()> done) {
  part.read_at = io::Loop::now() + change_watcher::kReadEvery;
  part.is_reading = part.call.emplace(host_.loop(), "start of " + key)
                        .start(std::move(work), [&part, done = std::move(done)] {
                          part.is_reading = false;
                          done();
                        });
}

void ChangeWatcher::save(io::StartRecord record) {
  starts_.add(std::move(record));
  const auto write = [path = io::GoodStarts::path_in(host_.settings().data_dir), starts = starts_] {
    if (const Status written = io::write_file_atomic(path, starts.text(), 0600); !written)
      log::warn("good_starts.not_saved: " + written.error().what);
  };
  files_.submit(host_.loop(), write, [] {});
}

}  // namespace fettle::daemon
