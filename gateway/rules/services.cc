#include "gateway/rules/services.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

/// It goes into a request line or a header as it is.
bool is_one_word(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Status check(const ServiceConfig& config) {
  const auto wrong = [&](const std::string& what) {
    return fail(Code::Invalid, "service " + printable(config.name) + ": " + what);
  };
  if (config.name.empty()) return fail(Code::Invalid, "a service needs a name");
  if (!config.health_path.starts_with('/') || !is_one_word(config.health_path)) {
    return wrong("`health_path` is no path");
  }
  if (config.body_max > kBodyBytesMax) return wrong("`body_max` is above 128 MiB");
  if (config.servers.size() > kServersMax) return wrong("it has more than 10,000 nodes");
  std::set<std::string_view> names;
  for (const ServerConfig& server : config.servers) {
    if (server.name.empty() || !names.insert(server.name).second) {
      return wrong("each node needs a name of its own");
    }
    const bool has_port = server.port != 0 || server.host.empty();
    if (!has_port || !is_one_word(server.host) ||
        (server.tls && !is_one_word(server.tls->server_name))) {
      return wrong("the address of " + printable(server.name) + " is invalid");
    }
  }
  return {};
}

std::vector<std::string> addresses_of(const ServiceConfig& config) {
  std::vector<std::string> all = config.also_listen;
  if (!config.listen.empty()) all.insert(all.begin(), config.listen);
  return all;
}

void set_addresses(ServiceConfig& config, const std::vector<std::string>& all) {
  config.listen = all.empty() ? "" : all.front();
  config.also_listen.assign(all.begin() + (all.empty() ? 0 : 1), all.end());
}

}  // namespace

Reply Services::carry_out(const Order& order) {
  Reply reply;
  const Status done = std::visit([&](const auto& one) { return carry_out(one, reply); }, order);
  if (done) return reply;
  return {.error = done.error().what, .not_found = done.error().code == Code::NotFound};
}

Result<Service*> Services::find(const std::string& name) const {
  const auto found = services_.find(name);
  if (found != services_.end()) return found->second.get();
  return fail(Code::NotFound, "the gateway has no service " + printable(name));
}

Result<Server*> Services::find(const std::string& service, const std::string& name) const {
  FETTLE_TRY(const Service* found, find(service));
  if (const auto server = found->pool.find(name)) return server.get();
  return fail(Code::NotFound,
              "the gateway has no server " + printable(name) + " in " + printable(service));
}

Status Services::carry_out(const Configure& order, Reply& /*reply*/) {
  FETTLE_CHECK(check(order.service));
  if (services_.size() == kServicesMax && !services_.contains(order.service.name)) {
    return fail(Code::Busy, "the gateway has 1,000 services already");
  }
  auto& service = services_[order.service.name];
  if (!service) service = std::make_shared<Service>(outside_, attempt_ids_);
  const auto followed = followed_.find(order.service.name);
  if (followed != followed_.end() && followed->second.configured != addresses_of(order.service))
    followed_.erase(followed);
  configure(*service, order.service);
  return {};
}

void Services::configure(Service& service, ServiceConfig config) {
  if (const auto followed = followed_.find(config.name); followed != followed_.end())
    set_addresses(config, followed->second.order.addresses.value_or(addresses_of(config)));
  std::erase_if(newest_, [&](const auto& one) {
    return one.second == config.name && one.first != config.listen;
  });
  service.configure(config);
}

ServiceConfig Services::configured(const Service& service) const {
  ServiceConfig config = *service.config();
  if (const auto followed = followed_.find(config.name); followed != followed_.end())
    set_addresses(config, followed->second.configured);
  return config;
}

Status Services::carry_out(const ListenAt& order, Reply& reply) {
  const auto found = std::ranges::find_if(services_, [&](const auto& one) {
    const std::vector<ServerConfig>& servers = one.second->config()->servers;
    return std::ranges::count(servers, order.engine_port, &ServerConfig::port) > 0;
  });
  if (found == services_.end())
    return fail(Code::NotFound, "the gateway has no service for that engine");
  Service& service = *found->second;
  const ServiceConfig config = configured(service);
  const std::vector<std::string> before = addresses_of(*service.config());
  followed_.erase(config.name);
  if (order.addresses) followed_[config.name] = {order, addresses_of(config)};
  configure(service, config);
  // The requests that wait came through an address which the owner has closed.
  if (addresses_of(*service.config()) != before) service.fail_all(Lost::Shutdown);
  return carry_out(Survey{.service = config.name, .config = true}, reply);
}

Status Services::carry_out(const KeepOnly& order, Reply& /*reply*/) {
  std::erase_if(services_, [&](const auto& entry) {
    if (std::ranges::find(order.services, entry.first) != order.services.end()) return false;
    removed_.push_back(entry.second);
    refusals_.erase(entry.first);
    followed_.erase(entry.first);
    newest_.erase(entry.second->config()->listen);
    return true;
  });
  return {};
}

