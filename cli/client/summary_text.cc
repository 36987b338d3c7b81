#include "cli/client/summary_text.h"

#include <algorithm>

#include "base/text.h"

namespace fettle::cli {

void labelled_line(const std::string& label, const std::string& text) {
  constexpr std::size_t kTextColumn = 10;
  if (text.empty()) return;
  std::string start = label + ": ";
  start.resize(std::max(start.size(), kTextColumn), ' ');
  line(start + printable(text));
}

void print_summary(const ordered_json& summary, const std::string& before,
                   const std::string& otherwise) {
  line(bold(before + cell(summary.at("headline")) + "."));
  for (const char* key : {"users", "cause", "next"}) labelled_line(key, summary.value(key, ""));
  const std::string to_do = summary.value("to_do", "");
  labelled_line("to do", to_do.empty() ? otherwise : to_do);
}

}  // namespace fettle::cli
