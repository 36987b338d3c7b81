#include "spec/discover.h"

#include <algorithm>

#include "core/model/spec/gateway_watch.h"
#include "spec/sections.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

constexpr const char* kDiscoverForms =
    "{compose: PROJECT/SERVICE, port: PORT, host: MEMBER}, or {from: load_balancer}";

void check_compose_source(Reader& reader, const Value& value, const core::ServiceSpec& service) {
  for (const char* key : {"compose", "port", "host"}) {
    if (reader.has(std::string("discover.") + key)) continue;
    reader.wrong(value, "discover", "'" + std::string(key) + "' is missing", kDiscoverForms);
  }
  if (reader.has("discover.compose") && service.discover.compose.empty()) {
    reader.wrong(value, "discover.compose", "it names no Compose service", "PROJECT/SERVICE");
  }
  for (const std::string& name : service.discover.compose) {
    if (std::ranges::count(name, '/') == 1) continue;
    reader.wrong(value, "discover.compose", "'" + shown(name) + "' is no Compose service",
                 "PROJECT/SERVICE; `docker compose ls` shows the project");
  }
  const std::string& kind = service.traffic.kind;
  if (!kind.empty() && kind != "nginx" && kind != core::kGatewayKind) {
    reader.wrong(value, "discover", "Fettle cannot add servers to " + service.traffic.title,
                 "{from: load_balancer}, or a list of `nodes`");
  }
}

void check_balancer_source(Reader& reader, const Value& value, const core::ServiceSpec& service) {
  for (const char* key : {"compose", "port", "host"}) {
    if (!reader.has(std::string("discover.") + key)) continue;
    reader.wrong(value, "discover", "'" + std::string(key) + "' is only for Compose",
                 kDiscoverForms);
  }
  const std::string& kind = service.traffic.kind;
  if (!reader.has("traffic")) {
    reader.wrong(value, "discover", "the service has no load balancer", "`traffic` at the service");
  } else if (kind == "litellm" || kind == "file" || kind == core::kGatewayKind) {
    reader.wrong(value, "discover", "Fettle itself writes the list of " + service.traffic.title,
                 "a list of `nodes`");
  }
}

}  // namespace

void check_discover(Reader& reader, core::ServiceSpec& service) {
  const Value* value = reader.take("discover");
  if (value == nullptr) return need_some(reader, "nodes", "what serves it");
  if (value->kind != Value::Kind::Map || reader.has("discover.kind")) return;  // reported already
  core::DiscoverSpec& discover = service.discover;
  if (!reader.has("discover.from")) discover.from = core::NodeSource::Compose;
  if (discover.from == core::NodeSource::Spec) {
    discover = {};
    return need_some(reader, "nodes", "what serves it");
  }
  if (reader.has("nodes")) {
    reader.wrong(*value, "discover", "there are `nodes` too", "either `nodes` or `discover`");
  }
  if (discover.from == core::NodeSource::Compose)
    return check_compose_source(reader, *value, service);
  check_balancer_source(reader, *value, service);
}

}  // namespace fettle::spec
