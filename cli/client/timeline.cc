#include "cli/client/timeline.h"

#include <cstddef>
#include <ranges>

#include "cli/client/output.h"

namespace fettle::cli {
namespace {

struct FoldedEntry {
  std::string what;
  std::string subject;  // equal in repetitions
  std::string reason;
  std::string first_at;
  std::string last_at;
  std::size_t times = 1;
};

/// The order of these tells nothing about the node's state.
bool changes_nothing(const std::string& what) {
  return what == "blocked" || what.starts_with("step.") || what.starts_with("run.") ||
         what.starts_with("alert.");
}

FoldedEntry entry_of(const ordered_json& entry) {
  const std::string what = cell(entry["what"]);
  const std::string reason = cell(entry["reason"]);
  const std::string at = time_cell(entry["at"]);
  return {.what = what,
          .subject = what == "blocked" ? reason.substr(0, reason.find(':')) : reason,
          .reason = reason,
          .first_at = at,
          .last_at = at};
}

/// The earlier row that `entry` repeats, or null.
FoldedEntry* repeated_by(std::vector<FoldedEntry>& rows, const FoldedEntry& entry) {
  for (FoldedEntry& row : std::views::reverse(rows)) {
    if (row.what == entry.what && row.subject == entry.subject) return &row;
    if (row.what == "incident.opened" || !changes_nothing(entry.what)) break;
  }
  return nullptr;
}

}  // namespace

std::vector<std::vector<std::string>> folded_timeline(const ordered_json& timeline) {
  std::vector<FoldedEntry> folded;
  for (const ordered_json& one : timeline) {
    const FoldedEntry entry = entry_of(one);
    FoldedEntry* row = repeated_by(folded, entry);
    if (row == nullptr) {
      folded.push_back(entry);
      continue;
    }
    ++row->times;
    row->reason = entry.reason;
    row->last_at = entry.last_at;
  }
  std::vector<std::vector<std::string>> rows;
  rows.reserve(folded.size());
  for (const FoldedEntry& one : folded) {
    const std::string count =
        " (" + std::to_string(one.times) + " times, until " + one.last_at + ")";
    rows.push_back({one.first_at, one.what, one.times == 1 ? one.reason : one.reason + count});
  }
  return rows;
}

}  // namespace fettle::cli
