#include "api/routes/drill_routes.h"

#include <nlohmann/json.hpp>

namespace fettle::api {

using nlohmann::json;

namespace {

constexpr std::string_view kDrills = "/v1/drills/";

/// `/v1/drills/NAME/start`
Result<core::Command> order_of(const Request& request) {
  const std::string rest = request.path.substr(kDrills.size());
  const std::size_t slash = rest.find('/');
  const std::string verb = slash == std::string::npos ? "" : rest.substr(slash + 1);
  if (verb != "start" && verb != "stop") return fail(Code::NotFound, "no such path");
  FETTLE_TRY(const json body, body_of(request, {"reason", "node"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(std::string node, text_in(body, "node"));
  return core::command::SteerDrill{rest.substr(0, slash), verb == "stop", std::move(node),
                                   request.visitor.name, std::move(reason)};
}

}  // namespace

bool is_drill(std::string_view path) { return path.starts_with(kDrills); }

void post_drill(const Request& request, Backend& backend, Done done) {
  write_or_refuse(request, backend, order_of(request), std::move(done), message_view);
}

}  // namespace fettle::api
