// fettle incidents ID --output markdown: the report that people write after an incident, with all
// that Fettle knows of it. The pictures are SVG within the text.
#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <sstream>
#include <vector>

#include "base/text.h"
#include "cli/client/tables.h"
#include "cli/commands/commands.h"
#include "core/health/users_text.h"

namespace fettle::cli {
namespace {

void print_line(const std::string& text = "") { std::printf("%s\n", text.c_str()); }

/// Words of others.
std::string plain(const ordered_json& value) { return markdown_cell(value); }

/// Milliseconds since 1970 of a time such as `2026-01-01T00:00:00.000Z`.
std::int64_t ms_of(const ordered_json& time) {
  const std::string text = time.is_string() ? time.get<std::string>() : "";
  std::array<int, 7> part{};
  constexpr std::array<std::pair<std::size_t, std::size_t>, 7> kPlaces{
      {{0, 4}, {5, 2}, {8, 2}, {11, 2}, {14, 2}, {17, 2}, {20, 3}}};
  for (std::size_t i = 0; i < part.size(); ++i) {
    const auto [at, size] = kPlaces[i];
    if (text.size() < at + size) return 0;
    std::from_chars(text.data() + at, text.data() + at + size, part[i]);
  }
  using std::chrono::day;
  using std::chrono::month;
  using std::chrono::year;
  const std::chrono::sys_days date =
      year(part[0]) / month(unsigned(part[1])) / day(unsigned(part[2]));
  const std::int64_t of_day = part[3] * 3600 + part[4] * 60 + part[5];
  return (date.time_since_epoch().count() * 86'400 + of_day) * 1000 + part[6];
}

std::string clock_of(const ordered_json& time) {
  const std::string text = cell(time);
  return text.size() < 23 ? text : text.substr(11, 12);
}

/// `after 0.4 s`
std::string after(const ordered_json& from, const ordered_json& time) {
  if (time.is_null()) return "-";
  return clock_of(time) + ", after " + rough_time(double(ms_of(time) - ms_of(from)));
}

/// `23:05`, of milliseconds since 1970.
std::string minute_text(std::int64_t ms) {
  const std::int64_t minutes = ms / 60'000;
  const auto two = [](std::int64_t number) { return std::to_string(100 + number).substr(1); };
  return two(minutes / 60 % 24) + ":" + two(minutes % 60);
}

/// The first end of a diversion from `from` on, or `otherwise`.
std::int64_t diversion_end(const ordered_json& incident, std::int64_t from,
                           std::int64_t otherwise) {
  for (const ordered_json& entry : incident["timeline"]) {
    const std::int64_t at = ms_of(entry["at"]);
    if (entry["what"] == "node.diversion_ended" && at > from) return at;
  }
  return otherwise;
}

/// What happened when, on one line. A diversion is drawn over the other phases.
void draw_phases(const ordered_json& incident) {
  struct Phase {
    const char* name;
    const char* colour;
    std::int64_t from, to;
  };
  const auto at = [&](const char* key) { return ms_of(incident[key]); };
  const std::int64_t begin = at("fault_at");
  const std::int64_t seen = at("detected_at");
  const std::int64_t out = at(incident["isolated_at"].is_null() ? "resolved_at" : "isolated_at");
  const std::int64_t end = at("resolved_at");
  if (end <= begin) return;
  std::vector<Phase> phases{
      {"not seen", "#c0392b", begin, seen},
      {"seen, in traffic", "#e67e22", seen, std::max(seen, out)},
      {"out of traffic, until it was healthy", "#2980b9", std::max(seen, out), end}};
  if (!incident.value("diverted_at", ordered_json()).is_null()) {
    const std::int64_t from = std::clamp(at("diverted_at"), begin, end);
    const std::int64_t to = std::clamp(diversion_end(incident, from, out), from, end);
    if (from <= seen && to >= out) phases.erase(phases.begin() + 1);  // never seen and in traffic
    phases.insert(phases.end() - 1, Phase{"diverted", "#8e44ad", from, to});
  }
  constexpr double kWidth = 700;
  const auto x = [&](std::int64_t ms) { return double(ms - begin) * kWidth / double(end - begin); };
  std::ostringstream svg;
  svg << "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"700\" height=\"60\" role=\"img\" "
         "aria-label=\"phases of the incident\">";
  for (std::size_t i = 0; i < phases.size(); ++i) {
    const Phase& phase = phases[i];
    const double width = std::max(1.0, x(phase.to) - x(phase.from));
    svg << "<rect x=\"" << x(phase.from) << "\" y=\"4\" width=\"" << width
        << "\" height=\"20\" fill=\"" << phase.colour << "\"/><text x=\"" << 150 * i
        << "\" y=\"48\" font-size=\"12\" fill=\"" << phase.colour << "\">" << phase.name
        << "</text>";
  }
  print_line(svg.str() + "</svg>");
  print_line();
}

/// How many requests came, and in red how many were lost.
void draw_users(const ordered_json& users) {
  std::uint64_t most = 0;
  for (const ordered_json& one : users) most = std::max(most, one["requests"].get<std::uint64_t>());
  if (most == 0) return;
  constexpr double kHeight = 100;
  const double width = 700.0 / double(users.size());
  std::ostringstream svg;
  svg << "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"700\" height=\"120\" role=\"img\" "
         "aria-label=\"requests, and in red those that were lost\">";
  const auto bar = [&](std::size_t i, std::uint64_t count, const char* colour) {
    const double height = double(count) * kHeight / double(most);
    svg << "<rect x=\"" << double(i) * width << "\" y=\"" << kHeight - height << "\" width=\""
        << width * 0.9 << "\" height=\"" << height << "\" fill=\"" << colour << "\"/>";
  };
  for (std::size_t i = 0; i < users.size(); ++i) {
    bar(i, users[i]["requests"].get<std::uint64_t>(), "#bdc3c7");
    bar(i, users[i]["lost"].get<std::uint64_t>(), "#c0392b");
  }
  svg << "<text x=\"0\" y=\"116\" font-size=\"12\">" << clock_of(users.front()["at"]).substr(0, 5)
      << "</text><text x=\"660\" y=\"116\" font-size=\"12\">"
      << minute_text(ms_of(users.back()["at"]) + users.back().value("ms", std::int64_t{0}))
      << "</text></svg>";
  print_line("Requests of its service's users, and in red those that were lost:");
  print_line();
  print_line(svg.str());
  print_line();
}

void tell_figures(const ordered_json& one) {
  const ordered_json& fault = one["fault_at"];
  print_line("| | |");
  print_line("|---|---|");
  print_line("| it began | " + cell(fault) + " |");
  print_line("| it was seen | " + after(fault, one["detected_at"]) + " |");
  const ordered_json diverted = one.value("diverted_at", ordered_json());
  if (!diverted.is_null()) {
    const bool earlier = ms_of(diverted) < ms_of(fault);
    print_line("| it was diverted: no new requests | " +
               (earlier ? cell(diverted) : after(fault, diverted)) + " |");
  }
  print_line((diverted.is_null() ? "| it left traffic | " : "| it was isolated | ") +
             after(fault, one["isolated_at"]) + " |");
  const ordered_json& person = one["acknowledged"];
  if (!person.is_null()) {
    print_line("| somebody was at it | " + after(fault, person["at"]) + ": " + plain(person["by"]) +
               " |");
  }
  print_line("| it was over | " +
             (one["resolved_at"].is_null() ? "not yet" : after(fault, one["resolved_at"])) + " |");
  print_line("| users lost | " + losses_text(one) + " |");
  if (const std::string saved = saves_text(one); !saved.empty()) {
    print_line("| the gateway saved | " + saved + " |");
  }
  print_line();
}

void tell_run(Client& client, const ordered_json& id) {
  const auto run = client.get("/v1/runs/" + cell(id));
  if (!run) return;  // it is kept no longer
  print_line("**Run " + cell(id) + ", " + plain((*run)["playbook"]) + "** " +
             plain((*run)["state"]) + ": " + plain((*run)["reason"]));
  print_line();
  for (const ordered_json& step : (*run)["steps"]) {
    print_line("- " + clock_of(step["started_at"]) + " " + plain(step["action"]) + " on " +
               plain(step["node"]) + ": " + plain(step["state"]) +
               (cell(step["reason"]).empty() ? "" : ", " + plain(step["reason"])));
  }
  print_line();
}

/// Its text may hold fences of its own.
void tell_evidence(const std::string& name, const std::string& text) {
  std::string fence = "```";
  while (text.find(fence) != std::string::npos) fence += '`';
  print_line("### " + plain(name));
  print_line();
  print_line(fence + "text");
  std::istringstream lines(text);
  for (std::string one; std::getline(lines, one);) print_line(printable(one));
  print_line(fence);
  print_line();
}

/// A report is made for sharing.
void print_all_evidence(const ordered_json& incident) {
  const ordered_json evidence = incident.value("evidence", ordered_json::object());
  if (!evidence.empty()) print_line("## Evidence\n");
  std::vector<std::string> withheld;
  for (const auto& [name, text] : evidence.items()) {
    if (core::may_hold_users_text(name) && !incident.value("quote_logs", false)) {
      withheld.push_back(plain(name));
    } else {
      tell_evidence(name, text.get<std::string>());
    }
  }
  if (withheld.empty()) return;
  print_line("Left out, because it may hold a user's text: " + joined(withheld) +
             ". To read it: `fettle incidents " + cell(incident["id"]) + "`.");
}

}  // namespace

int post_mortem(const Common& common, const std::string& id) {
  Client client(common);
  const auto answer = client.get("/v1/incidents/" + url_part(id));
  if (!answer) return say(answer.error());
  const ordered_json& one = *answer;
  const std::string whose = cell(one["node"]) == "-"
                                ? plain(one["service"])
                                : plain(one["node"]) + " of " + plain(one["service"]);
  print_line("# Incident " + cell(one["id"]) + ": " + whose + " was " + plain(one["verdict"]));
  print_line();
  print_line(plain(one["reason"]));
  print_line();
  if (!one.value("cause", "").empty()) print_line(plain(one["cause"]) + "\n");
  tell_figures(one);
  draw_phases(one);
  draw_users(one.value("users", ordered_json::array()));
  const ordered_json lessons = one.value("lessons", ordered_json::array());
  if (!lessons.empty()) print_line("## What would have helped\n");
  for (const ordered_json& lesson : lessons) print_line("- " + plain(lesson));
  if (!lessons.empty()) print_line();
  print_line("## What happened\n");
  for (const ordered_json& entry : one["timeline"]) {
    print_line("- " + clock_of(entry["at"]) + " **" + plain(entry["what"]) + "** " +
               plain(entry["reason"]));
  }
  print_line();
  if (!one["votes"].empty()) print_line("## Who saw it\n");
  for (const ordered_json& vote : one["votes"]) {
    print_line("- " + plain(vote["observer"]) + ": " + plain(vote["opinion"]) + " (" +
               plain(vote["outcome"]) + ")");
  }
  if (!one["votes"].empty()) print_line();
  if (!one["runs"].empty()) print_line("## What Fettle did\n");
  for (const ordered_json& run : one["runs"]) tell_run(client, run);
  print_all_evidence(one);
  return 0;
}

}  // namespace fettle::cli
