#include "cli/client/tables.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "cli/client/node_tables.h"
#include "cli/client/output.h"

namespace fettle::cli {

std::string answers_to(const ordered_json& run) {
  const bool begins = run["awaits"] == "approval";
  const std::string number = cell(run["id"]);
  return std::string("To let it ") + (begins ? "begin: fettle approve " : "go on: fettle resume ") +
         number + ". To stop it: fettle cancel " + number;
}

namespace {

/// A bar for each look, as high as it took long. `x`: it failed; `o`: the node was full; `?`: it
/// could not look; `.`: there was nothing to see; `z`: it was told to rest.
std::string sparkline(const ordered_json& looks) {
  static constexpr std::array kBars{"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  double longest = 1;
  for (const ordered_json& one : looks) {
    if (one["outcome"] == "pass") longest = std::max(longest, one["took_ms"].get<double>());
  }
  std::string text;
  for (const ordered_json& one : looks) {
    const double share = one["took_ms"].get<double>() / longest;
    const auto bar = static_cast<std::size_t>(share * double(kBars.size() - 1));
    text += one["outcome"] == "pass"           ? kBars[std::min(bar, kBars.size() - 1)]
            : one["outcome"] == "cannot_probe" ? "?"
            : one["outcome"] == "nothing"      ? "."
            : one["outcome"] == "full"         ? "o"
            : one["outcome"] == "asleep"       ? "z"
                                               : "x";
  }
  return text;
}

void print_looks(const ordered_json& node) {
  if (node["probes"].empty()) return line(cell(node["seen_from"]) + " does not probe it");
  Table table({"PROBE FROM " + cell(node["seen_from"]), "HISTORY", "TOOK", "RESULT"});
  for (const ordered_json& probe : node["probes"]) {
    const ordered_json& newest = probe["looks"].back();
    table.row({cell(probe["probe"]), sparkline(probe["looks"]), duration_cell(newest["took_ms"]),
               cell(probe["detail"])});
  }
  table.print();
}

}  // namespace

void print_node(const ordered_json& node) {
  line(bold(cell(node["name"])) + " of " + cell(node["service"]) + " at " + cell(node["address"]) +
       " is " + coloured(cell(node["verdict"])) + " and " + coloured(cell(node["admin"])));
  line("reason:   " + cell(node["reason"]));
  line("since:    " + time_cell(node["since"]));
  line("incident: " + cell(node["incident"]));
  const ordered_json fault = node.value("fault", ordered_json());
  if (fault.is_object() && fault["advice"] != "") line("remedy:   " + cell(fault["advice"]));
  print_unit_and_next_act(node);
  print_diversion(node);
  for (const char* side : {"for", "against", "unknown"}) {
    for (const ordered_json& word : node["says"][side]) line(std::string(side) + ": " + cell(word));
  }
  line("");
  print_gpus(node);
  print_agreement(node);
  print_looks(node);
  if (node.value("single_host", false)) return;
  line("");
  Table table({"OBSERVER", "CLASS", "OPINION", "OUTCOME", "AT"});
  for (const ordered_json& opinion : node["opinions"]) {
    for (const ordered_json& one : opinion["classes"]) {
      table.row({cell(opinion["observer"]), cell(one["class"]), coloured(cell(one["opinion"])),
                 cell(one["outcome"]), time_cell(opinion["at"])});
    }
  }
  table.print();
}

void print_rollouts(const ordered_json& answer) {
  Table table({"ROLLOUT", "SERVICE", "STATE", "NEW VERSION", "OLD VERSION", "NOW"});
  for (const ordered_json& one : answer["rollouts"]) {
    const bool ready = one["state"] == "ready";
    table.row({cell(one["name"]), cell(one["service"]), coloured(cell(one["state"])),
               ready ? "-" : list_of(one["changed"]), ready ? "-" : list_of(one["left"]),
               ready ? "to begin: fettle rollout start " + cell(one["name"]) : cell(one["now"])});
  }
  table.print();
}

void print_drills(const ordered_json& answer) {
  Table table({"DRILL", "SERVICE", "FAULT", "SCHEDULE", "NEWEST", "AT", "NODE"});
  for (const ordered_json& one : answer["drills"]) {
    const ordered_json& reports = one["reports"];
    const bool none = reports.empty();
    const bool planned = one["schedule"] != "";
    table.row({cell(one["name"]), cell(one["service"]), cell(one["fault"]),
               planned ? cell(one["schedule"]) + " " + cell(one["location"]) : "-",
               none ? "never" : coloured(cell(reports.back()["state"])),
               none ? "-" : time_cell(reports.back()["started_at"]),
               none ? "-" : cell(reports.back()["node"])});
  }
  table.print();
  for (const ordered_json& one : answer["drills"]) {
    if (one["refused"] != "")
      line(cell(one["name"]) + " is due, and waits: " + cell(one["refused"]));
  }
}

const char* recovery_word(const ordered_json& report) {
  const bool repaired = report["fault"] == "unit.kill" || report["fault"] == "unit.freeze";
  return repaired ? "healed" : "healthy again";
}

void print_report(const ordered_json& report) {
  const std::string why = cell(report["reason"]);
  line(bold(cell(report["drill"])) + " " + coloured(cell(report["state"])) + ": " +
       cell(report["fault"]) + " at " + cell(report["node"]) + ", " +
       time_cell(report["started_at"]) + (report["reason"] == "" ? "" : ". " + why));
  const auto after = [&](const char* what, const char* key) {
    if (report[key].is_null()) return line(std::string("  never ") + what);
    line(std::string("  ") + what + " after " + cell(report[key]) + " ms");
  };
  after("detected", "detected_ms");
  if (report["found"] != "") line("  as: " + cell(report["found"]));
  after("out of traffic", "out_ms");
  after(recovery_word(report), "healed_ms");
  line("  requests lost: " + cell(report["requests_lost"]) + ", alerts: " + cell(report["pages"]));
  for (const ordered_json& missed : report["missed"]) line("  NOT AS EXPECTED: " + cell(missed));
}

void print_revisions(const ordered_json& answer) {
  Table table({"REVISION", "AT", "BY", "CHANGED"});
  for (const ordered_json& one : answer["revisions"]) {
    const ordered_json& changes = one["changes"];
    const std::string more =
        changes.size() > 1 ? " (and " + std::to_string(changes.size() - 1) + " more)" : "";
    table.row({cell(one["revision"]), time_cell(one["at"]), cell(one["by"]),
               changes.empty() ? "-" : cell(changes[0]) + more});
  }
  table.print();
}

void print_silences(const ordered_json& answer) {
  Table table({"NAME", "UNTIL", "BY", "REASON"});
  for (const ordered_json& one : answer["silences"]) {
    table.row({cell(one["name"]), time_cell(one["until"]), cell(one["by"]), cell(one["reason"])});
  }
  table.print();
}

void print_maintenance(const ordered_json& answer) {
  Table table({"NAME", "NODES", "WEEKDAYS", "TIMES", "LOCATION", "OPEN UNTIL"});
  for (const ordered_json& one : answer["maintenance"]) {
    const bool every_day = one["weekdays"].empty();
    table.row({cell(one["name"]), list_of(one["nodes"]),
               every_day ? "every day" : list_of(one["weekdays"]), cell(one["times"]),
               cell(one["location"]), time_cell(one["until"])});
  }
  table.print();
}

void print_runs(const ordered_json& answer) {
  Table table({"ID", "PLAYBOOK", "NODE", "INCIDENT", "MODE", "STATE", "STEP", "STARTED", "REASON"});
  for (const ordered_json& run : answer["runs"]) {
    table.row({cell(run["id"]), cell(run["playbook"]), cell(run["node"]), cell(run["incident"]),
               cell(run["mode"]), coloured(cell(run["state"])), cell(run["step"]),
               time_cell(run["started_at"]), cell(run["reason"])});
  }
  table.print();
}

void print_run(const ordered_json& run) {
  line(bold("run " + cell(run["id"])) + " of " + cell(run["playbook"]) + " on " +
       cell(run["node"]) + " (" + cell(run["mode"]) + ") " + coloured(cell(run["state"])));
  line("reason: " + cell(run["reason"]));
  if (run["state"] == "waiting" && !run["awaits"].is_null()) {
    line("it waits for an operator. " + answers_to(run));
  }
  line("");
  Table table({"STEP", "ACTION", "STATE", "ATTEMPT", "HOST", "RESULT"});
  for (const ordered_json& step : run["steps"]) {
    if (step["tasks"].empty()) {
      table.row({cell(step["id"]), cell(step["action"]), coloured(cell(step["state"])),
                 cell(step["attempt"]), "-", cell(step["reason"])});
    }
    for (const ordered_json& task : step["tasks"]) {
      table.row({cell(step["id"]), cell(step["action"]), coloured(cell(task["state"])),
                 cell(step["attempt"]), cell(task["host"]), cell(task["result"])});
    }
  }
  table.print();
}

void print_event(const ordered_json& event) {
  std::string text = event.value("at", "") + "  " + bold(event.value("kind", ""));
  for (const char* key : {"service", "node", "incident", "run", "step", "value"}) {
    if (event.contains(key)) text += std::string(" ") + key + "=" + coloured(cell(event[key]));
  }
  if (event.contains("reason")) text += ": " + cell(event["reason"]);
  if (event.contains("evidence")) text += "; " + cell(event["evidence"].value("text", ""));
  line(text);
  std::fflush(stdout);
}

void print_foreseen(const ordered_json& foreseen) {
  Table table({"STEP", "ACTION", "NODE", "WOULD", "HOST", "REASON"});
  for (const ordered_json& step : foreseen["steps"]) {
    const std::string hosts = list_of(step["hosts"]);
    table.row({cell(step["id"]), cell(step["action"]), cell(step["node"]), cell(step["would"]),
               hosts.empty() ? "-" : hosts, cell(step["reason"])});
  }
  table.print();
  line("");
  const std::string start = cell(foreseen["playbook"]) + " for " + cell(foreseen["node"]);
  line(
      "nothing was changed. " + start +
      (foreseen["by_itself"] == true ? " starts by itself now" : " does not start by itself now:"));
  for (const ordered_json& reason : foreseen["why_not"]) line("  " + cell(reason));
}

}  // namespace fettle::cli
