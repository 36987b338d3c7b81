#include "tests/sim/fleets/watcher.h"

#include <utility>

#include "base/check.h"
#include "core/driver/outage_facts.h"
#include "core/health/history.h"
#include "directors/gateway/status_reader.h"
#include "gateway/formats/method.h"
#include "gateway/protocol/json_lines.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {
namespace {

constexpr core::Duration kPollEvery = seconds(1);
constexpr core::Duration kPollCloselyEvery = milliseconds(200);

gateway::Continuation all_proven() {
  namespace method = gateway::method;
  gateway::Continuation continuation;
  for (const char* model : wire::kModels) {
    for (const gateway::Api api : {gateway::Api::Chat, gateway::Api::OllamaChat}) {
      continuation.proven[model][method::key_of(api)] = {method::kText, method::kReasoning,
                                                         method::kTools};
    }
  }
  return continuation;
}

}  // namespace

Watcher::Watcher(Play& play, Nodes& nodes, std::size_t member,
                 std::shared_ptr<core::WorkRecords> records, GatewayProxy& gateway, Hooks hooks)
    : play_(play),
      member_(member),
      gateway_(gateway),
      hooks_(std::move(hooks)),
      requests_(std::move(records)) {
  if (play.scenario.proven) list_.continuation = all_proven();
  gateway.on_report = [this](const gateway::Report& report) { heard(report); };
  if (!play.scenario.is_ollama()) return;
  for (const auto& node : nodes) read_models(*node);
}

/// Ollama's /api/ps, as daemon/work/gateway/model_watcher.h reads it.
void Watcher::read_models(Node& node) {
  constexpr Instant kLoadedEvery = seconds(2);
  list_.loaded.erase(node.name());
  if (node.listens() && !node.is_frozen()) {
    auto& loaded = list_.loaded[node.name()];
    if (node.model())
      loaded.emplace_back(wire::kModels.at(static_cast<std::size_t>(*node.model())));
  }
  play_.clock.after(kLoadedEvery, [this, &node] { read_models(node); });
}

void Watcher::watch(core::DirectorWatch watch, Index applied) {
  applied_ = applied;
  if (watch == watch_) return;
  const bool is_first = watch_.service.empty();
  if (is_first || watch.diverted != watch_.diverted) poll_at(play_.now());
  watch_ = std::move(watch);
  requests_.watch(watch_, play_.now());
  deaths_.watch(watch_, play_.now());
  outlook_.watch(watch_.gateway, kStartPeriod, play_.now());
  starting_.watch(watch_.gateway, play_.now());
  list_.options = watch_.options;
  list_.servers = watch_.servers;
  list_.watch = watch_.gateway;
  for (const auto& [node, server] : list_.servers) {
    list_.models[server].assign(wire::kModels.begin(), wire::kModels.end());
    if (!play_.scenario.is_ollama()) list_.models[server].resize(1);
  }
  const gateway::ServiceConfig config = list_.config(config_);
  if (config != config_) {
    config_ = config;
    FETTLE_ASSERT(gateway_.carry_out(gateway::Configure{list_.with_states(config)}).error.empty());
  }
  send_suspicions();
}

void Watcher::probed(const core::Sample& sample, core::Outcome counted) {
  starting_.probed(sample);
  if (requests_.probed(sample, counted)) poll_at(play_.now());
}

core::MemberReport Watcher::outage_reports() {
  core::ServiceRecord& record = requests_.record();
  record.parts.take_models(list_.models, list_.loaded);
  outages_.judge(record, play_.now());
  return core::outage_facts(watch_.service, record, outages_, {}, play_.now());
}

void Watcher::poll_at(core::Time due) {
  if (due >= due_) return;
  due_ = due;
  play_.clock.at(std::max(Play::instant_of(due), play_.clock.now() + kHop), [this, due] {
    if (due_ == due) poll();
  });
}

