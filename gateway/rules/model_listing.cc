#include "gateway/rules/model_listing.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "gateway/formats/model_lists.h"
#include "gateway/rules/refusal.h"

namespace fettle::gateway {

ModelListing::Query::Query(ModelListing& listing, std::string its_service,
                           const ServerConfig& server)
    : service(std::move(its_service)),
      listing_(listing),
      server_{.name = server.name, .host = server.host, .port = server.port, .tls = server.tls} {}

void ModelListing::Query::open(bool fresh) {
  port = listing_.outside_.open(server_, listing_.head_, 0, fresh, *this);
  is_reused_ = port->is_connected();
  if (is_reused_) connected();
}

bool ModelListing::Query::refuses_key() const {
  constexpr std::uint16_t kNoKey = 401;
  return is_whole && (response.status == kNoKey || response.status == status::kForbidden);
}

void ModelListing::Query::body(std::string_view bytes) {
  text += bytes;
  listing_.kept_.set(listing_.bytes_ += bytes.size());
  if (text.size() > kListBytesMax || listing_.bytes_ > kAllBytesMax || listing_.kept_.must_end()) {
    listing_.ended(*this);
  }
}

void ModelListing::Query::end() {
  is_whole = true;
  is_list = response.status == status::kOk && is_model_list(text);
  listing_.ended(*this);
}

void ModelListing::Query::broken(const Break& /*why*/) {
  if (is_reused_ && response.status == 0) return open(true);  // it was closed for being idle
  listing_.ended(*this);
}

bool ModelListing::is_needed(const std::vector<Service*>& listed) {
  if (listed.size() != 1) return !listed.empty();
  return std::ranges::count_if(listed.front()->pool.servers, &Server::is_usable) > 1;
}

ModelListing::ModelListing(Services& services, const std::vector<Service*>& listed,
                           RequestHead head, ClientPort& client, std::function<void()> in_vain)
    : outside_(listed.front()->outside()),
      head_(std::move(head)),
      client_(client),
      in_vain_(std::move(in_vain)),
      kept_(services.kept()),
      until_(outside_.now() + kFirstWithin),
      tick_(std::make_shared<std::function<void()>>([this] { review(); })) {
  // Only whole lists in plain text can be merged.
  std::erase_if(head_.headers, [](const Header& one) {
    return is_word(one.name, "accept-encoding") || is_word(one.name, "range") ||
           is_word(one.name.substr(0, 3), "if-");
  });
  for (const Service* service : listed) {
    const ServiceConfig& config = *service->config();
    if (listed.size() == 1 || config.models.empty() || head_.path().starts_with("/api/")) continue;
    declared_[config.name] = plain_model_list(config.models, config.name);
  }
  choose_servers(listed);
  for (const auto& query : queries_) query->open(false);
  services.each_tick(tick_);
  review();
}

/// One server for each known list comes before the second for any.
void ModelListing::choose_servers(const std::vector<Service*>& listed) {
  using Names = std::vector<std::string>;
  std::multimap<std::size_t, std::pair<const Service*, const Server*>> by_turn;
  for (const Service* service : listed) {
    std::map<std::reference_wrapper<const Names>, std::size_t, std::less<Names>> alike;
    for (const bool stalled : {false, true}) {
      for (const auto& server : service->pool.servers) {
        if (!server->is_usable() || server->is_stalled() != stalled) continue;
        const std::size_t turn = alike[server->config.models]++;
        const bool may_differ = server->config.models.empty() || head_.path() == "/api/ps";
        const std::size_t turns = may_differ ? kAskedMax : kAskedAlikeMax;
        if (turn < (stalled ? 1 : turns)) by_turn.emplace(turn, std::pair(service, server.get()));
      }
    }
  }
  for (const auto& [turn, one] : by_turn) {
    if (queries_.size() == kAskedMax) break;
    queries_.push_back(
        std::make_unique<Query>(*this, one.first->config()->name, one.second->config));
  }
}

void ModelListing::cancel() {
  tick_.reset();
  for (const auto& query : queries_) query->port.reset();
}

void ModelListing::ended(Query& query) {
  query.port.reset();
  if (query.is_list || query.refuses_key()) {
    until_ = std::min(until_, outside_.now() + kOthersWithin);
  }
  review();
}

void ModelListing::review() {
  const auto runs = [](const auto& query) { return query->port != nullptr; };
  if (outside_.now() < until_ && std::ranges::any_of(queries_, runs)) return;
  cancel();
  conclude();
}

void ModelListing::conclude() {
  const auto worth = [](const Query& query) {
    return std::tuple(query.is_list, query.refuses_key(), -query.response.status);
  };
  const Query* best = nullptr;
  std::vector<std::string_view> lists;
  for (const auto& query : queries_) {
    if (!query->is_whole) continue;
    if (best == nullptr || worth(*query) > worth(*best)) best = query.get();
    if (query->is_list) lists.emplace_back(query->text);
    if (query->is_list || query->refuses_key()) declared_.erase(query->service);
  }
  for (const auto& [service, list] : declared_) lists.emplace_back(list);
  if (best != nullptr && best->is_list) return send(best->response, merged_model_lists(lists));
  if (best != nullptr && (best->refuses_key() || lists.empty())) {
    return send(best->response, best->text);
  }
  lists.empty() ? in_vain_() : respond(client_, status::kOk, merged_model_lists(lists));
}

void ModelListing::send(ResponseHead head, std::string_view body) {
  std::erase_if(head.headers, [](const Header& one) { return is_word(one.name, "etag"); });
  head.length = body.size();
  client_.head(head);
  client_.body(body);
  client_.end();
}

}  // namespace fettle::gateway
