#include "api/views/access_views.h"

#include <algorithm>

#include "api/views/or_null.h"
#include "core/cluster/tokens.h"

namespace fettle::api {

using nlohmann::ordered_json;

ordered_json tokens_view(const core::State& state) {
  std::map<std::string, ordered_json> by_name;
  for (const auto& [hash, token] : state.rights.tokens) {
    if (!token.joined_key.empty()) continue;
    const std::string role = token.joins ? "joins as " + std::string(to_string(*token.joins))
                                         : std::string(to_string(token.role));
    by_name[token.name] = {{"name", token.name},
                           {"id", core::token_id(hash)},
                           {"role", role},
                           {"by", token.by},
                           {"created_at", core::to_string(token.created)},
                           {"until", or_null(token.until)}};
  }
  ordered_json list = ordered_json::array();
  for (auto& [name, view] : by_name) list.push_back(std::move(view));
  return {{"tokens", std::move(list)}};
}

ordered_json certificates_view(const core::State& state) {
  ordered_json list = ordered_json::array();
  for (const auto& [name, facts] : state.members) {
    if (facts.key.empty() || state.rights.revoked.contains(facts.key)) continue;
    list.push_back({{"member", name},
                    {"state", "in_use"},
                    {"until", core::to_string(facts.certified_until)},
                    {"key", facts.key}});
  }
  for (const auto& [key, name] : state.rights.revoked) {
    list.push_back({{"member", name}, {"state", "revoked"}, {"until", nullptr}, {"key", key}});
  }
  return {{"certificates", std::move(list)}};
}

ordered_json audit_view(const core::State& state) {
  std::vector<core::AuditLine> lines;
  std::ranges::merge(state.audit.orders, state.audit.routine, std::back_inserter(lines), {},
                     &core::AuditLine::index, &core::AuditLine::index);
  ordered_json list = ordered_json::array();
  for (const core::AuditLine& line : lines) {
    list.push_back({{"index", line.index.value},
                    {"at", core::to_string(line.wall)},
                    {"who", line.caller.who},
                    {"from", line.caller.from},
                    {"member", line.caller.member},
                    {"token", line.caller.token},
                    {"what", line.what},
                    {"why", line.why},
                    {"refused", line.refusal},
                    {"more", line.more}});
  }
  return {{"audit", std::move(list)}};
}

}  // namespace fettle::api
