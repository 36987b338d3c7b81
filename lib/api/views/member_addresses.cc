#include "api/views/member_addresses.h"

#include <nlohmann/json.hpp>

#include "core/model/ip_range.h"
#include "core/model/model.h"

namespace fettle::api {

std::optional<MemberAddresses> read_member_addresses(const std::string& members_view,
                                                     const std::string& self) {
  MemberAddresses view;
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

}  // namespace fettle::api
