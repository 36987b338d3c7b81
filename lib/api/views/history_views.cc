// Incidents and runs as JSON: the views of what happened, and of what Fettle did.
#include <nlohmann/json.hpp>
#include <ranges>

#include "api/request_text.h"
#include "api/views/incident_story.h"
#include "api/views/or_null.h"
#include "api/views/views.h"
#include "core/health/history.h"
#include "core/paging/incident_summary.h"
#include "core/repair/observe_mode.h"
#include "spec/advised_commands.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

ordered_json ids(const std::vector<RunId>& earlier, const std::vector<RunId>& runs) {
  ordered_json list = ordered_json::array();
  for (const RunId id : earlier) list.push_back(id.value);
  for (const RunId id : runs) list.push_back(id.value);
  return list;
}

ordered_json fault_view(const core::EarlierFault::Times& times, const std::string& reason,
                        const std::optional<core::WallTime>& resolved_at) {
  return {{"verdict", to_string(times.verdict)},
          {"reason", reason},
          {"fault_at", to_string(times.fault_at)},
          {"detected_at", to_string(times.detected_at)},
          {"resolved_at", or_null(resolved_at)},
          {"mttd_ms", times.detected_at.ms - times.fault_at.ms},
          {"mttr_ms", resolved_at ? ordered_json(times.mttr_ms) : ordered_json()}};
}

/// Those that were open at `since` or later. The newest comes first.
ordered_json faults_view(const core::Incident& incident, core::WallTime since = {}) {
  ordered_json list = ordered_json::array();
  list.push_back(fault_view(
      {incident.verdict, incident.fault_at, incident.detected_at, incident.mttr_ms.value_or(0)},
      incident.reason, incident.resolved_at));
  for (const core::EarlierFault& fault : incident.earlier_faults | std::views::reverse) {
    if (fault.times && fault.ended >= since)
      list.push_back(fault_view(*fault.times, fault.reason, fault.ended));
  }
  return list;
}

struct IncidentFilter {
  core::WallTime since;  // it was open then or later
  std::uint64_t before = UINT64_MAX;
  std::uint64_t limit = UINT64_MAX;
};

Result<IncidentFilter> filter_of(const Question& question, core::WallTime now) {
  IncidentFilter filter;
  for (const auto& [key, text] : question.query) {
    if (key == "since") {
      const auto length = to_duration(text);
      if (!length) return fail(Code::Invalid, "since is a duration, such as 7d");
      filter.since = {std::max<std::int64_t>(now.ms - core::to_ms(*length), 0)};
    } else if (key == "before" || key == "limit") {
      const std::uint64_t number = to_number(text).value_or(0);
      if (number == 0) return fail(Code::Invalid, key + " is a whole number from 1 on");
      (key == "before" ? filter.before : filter.limit) = number;
    }
  }
  return filter;
}

}  // namespace

ordered_json incident_view(const core::Incident& incident) {
  ordered_json votes = ordered_json::array();
  for (const core::Vote& vote : incident.votes) {
    votes.push_back({{"observer", vote.observer},
                     {"opinion", to_string(vote.opinion)},
                     {"outcome", to_string(vote.outcome)},
                     {"age_ms", vote.age_ms}});
  }
  ordered_json timeline = ordered_json::array();
  for (const core::TimelineEntry& entry : incident.timeline) {
    timeline.push_back({{"at", to_string(entry.at)},
                        {"index", entry.index.value},
                        {"what", entry.what},
                        {"reason", entry.reason}});
  }
  ordered_json earlier = ordered_json::array();
  for (const core::EarlierFault& fault : incident.earlier_faults) {
    earlier.push_back({{"class", to_string(fault.fault_class)},
                       {"reason", fault.reason},
                       {"began_at", to_string(fault.began)},
                       {"ended_at", to_string(fault.ended)}});
  }
  ordered_json acknowledged(nullptr);
  const auto& person = incident.resolved_at ? incident.answered : incident.acknowledged;
  if (person) acknowledged = {{"by", person->by}, {"at", to_string(person->at)}};
  return {{"id", incident.id.value},
          {"service", incident.service},
          {"node", incident.node},
          {"class", to_string(incident.fault_class)},
          {"verdict", to_string(incident.verdict)},
          {"reason", incident.reason},
          {"blocked_by", incident.blocked_by},
          {"votes", std::move(votes)},
          {"fault_at", to_string(incident.fault_at)},
          {"detected_at", to_string(incident.detected_at)},
          {"isolated_at", or_null(incident.isolated_at)},
          {"acknowledged", std::move(acknowledged)},
          {"resolved_at", or_null(incident.resolved_at)},
          {"mttd_ms", incident.mttd_ms},
          {"mttr_ms", incident.mttr_ms ? ordered_json(*incident.mttr_ms) : ordered_json(nullptr)},
          {"runs", ids(incident.earlier_runs, incident.runs)},
          {"timeline", std::move(timeline)},
          {"lost",
           {{"failed", incident.lost.failed},
            {"cut", incident.lost.cut},
            {"late", incident.lost.late}}},
          {"saved",
           {{"moved", incident.saved.moved},
            {"continued", incident.saved.continued},
            {"waited", incident.saved.waited}}},
          {"earlier_faults", std::move(earlier)},
          {"would_have_been", core::would_have_been(incident)},
          {"diverted_at", or_null(incident.diverted_at)},
          {"faults", faults_view(incident)}};
}

