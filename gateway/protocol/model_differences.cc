#include "gateway/protocol/model_differences.h"

#include <iterator>
#include <set>

#include "base/text.h"

namespace fettle::gateway {

std::vector<std::string> model_differences(const ServiceConfig& service) {
  constexpr std::size_t kSentencesMax = 8;
  using Names = std::vector<std::string>;
  std::set<std::string> all;
  std::map<Names, Names> servers_by_list;
  for (const ServerConfig& server : service.servers) {
    all.insert(server.models.begin(), server.models.end());
    if (!server.models.empty()) servers_by_list[server.models].push_back(server.name);
  }
  Names sentences;
  for (const auto& [list, servers] : servers_by_list) {
    Names lacking;
    std::ranges::set_difference(all, list, std::back_inserter(lacking));
    if (lacking.empty()) continue;
    sentences.push_back(printable(few(servers) + (servers.size() == 1 ? " lacks" : " lack") +
                                  " models that a peer lists: " + few(lacking) +
                                  ". Only the nodes that have a model can serve or rescue its "
                                  "requests"));
    if (sentences.size() == kSentencesMax) break;
  }
  return sentences;
}

}  // namespace fettle::gateway
