#include "api/routes/rollout_routes.h"

#include <nlohmann/json.hpp>

namespace fettle::api {

using nlohmann::json;

namespace {

constexpr std::string_view kRollouts = "/v1/rollouts/";

Result<core::RolloutOrder> order_from(std::string_view verb) {
  for (int i = 0; i <= static_cast<int>(enum_last(core::RolloutOrder{})); ++i) {
    const auto order = static_cast<core::RolloutOrder>(i);
    if (to_string(order) == verb) return order;
  }
  return fail(Code::NotFound, "no such path");
}

/// `/v1/rollouts/NAME/start`
Result<core::Command> rollout_order_of(const Request& request) {
  const std::string rest = request.path.substr(kRollouts.size());
  const std::size_t slash = rest.find('/');
  if (slash == std::string::npos) return fail(Code::NotFound, "no such path");
  FETTLE_TRY(const core::RolloutOrder order, order_from(rest.substr(slash + 1)));
  FETTLE_TRY(const json body, body_of(request, {"reason", "force"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(const bool force, flag_in(body, "force"));
  return core::command::SteerRollout{rest.substr(0, slash), order, force, request.visitor.name,
                                     std::move(reason)};
}

}  // namespace

bool is_rollout(std::string_view path) { return path.starts_with(kRollouts); }

void post_rollout(const Request& request, Backend& backend, Done done) {
  write_or_refuse(request, backend, rollout_order_of(request), std::move(done), message_view);
}

}  // namespace fettle::api
