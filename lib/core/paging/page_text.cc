#include "core/paging/page_text.h"

#include <algorithm>
#include <iterator>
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
#include "core/paging/alert_task.h"
#include "core/paging/node_text.h"
#include "core/paging/run_notices.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/situation/narrator.h"
#include "core/paging/user_text.h"
#include "core/repair/menders.h"
#include "core/repair/next/next_act.h"
#include "core/repair/slow_restart.h"
#include "core/state/in_place.h"
#include "core/state/run_facts.h"
#include "core/state/time_words.h"

namespace fettle::core {
namespace page_text {
namespace {

using enum AlertPart::Rank;
using AlertParts = std::vector<AlertPart>;

/// An alert names so many nodes, services or troubles, and counts the rest.
constexpr std::size_t kListedMax = 3;

void append(AlertParts& parts, const AlertParts& more) {
  parts.insert(parts.end(), more.begin(), more.end());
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
    case Trouble::Losses:
      return dead_model_outlook(state, about.service).text;
    default:
      return "";
  }
}

/// The only node's own sentence follows, and says better what is wrong.
bool is_told_by_node(const State& state, const AlertSubject& subject, const Incident& outage) {
  const Incident* node = subject.nodes.empty() ? nullptr : subject.nodes.front();
  return node != nullptr && node->service == outage.service && is_only_node(state, node->node) &&
         (!crash_loop(outage) || crash_loop(*node));
}

/// The outages, then the other troubles.
AlertParts headline_parts(const State& state, const AlertSubject& subject) {
  std::vector<std::string> all;
  all.reserve(subject.outages.size() + subject.troubles.size());
  for (const Incident* one : subject.outages) {
    all.push_back(is_told_by_node(state, subject, *one) ? serving_sentence(state, one->service)
                                                        : outage_in_words(state, *one));
  }
  for (const Incident* one : subject.troubles) {
    all.push_back((one->service == kOwnService ? "" : one->service + ": ") +
                  as_sentence(one->reason));
  }
  AlertParts parts;
  for (const std::string& text : all | std::views::take(kListedMax)) {
    parts.push_back({parts.empty() ? Needed : Useful, text});
  }
  if (all.size() > kListedMax) {
    parts.push_back(
        {Useful, "And " + counted_noun(all.size() - kListedMax, "more incident") + "."});
  }
  return parts;
}

/// The text of each playbook step arrives in full. The same step's text for other nodes may not.
AlertParts playbook_parts(const State& state, const AlertSubject& subject) {
  AlertParts parts;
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
AlertParts other_node_parts(const State& state, const AlertSubject& subject) {
  std::map<Verdict, std::vector<std::string>> names;
  for (const Incident* one : subject.nodes | std::views::drop(1)) {
    if (subject.is_down(one->service)) continue;
    const Verdict verdict = state.nodes.at(one->node).verdict;
    if (is_bad(verdict) || crash_loop(*one)) {
      names[is_bad(verdict) ? verdict : Verdict::Healthy].push_back(one->node);
    }
  }
  const Verdict first = state.nodes.at(subject.nodes.front()->node).verdict;
  AlertParts parts;
  for (const auto& [verdict, nodes] : std::views::reverse(names)) {
    const bool one = nodes.size() == 1;
    std::string does = (one ? " is " : " are ") + std::string(to_string(verdict));
    if (!is_bad(verdict)) does = one ? " keeps failing" : " keep failing";
    parts.push_back({Useful, listed(nodes) + does + (verdict == first ? " too." : ".")});
  }
  return parts;
}

/// For the services of the nodes, unless an outage says it.
AlertParts serving_parts(const State& state, const AlertSubject& subject) {
  AlertParts parts;
  std::set<std::string> said;
  for (const Incident* outage : subject.outages) said.insert(outage->service);
  for (const Incident* one : subject.nodes) {
    if (parts.size() == kListedMax || !said.insert(one->service).second) continue;
    parts.push_back({parts.empty() ? Needed : Useful, serving_sentence(state, one->service)});
  }
  return parts;
}

AdviceIs advice_with(AlertTask task) {
  return task == AlertTask::Repairing ? AdviceIs::ForLater : AdviceIs::Task;
}

/// One node in full, and the others by name.
AlertParts node_parts(const State& state, const AlertSubject& subject, AlertTask task) {
  const Incident& first = *subject.nodes.front();
  const bool outage = subject.is_down(first.service);
  const bool is_only = is_only_node(state, first.node);
  const bool hurts = !outage && fails_users(state, first.node);
  // A playbook's text replaces Fettle's, but hides neither users' errors nor a hardware fault.
  const bool own = texts_for_page(state, first).empty() || hurts ||
                   needs_more_than_restart(state.nodes.at(first.node));
  // What users experience comes first. A node that still gets their requests is that.
  const bool serving_leads = own && (is_only || !hurts);
  AlertParts parts = serving_leads ? serving_parts(state, subject) : AlertParts{};
  append(parts, own ? fault_parts(state, first, outage, advice_with(task))
                    : AlertParts{{Cause, cause_text(state, first, advice_with(task))}});
  append(parts, playbook_parts(state, subject));
  append(parts, other_node_parts(state, subject));
  if (!serving_leads) append(parts, serving_parts(state, subject));
  const auto is_held = [&](const Incident* one) {
    return one->service == first.service && waits_for_calm(state, *one);
  };
  const bool held = std::ranges::any_of(subject.nodes, is_held);
  if (held && next_act(state, first.node).what != NextAct::What::Wait) {
    const std::string& why = state.panics.at(first.service).reason;
    parts.push_back({Useful, "Fettle holds back its repairs, because " + why + "."});
  }
  append(parts, next_parts(state, first, !held && task == AlertTask::Repairing));
  for (const Incident* other : subject.nodes | std::views::drop(1)) {
    if (asking_run(state, *other) == nullptr) continue;
    parts.push_back({Useful, "For " + other->node + ": " + next_act(state, other->node).in_full()});
  }
  return parts;
}

/// Why users fail at nodes that work: their error, an overload, or one request.
std::string waiting_advice(const State& state, const AlertSubject& subject, AdviceIs advice) {
  if (subject.outages.empty()) return "";
  const Incident& outage = *subject.outages.front();
  const bool is_said = !subject.nodes.empty() && shows_diagnosis(state, outage) &&
                       have_same_error(*subject.nodes.front(), outage) &&
                       !cause_text(state, *subject.nodes.front()).empty();
  return is_said ? "" : cause_text(state, outage, advice);
}

/// Empty: no playbook keeps the service's only node from serving.
std::string playbook_gap_sentence(const State& state, const std::string& service) {
  if (!is_gap_planned(state, service)) return "";
  for (const Run& run : runs_at(state, find_service(state.spec, service)->nodes.front().name)) {
    if (run.origin != Origin::File || !restarts_in_place(state, run, run.node)) continue;
    return "The playbook `" + run.playbook + "` has taken " + run.node +
           " out, and has not ended yet. See: fettle runs " + std::to_string(run.id.value) + ".";
  }
  return "";
}

/// For an outage while no node has an incident.
std::string advice_without_fault(const State& state, const Incident& outage) {
  const ServiceSpec* service = find_service(state.spec, outage.service);
  if (service == nullptr) return "";
  if (is_gap_planned(state, outage.service))
    return "A planned restart of its only node is under way.";
  const NextAct next = next_act_without_fault(state, *service);
  if (next.what != NextAct::What::Operator) return next.in_full();
  const NodeSpec* only = only_node_of(state, outage.service);
  std::string log = only != nullptr ? log_sentence(state, *only, false) : "";
  if (has_advice(state, outage)) return log;
  return next.text + (only != nullptr
                          ? " To do: find the cause. " + log
                          : " To do: see which requests fail, and where, with `fettle requests`.");
}

/// Empty: no operator keeps a healthy node of a service with an outage out of traffic.
std::string quickest_help(const State& state, const AlertSubject& subject) {
  for (const auto& [name, node] : state.nodes) {
    if (node.verdict != Verdict::Healthy || !kept_out_by_person(node)) continue;
    if (!subject.is_down(node.service)) continue;
    std::string text = name + " is healthy, but an operator keeps it out of traffic. ";
    return text.append("The quickest help: fettle restore ").append(name).append(".");
  }
  return "";
}

/// What the operator can do about an outage, beyond the repair of its nodes.
std::string outage_advice(const State& state, const AlertSubject& subject, AlertTask task) {
  const Incident& outage = *subject.outages.front();
  std::string gap = playbook_gap_sentence(state, outage.service);
  if (!gap.empty()) return gap;
  if (std::string help = quickest_help(state, subject); !help.empty()) {
    // The title announces a repair, so the text must name it.
    const bool repairs = subject.nodes.empty() && task == AlertTask::Repairing;
    return repairs ? advice_without_fault(state, outage) + " " + help : help;
  }
  const bool planned = std::ranges::any_of(state.nodes, [&](const auto& entry) {
    return is_planned_stop(entry.second) && subject.is_down(entry.second.service);
  });
  if (planned && subject.nodes.empty())
    return "Fettle does not repair planned work. To do: finish it, or start a node.";
  return !subject.nodes.empty() || outage.resolved_at ? "" : advice_without_fault(state, outage);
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

/// The incidents that have counted the losses of `first`. That of a node which was repaired soon
/// after its outage was alerted is on no page.
std::vector<const Incident*> nodes_behind(const State& state, const Incident& first,
                                          const std::vector<const Incident*>& ended) {
  if (!is_outage(state, first)) return {&first};
  std::vector<const Incident*> nodes;
  std::ranges::copy_if(ended, std::back_inserter(nodes), [&](const Incident* one) {
    return !one->node.empty() && one->service == first.service;
  });
  for (const auto& [name, node] : state.nodes) {
    const auto id = node.service == first.service ? node.last_incident : std::nullopt;
    if (!id || !state.incidents.contains(*id)) continue;
    const Incident& last = state.incidents.at(*id);
    if (last.resolved_at.value_or(state.wall) >= first.detected_at &&
        std::ranges::count(nodes, last.id, &Incident::id) == 0)
      nodes.push_back(&last);
  }
  return nodes;
}

}  // namespace
}  // namespace page_text

AlertText firing_text(const State& state, const std::set<IncidentId>& page,
                      const std::string& preface) {
  using namespace page_text;
  const AlertSubject subject = subject_of(state, page);
  const AlertTask task = task_of(state, subject);
  AlertParts parts{{Needed, preface}, {Needed, drill_sentence(state, page)}};
  append(parts, headline_parts(state, subject));
  parts.push_back({Cause, waiting_advice(state, subject, advice_with(task))});
  IncidentId main = *page.begin();
  if (!subject.nodes.empty()) {
    append(parts, node_parts(state, subject, task));
    main = subject.nodes.front()->id;
  }
  if (!subject.outages.empty()) parts.push_back({Needed, outage_advice(state, subject, task)});
  if (!subject.troubles.empty()) {
    parts.push_back({Useful, trouble_advice(state, *subject.troubles.front())});
    main = subject.troubles.front()->id;
  }
  parts.push_back({Extra, saves_sentence(subject.nodes)});
  if (!subject.outages.empty()) main = subject.outages.front()->id;
  // The evidence is in the node's incident.
  if (subject.troubles.empty() && !subject.nodes.empty()) main = subject.nodes.front()->id;
  parts.push_back(more_in(main));
  return fit_alert(std::move(parts));
}

AlertText resolved_text(const State& state, const std::set<IncidentId>& page, Time fired) {
  using namespace page_text;
  const std::vector<const Incident*> ended = ended_since(state, page, fired);
  const Incident& first = *ended.front();
  const std::vector<const Incident*> nodes = nodes_behind(state, first, ended);
  const Incident& main = nodes.empty() ? first : *nodes.front();
  const bool is_one_fault = &main != &first && is_only_node(state, main.node);
  AlertParts parts{
      {Needed, ending_sentence(state, first)},
      {Needed, duration_sentence(state, first, is_one_fault ? &main : nullptr)},
      {Needed, loss_sentences(nodes)},
      {Extra, saves_sentence(is_outage(state, first) && !nodes.empty() ? nodes : ended)}};
  std::size_t others = 0;
  for (const Incident* other : ended | std::views::drop(1)) {
    const bool implied = is_outage(state, first) && other->service == first.service;
    if (!implied && ++others <= kListedMax)
      parts.push_back({Useful, ending_sentence(state, *other)});
  }
  if (others > kListedMax) {
    parts.push_back(
        {Useful, "And " + counted_noun(others - kListedMax, "more incident") + " ended."});
  }
  if (has_untold_cause(main)) parts.push_back({Cause, cause_text(state, main, AdviceIs::ForLater)});
  parts.push_back(more_in(main.id));
  return fit_alert(std::move(parts));
}

std::string reminder_text(const State& state, const std::vector<std::string>& nodes) {
  using namespace page_text;
  const std::string& first = nodes.front();
  const std::vector<std::string> others(nodes.begin() + 1, nodes.end());
  const std::string since = clock_time(state.nodes.at(first).admin_since, state.wall);
  std::string too;
  if (!others.empty()) too = listed(others) + (others.size() == 1 ? " is" : " are") + " out too.";
  if (const NodeState& node = state.nodes.at(first); !kept_out_by_person(node)) {
    const std::string began = clock_time(node.planned_stop.since, state.wall);
    return fit_alert({{Needed, first + " has been " + planned_stop_in_words(node) + " since " +
                                   began + "."},
                      {Useful, too},
                      {Needed, "Start it again, or remove it from the spec."}})
        .text;
  }
  return fit_alert(
             {{Needed, "An operator has kept " + first + " out of traffic since " + since + "."},
              {Useful, too},
              {Needed, (state.nodes.at(first).stop ? "It is stopped. To start it: fettle start "
                                                   : "If the work is over: fettle restore ") +
                           first}})
      .text;
}

std::string notice_text(std::string text) {
  return fit_alert({{AlertPart::Rank::Needed, std::move(text)}}).text;
}

}  // namespace fettle::core
