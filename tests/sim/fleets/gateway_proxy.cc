#include "tests/sim/fleets/gateway_proxy.h"

#include <utility>

#include "gateway/rules/intake.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {
namespace {

class GatewayCall final : public gateway::Pinned {
 public:
  GatewayCall(gateway::Services& services, const std::string& listen, const Request& request,
              const std::string& body, gateway::ClientPort& client)
      : intake_(services, listen, wire::head_of(request, body.size()), client) {
    intake_.body(body);
    intake_.complete();
  }
  ~GatewayCall() override { intake_.client_left(); }
  GatewayCall(const GatewayCall&) = delete;
  GatewayCall& operator=(const GatewayCall&) = delete;

 private:
  gateway::Intake intake_;
};

std::string report_in_words(const gateway::AttemptReport& report) {
  return "an attempt at " + report.server + " ends: " + std::string(name_of(report.end)) +
         ", status " + std::to_string(report.status) + ", after " + seconds_text(report.took);
}

std::string report_in_words(const gateway::RescueReport& report) {
  const bool saved = std::holds_alternative<gateway::Saved>(report.result);
  return (saved ? "saved: " : "lost: ") +
         std::string(std::visit([](auto result) { return name_of(result); }, report.result));
}

}  // namespace

GatewayProxy::GatewayProxy(Play& play, Nodes& nodes, std::size_t member)
    : play_(play), nodes_(nodes), label_(play.label("gateway", member)) {
  tick();
}

void GatewayProxy::tick() {
  services_.tick();
  play_.clock.after(gateway::kTick, [this] { tick(); });
}

Proxy::Call GatewayProxy::take(const Request& request, gateway::ClientPort& client) {
  return std::make_unique<GatewayCall>(services_, listen_, request,
                                       wire::body_of(play_.scenario, request), client);
}

gateway::Reply GatewayProxy::carry_out(const gateway::Order& order) {
  gateway::Reply reply = services_.carry_out(order);
  reply.process = "1";
  const auto* survey = std::get_if<gateway::Survey>(&order);
  if (survey != nullptr && survey->requests && reply.status) {
    std::uint64_t next = 0;
    (*services_.find(survey->service))
        ->list_attempts(next, SIZE_MAX, reply.status->running.emplace());
  }
  return reply;
}

void GatewayProxy::later(std::function<void()> task) {
  play_.clock.after(Instant{0}, std::move(task));
}

std::unique_ptr<gateway::ServerPort> GatewayProxy::open(const gateway::ServerConfig& server,
                                                        const gateway::RequestHead& head,
                                                        std::optional<std::uint64_t> /*length*/,
                                                        bool fresh, gateway::ServerEvents& events) {
  Node& node = *nodes_.at(node_index(server.name));
  const auto id = wire::id_in(head);
  const Request* request = id ? &play_.scenario.requests.at(*id) : nullptr;
  if (request != nullptr && play_.tracing) {
    play_.trace(label_, request_name(*request) + " goes to " + server.name + "; " + node.state());
  }
  return node.open(request, fresh, events);
}

void GatewayProxy::report(const gateway::Report& report) {
  const auto* attempt = std::get_if<gateway::AttemptReport>(&report);
  if (attempt == nullptr || attempt->end != gateway::AttemptEnd::Whole) {
    play_.note(label_, std::visit([](const auto& one) { return report_in_words(one); }, report));
  }
  play_.clock.after(kHop, [this, report] { on_report(report); });
}

std::string GatewayProxy::keyed_hash(std::string_view bytes) {
  return std::to_string(std::hash<std::string_view>()(bytes));
}

}  // namespace fettle::sim::fleets
