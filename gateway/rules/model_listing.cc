#include "gateway/rules/model_listing.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "gateway/formats/model_lists.h"
#include "gateway/rules/refusal.h"

namespace fettle::gateway {

bool ModelListing::Query::refuses_key() const {
  const std::uint16_t got = get->response.status;
  return get->is_whole && (got == status::kNoKey || got == status::kForbidden);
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
      owner_{.may_keep = std::bind_front(&ModelListing::may_keep, this),
             .ended = std::bind_front(&ModelListing::ended, this)},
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
  for (const Query& query : queries_) query.get->open();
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
        {one.first->config()->name,
         std::make_unique<ServerQuery>(outside_, one.second->config, head_, owner_)});
  }
}

void ModelListing::cancel() {
  tick_.reset();
  for (const Query& query : queries_) query.get->close();
}

bool ModelListing::may_keep(const ServerQuery& get, std::size_t more) {
  kept_.set(bytes_ += more);
  return get.text.size() <= kListBytesMax && bytes_ <= kAllBytesMax && !kept_.must_end();
}

void ModelListing::ended(const ServerQuery& get) {
  Query& query = *std::ranges::find(queries_, &get, [](const Query& one) { return one.get.get(); });
  query.is_list = get.is_whole && get.response.status == status::kOk && is_model_list(get.text);
  if (query.is_list || query.refuses_key()) {
    until_ = std::min(until_, outside_.now() + kOthersWithin);
  }
  review();
}

void ModelListing::review() {
  const auto runs = [](const Query& query) { return query.get->runs(); };
  if (outside_.now() < until_ && std::ranges::any_of(queries_, runs)) return;
  cancel();
  conclude();
}

void ModelListing::conclude() {
  const auto worth = [](const Query& query) {
    return std::tuple(query.is_list, query.refuses_key(), -query.get->response.status);
  };
  const Query* best = nullptr;
  std::vector<std::string_view> lists;
  for (const Query& query : queries_) {
    if (!query.get->is_whole) continue;
    if (best == nullptr || worth(query) > worth(*best)) best = &query;
    if (query.is_list) lists.emplace_back(query.get->text);
    if (query.is_list || query.refuses_key()) declared_.erase(query.service);
  }
  for (const auto& [service, list] : declared_) lists.emplace_back(list);
  if (best != nullptr && best->is_list) return best->get->relay(client_, merged_model_lists(lists));
  if (best != nullptr && (best->refuses_key() || lists.empty())) {
    return best->get->relay(client_, best->get->text);
  }
  lists.empty() ? in_vain_() : respond(client_, status::kOk, merged_model_lists(lists));
}

}  // namespace fettle::gateway
