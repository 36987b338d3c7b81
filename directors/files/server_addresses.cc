#include "directors/files/server_addresses.h"

#include <utility>

#include "directors/files/blocking.h"

namespace fettle::directors {

void ServerAddresses::resolve(std::vector<std::string> names, core::Time now) {
  if (names == names_ && now - resolved_at_ < io::Resolver::kFreshFor) return;
  // A load balancer may use an earlier address of a name until its next reload.
  constexpr std::size_t kAddressesMax = 65536;
  if (names != names_ || resolved_.size() > kAddressesMax) resolved_.clear();
  for (const std::string& name : names) {
    for (const std::string& numeric : numeric_addresses(name)) resolved_[numeric] = name;
  }
  names_ = std::move(names);
  resolved_at_ = io::Loop::now();
}

std::map<std::string, std::string> ServerAddresses::of(const Survey& survey,
                                                       const ServerContainers& containers,
                                                       core::Time now) {
  std::vector<std::string> names;
  for (const auto& [name, server] : survey.servers) {
    if (!containers.contains(name)) names.push_back(name);
  }
  resolve(std::move(names), now);
  std::erase_if(of_containers_, [&](const auto& entry) {
    const auto container = containers.find(entry.second.server);
    return container == containers.end() || !container->second.addresses.empty() ||
           now - entry.second.at > kKeptAfterStop;
  });
  for (const auto& [name, container] : containers) {
    for (const std::string& numeric : container.addresses) {
      of_containers_[numeric] = {.server = name, .at = now};
    }
  }
  std::map<std::string, std::string> all = resolved_;
  for (const auto& [numeric, seen] : of_containers_) all[numeric] = seen.server;
  std::erase_if(all, [&](const auto& entry) { return !survey.servers.contains(entry.second); });
  return all;
}

}  // namespace fettle::directors
