// fettle report: a period's availability, faults and losses, for a terminal or as Markdown.
#include <format>
#include <ranges>

#include "base/text.h"
#include "cli/commands/commands.h"

namespace fettle::cli {
namespace period_report {
namespace {

using Cells = std::vector<std::string>;

/// `41,200`
std::string grouped(const ordered_json& number) {
  std::string digits = cell(number);
  for (std::size_t at = digits.size(); at > 3; at -= 3) digits.insert(at - 3, ",");
  return digits;
}

std::string counted(const ordered_json& number, std::string_view noun) {
  return std::format("{} {}{}", grouped(number), noun, number == 1 ? "" : "s");
}

std::string time_between(const ordered_json& ms) {
  constexpr double kDayMs = 86'400'000;
  const double days = ms.get<double>() / kDayMs;
  return days < 2 ? duration_cell(ms) : std::format("{:.1f} days", days);
}

std::string requests_sentence(const ordered_json& requests) {
  if (requests.is_null()) return "Its requests are not counted.";
  std::string text = counted(requests["count"], "request");
  if (requests["count"] == 0) return text + ".";
  text += std::format(": {} lost", grouped(requests["lost"]));
  if (requests["lost_estimate"] != 0)
    text += std::format(" ({} of them estimated)", grouped(requests["lost_estimate"]));
  if (requests["waited"] != 0) text += std::format(", {} waited", grouped(requests["waited"]));
  if (requests["longest_wait_ms"] != 0)
    text += std::format(" (longest {})", duration_cell(requests["longest_wait_ms"]));
  return text + ".";
}

/// The lines that stand between the service's name and its rows.
Cells summary_of(const ordered_json& service) {
  std::string available = percent_cell(service["availability"], 2) + " available";
  std::string faults = counted(service["faults"], "fault") + ", " +
                       (service["down_ms"] == 0 ? "never" : duration_cell(service["down_ms"])) +
                       " down";
  if (service["planned_ms"] != 0) {
    available += std::format(" ({} without planned stops)",
                             percent_cell(service["availability_without_planned"], 2));
    faults += std::format("; {}, {}", counted(service["planned_stops"], "planned stop"),
                          duration_cell(service["planned_ms"]));
  }
  faults += ".";
  if (!service["mttr_ms"].is_null()) {
    faults += std::format(" MTBF {}, MTTR {}.", time_between(service["mtbf_ms"]),
                          duration_cell(service["mttr_ms"]));
  }
  std::string period =
      std::format("From {} to {} UTC.", time_cell(service["from"]), time_cell(service["to"]));
  if (!service["detailed_from"].is_null()) {
    period += std::format(" Before {}, only requests, losses and downtime are known.",
                          time_cell(service["detailed_from"]));
  }
  return {available + ". " + requests_sentence(service["requests"]), faults, period};
}

/// The heading, and then the oldest row. `text` writes what is not Fettle's own word.
std::vector<Cells> rows_of(const ordered_json& service, std::string (*text)(const ordered_json&)) {
  std::vector<Cells> rows{{"BEGAN", "WHERE", "LASTED", "WHAT", "LOST", "WAITED", "INCIDENT"}};
  const bool is_counted = !service["requests"].is_null();
  for (const ordered_json& row : service["rows"] | std::views::reverse) {
    const std::string lost =
        (row["lost_is_estimate"] == true ? "about " : "") + grouped(row["lost"]);
    rows.push_back({time_cell(row["began_at"]), text(row["subject"]),
                    duration_cell(row["length_ms"]) + (row["ended_at"].is_null() ? " so far" : ""),
                    text(row["what"]), is_counted ? lost : "-",
                    is_counted ? grouped(row["waited"]) : "-", cell(row["incident"])});
  }
  return rows;
}

void print_left_out(const ordered_json& service) {
  if (service["rows_left_out"] == 0) return;
  line(std::format("\nNot listed: {}. To list more, raise `--limit`.",
                   counted(service["rows_left_out"], "earlier row")));
}

void print_table(const ordered_json& service) {
  line(cell(service["service"]) + ": " + joined(summary_of(service), "\n"));
  if (service["rows"].empty()) return;
  const std::vector<Cells> rows = rows_of(service, cell);
  Table table(rows.front());
  for (const Cells& row : rows | std::views::drop(1)) table.row(row);
  line("");
  table.print();
}

void print_markdown(const ordered_json& service) {
  line("## " + markdown_cell(service["service"]) + "\n\n- " + joined(summary_of(service), "\n- "));
  if (service["rows"].empty()) return;
  std::vector<Cells> rows = rows_of(service, markdown_cell);
  rows.insert(rows.begin() + 1, Cells(rows.front().size(), "---"));
  line("");
  for (const Cells& row : rows) line("| " + joined(row, " | ") + " |");
}

}  // namespace
}  // namespace period_report

int show_report(const Common& common, const ReportOptions& options) {
  const bool is_markdown = common.format == Format::Markdown;
  Common shown = common;
  if (is_markdown) shown.format = Format::Table;
  const std::string path =
      std::format("/v1/report{}{}?since={}&limit={}", options.service.empty() ? "" : "/",
                  url_part(options.service), url_part(options.since), options.limit);
  return show(shown, path, [&](const ordered_json& answer) {
    if (answer["services"].empty()) line("The spec has no services.");
    for (const ordered_json& service : answer["services"]) {
      if (&service != &answer["services"].front()) line("");
      is_markdown ? period_report::print_markdown(service) : period_report::print_table(service);
      period_report::print_left_out(service);
    }
  });
}

}  // namespace fettle::cli
