#include "core/driver/restart_journal.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/host_reports.h"
#include "core/model/unit_name.h"
#include "core/repair/next/without_leader.h"

namespace fettle::core {
namespace restart_journal {
namespace {

/// What the host's own probes show of a node.
struct Probed {
  std::uint64_t life = 0;
  bool exited = false;
  bool ready = false;  // its port and its health path pass
  bool fails = false;  // any probe does
};

Probed probed(const std::vector<Opinion>& opinions, const std::string& node) {
  const auto opinion = std::ranges::find(opinions, node, &Opinion::node);
  if (opinion == opinions.end()) return {};
  Probed found;
  std::optional<bool> ready;
  for (const ClassOpinion& said : opinion->classes) {
    found.fails = found.fails || said.grade == Verdict::Down;
    if (said.question.from == From::Each)
      ready = ready.value_or(true) && said.grade == Verdict::Healthy;
    if (said.question != kProcess) continue;
    found.life = said.host.life;
    found.exited = found.life == 0 &&
                   (said.outcome == Outcome::Exited || said.host.stop == StopSign::ByItself);
  }
  found.ready = ready.value_or(false);
  return found;
}

OwnRestarts shifted(OwnRestarts restarts, Duration by) {
  restarts.newest = restarts.newest + by;
  if (restarts.failed.ns != 0) restarts.failed = restarts.failed + by;
  return restarts;
}

std::uint64_t process_named_by(const Task& restart) {
  return static_cast<std::uint64_t>(integer_option(restart.input, kReplaces, 0));
}

}  // namespace
}  // namespace restart_journal

void RestartJournal::begin(const Task& restart, WallTime at, Time until) {
  constexpr std::size_t kReasonBytesMax = 200;
  Entry& entry = units[text_option(restart.input, "unit")];
  entry = {.node = text_option(restart.input, "node"),
           .replaces = restart_journal::process_named_by(restart),
           .reason = shortened(restart.reason, kReasonBytesMax),
           .at = at,
           .starts_until = until,
           .count = entry.count + 1,
           .in_vain = entry.in_vain,
           .acting = true};
}

void RestartJournal::end(const Task& restart, const TaskResult& result) {
  const auto found = units.find(text_option(restart.input, "unit"));
  if (found == units.end()) return;
  Entry& entry = found->second;
  entry.acting = false;
  if (result.state == TaskState::Failed) entry.starts_until = Time{};
  const bool did_nothing =
      result.state == TaskState::Refused || flag_option(result.output, "fresh");
  if (did_nothing && --entry.count == 0) units.erase(found);
}

void RestartJournal::follow(Time now, const std::vector<Opinion>& opinions) {
  for (auto& [unit, entry] : units) {
    const auto node = restart_journal::probed(opinions, entry.node);
    if (entry.acting || !node.ready) continue;
    if (!node.fails) entry.in_vain = {};
    entry.starts_until = node.fails ? std::min(entry.starts_until, now + kVerdictLags) : Time{};
  }
}

void RestartJournal::note_counts(const State& own, Duration ahead) {
  for (auto& [unit, entry] : units) {
    const auto node = own.nodes.find(entry.node);
    if (node == own.nodes.end() || !node->second.incident) continue;
    const Incident& incident = own.incidents.at(node->second.incident.value());
    if (incident.fallen && restarts_in_vain(incident) > 0)
      entry.in_vain = restart_journal::shifted(incident.own_restarts, -ahead);
  }
}

void RestartJournal::restore_counts(State& own, Duration ahead) const {
  for (const auto& [unit, entry] : units) {
    if (entry.in_vain.in_a_row == 0 || !own.nodes.contains(entry.node)) continue;
    NodeState& node = own.nodes.at(entry.node);
    const IncidentId id = node.incident ? *node.incident : IncidentId{own.next_incident++};
    if (!node.incident) {
      own.incidents[id] = {.id = id,
                           .service = node.service,
                           .node = entry.node,
                           .fault_at = entry.at,
                           .detected_at = entry.at};
      node.incident = node.last_incident = id;
    }
    Incident& incident = own.incidents.at(id);
    if (restarts_in_vain(incident) >= entry.in_vain.in_a_row) continue;
    incident.restarts += entry.in_vain.all - incident.own_restarts.all;
    incident.own_restarts = restart_journal::shifted(entry.in_vain, ahead);
    incident.since = incident.own_restarts.newest;
    incident.fallen = true;
  }
}

bool RestartJournal::is_acting_on(const std::string& unit) const {
  return units.contains(unit) && units.at(unit).acting;
}

bool RestartJournal::covers(const Task& restart, Time now, Duration led_for,
                            const std::vector<Opinion>& opinions) const {
  const auto found = units.find(text_option(restart.input, "unit"));
  if (found == units.end()) return false;
  const Entry& entry = found->second;
  const auto node = restart_journal::probed(opinions, entry.node);
  const std::uint64_t named = restart_journal::process_named_by(restart);
  if (named != 0 && node.life != 0 && named != node.life) return true;
  if (flag_option(restart.input, "by_person") || !restart.input.contains("fault_age")) return false;
  if (entry.acting) return true;
  // fettled may have ended between the journal and the restart.
  const bool same_process = node.life != 0 && node.life == entry.replaces &&
                            unit_kind(found->first) != UnitKind::ByCommand;
  if (node.exited || same_process || flag_option(restart.input, "start_hangs")) return false;
  return now < entry.starts_until || (led_for < kVerdictLags && !node.fails);
}

Texts RestartJournal::report(const std::string& host) const {
  Texts texts;
  for (const auto& [unit, entry] : units) {
    if (entry.acting || texts.size() == MemberReport::kOwnRestartsMax) continue;
    std::string text = host + " had no leader, and restarted " + entry.node;
    if (entry.count > 1) text += " " + std::to_string(entry.count) + " times, last";
    texts[entry.node + "-" + std::to_string(entry.at.ms)] =
        text + " at " + to_string(entry.at) + ". The cause then: " + entry.reason;
  }
  return texts;
}

}  // namespace fettle::core
