#include "core/paging/run_notices.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text.h"
#include "core/health/quiet.h"
#include "core/model/spec_keys.h"
#include "core/model/template.h"
#include "core/paging/outbox.h"
#include "core/paging/page_needs.h"
#include "core/paging/page_text.h"
#include "core/repair/matching.h"
#include "core/repair/menders.h"
#include "core/repair/stops/slow_stop.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace {

const Incident* incident_of(const State& state, const Run& run) {
  const auto found = run.incident ? state.incidents.find(*run.incident) : state.incidents.end();
  return found == state.incidents.end() ? nullptr : &found->second;
}

Alert notice_of(const Run& run, const std::string& receiver, Severity severity) {
  Alert notice{.receiver = receiver, .severity = severity, .runs = {run.id}};
  if (run.incident) notice.incidents = {*run.incident};
  return notice;
}

/// People have heard of the fault, or will unless it ends soon.
bool stands(const State& state, const Incident& incident) {
  const auto node = state.nodes.find(incident.node);
  return node != state.nodes.end() && is_bad(node->second.verdict) &&
         need_of(state, incident).at != kNever;
}

/// Nothing but the isolation of its node comes before it: a page that leaves now need not wait.
bool comes_at_once(const Run& run, const PlaybookSpec& playbook, std::size_t step) {
  const bool open = !is_over(run.state) && !run.cancelling && run.awaits == Awaits::Nothing;
  const bool pending = run.steps[step].state == StepState::Pending;
  if (!open || !pending || !playbook.steps[step].when.empty()) return false;
  return std::all_of(run.steps.begin(), run.steps.begin() + static_cast<std::ptrdiff_t>(step),
                     [](const StepProgress& earlier) {
                       const Does does = earlier.means.does;
                       return does == Does::TakeOut || does == Does::Tell;
                     });
}

/// Calls `use` with each run and the number of its step that tells the route's own receiver.
template <typename Use>
void each_text(const State& state, const Incident& incident, Use use) {
  for (const RunId id : incident.runs) {
    const auto run = state.runs.find(id);
    if (run == state.runs.end()) continue;
    for (std::size_t i = 0; i < run->second.steps.size(); ++i) {
      const StepProgress& step = run->second.steps[i];
      if (step.means.does != Does::Tell) continue;
      const PlaybookSpec& playbook = playbook_of(state, run->second);
      const Options& input = playbook.steps[i].input;
      if (text_option(input, "receiver") != state.spec.route.receiver) continue;
      const bool told = step.state == StepState::Succeeded;
      if (told || comes_at_once(run->second, playbook, i)) use(run->second, i);
    }
  }
}

/// Sends the text of that step as a message of its own.
Status send_alone(Applying& ap, Run& run, std::size_t number) {
  const StepSpec& step = playbook_of(ap.state, run).steps[number];
  const Incident* incident = incident_of(ap.state, run);
  FETTLE_TRY(std::string text,
             fill(text_option(step.input, "text"), lookup_in(run.bound), without_mentions));
  Severity severity = Severity::Critical;
  take_option(text_option(step.input, "severity"), severity);
  Alert notice = notice_of(run, text_option(step.input, "receiver"), severity);
  const std::string about = incident == nullptr ? "run-" + std::to_string(run.id.value)
                                                : std::to_string(incident->id.value);
  notice.key = ap.state.cluster + "/" + about + "/notice-" + std::to_string(run.id.value) + "-" +
               step.id + "/" + message_number(ap.state, 1);
  notice.text = std::move(text);
  queue_alert(ap, std::move(notice));
  run.steps[number].told = true;
  return {};
}

/// A playbook that its trigger started has failed, and names no receiver for that. Built-in repairs
/// and orders have alerts of their own.
bool fails_untold(const State& state, const Run& run) {
  const PlaybookSpec& playbook = playbook_of(state, run);
  const bool is_triggered =
      run.origin == Origin::File && playbook.trigger.verdict != Trigger::Manual;
  return state.level >= kGateTrueReports && has_failed(run.state) && is_triggered &&
         run.mode == Mode::Enforce && !run.planned && playbook.on_failure.notify.empty() &&
         !state.spec.route.receiver.empty() && !is_quiet(state, run.node);
}

void send_failure(Applying& ap, const Run& run, const std::string& receiver) {
  const std::string number = std::to_string(run.id.value);
  Alert notice = notice_of(run, receiver, Severity::Warning);
  notice.key = ap.state.cluster + "/run-" + number + "/failed/" + message_number(ap.state, 1);
  const bool undone = run.state == RunState::RolledBack;
  notice.text = "playbook " + run.playbook + " failed for " + run.node +
                (undone ? " and took back what it had done: " : ": ") + run.reason +
                ". Its steps: fettle runs " + number;
  if (run.origin == Origin::Order && isolates(playbook_of(ap.state, run))) {
    notice.text = run.node + " may STILL GET TRAFFIC. To take it out: fettle isolate " + run.node +
                  ". The " + notice.text;
  }
  notice.text = notice_text(std::move(notice.text));
  queue_alert(ap, std::move(notice));
}

