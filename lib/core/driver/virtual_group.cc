#include "core/driver/virtual_group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/signals.h"
#include "core/health/canaries.h"
#include "core/health/verdicts.h"
#include "core/model/playbook_traits.h"
#include "core/model/unit_name.h"
#include "core/paging/outbox.h"
#include "core/repair/drift.h"
#include "core/repair/parts.h"
#include "core/repair/runs.h"

namespace fettle::core {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kAnswerTakes = milliseconds(5);  // to a look that passes, or fails at once
constexpr const char* kDirectorProcess = "1";

bool is_of_port(const ProbeSpec& probe) { return probe.fault_class == FaultClass::Reachability; }

/// Another probe than that of the port can find a node down.
bool looks_beyond_port(const ServiceSpec& service) {
  return std::ranges::any_of(service.probes, [](const ProbeSpec& probe) {
    return probe.from == From::Each && !is_of_port(probe) && probe.affects == Affects::Down;
  });
}

/// A probe on the node's host sees only faults of its own, and warning signs if the service lists
/// it.
std::optional<Outcome> seen_on_host(const ServiceSpec& service, const ProbeSpec& probe,
                                    Outcome fault) {
  const bool of_gpu = fault == Outcome::GpuLost || fault == Outcome::GpuFault;
  const bool listed = std::ranges::find(service.probes, probe) != service.probes.end();
  const bool seen = probe.question() == kProcess ? fault == Outcome::Exited
                                                 : (of_gpu && probe.affects == Affects::Down) ||
                                                       (fault == Outcome::Warned && listed);
  return seen ? std::optional(fault) : std::nullopt;
}

HostReport report_of(Outcome seen) {
  const std::vector<NodeGpu> gpus{{.index = 0, .uuid = "GPU-0", .name = "", .faulty = true}};
  if (seen == Outcome::GpuLost) return {"GPU 0 is lost", Remedy::Reboot, gpus};
  if (seen == Outcome::GpuFault) return {"GPU 0 has a fault", Remedy::Reset, gpus};
  return {};
}

/// The real probes read ten times a second how requests ended. Here once a second is enough.
constexpr Duration kUsersSeenEvery = seconds(1);
/// Requests show that a node is slow after some twenty answers.
constexpr Duration kUsersTellAfter = seconds(10);

/// The members that the spec names, each one once.
std::set<std::string> members_of(const Spec& spec) {
  std::set<std::string> names;
  for (const ServiceSpec& service : spec.services) {
    names.insert(service.traffic.hosts.begin(), service.traffic.hosts.end());
    for (const NodeSpec& node : service.nodes) {
      for (const PartSpec& part : parts_of(node)) names.insert(part.host);
    }
  }
  for (const PlaybookSpec& playbook : spec.playbooks) {
    for (const StepSpec& step : playbook.steps) names.insert(step.on);
  }
  names.erase("");
  return names.empty() ? std::set<std::string>{"m1", "m2", "m3"} : names;
}

/// An allow-list that holds all that the spec uses on the host.
std::map<std::string, std::vector<std::string>> used_on(const std::string& host, const Spec& spec) {
  AllowList allow = allow_list_for(spec);
  const auto add = [&](const std::string& word, const std::string& value) {
    for (const AllowEntry& entry : allow_entries(word, value))
      allow[entry.word].push_back(entry.value);
  };
  for (const ServiceSpec& service : spec.services) {
    for (const NodeSpec& node : service.nodes) {
      for (const PartSpec& part : parts_of(node)) {
        if (part.host == host && !part.unit.empty()) add("units", part.unit);
      }
    }
  }

  return allow;
}

}  // namespace

