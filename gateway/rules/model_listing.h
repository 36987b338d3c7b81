// ModelListing: one client's request for a list of models. It asks the servers of a listener at
// once, with the client's own headers, so that their keys still guard their lists. Pure.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "gateway/rules/server_query.h"
#include "gateway/rules/services.h"

namespace fettle::gateway {

class ModelListing final : public Pinned {
 public:
  static constexpr std::size_t kAskedMax = 64;
  /// Of the servers of a service that are known to list the same names, unless for `/api/ps`.
  static constexpr std::size_t kAskedAlikeMax = 4;
  static constexpr std::size_t kListBytesMax = 4 * kMiB;
  static constexpr std::size_t kAllBytesMax = 16 * kMiB;
  static constexpr Duration kFirstWithin = std::chrono::seconds(5);
  /// After the first list, or the first refusal of the key.
  static constexpr Duration kOthersWithin = std::chrono::seconds(1);

  /// False: one server has the whole list.
  static bool is_needed(const std::vector<Service*>& listed);

  /// It responds, or calls `in_vain` if no server did. Either may happen at once, and must not
  /// destroy it. `listed` is not empty. `services` and `client` outlive it.
  ModelListing(Services& services, const std::vector<Service*>& listed, RequestHead head,
               ClientPort& client, std::function<void()> in_vain);
  /// Closes its requests. The client's port is not used any more.
  void cancel();

 private:
  struct Query {
    [[nodiscard]] bool refuses_key() const;

    std::string service;
    std::unique_ptr<ServerQuery> get;
    bool is_list = false;
  };

  void choose_servers(const std::vector<Service*>& listed);
  bool may_keep(const ServerQuery& get, std::size_t more);
  void ended(const ServerQuery& get);
  void review();
  void conclude();

  Outside& outside_;
  RequestHead head_;
  ClientPort& client_;
  std::function<void()> in_vain_;
  Kept kept_;
  std::size_t bytes_ = 0;  // of all responses
  Time until_;
  ServerQuery::Owner owner_;
  std::vector<Query> queries_;
  std::map<std::string, std::string> declared_;  // by service: its list if no server has one
  std::shared_ptr<std::function<void()>> tick_;  // until it has ended
};

}  // namespace fettle::gateway