/// Sends the newest failure of a playbook for the incident, unless that has had an alert.
void send_untold_failure(Applying& ap, const Incident& incident) {
  if (incident.page) return;
  for (const RunId id : incident.runs | std::views::reverse) {
    if (!ap.state.runs.contains(id) || !fails_untold(ap.state, ap.state.runs.at(id))) continue;
    return send_failure(ap, ap.state.runs.at(id), ap.state.spec.route.receiver);
  }
}

}  // namespace

void tell_of_failure(Applying& ap, const Run& run) {
  const Incident* incident = incident_of(ap.state, run);
  const bool is_fault_open = incident != nullptr && !incident->resolved_at;
  if (!is_fault_open && fails_untold(ap.state, run))
    return send_failure(ap, run, ap.state.spec.route.receiver);
  const std::string& receiver = playbook_of(ap.state, run).on_failure.notify;
  if (receiver.empty()) return;
  const bool paged =
      incident != nullptr && stands(ap.state, *incident) && is_peoples_turn(ap.state, *incident);
  if (!paged || receiver != ap.state.spec.route.receiver) send_failure(ap, run, receiver);
}

void request_approval(Applying& ap, const Run& run) {
  const State& state = ap.state;
  const std::string& receiver = state.spec.route.receiver;
  if (state.level < kGatePromptPlaybooks || receiver.empty() || is_quiet(state, run.node)) return;
  const Incident* incident = incident_of(state, run);
  if (incident != nullptr && stands(state, *incident)) return;
  const std::string number = std::to_string(run.id.value);
  Alert notice = notice_of(run, receiver, Severity::Warning);
  notice.key = state.cluster + "/run-" + number + "/approval/" + message_number(state, 1);
  notice.text = notice_text("The playbook `" + run.playbook + "` needs your approval for " +
                            run.node + ": `fettle approve " + number + "`.");
  queue_alert(ap, std::move(notice));
}

void alert_of_slow_stop(Applying& ap, Run& run) {
  const State& state = ap.state;
  StepProgress& step = run.steps[run.step];
  if (step.slow_stop_at > state.now) return;
  step.slow_stop_at = kNever;
  const std::string& receiver = state.spec.route.receiver;
  if (receiver.empty() || is_quiet(state, step.node) || !still_stops(state, run)) return;
  const std::string number = std::to_string(run.id.value);
  Alert notice = notice_of(run, receiver, Severity::Warning);
  notice.key = state.cluster + "/run-" + number + "/slow-stop/" + message_number(state, 1);
  notice.text = notice_text(step.node + " has not stopped after " + in_words(kSlowStopAlertsAfter) +
                            ". It is killed only after its stop timeout. If it is not saving its "
                            "state, kill it on " +
                            step.tasks.front().host + ". More: `fettle runs " + number + "`.");
  queue_alert(ap, std::move(notice));
}

Result<std::string> send_notice(Applying& ap, Run& run) {
  const StepSpec& step = playbook_of(ap.state, run).steps[run.step];
  const std::string receiver = text_option(step.input, "receiver");
  const Incident* incident = incident_of(ap.state, run);
  const bool of_page = receiver == ap.state.spec.route.receiver;
  if (of_page &&
      (run.steps[run.step].told || (incident != nullptr && stands(ap.state, *incident)))) {
    if (ap.state.level >= kGateTrueReports) ap.touched.insert(run.service);
    return "it is sent with the fault's alert";
  }
  FETTLE_CHECK(send_alone(ap, run, run.step));
  return "queued for " + receiver;
}

void send_left_over(Applying& ap) {
  if (ap.state.level < kGateTrueReports) return;
  std::vector<IncidentId> resolved;
  for (const Effect& effect : ap.effects) {
    const auto* happened = std::get_if<effect::Happened>(&effect);
    if (happened != nullptr && happened->event.kind == "incident.resolved")
      resolved.push_back(happened->event.incident.value());
  }
  for (const IncidentId id : resolved) {
    if (!ap.state.incidents.contains(id)) continue;
    send_untold_failure(ap, ap.state.incidents.at(id));
    each_text(ap.state, ap.state.incidents.at(id), [&](const Run& run, std::size_t step) {
      if (run.steps[step].told || run.steps[step].state != StepState::Succeeded) return;
      if (const Status sent = send_alone(ap, ap.state.runs.at(run.id), step); !sent)
        note(ap, id, "alert.failed", sent.error().what);
    });
  }
}

std::vector<PlaybookText> texts_for_page(const State& state, const Incident& incident) {
  std::vector<PlaybookText> texts;
  each_text(state, incident, [&](const Run& run, std::size_t step) {
    const Options& input = playbook_of(state, run).steps[step].input;
    auto text = fill(text_option(input, "text"), lookup_in(run.bound), without_mentions);
    if (text) texts.push_back({run.playbook + "/" + run.steps[step].id, *std::move(text)});
  });
  return texts;
}

bool has_new_text(const State& state, const Incident& incident) {
  bool found = false;
  each_text(state, incident, [&](const Run& run, std::size_t step) {
    found = found || (!run.steps[step].told && run.steps[step].state == StepState::Succeeded);
  });
  return found;
}

void note_texts_told(State& state, const Incident& incident) {
  each_text(state, incident, [&](const Run& run, std::size_t step) {
    state.runs.at(run.id).steps[step].told = true;
  });
}

}  // namespace fettle::core