std::optional<Outcome> seen_by(const ServiceSpec& service, const ProbeSpec& probe, Outcome fault) {
  const Question question = probe.question();
  if (question == kUsers) {  // if requests fail, the observers see that first
    const bool slow = fault == Outcome::Slow || fault == Outcome::Crawls;
    return slow ? std::optional(fault) : std::nullopt;
  }
  if (probe.from == From::Host) return seen_on_host(service, probe, fault);
  bool seen = false;
  switch (fault) {
    case Outcome::Refused:
    case Outcome::Reset:
    case Outcome::CannotProbe:
      seen = true;
      break;
    case Outcome::Timeout:
      seen = !is_of_port(probe) || !looks_beyond_port(service);
      break;
    case Outcome::BadStatus:
    case Outcome::BadBody:
    case Outcome::Warned:
      seen = !is_of_port(probe);
      break;
    case Outcome::WrongModel:
    case Outcome::Nonsense:
    case Outcome::Differs:
    case Outcome::Crawls:
    case Outcome::Full:
      seen = is_canary(question);
      break;
    case Outcome::NoProgress:
    case Outcome::Asleep:
      seen = is_progress(question);
      break;
    case Outcome::Exited:
      return Outcome::Refused;
    case Outcome::GpuLost:
    case Outcome::GpuFault:
    case Outcome::Slow:
    case Outcome::Pass:
    case Outcome::Nothing:
      break;
  }
  return seen ? std::optional(fault) : std::nullopt;
}

/// The test names the outcome of a look itself, so `pass` and `warn` of the probes have no part.
VirtualGroup::VirtualGroup(Spec spec, std::uint32_t level) : now_{seconds(1).count()} {
  for (ServiceSpec& service : spec.services) {
    for (ProbeSpec& probe : service.probes) {
      probe.pass.clear();
      probe.warn.clear();
      if (probe.from == From::Director) probe.interval = std::max(probe.interval, kUsersSeenEvery);
    }
  }
  found(spec, level);
  commit(command::ApplySpec{.spec = std::move(spec), .by = "test"});
  FETTLE_ASSERT(state().revision > 0);  // the parser accepted this spec
  for (const auto& [name, facts] : engine_.state().members) look_at_directors(name);
}

void VirtualGroup::found(const Spec& spec, std::uint32_t level) {
  command::Found group{"test", {}};
  command::UpdateMembers agents;
  for (const std::string& name : members_of(spec)) {
    MemberFacts facts{.name = name,
                      .incarnation = "i-" + name,
                      .level = kEngineLevel,
                      .allow = used_on(name, spec)};
    const bool voter = group.voters.size() < kVotersMax;
    if (!voter) facts.role = MemberRole::Agent;
    const bool first = group.voters.empty();
    for (const ServiceSpec& service : spec.services) {  // where no host is named, one has it
      const TrafficSpec& traffic = service.traffic;
      const bool named = std::ranges::find(traffic.hosts, name) != traffic.hosts.end();
      if (named || (traffic.hosts.empty() && first)) {
        facts.allow[traffic.allow].push_back(traffic.place);
      }
    }
    (voter ? group.voters : agents.facts).push_back(std::move(facts));
  }
  commit(std::move(group));
  commit(command::RaiseLevel{level});
  if (!agents.facts.empty()) commit(std::move(agents));
}

void VirtualGroup::live_until(Time end) {
  for (;;) {
    const Time next = due_.empty() ? kNever : due_.begin()->first;
    const Time wake = engine_.next_wake();
    if (std::min(next, wake) > end) break;
    if (wake < next) {
      now_ = std::max(now_ + milliseconds(1), wake);
      commit(command::Wake{});
      continue;
    }
    now_ = std::max(now_, next);
    due_.extract(due_.begin()).mapped()();
  }
  now_ = std::max(now_, end);
}

std::string VirtualGroup::commit(Command command) {
  LogEntry entry{.stamp = now_,
                 .wall = WallTime{now_.ns / 1'000'000},
                 .client = "",
                 .command = std::move(command)};
  entry.level = engine_.state().level;
  const Applied applied = engine_.apply(Index{++index_}, entry);
  FETTLE_ASSERT(!applied.halt);
  if (heard_) heard_(applied.effects);
  for (const Effect& effect : applied.effects) carry_out(effect);
  return applied.answer.ok ? "" : applied.answer.text;
}

