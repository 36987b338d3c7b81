#include "cli/client/node_tables.h"

#include <array>
#include <cstdio>

#include "base/text.h"
#include "core/model/unit_name.h"

namespace fettle::cli {
namespace {

/// `-` if the reading is not known.
std::string reading_cell(const ordered_json& row, const char* name, double factor, int digits,
                         const char* unit) {
  if (!row.contains(name) || !row[name].is_number()) return "-";
  std::array<char, 48> text{};
  std::snprintf(text.data(), text.size(), "%.*f%s", digits, row[name].get<double>() * factor, unit);
  return text.data();
}

std::string memory_cell(const ordered_json& gpu) {
  constexpr double kGibPerByte = 1.0 / (1U << 30U);
  const std::string total = reading_cell(gpu, "memory_total", kGibPerByte, 1, " GiB");
  return total == "-" ? total : reading_cell(gpu, "memory_used", kGibPerByte, 1, "") + "/" + total;
}

}  // namespace

void print_gpus(const ordered_json& node) {
  if (!node.contains("gpus") || node["gpus"].empty()) return;
  Table table({"GPU", "HOST", "NAME", "STATE", "BUSY", "MEMORY", "TEMP", "POWER", "UUID"});
  for (const ordered_json& gpu : node["gpus"]) {
    table.row({cell(gpu["index"]), cell(gpu["host"]), cell(gpu["name"]),
               gpu["faulty"] == true ? "faulty" : "ok",
               reading_cell(gpu, "utilization", 100, 0, "%"), memory_cell(gpu),
               reading_cell(gpu, "temperature", 1, 0, " C"), reading_cell(gpu, "power", 1, 0, " W"),
               cell(gpu["uuid"])});
  }
  table.print();
  const ordered_json& host = node["gpus"].front()["host"];
  if (host.is_string() && host != node["seen_from"]) {
    std::printf("For live numbers, run this on %s.\n", cell(host).c_str());
  }
  std::printf("\n");
}

void print_agreement(const ordered_json& node) {
  const ordered_json agreement = node.value("agreement", ordered_json());
  if (!agreement.is_object() || agreement["models"].empty()) return;
  Table table({"MODEL", "COMPARED BY", "FROM PEERS", "FROM BASELINE", "TOLERANCE", "RECALLS"});
  for (const ordered_json& one : agreement["models"]) {
    const auto distance = [&](const char* name) { return reading_cell(one, name, 1, 3, ""); };
    const bool differs = one["from_past"].is_number() || agreement["difference"].is_string();
    table.row({cell(one["model"]), cell(one["method"]), distance("from_peers"),
               differs ? distance("from_past") : "agrees", distance("tolerance"),
               reading_cell(one, "recalled_tokens", 1, 0, " tokens")});
  }
  table.print();
  if (agreement["difference"].is_string() && node["verdict"] == "healthy") {
    std::printf("Warning: %s.\n", cell(agreement["difference"]).c_str());
  }
  std::printf("\n");
}

std::string runs_as(const ordered_json& node) {
  const std::string container = node.value("container", "");
  const std::string unit = node.value("unit", "");
  if (node.contains("restart_program"))
    return "a process that " + cell(node["restart_program"]) + " restarts";
  if (unit == core::kUpUnit) return core::unit_in_words(unit);
  if (container.empty() && unit.empty()) return "";
  const std::string host = node.value("host", "");
  return printable((container.empty() ? "unit " + unit : "container " + container) +
                   (host.empty() ? "" : " on " + host));
}

std::string next_act_text(const ordered_json& node) {
  const ordered_json next = node.value("next_act", ordered_json());
  if (!next.is_object() || next.value("text", "").empty()) return "";
  return cell(next["text"]) +
         (cell(next["key"]) == "-" ? "" : " Setting: `" + cell(next["key"]) + "`.");
}

std::string runs_as_parts(const ordered_json& node) {
  std::vector<std::string> units;
  for (const ordered_json& part : node.value("parts", ordered_json::array({node})))
    units.push_back(runs_as(part) + (part.value("failed", false) ? " (failed)" : ""));
  return joined(units);
}

void print_unit_and_next_act(const ordered_json& node) {
  if (const std::string all = runs_as_parts(node); !all.empty()) line("runs as:  " + all);
  if (const auto activity = node.value("activity", ordered_json()); activity.is_object()) {
    if (const auto state = activity.value("state", ordered_json()); !state.is_null())
      line("state:    " + cell(state));
    line("activity: " + cell(activity["text"]));
  }
  if (const std::string next = next_act_text(node); !next.empty()) line("next:     " + next);
}

void print_diversion(const ordered_json& node) {
  const ordered_json one = node.value("diversion", ordered_json());
  if (!one.is_object()) return;
  const bool alone = node.value("single_host", false);
  line("suspect:  " + cell(one["reason"]) +
       (alone ? "" : " (reported by " + cell(one["witness"]) + ")"));
  if (!one["since"].is_null()) line("diverted: since " + time_cell(one["since"]));
  if (const ordered_json since = one.value("would_since", ordered_json()); !since.is_null()) {
    line("would be diverted: since " + time_cell(since));
  }
  if (!one["blocked_by"].is_null()) line("not diverted: " + cell(one["blocked_by"]));
}

}  // namespace fettle::cli
