#include "cli/up/first_start_changes.h"

#include "cli/up/shared_state.h"
#include "core/model/unit_name.h"
#include "core/paging/situation/cause_text.h"
#include "io/host/start_reader.h"

namespace fettle::cli::up {

void read_first_start_changes(const Paths& paths, const std::vector<std::string>& command) {
  // fettled reports a damaged file.
  const auto all = io::read_good_starts(paths.data()).value_or(io::GoodStarts{}).records;
  const bool has_served = !all.empty() && all.back().unit == core::kUpUnit;
  SharedState::get().set_changes(has_served ? io::read_changes(all.back(), {.command = command})
                                            : "");
}

std::string about_first_start_changes() {
  core::Diagnosis found;
  found.changes = SharedState::get().changes().value_or("");
  return found.changes.empty() ? "" : " " + core::cause_text(found);
}

}  // namespace fettle::cli::up