ordered_json part_of_view(const core::State& state, const core::Incident& incident) {
  const core::Incident* whole = core::listed_in_place_of(state, incident);
  return whole == nullptr ? ordered_json(nullptr) : ordered_json(whole->id.value);
}

ordered_json summary_view(const core::State& state, const core::Incident& incident) {
  const core::IncidentSummary summary = core::summary_of(state, incident);
  return {{"users", summary.users},
          {"cause", summary.cause},
          {"action", spec::with_engine_names(state.spec, summary.action)}};
}

Result<ordered_json> incidents_view(const core::State& state, const Question& question) {
  FETTLE_TRY(const IncidentFilter filter, filter_of(question, state.wall));
  ordered_json list = ordered_json::array();
  ordered_json next;
  for (auto at = state.incidents.rbegin(); at != state.incidents.rend(); ++at) {
    const core::Incident& incident = at->second;
    if (incident.id.value >= filter.before) continue;
    if (incident.resolved_at && *incident.resolved_at < filter.since) continue;
    if (list.size() == filter.limit) {
      next = list.back()["id"];
      break;
    }
    ordered_json view = incident_view(incident);
    view["part_of"] = part_of_view(state, incident);
    view["faults"] = faults_view(incident, filter.since);
    list.push_back(std::move(view));
  }
  return ordered_json{{"incidents", std::move(list)}, {"next_before", std::move(next)}};
}

namespace {

/// A run whose step waits, for health, a limit or its next attempt, is shown as waiting.
core::RunState shown_state(const core::Run& run) {
  const bool waits = !core::is_over(run.state) && run.step < run.steps.size() &&
                     run.steps[run.step].state == core::StepState::Waiting;
  const bool asks = !core::is_over(run.state) && run.awaits != core::Awaits::Nothing;
  return waits || asks ? core::RunState::Waiting : run.state;
}

}  // namespace

ordered_json run_view(const core::Run& run) {
  ordered_json steps = ordered_json::array();
  for (const core::StepProgress& step : run.steps) {
    ordered_json tasks = ordered_json::array();
    for (const core::TaskProgress& task : step.tasks) {
      tasks.push_back(
          {{"host", task.host}, {"state", to_string(task.state)}, {"result", task.result}});
    }
    steps.push_back({{"id", step.id},
                     {"node", step.node},
                     {"action", step.action},
                     {"state", to_string(step.state)},
                     {"attempt", step.attempt},
                     {"tasks", std::move(tasks)},
                     {"started_at", or_null(step.started_at)},
                     {"finished_at", or_null(step.finished_at)},
                     {"reason", step.reason}});
  }
  const bool at_step = run.step < run.steps.size();
  return {{"id", run.id.value},
          {"playbook", run.playbook},
          {"incident", run.incident ? ordered_json(run.incident->value) : ordered_json(nullptr)},
          {"mode", to_string(run.mode)},
          {"state", to_string(shown_state(run))},
          {"awaits", run.awaits == core::Awaits::Nothing ? ordered_json(nullptr)
                                                         : ordered_json(to_string(run.awaits))},
          {"step", at_step ? ordered_json(run.steps[run.step].id) : ordered_json(nullptr)},
          {"fence",
           {{"generation", run.fence.generation},
            {"term", run.fence.term.value},
            {"index", run.fence.index.value}}},
          {"steps", std::move(steps)},
          {"service", run.service},
          {"node", run.node},
          {"reason", run.reason},
          {"started_at", to_string(run.started_at)},
          {"finished_at", or_null(run.finished_at)}};
}

ordered_json runs_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (auto at = state.runs.rbegin(); at != state.runs.rend(); ++at) {
    list.push_back(run_view(at->second));
  }
  return list;
}

}  // namespace fettle::api
