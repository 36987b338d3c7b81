#include "probes/slots/node_slots.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "probes/host/part_processes.h"

namespace fettle::probes {

NodeSlots::NodeSlots(const Target& target, ProbeContext& context)
    : target_(target), context_(context), node_(target, context), timer_(context.loop) {
  if (context.host != nullptr && !target.parts.empty()) {
    processes_ = NodeProcesses::of(*context.host, target);
  }
}

bool NodeSlots::needs_reading() {
  const auto is_busy = [](const auto& one) { return one.second.progress().running() > 0; };
  // A request that hangs in its first step uses no CPU, so only a load balancer would show it.
  const bool stays_awake = node_.record().program && !node_.record().sleeps;
  const bool may_hang_unseen = stays_awake && node_.users().outcome == core::Outcome::CannotProbe;
  return processes_work() || may_hang_unseen || node_.users().running > 0 || node_.is_suspect() ||
         node_.record().canary_waits || !are_known() || std::ranges::any_of(readers_, is_busy);
}

bool NodeSlots::processes_work() {
  // Responding to probes takes a third of this share of a core.
  constexpr double kWorkingCores = 0.01;
  if (!processes_) return false;
  core::Duration cpu{0};
  for (const auto& part : processes_->parts()) cpu += part->state().usage.cpu;
  const core::Time now = io::Loop::now();
  if (!processes_->pids().empty() && are_known()) node_.policy().sees_work(now);
  const core::Duration used = cpu - std::exchange(cpu_, cpu);
  const bool computes = used > kWorkingCores * (now - std::exchange(cpu_at_, now));
  return std::exchange(pids_, processes_->pids()) != processes_->pids() || computes;
}

void NodeSlots::read_node(const std::string& query, core::Duration timeout, Done done) {
  const std::uint64_t id = query.empty() ? 0 : stable_hash(query);
  if (!readers_.contains(id)) readers_.clear();
  const std::string path = query.empty() ? "/slots" : "/slots?" + query;
  readers_.try_emplace(id, target_, context_, path).first->second.read(timeout, std::move(done));
}

void NodeSlots::read_runners(core::Duration timeout, Done done) {
  if (!processes_ || processes_->pids().empty()) {
    return read_each(fail(Code::NotFound, "this member does not see its processes"), timeout,
                     std::move(done));
  }
  timer_.start(timeout / 2, [this, timeout, done] {
    search_.reset();
    read_each(fail(Code::Io, "reading its processes in /proc hangs"), timeout, done);
  });
  const auto found = std::make_shared<Result<Runners>>();
  search_.emplace(context_.loop, "runners of " + target_.node)
      .start([found, pids = processes_->pids()] { *found = find_runners(pids); },
             [this, found, timeout, done] { read_each(std::move(*found), timeout, done); });
}

void NodeSlots::read_each(Result<Runners> runners, core::Duration timeout, Done done) {
  timer_.stop();
  problem_ = runners ? "" : runners.error().what;
  std::erase_if(readers_, [&](const auto& reader) {
    return !runners || !runners->contains(static_cast<pid_t>(reader.first));
  });
  if (!runners || runners->empty()) {
    // Before its processes are known, runners may be there unseen.
    if (runners || node_.record().target) follow_runners({});
    return skip(std::move(done));
  }
  std::vector<core::RunnerReading> found;
  for (const auto& [pid, runner] : *runners) found.push_back({.pid = pid, .file = runner.file});
  awaited_ = runners->size();
  multimodal_ = false;
  const auto one_is_read = [this, found, done = std::move(done)] {
    if (--awaited_ > 0) return;
    follow_runners(found);
    done();
  };
  for (auto& [pid, runner] : *runners) {
    multimodal_ |= runner.multimodal;
    // Without the service's key, headers and certificates, which are for the node's own port.
    const Target target{.node = target_.node, .address = {"127.0.0.1", runner.port}};
    readers_.try_emplace(std::uint64_t(pid), target, context_, "/slots", runner.batch_tokens)
        .first->second.read(timeout, one_is_read, std::move(runner.socket));
  }
}

void NodeSlots::follow_runners(std::vector<core::RunnerReading> runners) {
  for (core::RunnerReading& runner : runners) {
    const core::SlotProgress& slots = readers_.at(std::uint64_t(runner.pid)).progress();
    runner.is_loaded = slots.is_known();
    runner.is_busy = slots.running() > 0;
    runner.moved_at = slots.moved_at();
  }
  node_.record().runners.take(runners, io::Loop::now());
  node_.record().target = std::make_shared<Target>(target_);
}

bool NodeSlots::are_known() const {
  const auto is_known = [](const auto& one) { return one.second.progress().is_known(); };
  return !readers_.empty() && std::ranges::all_of(readers_, is_known);
}

bool NodeSlots::is_silent() const {
  const auto waits = [](const auto& one) { return one.second.progress().step().silent; };
  return are_known() && std::ranges::any_of(readers_, waits);
}

Look NodeSlots::why_unknown() const {
  Look look{.outcome = core::Outcome::Nothing,
            .detail = "a runner loads, or does not serve /slots"};
  if (!problem_.empty()) {
    look.detail = problem_;
    look.cause.obstacle = core::Obstacle::NoMetrics;
  } else if (readers_.empty()) {
    look.detail = std::string(kRestingPrefix) + "no model is loaded";
    look.cause.obstacle = core::Obstacle::Resting;
  }
  return look;
}

void NodeSlots::add_to(Look& look) {
  std::vector<const core::SlotProgress*> servers;
  servers.reserve(readers_.size());
  for (const auto& [id, reader] : readers_) servers.push_back(&reader.progress());
  look.step = counters_.add(servers, look.readings);
  look.step.one_runner = node_.record().runners.suspect().has_value();
  look.step.model = servers.size() == 1 ? std::optional(readers_.begin()->first) : std::nullopt;
}

}  // namespace fettle::probes
