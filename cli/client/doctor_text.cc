// What `fettle doctor` prints.
#include <algorithm>

#include "cli/client/summary_text.h"
#include "cli/client/tables.h"

namespace fettle::cli {
namespace {

bool is_detail(const ordered_json& check) { return check.value("detail", false); }

/// For a service whose summary asks for nothing.
std::string task_from_checks(const ordered_json& checks, const ordered_json& service) {
  const auto any = [&](auto is_meant) {
    return std::ranges::any_of(checks, [&](const ordered_json& one) {
      const bool is_own = one["about"] == "fettle" || one["about"] == "fettle up";
      return (is_own || one["about"] == service) && !is_detail(one) && is_meant(one);
    });
  };
  if (any([](const ordered_json& one) { return one["well"] == false; }))
    return "Correct what is marked BAD below.";
  if (any([](const ordered_json& one) { return one.value("warning", false); }))
    return "Nothing urgent. Read the warnings below.";
  return "Nothing.";
}

void print_check(const ordered_json& check) {
  const char* mark = check["well"].is_null() ? "note" : check["well"] == true ? "ok  " : "BAD ";
  if (check.value("warning", false)) mark = "warn";
  line("  " + std::string(mark) + "  " + cell(check["text"]));
}

}  // namespace

void print_checks(const ordered_json& answer, bool verbose) {
  const ordered_json& checks = answer["checks"];
  const ordered_json summaries = answer.value("summaries", ordered_json::object());
  std::vector<std::string> subjects;
  if (answer.contains("own_view")) subjects.emplace_back("fettle");  // it limits all that follows
  for (const auto& [service, summary] : summaries.items()) subjects.push_back(service);
  for (const ordered_json& check : checks) {
    const std::string about = check.value("about", "");
    if (std::ranges::count(subjects, about) == 0) subjects.push_back(about);
  }
  for (const std::string& about : subjects) {
    if (about != subjects.front()) line("");
    if (summaries.contains(about)) {
      print_summary(summaries[about], "", task_from_checks(checks, about));
    } else {
      line(bold(about == "fettle" ? "Fettle itself" : cell(about)));
    }
    for (const ordered_json& check : checks) {
      if (check["about"] == about && (verbose || !is_detail(check))) print_check(check);
    }
  }
  const auto hidden = std::ranges::count_if(checks, is_detail);
  if (!verbose && hidden > 0)
    line("\n--verbose shows " + std::to_string(hidden) + " more checks and limits.");
}

}  // namespace fettle::cli