Status Services::carry_out(const SetServer& order, Reply& /*reply*/) {
  FETTLE_TRY(Server * server, find(order.service, order.server));
  server->admin = order.admin.value_or(server->admin);
  server->weight = order.weight.value_or(server->weight);
  if (server->weight > 0) server->last_weight = server->weight;
  server->vacates = (server->vacates || order.vacate) && server->admin != Admin::Ready;
  services_.at(order.service)->wake();
  return {};
}

Status Services::carry_out(const Suspicions& order, Reply& /*reply*/) {
  FETTLE_TRY(Service * service, find(order.service));
  service->suspect(order);
  return {};
}

Status Services::carry_out(const EndAttempts& order, Reply& /*reply*/) {
  FETTLE_TRY(const Server* server, find(order.service, order.server));
  services_.at(order.service)->end_attempts_at(*server);
  return {};
}

Status Services::carry_out(const Survey& order, Reply& reply) {
  FETTLE_TRY(const Service* service, find(order.service));
  reply.status = service->status(order.traffic);
  if (order.config) reply.status->config = configured(*service);
  if (departure.phase() == Departure::Phase::Left)
    reply.status->left_until_ms = service->config()->maintained_until_ms;
  const Refusals& refusals = refusals_[order.service];
  reply.status->refused = refusals.by_reason;
  reply.status->requests += refusals.requests;
  for (const auto& [reason, count] : refusals.by_reason) {
    if (refusal_named(reason).is_shortage) reply.status->lost[reason] += count;
  }
  return {};
}

Status Services::carry_out(const EndRequest& order, Reply& reply) {
  std::size_t ended = 0;
  for (const auto& [name, service] : services_) ended += service->end_requests(order.id);
  for (const auto& service : removed_) ended += service->end_requests(order.id);
  reply.requests = requests_->find({.id = order.id, .limit = ended});
  return {};
}

Status Services::carry_out(const ListRequests& order, Reply& reply) {
  reply.requests = requests_->find(order);
  return {};
}

void Services::note_request(const Service& service) {
  newest_[service.config()->listen] = service.config()->name;
}

std::string Services::count_refusal(const std::string& listener, RefusalReason why,
                                    bool had_service) {
  if (!newest_.contains(listener)) {
    const std::vector<Service*> services = at(listener);
    if (services.empty()) return "";
    note_request(*services.front());
  }
  Refusals& refusals = refusals_[newest_.at(listener)];
  ++refusals.by_reason[std::string(name_of(why))];
  if (kind_of(why).is_shortage && !had_service) ++refusals.requests;
  return newest_.at(listener);
}

std::vector<Order> Services::saved() const {
  std::vector<Order> orders;
  for (const auto& [name, service] : services_) {
    orders.emplace_back(Configure{configured(*service)});
    if (followed_.contains(name)) orders.emplace_back(followed_.at(name).order);
    for (const auto& server : service->pool.servers) {
      orders.emplace_back(SetServer{name, server->config.name, server->admin, server->weight});
    }
  }
  return orders;
}

std::set<std::string> Services::listeners() const {
  std::set<std::string> listeners;
  for (const auto& [name, service] : services_) {
    for (const std::string& address : addresses_of(*service->config())) listeners.insert(address);
  }
  return listeners;
}

std::string Services::listener_for(const std::string& address) const {
  for (const auto& [name, service] : services_) {
    if (std::ranges::count(service->config()->also_listen, address) > 0)
      return service->config()->listen;
  }
  return address;
}

std::vector<Service*> Services::at(const std::string& listener) const {
  std::vector<Service*> found;
  for (const auto& [name, service] : services_) {
    if (service->config()->listen == listener) found.push_back(service.get());
  }
  return found;
}

void Services::tick() {
  for (const auto& [name, service] : services_) service->tick();
  for (const auto& service : removed_) service->tick();
  std::erase_if(removed_, [](const auto& service) { return service->is_idle(); });
  std::erase_if(waiting_, [](const auto& one) { return one.expired(); });
  for (const auto& one : std::vector(waiting_)) {
    if (const auto retry = one.lock()) (*retry)();
  }
}

bool Services::follow_maintenance(bool has_clients) {
  std::optional<Duration> within;
  for (const auto& [name, service] : services_) {
    if (service->is_maintained()) within = service->config()->leaves_within;
  }
  if (!departure.tick(within, !has_clients, now())) return false;
  fail_all(Lost::Shutdown);
  return true;
}

void Services::fail_all(Lost why) {
  for (const auto& [name, service] : services_) service->fail_all(why);
  for (const auto& service : removed_) service->fail_all(why);
}

bool Services::is_idle() const {
  return std::ranges::all_of(services_, [](const auto& one) { return one.second->is_idle(); }) &&
         std::ranges::all_of(removed_, &Service::is_idle);
}

bool Services::is_at_rest() const {
  return waiting_.empty() && removed_.empty() && departure.phase() == Departure::Phase::Stays &&
         std::ranges::all_of(services_, [](const auto& one) { return one.second->is_at_rest(); });
}

void Services::adopt(std::string_view json) {
  const RequestRecord& record = requests_->adopt(json);
  const auto service = find(record.service);
  if (service && record.result != RequestResult::Refused)
    (*service)->count(record.result, spans::text_of(spans::member(json, "reason")));
}

}  // namespace fettle::gateway
