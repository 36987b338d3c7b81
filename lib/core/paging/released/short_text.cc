#include "core/paging/released/short_text.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "base/text.h"
#include "core/health/host_reports.h"
#include "core/health/incidents.h"
#include "core/health/planned_stops.h"
#include "core/health/serving.h"
#include "core/model/spec/versioned_keys.h"
#include "core/paging/alert_subject.h"
#include "core/paging/cause_text.h"
#include "core/paging/node_text.h"
#include "core/paging/run_notices.h"
#include "core/paging/user_text.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/state/in_place.h"
#include "core/state/run_facts.h"
#include "core/state/time_words.h"
#include "core/state/wording.h"

namespace fettle::core::released {
namespace page_text {
namespace {

using enum AlertPart::Rank;
using Parts = std::vector<AlertPart>;

/// An alert names so many nodes, services or troubles, and counts the rest.
constexpr std::size_t kListedMax = 3;

void append(Parts& parts, const Parts& more) {
  parts.insert(parts.end(), more.begin(), more.end());
}

std::string counted(std::size_t number, const std::string& noun) {
  return std::to_string(number) + " " + noun + (number == 1 ? "" : "s");
}

/// `a`, `a and b`, `a, b, c and 4 more`. There is at least one.
std::string listed(std::vector<std::string> names) {
  if (names.size() > kListedMax + 1) {
    const std::size_t more = names.size() - kListedMax;
    names.resize(kListedMax);
    names.push_back(std::to_string(more) + " more");
  }
  const std::string last = names.back();
  names.pop_back();
  return names.empty() ? last : joined(names) + " and " + last;
}

AlertPart more_in(IncidentId id) {
  return {Needed, "More: fettle incidents " + std::to_string(id.value)};
}

/// The reader must know at once that the fault was made on purpose.
std::string drill_sentence(const State& state, const std::set<IncidentId>& page) {
  for (const auto& [name, book] : state.drills) {
    for (const Drill& drill : book.of) {
      if (!drill.incident || !page.contains(*drill.incident)) continue;
      const Incident& incident = state.incidents.at(*drill.incident);
      const bool later = drill.finished_at && incident.detected_at > *drill.finished_at;
      if (later || incident.resolved_at) continue;
      return "A DRILL broke " + drill.node + " on purpose." +
             (is_over(drill.state) ? "" : " To end that: fettle drill stop " + name + ".");
    }
  }
  return "";
}

std::string outage_sentence(const State& state, const Incident& outage) {
  const std::string& name = outage.service;
  if (!crash_loop(outage)) {
    return name + (outage.verdict == Verdict::Down ? " is down: " : ": ") + outage.reason + ".";
  }
  return name + " keeps going down: " + std::to_string(outage.falls) + " times in " +
         in_words(state.now - outage.opened) +
         (outage.resolved_at ? "." : ", and now " + outage.reason + ".");
}

/// For the troubles whose own sentence has no advice.
std::string trouble_advice(const State& state, const Incident& incident) {
  const auto found = std::ranges::find(state.troubles, incident.id,
                                       [](const auto& trouble) { return trouble.second; });
  if (found == state.troubles.end()) return "";
  const Concern& about = found->first;
  switch (about.trouble) {
    case Trouble::Member:
      return "To do: check the host " + about.host + ", its network and its fettled.";
    case Trouble::Steer:
    case Trouble::Director:
      return "To do: check the load balancer, and run `fettle doctor` on its host.";
    case Trouble::Address:
      return "To do: correct the address that is wrong.";
    default:
      return "";
  }
}

/// The outages, then the other troubles.
Parts headline_parts(const State& state, const AlertSubject& subject) {
  std::vector<std::string> all;
  all.reserve(subject.outages.size() + subject.troubles.size());
  for (const Incident* one : subject.outages) {
    // The node's own sentence follows, and says better what is wrong.
    const bool by_node = state.level >= kGateOneStory && subject.nodes.size() == 1 &&
                         subject.is_down(one->service) && !crash_loop(*one) &&
                         is_only_node(state, subject.nodes.front()->node) &&
                         subject.nodes.front()->service == one->service &&
                         !somebody_serves(state, one->service);
    all.push_back(by_node ? one->service + " is down." : outage_sentence(state, *one));
  }
  for (const Incident* one : subject.troubles) {
    all.push_back((one->service == kOwnService ? "" : one->service + ": ") +
                  as_sentence(one->reason));
  }
  Parts parts;
  for (const std::string& text : all | std::views::take(kListedMax)) {
    parts.push_back({parts.empty() ? Needed : Useful, text});
  }
  if (all.size() > kListedMax) {
    parts.push_back({Useful, "And " + counted(all.size() - kListedMax, "more incident") + "."});
  }
  return parts;
}

/// The text of each playbook step arrives in full. The same step's text for other nodes may not.
Parts playbook_parts(const State& state, const AlertSubject& subject) {
  Parts parts;
  std::set<std::string> steps;
  std::set<std::string> texts;
  for (const Incident* incident : subject.nodes) {
    for (const auto& [step, text] : texts_for_page(state, *incident)) {
      if (!texts.insert(text).second) continue;
      parts.push_back({steps.insert(step).second ? Verbatim : Extra, as_sentence(text)});
    }
  }
  return parts;
}

/// `b and c are down too.` An outage has said that already.
Parts other_node_parts(const State& state, const AlertSubject& subject) {
  std::map<Verdict, std::vector<std::string>> names;
  for (const Incident* one : subject.nodes | std::views::drop(1)) {
    if (subject.is_down(one->service)) continue;
    const Verdict verdict = state.nodes.at(one->node).verdict;
    if (is_bad(verdict) || crash_loop(*one)) {
      names[is_bad(verdict) ? verdict : Verdict::Healthy].push_back(one->node);
    }
  }
  const Verdict first = state.nodes.at(subject.nodes.front()->node).verdict;
  Parts parts;
  for (const auto& [verdict, nodes] : std::views::reverse(names)) {
    const bool one = nodes.size() == 1;
    std::string does = (one ? " is " : " are ") + std::string(to_string(verdict));
    if (!is_bad(verdict)) does = one ? " keeps failing" : " keep failing";
    parts.push_back({Useful, listed(nodes) + does + (verdict == first ? " too." : ".")});
  }
  return parts;
}

std::string count_sentence(const State& state, const std::string& service) {
  const Serving serving = serving_of(state, service);
  if (serving.serving == 0)
    return "No " + service + reworded(state, " server serves.", " node serves.");
  return (serving.few() ? "Only " : "") + std::to_string(serving.serving) + " of " +
         counted(serving.active, service + reworded(state, " server", " node")) +
         (serving.serving == 1 ? " still serves." : " still serve.");
}

/// For the services of the nodes, unless an outage says it.
Parts serving_parts(const State& state, const AlertSubject& subject) {
  Parts parts;
  std::set<std::string> said;
  for (const Incident* outage : subject.outages) said.insert(outage->service);
  for (const Incident* one : subject.nodes) {
    if (parts.size() == kListedMax || !said.insert(one->service).second) continue;
    parts.push_back({parts.empty() ? Needed : Useful, count_sentence(state, one->service)});
  }
  return parts;
}

/// One node in full, and the others by name.
Parts node_parts(const State& state, const AlertSubject& subject) {
  const Incident& first = *subject.nodes.front();
  const bool outage = subject.is_down(first.service);
  const bool hurts = !outage && fails_users(state, first.node);
  // A playbook's text replaces Fettle's, but hides neither users' errors nor a hardware fault.
  const bool own = texts_for_page(state, first).empty() || hurts ||
                   needs_more_than_restart(state.nodes.at(first.node));
  Parts parts =
      own ? short_fault_parts(state, first, outage) : Parts{{Cause, cause_text(state, first)}};
  append(parts, playbook_parts(state, subject));
  append(parts, other_node_parts(state, subject));
  append(parts, serving_parts(state, subject));
  const auto needs_operator = [&](const Incident* one) {
    return mender_of(state, *one) != Mender::Fettle;
  };
  const auto is_held = [&](const Incident* one) {
    return one->service == first.service && waits_for_calm(state, *one);
  };
  const bool held = std::ranges::any_of(subject.nodes, is_held);
  if (held && next_act(state, first.node).what != NextAct::What::Wait) {
    const std::string& why = state.panics.at(first.service).reason;
    parts.push_back({Useful, "Fettle holds back its repairs, because " + why + "."});
  }
  const bool alone =
      !held && subject.troubles.empty() && std::ranges::none_of(subject.nodes, needs_operator);
  append(parts, short_next_parts(state, first, alone));
  for (const Incident* other : subject.nodes | std::views::drop(1)) {
    if (asking_run(state, *other) == nullptr) continue;
    parts.push_back({Useful, "For " + other->node + ": " + next_act(state, other->node).text});
  }
  return parts;
}

/// Why users fail at nodes that work: their error, an overload, or one request.
std::string waiting_advice(const State& state, const AlertSubject& subject) {
  const std::string text =
      subject.outages.empty() ? "" : cause_text(state, *subject.outages.front());
  const bool is_said =
      !subject.nodes.empty() && cause_text(state, *subject.nodes.front()).contains(text);
  return is_said ? "" : text;
}

/// Empty: no playbook keeps the service's only node from serving.
std::string playbook_gap_sentence(const State& state, const std::string& service) {
  if (state.level < kGateOutageWatch || !is_gap_planned(state, service)) return "";
  for (const Run& run : runs_at(state, find_service(state.spec, service)->nodes.front().name)) {
    if (run.origin != Origin::File || !restarts_in_place(state, run, run.node)) continue;
    return "The playbook `" + run.playbook + "` has taken " + run.node +
           " out, and has not ended yet. See: fettle runs " + std::to_string(run.id.value) + ".";
  }
  return "";
}

/// What the operator can do about an outage, beyond the repair of its nodes.
std::string outage_advice(const State& state, const AlertSubject& subject) {
  std::string gap = playbook_gap_sentence(state, subject.outages.front()->service);
  if (!gap.empty()) return gap;
  for (const auto& [name, node] : state.nodes) {
    if (node.verdict != Verdict::Healthy || !kept_out_by_person(node)) continue;
    if (!subject.is_down(node.service)) continue;
    std::string text = name + " is healthy, but an operator keeps it out of traffic. ";
    return text.append("The quickest help: fettle restore ").append(name).append(".");
  }
  const bool planned = std::ranges::any_of(state.nodes, [&](const auto& entry) {
    return is_planned_stop(entry.second) && subject.is_down(entry.second.service);
  });
  if (planned && subject.nodes.empty())
    return reworded(state,
                    "Fettle does not repair planned work. To do: finish it, or start a server.",
                    "Fettle does not repair planned work. To do: finish it, or start a node.");
  if (subject.nodes.empty() && is_gap_planned(state, subject.outages.front()->service))
    return "A planned restart of its only node is under way.";
  if (!waiting_advice(state, subject).empty()) return "";
  const bool unexplained = subject.nodes.empty() && !subject.outages.front()->resolved_at;
  const ServiceSpec* service =
      unexplained ? find_service(state.spec, subject.outages.front()->service) : nullptr;
  if (service != nullptr && service->judges_work) {
    return "Fettle finds no node to repair yet. One that stays idle while requests wait, or fails "
           "every request, gets a restart. To do: run `fettle doctor`.";
  }
  if (service != nullptr && service->restart_slow && could_restart_slow_nodes(*service)) {
    return "Fettle finds no node to repair yet. One that is idle and gives only 503 for 2 minutes "
           "may get a restart. To do: run `fettle doctor`.";
  }
  return unexplained
             ? reworded(state, "Fettle finds no server to repair. To do: run `fettle doctor`.",
                        "Fettle finds no node to repair. To do: run `fettle doctor`.")
             : "";
}

/// What users noticed; empty if no request was lost.
std::string loss_sentence(const State& state, const Incident& incident) {
  const Losses& lost = incident.lost;
  std::vector<std::string> parts;
  if (lost.failed > 0) parts.push_back(counted(lost.failed, "request") + " failed");
  if (lost.cut > 0) parts.push_back(counted(lost.cut, "response") + " broke off");
  if (lost.late > 0) parts.push_back(counted(lost.late, "response") + " came late");
  // The alert's times are those of the newest fault, and the counts those of the whole incident.
  const bool spans_more = state.level >= kGateOutageWatch && !incident.earlier_faults.empty() &&
                          incident.earlier_faults.front().began < incident.fault_at &&
                          !crash_loop(incident) && !parts.empty();
  return as_sentence((spans_more ? "With the incident's earlier faults, " : "") + joined(parts));
}

/// Of the newest fault, or of a whole crash loop.
std::string duration_sentence(const State& state, const Incident& incident) {
  const bool loop = crash_loop(incident) && !incident.timeline.empty();
  constexpr std::int64_t kSecondMs = 1000;  // the sentence has no finer times
  const std::int64_t unseen = (incident.detected_at.ms - incident.fault_at.ms) / kSecondMs;
  const WallTime began{incident.detected_at.ms - (unseen * kSecondMs)};
  const WallTime from = loop ? incident.timeline.front().at : began;
  const WallTime to = incident.resolved_at.value_or(state.wall);
  const Duration length = std::chrono::milliseconds(to.ms - from.ms);
  const bool exact = length < std::chrono::minutes(2);
  return "The fault lasted " + in_words(length) + " (" + clock_time(from, state.wall, exact) +
         " to " + clock_time(to, state.wall, exact) + ")." +
         (loop ? " It went down " + std::to_string(incident.falls) + " times." : "");
}

/// The incidents that the newest firing message can have been about: an outage first, else the one
/// that ended last.
std::vector<const Incident*> ended_since(const State& state, const std::set<IncidentId>& page,
                                         Time fired) {
  std::vector<const Incident*> ended;
  ended.reserve(page.size());
  for (const IncidentId id : page) ended.push_back(&state.incidents.at(id));
  const auto end_of = [&](const Incident* one) { return one->resolved_at.value_or(state.wall).ms; };
  const std::int64_t last = end_of(*std::ranges::max_element(ended, {}, end_of));
  const std::int64_t since = std::min(last, wall_time_of(state, fired).ms);
  const bool has_open =
      std::ranges::any_of(ended, [](const Incident* one) { return !one->resolved_at; });
  std::erase_if(ended, [&](const Incident* one) {
    return end_of(one) < since && (!has_open || !is_outage(state, *one));
  });
  std::ranges::stable_sort(ended, std::greater{}, [&](const Incident* one) {
    return std::pair(is_outage(state, *one), end_of(one));
  });
  return ended;
}

}  // namespace
}  // namespace page_text

AlertText short_firing_text(const State& state, const std::set<IncidentId>& page,
                            const std::string& preface) {
  using namespace page_text;
  const AlertSubject subject = subject_of(state, page);
  Parts parts{{Needed, preface}, {Needed, page_text::drill_sentence(state, page)}};
  append(parts, headline_parts(state, subject));
  parts.push_back({Cause, waiting_advice(state, subject)});
  IncidentId main = *page.begin();
  if (!subject.nodes.empty()) {
    append(parts, node_parts(state, subject));
    main = subject.nodes.front()->id;
  }
  if (!subject.outages.empty()) parts.push_back({Needed, outage_advice(state, subject)});
  if (!subject.troubles.empty()) {
    parts.push_back({Useful, trouble_advice(state, *subject.troubles.front())});
    main = subject.troubles.front()->id;
  }
  parts.push_back({Extra, saves_sentence(subject.nodes)});
  if (!subject.outages.empty()) main = subject.outages.front()->id;
  // The evidence is in the node's incident.
  if (state.level >= kGateCauses && subject.troubles.empty() && !subject.nodes.empty())
    main = subject.nodes.front()->id;
  parts.push_back(more_in(main));
  return fit_alert(std::move(parts));
}

AlertText short_resolved_text(const State& state, const std::set<IncidentId>& page, Time fired) {
  using namespace page_text;
  const std::vector<const Incident*> ended = ended_since(state, page, fired);
  const Incident& first = *ended.front();
  Parts parts{{Needed, as_sentence(first.ended)},
              {Needed, duration_sentence(state, first)},
              {Useful, loss_sentence(state, first)},
              {Extra, saves_sentence(ended)}};
  std::size_t others = 0;
  for (const Incident* other : ended | std::views::drop(1)) {
    const bool implied = is_outage(state, first) && other->service == first.service;
    if (!implied && ++others <= kListedMax) parts.push_back({Useful, as_sentence(other->ended)});
  }
  if (others > kListedMax) {
    parts.push_back({Useful, "And " + counted(others - kListedMax, "more incident") + " ended."});
  }
  const auto of_node =
      std::ranges::find_if(ended, [](const Incident* one) { return !one->node.empty(); });
  const bool leads_there =
      state.level >= kGateCauses && is_outage(state, first) && of_node != ended.end();
  const Incident& main = leads_there ? **of_node : first;
  if (leads_there) parts.push_back({Useful, loss_sentence(state, main)});
  if (has_untold_cause(main)) parts.push_back({Cause, cause_text(state, main)});
  parts.push_back(more_in(main.id));
  return fit_alert(std::move(parts));
}

}  // namespace fettle::core::released