void VirtualGroup::set_seen(const std::string& node, const Seen& seen) {
  Fault fault{seen.busy ? Outcome::Pass : seen.fault, now_, seen.by_probe};
  const ServiceSpec* service = find_service(state().spec, state().nodes.at(node).service);
  for (const ProbeSpec& probe : service->probes) {  // requests fare as the looks of all observers
    const auto own = seen.by_probe.find(probe.name);
    const bool tells = probe.from == From::Each && probe.affects == Affects::Down;
    if (seen.busy && tells && seen_by(*service, probe, Outcome::Timeout)) {
      fault.by_probe[probe.name] = Outcome::Timeout;
    }
    if (tells && own != seen.by_probe.end() && own->second != Outcome::Pass) {
      fault.seen = own->second;
    }
  }
  faults_[node] = std::move(fault);
}

void VirtualGroup::carry_out(const Effect& effect) {
  if (const auto* act = std::get_if<effect::Perform>(&effect)) {
    perform(act->task);
  } else if (const auto* stop = std::get_if<effect::Cancel>(&effect)) {
    later(Duration{0}, [this, key = stop->key, reason = stop->reason] {
      if (open_.erase(key) == 0) return;
      commit(command::Heard({key, {TaskState::Cancelled, reason, {}}}));
    });
  } else if (const auto* due = std::get_if<effect::Deliver>(&effect)) {
    later(Duration{0}, [this, key = due->key] {
      const auto alert = state().outbox.find(key);
      if (alert == state().outbox.end()) return;
      const std::string leader = state().members.begin()->first;
      commit(command::AlertBegun{key, sender_of(state(), alert->second, leader)});
    });
  } else if (const auto* order = std::get_if<effect::Send>(&effect)) {
    send(*order);
  } else if (std::holds_alternative<effect::WatchesChanged>(effect)) {
    watch();
  }
}

void VirtualGroup::send(const effect::Send& order) {
  later(kActTakes, [this, order] {
    commit(command::AlertFinished{order.key, order.by, order.attempt, DeliveryResult::Delivered});
  });
}

void VirtualGroup::perform(const Task& task) {
  open_.insert(task.key);
  later(kActTakes, [this, task] {
    if (open_.erase(task.key) > 0) commit(command::Heard({task.key, result_of(task)}));
  });
}

TaskResult VirtualGroup::result_of(const Task& task) {
  const StepProgress& step = state().runs.at(task.key.run).steps.at(task.key.step);
  for (const std::string& name : {step.id, step.action}) {
    const auto fails = fails_.find(name);
    if (fails != fails_.end())
      return {TaskState::Failed,
              fails->second,
              {{kOutputCode, std::int64_t{1}}, {kOutputText, fails->second}}};
  }
  move_unit(step, task);
  if (!moves_traffic(step.means.does))
    return {TaskState::Done,
            "done",
            {{kOutputCode, std::int64_t{task.input.contains("url") ? 200 : 0}},
             {kOutputText, outputs_[step.id]}}};
  const std::pair<std::string, std::string> server{task.key.host, step.node};
  const bool was_out = out_.contains(server);
  const bool out = step.means.does == Does::TakeOut;
  if (out) out_.insert(server);
  if (!out) out_.erase(server);
  return {TaskState::Done,
          "done",
          {{"pid", std::string(kDirectorProcess)},
           {"found", std::string(to_string(was_out ? ServerAdmin::Maint : ServerAdmin::Ready))},
           {"set", std::string(to_string(out ? ServerAdmin::Maint : ServerAdmin::Ready))}}};
}

