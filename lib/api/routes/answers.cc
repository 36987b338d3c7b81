#include "api/routes/answers.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

#include "api/request_text.h"
#include "api/views/views.h"
#include "base/text.h"

namespace fettle::api {

using nlohmann::json;
using nlohmann::ordered_json;

Response ok(const ordered_json& body) { return {200, "application/json", dump(body) + "\n"}; }

Response error(const Error& error, const std::string& path) {
  return error_response(http_status(error.code), std::string(to_string(error.code)), error.what,
                        path);
}

Response write_error(Error failed, const Request& request) {
  if (failed.code == Code::Timeout) failed.code = Code::InDoubt;
  if (failed.code != Code::InDoubt) return error(failed, request.path);
  ordered_json body = error_view(to_string(failed.code), failed.what, request.path);
  body["error"]["key"] = request.idempotency_key;
  return {http_status(failed.code), "application/json", dump(body) + "\n"};
}

core::Caller caller_of(const Request& request) {
  return {.who = request.visitor.name, .from = request.shown.from, .token = request.shown.token};
}

void write_then(const Request& request, Backend& backend, core::Command command, Done done,
                std::function<void()> then) {
  backend.write(std::move(command), "", caller_of(request),
                [request, done = std::move(done),
                 then = std::move(then)](const Result<core::ClientAnswer>& answer) {
                  if (!answer) return done(write_error(answer.error(), request));
                  if (!answer->ok) return done(error({answer->code, answer->text}, request.path));
                  then();
                });
}

void write(const Request& request, Backend& backend, core::Command command, Done done,
           Answered view) {
  backend.write(
      std::move(command), request.idempotency_key, caller_of(request),
      [request, done = std::move(done), view = std::move(view)](Result<core::ClientAnswer> answer) {
        if (!answer) return done(write_error(answer.error(), request));
        if (!answer->ok) return done(write_error({answer->code, answer->text}, request));
        done(view(*answer));
      });
}

void write_or_refuse(const Request& request, Backend& backend, Result<core::Command> command,
                     Done done, Answered view) {
  if (!command) return done(error(command.error(), request.path));
  write(request, backend, std::move(*command), std::move(done), std::move(view));
}

Response message_view(const core::ClientAnswer& answer) { return ok({{"message", answer.text}}); }

Result<json> body_of(const Request& request, std::initializer_list<std::string_view> known) {
  if (request.body.empty()) return json::object();
  json body = json::parse(request.body, nullptr, false);
  if (body.is_discarded() || !body.is_object()) {
    return fail(Code::Invalid, "the body is no JSON object");
  }
  for (const auto& [key, value] : body.items()) {
    if (std::ranges::find(known, key) != known.end()) continue;
    std::string list;
    for (const std::string_view name : known) list.append(list.empty() ? "" : ", ").append(name);
    return fail(Code::Invalid,
                "unknown key \"" + printable(key) + "\" (expected one of " + list + ")");
  }
  return body;
}

Result<std::string> text_in(const json& body, const char* key) {
  const auto found = body.find(key);
  if (found == body.end()) return "";
  if (!found->is_string()) return fail(Code::Invalid, std::string(key) + " is a text");
  const auto& text = found->get_ref<const std::string&>();
  if (text.size() > kReasonBytesMax) {
    return fail(Code::Invalid,
                std::string(key) + " is longer than " + std::to_string(kReasonBytesMax) + " bytes");
  }
  if (has_control(text)) {
    return fail(Code::Invalid,
                std::string(key) + " holds a line break or another control character");
  }
  return text;
}

Result<core::Duration> length_in(const json& body) {
  FETTLE_TRY(const std::string text, text_in(body, "for"));
  if (text.empty()) return core::Duration{0};
  const auto length = to_duration(text);
  if (!length || length->count() <= 0) {
    return fail(Code::Invalid, "for: '" + text + "' is not a valid duration, such as 2h");
  }
  return *length;
}

Result<bool> flag_in(const json& body, const char* key) {
  const auto found = body.find(key);
  if (found == body.end()) return false;
  if (!found->is_boolean()) return fail(Code::Invalid, std::string(key) + " is true or false");
  return found->get<bool>();
}

std::vector<std::string> parts_of(const std::string& path) {
  std::vector<std::string> parts;
  std::size_t at = 1;
  while (at < path.size()) {
    const std::size_t slash = std::min(path.find('/', at), path.size());
    parts.push_back(path.substr(at, slash - at));
    at = slash + 1;
  }
  return parts;
}

Result<bool> wants_stale(const Request& request) {
  const auto consistency = request.query.find("consistency");
  if (consistency == request.query.end() || consistency->second == "linearizable") return false;
  if (consistency->second == "stale") return true;
  return fail(Code::Invalid, "consistency is linearizable or stale");
}

}  // namespace fettle::api
