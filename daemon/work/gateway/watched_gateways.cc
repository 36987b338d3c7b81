// The part of DirectorWatcher that only Fettle's own gateway needs.
#include <algorithm>

#include "core/model/doctors_mark.h"
#include "daemon/work/director_watcher.h"
#include "directors/gateway/status_reader.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/protocol/process_id.h"

namespace fettle::daemon {

void DirectorWatcher::caught_up() {
  gateway_host_.knows_spec = true;
  for (auto& [service, watched] : watched_) {
    if (watched.gateway != nullptr) hasten(watched);
  }
}

OwnView::Sights DirectorWatcher::gateway_sights(const core::MemberReport& found) const {
  OwnView::Sights sights;
  for (const auto& [service, watched] : watched_) {
    if (watched.gateway == nullptr) continue;
    GatewaySight& sight = sights[service];
    sight.responds = watched.gateway->responds();
    for (const auto& [node, server] : watched.watch.servers) {
      if (std::ranges::binary_search(watched.requests.suspicions().stalled, server))
        sight.stalled.insert(node);
    }
    if (const auto* outage = core::find_entry(found.outages, service))
      sight.outage = outage->clause;
  }
  return sights;
}

void DirectorWatcher::steer_by(const OwnView& view) {
  if (gateway_host_.avoided == view.avoided() && gateway_host_.spare == view.spare()) return;
  gateway_host_.avoided = view.avoided();
  gateway_host_.spare = view.spare();
  for (auto& [service, watched] : watched_) {
    if (watched.gateway != nullptr) hasten(watched);
  }
}

void DirectorWatcher::watch_probes(const std::vector<core::Watch>& watches) {
  has_spec_ = has_spec_ || !watches.empty();
  gateway_host_.canaries.clear();
  gateway_host_.probed.clear();
  for (const core::Watch& watch : watches) {
    GatewayHost::Probed& probed = gateway_host_.probed[watch.service];
    probed = {watch.access, std::max(probed.start_period, core::start_period_of(watch.probes))};
    if (std::ranges::none_of(watch.probes, &core::ProbeSpec::asks_model)) continue;
    gateway_host_.canaries[watch.node] = {.service = watch.service,
                                          .node = watch.node,
                                          .address = watch.address,
                                          .access = watch.access};
  }
}

/// A load balancer that has left the spec has no nodes and no list, and is only polled.
void DirectorWatcher::watch_gateway(const std::string& service, Watched& watched) {
  auto* director = dynamic_cast<directors::GatewayDirector*>(watched.director.get());
  if (director == nullptr || service.starts_with(' ')) return;
  if (watched.gateway == nullptr) {
    const auto changed = [this, service] { hasten(watched_.at(service)); };
    watched.gateway = std::make_unique<GatewayService>(context_, *director, gateway_host_, changed);
  }
  watched.gateway->watch(watched.watch);
}

/// A member that has caught up may still wait for its first spec. That it has anything to watch
/// shows that it has one.
void DirectorWatcher::watch_gateways() {
  std::set<std::string> names;
  for (auto& [service, watched] : watched_) {
    watch_gateway(service, watched);
    if (watched.gateway != nullptr) names.insert(watched.gateway->name());
  }
  has_spec_ = has_spec_ || !names.empty();
  if (gateway_host_.knows_spec && has_spec_ && !context_.only_reads) pruner_.keep_only(names);
  if (gateway_host_.knows_spec && has_spec_ && names.empty() && uptime_) uptime_->forget();
}

/// The requests that wait at the gateway should go on as soon as an engine has woken.
void DirectorWatcher::ask_sleepers(const Watched& watched) {
  constexpr core::Duration kGap = std::chrono::milliseconds(500);
  for (const auto& [node, server] : watched.watch.servers) {
    if (hurry_ && watched.gateway->sleeps(node)) hurry_(node, kGap, core::kProgress);
  }
}

core::WallSpan DirectorWatcher::gateway_downtime(const Result<directors::Survey>& survey) {
  if (!uptime_) return {};
  if (survey) {
    uptime_->responded(core::WallTime{gateway::ports_opened_ms(survey->process)});
  } else if (survey.error().cause == ErrorCause::NotRunning ||
             survey.error().code == Code::Timeout) {
    uptime_->failed();
  }
  return uptime_->downtime();
}

/// False: the line is no report of the gateway.
bool DirectorWatcher::heard_report(const std::string& log, std::string_view line) {
  const auto reads_it = [&](const auto& one) {
    return one.second.gateway != nullptr && one.second.log == log;
  };
  if (std::ranges::none_of(watched_, reads_it)) return false;
  const auto report = gateway::parse_report(line);
  if (!report) return true;  // of a newer release
  const std::string name = std::visit([](const auto& one) { return one.service; }, *report);
  const core::Time now = io::Loop::now();
  for (auto& entry : watched_) {
    Watched& watched = entry.second;
    if (!reads_it(entry) || watched.gateway->name() != name) continue;
    if (const auto* attempt = std::get_if<gateway::AttemptReport>(&*report)) {
      take_request(watched, directors::ended_request_of(*attempt, salt_));
      watched.gateway->attempt_ended(*attempt);
      std::string mark = core::doctors_mark(attempt->origin.agent);
      if (!mark.empty()) watched.mark = std::move(mark);
      continue;
    }
    const auto request = directors::rescued_request_of(std::get<gateway::RescueReport>(*report));
    if (!request) continue;
    watched.requests.rescued(*request, now);
    watched.deaths.rescued(*request, now);
  }
  return true;
}

std::map<std::string, api::GatewayMetrics> DirectorWatcher::gateway_metrics() const {
  std::map<std::string, api::GatewayMetrics> all;
  for (const auto& [service, watched] : watched_) {
    auto metrics = watched.gateway == nullptr ? std::nullopt : watched.gateway->metrics();
    if (metrics) all[service] = std::move(*metrics);
  }
  return all;
}

}  // namespace fettle::daemon
