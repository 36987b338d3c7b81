// Tables: the API's documents as a person reads them.
#pragma once

#include <nlohmann/json.hpp>

namespace fettle::cli {

using nlohmann::ordered_json;

/// `verbose`, here and below: also the rules, guards, observers and limits.
void print_status(const ordered_json& status, bool verbose);
void print_members(const ordered_json& answer);
void print_nodes(const ordered_json& answer);
void print_node(const ordered_json& node);
void print_incidents(const ordered_json& answer);
/// An incident's `lost`. Zeros are not shown, since they may mean that no request was seen.
std::string losses_text(const ordered_json& incident);
/// What the gateway saved; empty: nothing.
std::string saves_text(const ordered_json& incident);
void print_incident(const ordered_json& incident);
void print_runs(const ordered_json& answer);
/// The commands that answer a run which waits for a person.
std::string answers_to(const ordered_json& run);
void print_run(const ordered_json& run);
void print_why(const ordered_json& why, bool verbose);
/// What a run would do.
void print_foreseen(const ordered_json& foreseen);
void print_rollouts(const ordered_json& answer);
void print_drills(const ordered_json& answer);
void print_revisions(const ordered_json& answer);
/// What a report's `healed_ms` is called. Fettle heals no fault that only the drill can end.
const char* recovery_word(const ordered_json& report);
/// One drill that has begun.
void print_report(const ordered_json& report);
void print_silences(const ordered_json& answer);
void print_maintenance(const ordered_json& answer);
void print_checks(const ordered_json& answer, bool verbose);
void print_event(const ordered_json& event);

}  // namespace fettle::cli
