#include "cli/setup/unit/open_moves.h"

#include "cli/setup/cluster.h"
#include "core/model/ip_range.h"

namespace fettle::cli::setup {

void open_moves(const Found& found, const std::string& ip, Plan& plan) {
  for (const auto& [name, unit] : found.units.by_name) {
    auto planned = std::ranges::find(plan.moves, name, &UnitMove::unit);
    auto move = planned == plan.moves.end() ? move_of(unit.files) : planned->move;
    const auto line = start_line_of(unit.files);
    if (!move || !line || !plan.obstacle.empty()) continue;
    const bool is_open = !core::is_loopback(move->engine.host);
    const auto host = is_open ? move->engine.host : host_for_cluster(move->listen, ip);
    if (!host) {
      plan.obstacle = "Other hosts cannot reach " + name + ", which serves only at " +
                      addresses_text(move->listen) +
                      ". Give it `--host 0.0.0.0`, or Ollama OLLAMA_HOST=0.0.0.0, and run "
                      "`systemctl daemon-reload`. Then run this command again" +
                      (unit.files.drop_in ? ", with --replace and its --receiver."
                                          : ", after a restart of the unit.");
      return;
    }
    set_address_of_unit(found, name, {ip, move->engine.port}, plan);
    if (is_open) continue;
    move->engine.host = *host;
    if (planned == plan.moves.end()) planned = plan.moves.emplace(planned);
    *planned = {
        .unit = name,
        .move = *move,
        .drop_in = {drop_in_path_of(name), move_text(unit.files, *line, *move, found.units.program),
                    line->file->is_private, unit.files.drop_in},
        .restarts = true};
    plan.notes.push_back(name + " will restart, and listen at " + to_string(move->engine) +
                         " for the other hosts. Its clients keep " + addresses_text(move->listen) +
                         ".");
  }
}

}  // namespace fettle::cli::setup