/// What was stopped is down until it is started.
void VirtualGroup::move_unit(const StepProgress& step, const Task& task) {
  const std::string unit = text_option(task.input, "unit");
  const std::string round = text_option(task.input, "round");
  const bool looks = step.means.does == Does::Explain || round == to_string(Round::Check);
  if (unit.empty() || looks) return;
  const bool stops =
      round == to_string(Round::Stop) || (step.means.lowers && step.means.does != Does::Restart);
  const std::pair<std::string, std::string> stopped{task.key.host, unit};
  if (stops) {
    stopped_.insert(stopped);
  } else {
    stopped_.erase(stopped);
  }
}

/// Each member learns what it is to watch. The spec and the members stay, so each target does.
void VirtualGroup::watch() {
  constexpr Duration kApart = milliseconds(370);
  std::set<std::string> members;
  for (const auto& [name, facts] : state().members) members.insert(name);
  const auto all = engine_.watches(members);
  for (const auto& [name, watches] : all) {
    const auto [found, fresh] = observers_.try_emplace(name);
    Observer& observer = found->second;
    if (fresh) observer.ahead = kApart * static_cast<std::int64_t>(observers_.size());
    observer.judge.watch(watches);
    const auto changes = observer.times.watch(watches, clock_of(observer));
    FETTLE_ASSERT(changes.gone.empty());
    arm(name);
  }
}

/// The wall clocks are the same: members take turns by them.
LookTimes::Now VirtualGroup::clock_of(const Observer& observer) const {
  return {.at = now_ + observer.ahead, .wall = -observer.ahead};
}

void VirtualGroup::arm(const std::string& name) {
  Observer& observer = observers_.at(name);
  const Time due = observer.times.due();
  if (due >= observer.armed) return;
  observer.armed = due;
  later(due - clock_of(observer).at, [this, name, due] {
    Observer& one = observers_.at(name);
    if (one.armed != due) return;  // earlier ones came in between
    one.armed = kNever;
    for (const auto& begun : one.times.begin(clock_of(one)).begin) look(name, *begun.target);
    arm(name);
  });
}

/// A further pass of a probe that finds the node well would change nothing, and is left out. Not so
/// of a canary: the judge may have forgotten those before it.
void VirtualGroup::look(const std::string& name, const LookTimes::Target& target) {
  Observer& observer = observers_.at(name);
  Sample sample{.node = target.node, .probe = target.spec.name, .at = clock_of(observer).at};
  sample.outcome = outcome_of(target.node, target.spec);
  sample.host = report_of(sample.outcome);
  sample.latency = sample.outcome == Outcome::Timeout ? target.spec.timeout : kAnswerTakes;
  const bool known =
      !is_canary(target.spec.question()) && observer.well[target.id] > target.spec.rise;
  if (sample.outcome == Outcome::Pass && known) {
    return observer.times.finished(target, {.counted = Outcome::Pass}, clock_of(observer));
  }
  later(sample.latency, [this, name, &target, sample] { seen(name, target, sample); });
}

void VirtualGroup::seen(const std::string& name, const LookTimes::Target& target,
                        const Sample& sample) {
  Observer& observer = observers_.at(name);
  const Judgement judgement = observer.judge.observe(sample, Duration{0});
  std::uint32_t& well = observer.well[target.id];
  well = judgement.counted == Outcome::Pass ? well + 1 : 0;
  observer.times.finished(target, judgement, clock_of(observer));
  arm(name);
  if (judgement.opinion) report(name, *judgement.opinion);
}

void VirtualGroup::set_firings(const std::string& node, const Firings& firings) {
  if (std::exchange(firings_[node], firings) == firings) return;
  for (auto& [name, observer] : observers_) {
    if (const auto opinion = observer.judge.reissue(node, now_)) report(name, *opinion);
  }
}

void VirtualGroup::report(const std::string& name, Opinion opinion) {
  opinion.firings = firings_[opinion.node];
  auto news = news_of(state(), {name, "i-" + name, {std::move(opinion)}});
  if (!news.opinions.empty()) commit(command::Heard(std::move(news)));
}

