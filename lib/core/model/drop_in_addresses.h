// Reads the addresses in the drop-in of a moved unit (cli/setup/unit/drop_in.h). Pure.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "core/model/unit_text.h"

namespace fettle::core {

/// The two words after the unit's name in the drop-in's command.
struct DropInAddresses {
  std::string engine;
  std::string listen;
};

/// Absent: the text has no such command.
inline std::optional<DropInAddresses> addresses_in_drop_in(std::string text) {
  const UnitFiles files{.files = {{.text = std::move(text)}}};
  const auto words = unit_words(start_line_of(files).value_or(StartLine{}).command);
  const auto name = std::ranges::find(words, "%n");
  if (words.end() - name < 3) return std::nullopt;
  return DropInAddresses{name[1], name[2]};
}

}  // namespace fettle::core
