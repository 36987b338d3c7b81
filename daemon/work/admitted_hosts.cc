#include "daemon/work/admitted_hosts.h"

namespace fettle::daemon {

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
