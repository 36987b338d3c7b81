#include "core/health/shared_work.h"

#include <algorithm>

#include "base/text.h"
#include "core/health/assignment.h"
#include "core/health/director_hosts.h"
#include "core/health/liveness.h"
#include "core/model/playbook_traits.h"

namespace fettle::core {

const DirectorView* live_view(const State& state, const std::string& host,
                              const std::string& service) {
  const auto views = state.directors.find(host);
  if (views == state.directors.end() || !is_live(state, host)) return nullptr;
  const auto view = views->second.find(service);
  return view == views->second.end() ? nullptr : &view->second;
}

bool needs_use_of_nodes(const State& state, const ServiceSpec& service) {
  const auto has_queue = [](const ProbeSpec& probe) { return probe.options.contains("queue"); };
  const auto reads_requests = [&](const PlaybookSpec& playbook) {
    return playbook.trigger.when.contains("requests.") && is_for_service(playbook, service.name);
  };
  return service.judges_work || std::ranges::any_of(service.probes, has_queue) ||
         std::ranges::any_of(state.spec.playbooks, reads_requests);
}

SharedWork needed_work(const State& state, const NodeState& node, const std::string& host,
                       bool needs_use, SharedWork work) {
  constexpr std::size_t kTargetBytesMax = 100;
  constexpr Duration kResponseMax = std::chrono::hours(24);
  if (state.level < kGateSharedWork || work == SharedWork{}) return {};
  if (state.level < kGateAssessment) work.parts.clear();
  if (!needs_use) work = {.failed = std::move(work.failed), .parts = std::move(work.parts)};
  if (work == SharedWork{} || lookers_of(node) == std::vector{host}) return {};
  work.longest_response = std::clamp(work.longest_response, Duration{0}, kResponseMax);
  work.waiting = std::min(work.waiting, SharedWork::kCountedMax);
  work.failed.resize(std::min(work.failed.size(), kFailedRequestsMax));
  work.parts.resize(std::min(work.parts.size(), WaitingPart::kListedMax));
  for (FailedRequest& one : work.failed) one.target = beginning(one.target, kTargetBytesMax);
  return work;
}

bool shares_other_work(const std::map<std::string, ServerView>& before, const DirectorView& view) {
  const auto differs_from = [](const std::map<std::string, ServerView>& others) {
    return [&others](const auto& server) {
      const auto other = others.find(server.first);
      return server.second.work != (other == others.end() ? SharedWork{} : other->second.work);
    };
  };
  const bool is_whole = view.since.value == 0;
  return std::ranges::any_of(view.servers, differs_from(before)) ||
         (is_whole && std::ranges::any_of(before, differs_from(view.servers)));
}

SharedWorkByHost work_elsewhere(const State& state, const std::vector<std::string>& balancers,
                                const std::string& node, const std::string& member) {
  SharedWorkByHost all;
  for (const std::string& host : balancers) {
    if (host == member) continue;
    SharedWork& work = all[host];
    const DirectorView* view = live_view(state, host, state.nodes.at(node).service);
    if (view == nullptr) continue;
    const auto server = view->servers.find(node);
    if (view->down) {
      work.state = SharedWork::State::Unused;
    } else if (server != view->servers.end()) {
      work = server->second.work;
    }
  }
  return all;
}

SharedLossesByHost losses_elsewhere(const State& state, const ServiceSpec& service,
                                    const std::string& member) {
  SharedLossesByHost all;
  for (const std::string& host : director_hosts(state, service)) {
    const DirectorView* view = host == member ? nullptr : live_view(state, host, service.name);
    if (view != nullptr && view->losses != SharedLosses{}) all[host] = view->losses;
  }
  return all;
}

}  // namespace fettle::core