VirtualGroup::Fault VirtualGroup::fault_of(const std::string& node) const {
  const NodeSpec* spec = stopped_.empty() ? nullptr : find_node(state().spec, node);
  const bool stopped =
      spec != nullptr && std::ranges::any_of(parts_of(*spec), [&](const PartSpec& part) {
        return stopped_.contains({part.host, part.unit});
      });
  if (stopped) return {.seen = Outcome::Refused};
  const auto fault = faults_.find(node);
  return fault == faults_.end() ? Fault{} : fault->second;
}

Outcome VirtualGroup::outcome_of(const std::string& node, const ProbeSpec& probe) const {
  // A stop does not mend the hardware.
  const bool of_hardware = probe.question() == kHardware && faults_.contains(node);
  const Fault fault = of_hardware ? faults_.at(node) : fault_of(node);
  const NodeState& known = state().nodes.at(node);
  auto seen = seen_by(*find_service(state().spec, known.service), probe, fault.seen);
  if (!fault.by_probe.empty()) {
    const auto own = fault.by_probe.find(probe.name);
    seen = own == fault.by_probe.end() ? std::nullopt : std::optional(own->second);
  }
  if (probe.from != From::Director) return seen.value_or(Outcome::Pass);
  const bool served = fault.seen == Outcome::Pass || !users_can_tell(fault.seen);
  const bool idle = known.admin != Admin::InService;
  if (idle || (!served && now_ < fault.since + kUsersTellAfter)) return Outcome::Nothing;
  return seen.value_or(served ? Outcome::Pass : Outcome::Nothing);
}

/// As a host's own rhythm: closely while something is wrong.
void VirtualGroup::look_at_directors(const std::string& host) {
  const auto watches = engine_.director_watches(host);
  if (watches.empty()) return;  // the members and their directors stay as they are
  const bool closely = std::ranges::any_of(watches, &DirectorWatch::closely);
  command::ReportDirectors report{host, {}};
  for (const DirectorWatch& watch : watches) report.views[watch.service] = view_of(host, watch);
  report = news_of(state(), report);
  if (!report.views.empty()) commit(command::Heard(std::move(report)));
  later(closely ? milliseconds(200) : seconds(1), [this, host] { look_at_directors(host); });
}

DirectorView VirtualGroup::view_of(const std::string& host, const DirectorWatch& watch) const {
  DirectorView view{.process = kDirectorProcess, .seen = Index{index_}};
  for (const auto& [node, server] : watch.servers) {
    const bool out = out_.contains({host, node});
    view.servers[node] = {.admin = out ? ServerAdmin::Maint : ServerAdmin::Ready,
                          .sends = !out,
                          .idle = out,
                          .evidence = evidence_of(watch, node),
                          .pending = watch.unfit.contains(node) ? Pending::None : Pending::Unknown};
  }
  return view;
}

/// What requests show of a suspected node: its users send some all the time. Those that wait there
/// when it leaves the traffic wait on.
Evidence VirtualGroup::evidence_of(const DirectorWatch& watch, const std::string& node) const {
  const auto suspects = suspects_of(watch);
  if (!suspects.contains(node)) return Evidence::None;
  const Outcome fault = fault_of(node).seen;
  if (is_death(fault) || fault == Outcome::GpuLost || fault == Outcome::BadStatus ||
      fault == Outcome::BadBody) {
    return Evidence::Fails;
  }
  if (fault != Outcome::Timeout) {
    const bool idle = state().nodes.at(node).admin != Admin::InService;
    return idle ? Evidence::None : Evidence::Answers;
  }
  const bool another_answers = std::ranges::any_of(watch.servers, [&](const auto& other) {
    return !suspects.contains(other.first) &&
           state().nodes.at(other.first).admin == Admin::InService;
  });
  return another_answers ? Evidence::Waits : Evidence::None;
}

}  // namespace fettle::core
