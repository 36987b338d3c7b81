#include "core/repair/stops/stop_table.h"

#include <vector>

#include "base/text.h"

namespace fettle::core {
namespace stop_rows {
namespace {

using enum Response;

// clang-format off
constexpr auto kRows = std::to_array<GuardRow>({
  //  Repair    Degraded  Trigger   Protect.  Slowness  Manual    Operator  Rollout   Drill
    {Guard::Freeze,
     {Wait,     Skip,     Skip,     Wait,     Skip,     Wait,     Go,       Pause,    Fail},
     Waiver::None, "freeze", "`fettle freeze` is in force"},
    {Guard::Observe,
     {Skip,     Skip,     Skip,     Skip,     Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "observe", "the service is in observe mode"},
    {Guard::Maintenance,
     {Wait,     Skip,     Skip,     Skip,     Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "maintain", "`fettle maintain` is in force"},
    {Guard::Window,
     {Wait,     Skip,     Skip,     Wait,     Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "window", "a maintenance window is open"},
    {Guard::Taken,
     {Wait,     Skip,     Skip,     Go,       Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "operator", "an operator has isolated or stopped the node"},
    {Guard::Rollout,
     {Go,       Skip,     Skip,     Go,       Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "rollout", "a rollout or a drill is under way"},
    {Guard::NotServing,
     {Go,       Skip,     Skip,     Go,       Skip,     Go,       Go,       Go,       Fail},
     Waiver::None, "not_serving", "the node is down or still starts"},
    {Guard::Obstacle,
     {Wait,     Fail,     Fail,     Go,       Skip,     Fail,     Fail,     Go,       Fail},
     Waiver::Force, "obstacle", "the node serves, and might not start again"},
    {Guard::NoTraffic,
     {Go,       Go,       Go,       Go,       Go,       Go,       Fail,     Fail,     Fail},
     Waiver::CutRequests, "no_traffic",
     "the service has no `traffic`, so running requests are cut"},
    {Guard::Drain,
     {Go,       Fail,     Fail,     Go,       Fail,     Fail,     Fail,     Fail,     Go},
     Waiver::Force, "drain", "the drain has failed, or the node is in traffic again"},
    {Guard::Needed,
     {Go,       Fail,     Fail,     Go,       Fail,     Fail,     Fail,     Fail,     Go},
     Waiver::Force, "needed", "the node has been drained, but too few others serve now"},
    {Guard::Capacity,
     {Wait,     Wait,     Wait,     Go,       Wait,     Wait,     Wait,     Wait,     Fail},
     Waiver::Force, "capacity", "a limit such as `last_node` or `min_healthy` forbids it"},
    {Guard::Requests,
     {Wait,     Wait,     Wait,     Go,       Wait,     Wait,     Wait,     Wait,     Go},
     Waiver::Force, "requests", "requests still run at the node"},
    {Guard::Panic,
     {Wait,     Wait,     Wait,     Go,       Wait,     Wait,     Go,       Go,       Fail},
     Waiver::None, "panic", "most nodes of the service have just failed"},
    {Guard::GpuTurn,
     {Wait,     Wait,     Wait,     Go,       Wait,     Wait,     Wait,     Wait,     Go},
     Waiver::Force, "gpu_turn", "another node is starting on the same GPU"},
});
// clang-format on

}  // namespace
}  // namespace stop_rows

std::span<const GuardRow> stop_table() { return stop_rows::kRows; }

const GuardRow& row_of(Guard guard) { return stop_rows::kRows.at(std::to_underlying(guard)); }

std::string_view to_string(Initiator initiator) {
  constexpr std::array<std::string_view, kInitiators> kNames{"repair",     "degraded", "trigger",
                                                             "protective", "slow",     "manual",
                                                             "operator",   "rollout",  "drill"};
  return kNames.at(std::to_underlying(initiator));
}

std::string_view to_string(Response response) {
  return std::array{"go", "wait", "pause", "skip", "fail"}.at(std::to_underlying(response));
}

std::string_view to_string(Waiver waiver) {
  return std::array{"", "--force", "--cut-requests"}.at(std::to_underlying(waiver));
}

std::string responses_in_words(const GuardRow& row) {
  std::vector<std::string> groups;
  for (const Response response :
       {Response::Wait, Response::Pause, Response::Skip, Response::Fail}) {
    std::vector<std::string> names;
    for (std::size_t i = 0; i < kInitiators; ++i) {
      if (row.responses.at(i) == response) names.emplace_back(to_string(static_cast<Initiator>(i)));
    }
    if (!names.empty()) groups.push_back(std::string(to_string(response)) + ": " + joined(names));
  }
  return joined(groups, "; ");
}

}  // namespace fettle::core
