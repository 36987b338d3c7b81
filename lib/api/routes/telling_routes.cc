#include "api/routes/telling_routes.h"

#include <nlohmann/json.hpp>

#include "api/request_text.h"

namespace fettle::api {

using nlohmann::json;

namespace {

constexpr std::string_view kIncidents = "/v1/incidents/";
constexpr std::string_view kSilences = "/v1/silences";
constexpr core::Duration kSilenceMax = std::chrono::hours(24 * 30);

/// `/v1/incidents/ID/ack`
Result<core::Command> incident_command(const Request& request) {
  const std::string rest = request.path.substr(kIncidents.size());
  const std::size_t slash = std::min(rest.find('/'), rest.size());
  const std::string verb = rest.substr(slash);
  if (verb != "/ack" && verb != "/resolve") return fail(Code::NotFound, "no such path");
  const auto number = to_number(rest.substr(0, slash));
  if (!number) {
    return fail(Code::Invalid, "'" + rest.substr(0, slash) +
                                   "' is not the number of an incident. See: fettle incidents");
  }
  FETTLE_TRY(const json body, body_of(request, {"reason"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  if (verb == "/ack") {
    return core::command::Acknowledge{IncidentId{*number}, request.visitor.name, std::move(reason)};
  }
  return core::command::Resolve{IncidentId{*number}, request.visitor.name, std::move(reason)};
}

Result<core::Command> silence_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"name", "for", "reason"}));
  FETTLE_TRY(std::string name, text_in(body, "name"));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(const std::string text, text_in(body, "for"));
  if (name.empty()) return fail(Code::Invalid, "name is the node or service to silence");
  const auto length = to_duration(text);
  if (!length || length->count() <= 0 || *length > kSilenceMax) {
    return fail(Code::Invalid, "for: '" + text + "' is not a duration up to " +
                                   core::to_string(kSilenceMax) +
                                   ". A silence always ends: add "
                                   "one, such as 2h");
  }
  return core::command::Silence{std::move(name), *length, request.visitor.name, std::move(reason)};
}

}  // namespace

bool is_telling(std::string_view path) {
  return path.starts_with(kIncidents) || path == kSilences ||
         path.starts_with(std::string(kSilences) + "/");
}

void post_telling(const Request& request, Backend& backend, Done done) {
  if (request.path == kSilences) {
    return write_or_refuse(request, backend, silence_command(request), std::move(done),
                           message_view);
  }
  if (request.path.starts_with(kSilences)) {
    return done(error({Code::NotFound, "no such path"}, request.path));
  }
  write_or_refuse(request, backend, incident_command(request), std::move(done), message_view);
}

void delete_silence(const Request& request, Backend& backend, Done done) {
  if (!request.path.starts_with(std::string(kSilences) + "/")) {
    return done(error({Code::NotFound, "no such path"}, request.path));
  }
  const std::string name = request.path.substr(kSilences.size() + 1);
  write_or_refuse(request, backend, core::command::EndSilence{name, request.visitor.name},
                  std::move(done), message_view);
}

}  // namespace fettle::api
