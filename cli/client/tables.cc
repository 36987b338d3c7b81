#include "cli/client/tables.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "cli/client/node_tables.h"
#include "cli/client/output.h"
#include "core/model/unit_name.h"
#include "io/loop/service.h"

namespace fettle::cli {
namespace {

std::string ms_text(const ordered_json& value) {
  if (!value.is_number_float()) return value.is_null() ? "-" : value.dump() + " ms";
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f ms", value.get<double>());
  return text.data();
}

Table members_table(const ordered_json& members) {
  Table table({"MEMBER", "ROLE", "STATE", "ZONE", "RTT", "VERSION", "ADDRESS"});
  for (const ordered_json& one : members) {
    table.row({cell(one["name"]), cell(one["role"]), coloured(cell(one["state"])),
               cell(one["zone"]), ms_text(one["rtt_ms"]), cell(one["version"]),
               cell(one["address"])});
  }
  return table;
}

bool would_be_diverted(const ordered_json& node) {
  const ordered_json one = node.value("diversion", ordered_json());
  return one.is_object() && !one.value("would_since", ordered_json()).is_null();
}

/// The reason of its verdict, or else of its diversion.
std::string reason_cell(const ordered_json& node) {
  const bool only_diverted =
      (node.value("diverted", false) || would_be_diverted(node)) && node["reason"] == "";
  return cell(only_diverted ? node["diversion"]["reason"] : node["reason"]);
}

/// `yes`, or why not: `isolated`, `HAProxy does not send`.
std::string traffic_of(const ordered_json& node) {
  if (node.value("diverted", false)) return "diverted";
  if (node["gets_traffic"] == true) return would_be_diverted(node) ? "yes (would divert)" : "yes";
  if (node["admin"] == "in_service") return "not sent";
  return coloured(cell(node["admin"])) + (node["by_person"] == true ? " by an operator" : "");
}

/// Below a table of nodes: what happens next to each that needs something.
void print_next_acts(const ordered_json& nodes) {
  constexpr std::size_t kShownMax = 10;
  std::size_t count = 0;
  for (const ordered_json& node : nodes) {
    const std::string next = next_act_text(node);
    if (next.empty() || ++count > kShownMax) continue;
    const std::string unit = runs_as(node);
    line("next for " + cell(node["name"]) + (unit.empty() ? "" : " (" + unit + ")") + ": " + next);
  }
  if (count > kShownMax)
    line("and " + std::to_string(count - kShownMax) + " more: fettle why NODE");
}

}  // namespace

std::string answers_to(const ordered_json& run) {
  const bool begins = run["awaits"] == "approval";
  const std::string number = cell(run["id"]);
  return std::string("To let it ") + (begins ? "begin: fettle approve " : "go on: fettle resume ") +
         number + ". To stop it: fettle cancel " + number;
}

namespace {

/// `, 1 diverted`, or nothing. A diverted node still counts as one that can serve.
std::string diverted_count_text(const ordered_json& nodes) {
  const auto count = std::ranges::count_if(
      nodes, [](const ordered_json& node) { return node.value("diverted", false); });
  return count == 0 ? "" : ", " + std::to_string(count) + " diverted";
}

void print_service(const ordered_json& service) {
  const bool nobody = service["serving"] == 0 && service["total"] != 0;
  const std::string nodes =
      (nobody ? "NO node" : cell(service["serving"]) + " of " + cell(service["total"])) +
      " can serve requests, " + cell(service["healthy"]) + " healthy" +
      diverted_count_text(service["nodes"]);
  const bool outage = !nobody && !service.value("outage", "").empty();
  line("service " + bold(cell(service["name"])) + " is " +
       (service.value("stopped", false) ? "stopped on purpose"
                                        : coloured(cell(service["verdict"])) + ": " +
                                              (outage ? cell(service["outage"]) : nodes)));
  if (service["steered"] == false) {
    line("Fettle only watches it: it has no `traffic` in the spec, so nothing is taken out");
  }
  if (service.value("mode", "") == "observe") {
    line("It only observes: Fettle changes nothing. What it would have done: fettle incidents");
  }
  Table table({"NODE", "ADDRESS", "ROLE", "VERDICT", "TRAFFIC", "SINCE", "REASON"});
  for (const ordered_json& node : service["nodes"]) {
    table.row({cell(node["name"]), cell(node["address"]), cell(node["role"]),
               coloured(cell(node["verdict"])), traffic_of(node), time_cell(node["since"]),
               reason_cell(node)});
  }
  table.print();
  print_next_acts(service["nodes"]);
}

std::string maintained_host_text(const ordered_json& one) {
  const std::string host = one["host"] == core::kUpUnit ? io::host_name() : cell(one["host"]);
  const std::string until = " until " + time_cell(one["until"]);
  const std::string waits = list_of(one["waits_for"]);
  if (one["ended"] == true)
    return "MAINTENANCE: host " + host + " is returning, without alerts" + until + ": " + waits;
  return "MAINTENANCE: host " + host + until + ", by " + cell(one["by"]) +
         (one["reason"] == "" ? "" : " (" + cell(one["reason"]) + ")") + ": " +
         (one["work_can_begin"] == true ? "drained" : waits) +
         ". To end it: fettle restore --host " + host;
}

}  // namespace

void print_status(const ordered_json& status) {
  const ordered_json& cluster = status["cluster"];
  const bool alone = cluster["members"].size() == 1;
  const std::string leader =
      "leader " + cell(cluster["leader"]) + ", term " + cell(cluster["term"]) + ", ";
  line(bold(cell(cluster["name"])) + ": " +
       (status.contains("own_view") ? "NO LEADER, this host's own view, "
        : alone                     ? ""
                                    : leader) +
       "spec revision " + cell(status["revision"]) + ", " + cell(status["open_incidents"]) +
       " open incident" + (status["open_incidents"] == 1 ? "" : "s"));
  for (const ordered_json& freeze : status["freezes"]) {
    const std::string what =
        freeze["service"] == "" ? "everything" : "service " + cell(freeze["service"]);
    line("FROZEN: " + what + " until " + time_cell(freeze["until"]) + " by " + cell(freeze["by"]) +
         ": " + cell(freeze["reason"]));
  }
  for (const ordered_json& silence : status["silences"]) {
    line("SILENCED: nobody is alerted for " + cell(silence["name"]) + " until " +
         time_cell(silence["until"]) + ", by " + cell(silence["by"]) + ": " +
         cell(silence["reason"]));
  }
  for (const ordered_json& window : status["maintenance"]) {
    if (window["until"].is_null()) continue;
    line("MAINTENANCE: " + cell(window["name"]) + " (" + list_of(window["nodes"]) + ") until " +
         time_cell(window["until"]));
  }
  for (const ordered_json& one : status.value("maintained_hosts", ordered_json::array()))
    line(maintained_host_text(one));
  for (const ordered_json& one : status.value("observing", ordered_json::array())) {
    line("observing: playbook " + cell(one["playbook"]) + " would have acted " +
         cell(one["times"]) + (one["times"] == 1 ? " time" : " times") + " since " +
         time_cell(one["since"]) + "; in " + cell(one["in_vain"]) +
         " of them the node was healthy within 5 minutes without this playbook");
  }
  for (const ordered_json& one : status["undelivered"]) {
    line("ALERTS DO NOT GET OUT to " + cell(one["receiver"]) + " since " + time_cell(one["since"]) +
         ": " + cell(one["reason"]));
  }
  for (const ordered_json& run : status.value("awaiting", ordered_json::array())) {
    line("WAITS FOR YOU: run " + cell(run["id"]) + " of " + cell(run["playbook"]) + " on " +
         cell(run["node"]) + ": " + cell(run["reason"]) + ". " + answers_to(run));
  }
  for (const ordered_json& one : status.value("rollouts", ordered_json::array())) {
    const std::string name = cell(one["name"]);
    const bool asks = one["waits_for_person"];
    line((asks ? "WAITS FOR YOU: rollout " : "rollout ") + name + " of " + cell(one["service"]) +
         ": " + cell(one["now"]) +
         (asks ? ". To go on: fettle rollout resume " + name +
                     ". To take it back: fettle rollout abort " + name
               : ""));
  }
  for (const ordered_json& one : status.value("drills", ordered_json::array())) {
    line("DRILL " + cell(one["drill"]) + ": " + cell(one["node"]) + " is broken on purpose (" +
         cell(one["fault"]) + "). To end that: fettle drill stop " + cell(one["drill"]));
  }
  for (const ordered_json& one : status.value("doubts", ordered_json::array())) {
    line("playbook " + cell(one["playbook"]) +
         (one["asks"] == true ? " asks before it acts" : " will ask before it acts") + ": drill " +
         cell(one["drill"]) + " failed: " + cell(one["reason"]));
  }
  for (const ordered_json& problem : status["problems"]) line("PROBLEM: " + cell(problem));
  for (const ordered_json& note : status["notes"]) line("note: " + cell(note));
  if (!alone) {
    line("");
    members_table(cluster["members"]).print();
  }
  for (const ordered_json& service : status["services"]) {
    line("");
    print_service(service);
  }
  if (status["services"].empty()) line("no spec yet: fettle apply -f DIR");
}

void print_members(const ordered_json& answer) {
  members_table(answer["members"]).print();
  line("");
  if (answer["quorum_rtt_ms"].is_number()) {
    line("a commit waits " + ms_text(answer["quorum_rtt_ms"]) + " for a majority, as " +
         cell(answer["leader"]) + " measures it, and for the disk");
  }
  const ordered_json& timing = answer["timing"];
  line("this member waits " + cell(timing["election_timeout_ms"]) +
       " ms for a leader that is silent (" + (timing["from"] == "file" ? "set" : "measured") + ")");
}

void print_nodes(const ordered_json& answer) {
  Table table({"NODE", "SERVICE", "ADDRESS", "VERDICT", "TRAFFIC", "SINCE", "REASON"});
  for (const ordered_json& node : answer["nodes"]) {
    table.row({cell(node["name"]), cell(node["service"]), cell(node["address"]),
               coloured(cell(node["verdict"])), traffic_of(node), time_cell(node["since"]),
               reason_cell(node)});
  }
  table.print();
  print_next_acts(answer["nodes"]);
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

void print_checks(const ordered_json& answer) {
  std::string about;
  for (const ordered_json& check : answer["checks"]) {
    if (cell(check["about"]) != about) line(bold(about = cell(check["about"])));
    const char* mark = check["well"].is_null() ? "note" : check["well"] == true ? "ok  " : "BAD ";
    if (check.value("warning", false)) mark = "warn";
    line("  " + std::string(mark) + "  " + cell(check["text"]));
  }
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
