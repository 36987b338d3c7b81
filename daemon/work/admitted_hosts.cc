#include "daemon/work/admitted_hosts.h"

#include <nlohmann/json.hpp>

#include "core/model/ip_range.h"

namespace fettle::daemon {

std::optional<AdmittedHosts::View> AdmittedHosts::read_view(const std::string& members_view,
                                                            const std::string& self) {
  View view;
  try {
    const auto document = nlohmann::ordered_json::parse(members_view);
    for (const auto& one : document.at("members")) {
      const std::string name = one.value("name", "");
      if (name == self) continue;
      view.links[name] = one.value("connects_from", std::set<std::string>());
      if (const auto address = core::parse_address(one.value("address", "")))
        view.configured[name] = {address->host};
      const bool is_numeric =
          view.configured.contains(name) && core::is_ip_range(*view.configured[name].begin());
      const std::string state = one.value("state", "");
      if (view.links[name].empty() && !is_numeric && state != "lost" && state != "unreachable")
        view.is_complete = false;
    }
  } catch (const nlohmann::ordered_json::exception&) {
    return std::nullopt;
  }
  return view;
}

void AdmittedHosts::take(const View& view, bool is_current) {
  if (!members_ && !(is_current && view.is_complete)) return;
  if (!members_) members_.emplace();
  if (is_current)
    std::erase_if(*members_, [&](const auto& one) { return !view.links.contains(one.first); });
  for (const auto& [name, ips] : view.links) {
    if (ips.empty()) continue;
    (*members_)[name] = ips;
    if (joining_.contains(name) && ips.contains(joining_.at(name).ip)) joining_.erase(name);
  }
  for (const auto& [name, ips] : view.configured) (*members_)[name].insert(ips.begin(), ips.end());
}

void AdmittedHosts::add_joining(const std::string& name, const std::string& ip, core::Time now) {
  std::erase_if(joining_, [&](const auto& one) { return one.second.until <= now; });
  if (joining_.size() < kJoiningMax) joining_[name] = {ip, now + kJoiningFor};
}

io::MemberIps AdmittedHosts::all(core::Time now) const {
  io::MemberIps hosts = members_.value_or(io::MemberIps());
  for (const auto& [name, one] : joining_) {
    if (now < one.until) hosts[name].insert(one.ip);
  }
  return hosts;
}

}  // namespace fettle::daemon