void Watcher::poll() {
  due_ = core::kNever;
  const core::Time now = play_.now();
  requests_.watch(watch_, now);
  deaths_.watch(watch_, now);
  const bool lists = requests_.needs_requests(now);
  const bool closely = watch_.closely || requests_.suspects();
  const gateway::Reply reply =
      gateway_.carry_out(gateway::Survey{.service = config_.name, .requests = lists});
  drains_.polled(reply, now);
  if (const auto drain = drains_.take_due(watch_.drain_timeout, now)) {
    gateway_.carry_out(
        gateway::SetServer{.service = config_.name, .server = drain->server, .vacate = true});
  }
  core::DirectorLook look = directors::survey_of(reply);
  divert(look);
  core::DirectorView view = requests_.take(look, {.path = "gateway"}, now, now);
  if (const auto node = offers_.polled(watch_, look, now)) {
    play_.note(play_.label("member", member_), "ends the attempts at " + *node);
    gateway_.carry_out(gateway::EndAttempts{.service = config_.name, .server = *node});
    offers_.finished(*node, "", now);
    poll_at(now);
  }
  send_suspicions();
  view.seen = applied_;
  view.hung = offers_.reports();
  view.deaths = deaths_.reports(now);
  call_probes();
  poll_at(std::min(now + (closely ? kPollCloselyEvery : kPollEvery), requests_.poll_due(now)));
  const bool is_extra = now - reported_at_ < kPollEvery && !closely && !requests_.is_diverting() &&
                        watch_.diverted.empty() && view.servers == reported_;
  if (is_extra) return;
  reported_at_ = now;
  reported_ = view.servers;
  hooks_.report(std::move(view));
}

/// To the rest of Fettle, a diverted server is in traffic as before.
void Watcher::divert(core::DirectorLook& look) {
  constexpr std::uint32_t kWeight = gateway::ServerConfig::kWeight;
  for (auto& [name, server] : look.servers) {
    const bool is_ready = server.view.admin == core::ServerAdmin::Ready;
    const bool is_diverted = server.weight == 0;
    const bool wanted = watch_.diverted.contains(name);
    if (wanted != is_diverted && (is_ready || is_diverted)) {
      gateway_.carry_out(gateway::SetServer{config_.name, name, {}, wanted ? 0 : kWeight});
      if (wanted) ++play_.counts[Count::Diversions];
      poll_at(play_.now());
    }
    if (!is_diverted) continue;
    server.weight = kWeight;
    server.view.diverted = true;
    if (!std::exchange(server.out_by_weight, false)) continue;
    server.view.why_not.clear();
    server.view.sends = is_ready;
  }
}

/// Each node has a unit, so none may return unseen.
void Watcher::send_suspicions() {
  gateway::Suspicions order = list_.suspicions(requests_.suspicions(), false);
  order.repair_takes = outlook_.takes(play_.now());
  for (const auto& [node, server] : list_.servers) {
    if (starting_.contains(node)) order.starting.push_back(server);
  }
  gateway_.carry_out(order);
  if (!play_.tracing) return;
  std::string line = gateway::to_line(gateway::Order(order));
  std::erase_if(line, [](char c) { return c == '"' || c == '\n'; });
  if (std::exchange(suspected_, line) != line) play_.trace(play_.label("judge", member_), line);
}

void Watcher::heard(const gateway::Report& report) {
  const core::Time now = play_.now();
  if (const auto* rescue = std::get_if<gateway::RescueReport>(&report)) {
    const core::RescuedRequest request = directors::rescued_request_of(*rescue).value();
    requests_.rescued(request, now);
    deaths_.rescued(request, now);
  } else if (const auto* attempt = std::get_if<gateway::AttemptReport>(&report)) {
    const core::EndedRequest request = directors::ended_request_of(*attempt, 1);
    deaths_.heard(request, now);
    if (requests_.heard(request, now)) poll_at(now);
    call_probes();
  }
}

void Watcher::call_probes() {
  for (const auto& [probe, gap] : requests_.take_calls())
    hooks_.hurry(probe.first, gap, probe.second);
}

}  // namespace fettle::sim::fleets
