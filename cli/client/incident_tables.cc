// What `fettle incidents` prints.
#include <algorithm>
#include <functional>
#include <map>
#include <sstream>

#include "base/text.h"
#include "cli/client/node_tables.h"
#include "cli/client/output.h"
#include "cli/client/tables.h"
#include "cli/client/timeline.h"

namespace fettle::cli {
namespace {

/// `isolated, restarted`: what was only recorded for the incident.
std::string would_have_been(const ordered_json& incident) {
  const ordered_json words = incident.value("would_have_been", ordered_json::array());
  return words.empty() ? "" : list_of(words);
}

/// `chat/chat-b`, or the service alone.
std::string subject_of(const ordered_json& incident) {
  return cell(incident["service"]) +
         (cell(incident["node"]) == "-" ? "" : "/" + cell(incident["node"]));
}

std::string state_of(const ordered_json& incident) {
  if (!incident["resolved_at"].is_null()) return "resolved";
  const ordered_json& acknowledged = incident["acknowledged"];
  return acknowledged.is_null() ? "open" : "open, acknowledged by " + cell(acknowledged["by"]);
}

void print_votes(const ordered_json& votes) {
  Table table({"OBSERVER", "OPINION", "OUTCOME", "AGE"});
  for (const ordered_json& vote : votes) {
    table.row({cell(vote["observer"]), coloured(cell(vote["opinion"])), cell(vote["outcome"]),
               duration_cell(vote["age_ms"])});
  }
  table.print();
  line("");
}

/// `first sign 2026-01-01 11:04:00, detected after 2.4 s`, and what else has happened so far. An
/// MTTD of zero means that no earlier sign is known.
std::string times_of(const ordered_json& incident) {
  std::string text = incident["mttd_ms"] == 0
                         ? "detected " + time_cell(incident["detected_at"])
                         : "first sign " + time_cell(incident["fault_at"]) + ", detected after " +
                               duration_cell(incident["mttd_ms"]);
  const ordered_json diverted = incident.value("diverted_at", ordered_json());
  if (!diverted.is_null()) text += ", diverted " + time_cell(diverted);
  if (!incident["isolated_at"].is_null())
    text += ", isolated " + time_cell(incident["isolated_at"]);
  if (incident["resolved_at"].is_null()) return text + ", still open";
  return text + ", resolved " + time_cell(incident["resolved_at"]);
}

void print_head(const ordered_json& incident) {
  const std::string head = bold("incident " + cell(incident["id"])) + ": " + subject_of(incident) +
                           " " + coloured(cell(incident["verdict"]));
  const ordered_json& summary = incident["summary"];
  line(head);
  line("users:    " + cell(summary["users"]));
  line("cause:    " + cell(summary["cause"]));
  line((incident["resolved_at"].is_null() ? "next:     " : "done:     ") + cell(summary["action"]));
  line("");
  if (const ordered_json whole = incident.value("part_of", ordered_json()); !whole.is_null())
    line("This is the service's record of incident " + cell(whole) + ", which has the details.");
}

}  // namespace

/// An incident has a row for each of its faults. The newest fault of all comes first.
void print_incidents(const ordered_json& answer) {
  std::multimap<std::string, std::vector<std::string>, std::greater<>> rows;  // by time
  for (const ordered_json& one : answer["incidents"]) {
    if (!one.value("part_of", ordered_json()).is_null()) continue;
    // The reason of a record of diversions says it already.
    const std::string would = cell(one["node"]) == "-" ? "" : would_have_been(one);
    for (const ordered_json& fault : one.value("faults", ordered_json::array({one}))) {
      rows.emplace(
          cell(fault["detected_at"]),
          std::vector{cell(one["id"]), subject_of(one), coloured(cell(fault["verdict"])),
                      time_cell(fault["detected_at"]), duration_cell(fault["mttd_ms"]),
                      duration_cell(fault["mttr_ms"]),
                      fault["resolved_at"].is_null() ? state_of(one) : "resolved",
                      cell(fault["reason"]) + (would.empty() ? "" : "; would have been " + would)});
    }
  }
  Table table({"ID", "NODE", "VERDICT", "DETECTED", "MTTD", "MTTR", "STATE", "REASON"});
  for (const auto& [at, row] : rows) table.row(row);
  table.print();
  if (const ordered_json next = answer.value("next_before", ordered_json()); !next.is_null())
    line("There are older ones: add --before " + cell(next));
}

std::string saves_text(const ordered_json& incident) {
  const ordered_json saved = incident.value("saved", ordered_json::object());
  if (std::ranges::all_of(saved, [](const ordered_json& count) { return count == 0; })) return "";
  return cell(saved["moved"]) + (saved["moved"] == 1 ? " request" : " requests") + " moved, " +
         cell(saved["continued"]) + " continued, " + cell(saved["waited"]) + " waited for a node";
}

std::string losses_text(const ordered_json& incident) {
  const ordered_json& lost = incident["lost"];
  if (std::ranges::all_of(lost, [](const ordered_json& count) { return count == 0; })) {
    if (!saves_text(incident).empty()) return "nothing";
    return "nothing that Fettle saw; it sees only the requests that pass its gateway, or that a "
           "load balancer logs to it";
  }
  return cell(lost["failed"]) + (lost["failed"] == 1 ? " request" : " requests") + " failed, " +
         cell(lost["cut"]) + (lost["cut"] == 1 ? " response" : " responses") + " broke off, " +
         cell(lost["late"]) + " came late";
}

void print_incident(const ordered_json& incident) {
  print_head(incident);
  line(times_of(incident));
  ordered_json place = incident;
  place.erase("next_act");
  print_unit_and_next_act(place);
  for (const ordered_json& fault : incident.value("earlier_faults", ordered_json::array())) {
    line("earlier:  " + time_cell(fault["began_at"]) + " to " + time_cell(fault["ended_at"]) +
         ": " + cell(fault["reason"]));
  }
  if (const ordered_json& word = incident["acknowledged"]; !word.is_null()) {
    line("acknowledged by " + cell(word["by"]) + " at " + time_cell(word["at"]));
  }
  if (const std::string would = would_have_been(incident); !would.empty()) {
    line("would have been: " + would);
  }
  line("its users lost: " + (cell(incident["node"]) == "-"
                                 ? "unknown; only the incidents of nodes count lost requests"
                                 : losses_text(incident)));
  if (const std::string saved = saves_text(incident); !saved.empty()) {
    line("the gateway saved: " + saved);
  }
  const ordered_json trace = incident.value("playbooks", ordered_json::object());
  for (const auto& [name, why] : trace.items())
    line("playbook " + printable(name) + ": " + cell(why));
  for (const ordered_json& reason : incident["blocked_by"]) line("blocked by: " + cell(reason));
  line("");
  if (!incident.value("single_host", false) && !incident["votes"].empty()) {
    print_votes(incident["votes"]);
  }
  Table timeline({"AT", "WHAT", "REASON"});
  for (const auto& row : folded_timeline(incident["timeline"])) timeline.row(row);
  timeline.print();
  const ordered_json rules = incident.value("rules", ordered_json::object());
  if (!rules.empty()) line("");
  for (const auto& [rule, meaning] : rules.items()) {
    line("rule " + printable(rule) + ": " + cell(meaning));
  }
  const ordered_json evidence = incident.value("evidence", ordered_json::object());
  for (const auto& [name, text] : evidence.items()) {
    line("");
    line(bold(printable(name)) + (name == "error" ? ":" : ", kept before anything was changed:"));
    std::istringstream lines(text.get<std::string>());
    for (std::string one; std::getline(lines, one);) line("  " + printable(one));
  }
}

}  // namespace fettle::cli
