// Happy path of a write: body → command → the backend commits it → its answer. Of a new spec: files
// → parsed off the loop → compared with the applied one → committed, or only the difference
// answered. Failures: what is wrong in the request is 400 and changes nothing; a rule of the engine
// forbids it (409); no leader (503); an outcome that can't be known (504 with the key to ask
// again).
#include "api/routes/routes.h"

#include <algorithm>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <optional>

#include "api/exposition.h"
#include "api/request_text.h"
#include "api/routes/access_routes.h"
#include "api/routes/answers.h"
#include "api/routes/drill_routes.h"
#include "api/routes/kv_routes.h"
#include "api/routes/lease_routes.h"
#include "api/routes/member_routes.h"
#include "api/routes/page_routes.h"
#include "api/routes/reads.h"
#include "api/routes/rollout_routes.h"
#include "api/routes/spec_routes.h"
#include "api/routes/telling_routes.h"
#include "api/routes/traffic_routes.h"
#include "api/routes/trends.h"
#include "api/views/views.h"
#include "core/repair/restarts.h"
#include "core/repair/standby.h"

namespace fettle::api {

using nlohmann::json;
using nlohmann::ordered_json;

namespace {

constexpr core::Duration kFreezeDefault = std::chrono::hours(1);
constexpr core::Duration kFreezeMax = std::chrono::hours(24 * 30);

void metrics(const Request& request, Backend& backend, Done done) {
  backend.metrics([path = request.path, done = std::move(done)](const Result<Metrics>& metrics) {
    if (!metrics) return done(error(metrics.error(), path));
    done({200, std::string(Exposition::kContentType), metrics_text(*metrics)});
  });
}

Response run_answer(const core::ClientAnswer& answer) {
  ordered_json body{{"message", answer.text}};
  if (answer.number != 0) body["run"] = answer.number;
  return ok(body);
}

Result<core::Command> node_command(const Request& request, const std::string& node,
                                   const std::string& verb) {
  if (verb == "isolate") {
    FETTLE_TRY(const json body, body_of(request, {"reason", "force", "for"}));
    FETTLE_TRY(std::string reason, text_in(body, "reason"));
    FETTLE_TRY(const bool force, flag_in(body, "force"));
    FETTLE_TRY(const core::Duration length, length_in(body));
    return core::command::Isolate{node, request.visitor.name, std::move(reason), force, length};
  }
  if (verb == "maintain") {
    FETTLE_TRY(const json body, body_of(request, {"for", "reason", "until_restored"}));
    FETTLE_TRY(const bool until_restored, flag_in(body, "until_restored"));
    FETTLE_TRY(std::string reason, text_in(body, "reason"));
    FETTLE_TRY(const core::Duration length, length_in(body));
    return core::command::Maintain{node, length, request.visitor.name, std::move(reason),
                                   until_restored};
  }
  if (verb == "switch") {
    FETTLE_TRY(const json body, body_of(request, {"reason"}));
    FETTLE_TRY(std::string reason, text_in(body, "reason"));
    return core::command::RunPlaybook{core::kOperatorSwitch, node, request.visitor.name,
                                      std::move(reason)};
  }
  if (verb == "restore") {
    FETTLE_TRY(const json body, body_of(request, {"reason", "force"}));
    FETTLE_TRY(std::string reason, text_in(body, "reason"));
    FETTLE_TRY(const bool force, flag_in(body, "force"));
    return core::command::Restore{node, request.visitor.name, std::move(reason), force};
  }
  return fail(Code::NotFound, "no such path");
}

Result<core::Command> host_command(const Request& request, const std::string& host,
                                   const std::string& verb) {
  if (verb == "maintain") {
    FETTLE_TRY(const json body, body_of(request, {"for", "reason", "force"}));
    core::command::MaintainHost order{.host = host, .by = request.visitor.name};
    FETTLE_TRY(order.length, length_in(body));
    FETTLE_TRY(order.force, flag_in(body, "force"));
    FETTLE_TRY(order.reason, text_in(body, "reason"));
    return order;
  }
  if (verb != "restore") return fail(Code::NotFound, "no such path");
  FETTLE_TRY(const json body, body_of(request, {"reason"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  return core::command::RestoreHost{host, request.visitor.name, std::move(reason)};
}

Result<core::Command> run_command(const Request& request, const std::string& id,
                                  const std::string& verb) {
  const bool waits = verb == "approve" || verb == "resume";
  if (verb != "cancel" && verb != "retry" && !waits) return fail(Code::NotFound, "no such path");
  const auto number = to_number(id);
  if (!number) return fail(Code::Invalid, id + " is no run's number");
  FETTLE_TRY(const json body, body_of(request, {"reason"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  if (verb == "cancel") return core::command::Cancel{RunId{*number}, request.visitor.name, reason};
  if (waits) {
    const auto awaited = verb == "approve" ? core::Awaits::Approval : core::Awaits::Resume;
    return core::command::Proceed{RunId{*number}, awaited, request.visitor.name, reason};
  }
  return core::command::Retry{RunId{*number}, request.visitor.name, reason};
}

/// `{"names": [node or service, ...]}`
Result<core::Command> restart_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"names", "reason", "force", "cut_requests"}));
  FETTLE_TRY(const bool cut_requests, flag_in(body, "cut_requests"));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(const bool force, flag_in(body, "force"));
  std::vector<std::string> names;
  const auto list = body.find("names");
  if (list != body.end() && list->is_array()) {
    for (const json& name : *list) {
      if (name.is_string()) names.push_back(name.get<std::string>());
    }
  }
  const bool whole = list != body.end() && list->is_array() && names.size() == list->size();
  if (names.empty() || !whole || names.size() > core::kRestartNodesMax) {
    return fail(Code::Invalid, "names is a list of 1 to " + std::to_string(core::kRestartNodesMax) +
                                   " nodes or services");
  }
  return core::command::Restart{std::move(names), force, request.visitor.name, std::move(reason),
                                cut_requests};
}

/// `{"name": node or service}`
Result<core::Command> stop_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"name", "for", "reason", "force", "cut_requests"}));
  core::command::Stop stop{.by = request.visitor.name};
  FETTLE_TRY(stop.name, text_in(body, "name"));
  FETTLE_TRY(stop.length, length_in(body));
  FETTLE_TRY(stop.force, flag_in(body, "force"));
  FETTLE_TRY(stop.cut_requests, flag_in(body, "cut_requests"));
  FETTLE_TRY(stop.reason, text_in(body, "reason"));
  if (stop.name.empty()) return fail(Code::Invalid, "name is a node or a service");
  return stop;
}

Result<core::Command> start_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"name", "reason"}));
  FETTLE_TRY(std::string name, text_in(body, "name"));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  if (name.empty()) return fail(Code::Invalid, "name is a node or a service");
  return core::command::Start{std::move(name), request.visitor.name, std::move(reason)};
}

Result<core::Command> playbook_command(const Request& request, const std::string& playbook) {
  FETTLE_TRY(const json body, body_of(request, {"node", "reason"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(std::string node, text_in(body, "node"));
  return core::command::RunPlaybook{playbook, std::move(node), request.visitor.name,
                                    std::move(reason)};
}

Result<core::Command> freeze_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"for", "reason", "service"}));
  FETTLE_TRY(const std::string length_text, text_in(body, "for"));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(std::string service, text_in(body, "service"));
  const auto length = length_text.empty() ? kFreezeDefault : to_duration(length_text);
  if (!length || *length <= core::Duration{0} || *length > kFreezeMax) {
    return fail(Code::Invalid,
                "for is a duration up to " + core::to_string(kFreezeMax) + ", such as 1h");
  }
  return core::command::Freeze{std::move(service), *length, request.visitor.name,
                               std::move(reason)};
}

Result<core::Command> unfreeze_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"service"}));
  FETTLE_TRY(std::string service, text_in(body, "service"));
  return core::command::Unfreeze{std::move(service), request.visitor.name};
}

Result<core::Command> accept_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"name", "reason"}));
  FETTLE_TRY(std::string name, text_in(body, "name"));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  if (name.empty())
    return fail(Code::Invalid, "the name is empty: give the node or service to accept");
  return core::command::Accept{std::move(name), request.visitor.name, std::move(reason)};
}

void get(const Request& request, Backend& backend, Done done) {
  if (request.path == "/healthz") return done({200, "text/plain", "ok\n"});
  if (request.path == "/readyz") {
    return done(backend.ready() ? Response{200, "text/plain", "ready\n"}
                                : Response{503, "text/plain", "no leader is known yet\n"});
  }
  if (request.path == "/metrics") return metrics(request, backend, std::move(done));
  if (is_kv(request.path)) return get_kv(request, backend, std::move(done));
  if (request.path == "/v1/whoami") {
    return done(ok({{"name", request.visitor.name}, {"role", to_string(request.visitor.role)}}));
  }
  if (request.path == "/v1/snapshot") return get_snapshot(request, backend, std::move(done));
  if (is_page(request.path)) return done(page_response(request.path));
  if (request.path == "/v1/trends") return done(trends_response(request, backend));
  if (is_traffic(request.path)) return done(traffic_response(request, backend));
  if (const auto path = parts_of(request.path);
      path.size() == 4 && path[1] == "nodes" && path[3] == "conditions")
    return done(ok({{"conditions", backend.conditions_at(path[2])}}));
  if (request.path == "/v1/requests") return get_requests(request, backend, std::move(done));
  get_view(request, backend, std::move(done));
}

void test_receiver(const Request& request, Backend& backend, const std::string& name, Done done) {
  // The test must work without a leader too, so it does not wait for the audit.
  backend.write(core::command::Note{"alert test " + name}, "", caller_of(request),
                [](const auto&) {});
  backend.test_receiver(
      name, request.visitor.name,
      [request, done = std::move(done)](const Result<std::string>& answer) {
        done(answer ? ok({{"message", *answer}}) : error(answer.error(), request.path));
      });
}

void post(const Request& request, Backend& backend, const std::vector<std::string>& parts,
          Done done) {
  if (is_spec(request.path)) return post_spec(request, backend, std::move(done));
  if (request.path == "/v1/freeze") {
    return write_or_refuse(request, backend, freeze_command(request), std::move(done),
                           message_view);
  }
  if (request.path == "/v1/unfreeze") {
    return write_or_refuse(request, backend, unfreeze_command(request), std::move(done),
                           message_view);
  }
  if (request.path == "/v1/accept") {
    return write_or_refuse(request, backend, accept_command(request), std::move(done),
                           message_view);
  }
  if (request.path == "/v1/stop" || request.path == "/v1/start") {
    const auto command = request.path == "/v1/stop" ? stop_command : start_command;
    return write_or_refuse(request, backend, command(request), std::move(done), run_answer);
  }
  if (request.path == "/v1/restart") {
    return write_or_refuse(request, backend, restart_command(request), std::move(done), run_answer);
  }
  if (parts.size() == 4 && parts[0] == "v1" && parts[1] == "playbooks" && parts[3] == "run") {
    return write_or_refuse(request, backend, playbook_command(request, parts[2]), std::move(done),
                           run_answer);
  }
  if (is_lease(request.path)) return post_lease(request, backend, std::move(done));
  if (request.path == "/v1/requests/end") return end_request(request, backend, std::move(done));
  if (is_telling(request.path)) return post_telling(request, backend, std::move(done));
  if (is_rollout(request.path)) return post_rollout(request, backend, std::move(done));
  if (is_drill(request.path)) return post_drill(request, backend, std::move(done));
  if (parts.size() == 4 && parts[0] == "v1" && parts[1] == "receivers" && parts[3] == "test") {
    return test_receiver(request, backend, parts[2], std::move(done));
  }
  if (parts.size() == 4 && parts[0] == "v1" && parts[1] == "nodes") {
    return write_or_refuse(request, backend, node_command(request, parts[2], parts[3]),
                           std::move(done), run_answer);
  }
  if (parts.size() == 4 && parts[0] == "v1" && parts[1] == "hosts") {
    return write_or_refuse(request, backend, host_command(request, parts[2], parts[3]),
                           std::move(done), message_view);
  }
  if (parts.size() == 4 && parts[0] == "v1" && parts[1] == "runs") {
    return write_or_refuse(request, backend, run_command(request, parts[2], parts[3]),
                           std::move(done), run_answer);
  }
  done(error({Code::NotFound, "no such path"}, request.path));
}

bool good_key(const std::string& key) {
  return !key.empty() && key.size() <= kIdempotencyKeyBytesMax &&
         std::ranges::all_of(key, [](char c) { return c > ' ' && c <= '~'; });
}

}  // namespace

int http_status(Code code) {
  switch (code) {
    case Code::Invalid:
      return 400;
    case Code::NotFound:
      return 404;
    case Code::Conflict:
    case Code::Refused:
      return 409;
    case Code::InDoubt:
      return 504;
    case Code::Reused:
      return 422;
    case Code::Timeout:
    case Code::NotLeader:
    case Code::Unreachable:
    case Code::Busy:
    case Code::Cancelled:
      return 503;
    case Code::Corrupt:
    case Code::Io:
      return 500;
  }
  return 500;
}

Response error_response(int status, const std::string& code, const std::string& message,
                        const std::string& path) {
  return {status, "application/json", dump(error_view(code, message, path)) + "\n"};
}

void route(const Request& request, Backend& backend, std::function<void(Response)> done) {
  if (request.method == "GET" || request.method == "HEAD") {
    return get(request, backend, std::move(done));
  }
  const bool put = is_kv(request.path) && request.method == "PUT";
  const bool removable = is_kv(request.path) || is_membership(request.path) ||
                         is_telling(request.path) || is_access(request.path);
  const bool removes = removable && request.method == "DELETE";
  if (request.method != "POST" && !put && !removes) {
    return done(error_response(405, "method_not_allowed",
                               "GET or POST; PUT and DELETE for /v1/kv/KEY; DELETE for "
                               "/v1/members/NAME, /v1/tokens/NAME and "
                               "/v1/silences/NAME",
                               request.path));
  }
  if (!good_key(request.idempotency_key)) {
    return done(error({Code::Invalid, "Idempotency-Key is 1 to 128 printable ASCII characters"},
                      request.path));
  }
  if (is_access(request.path)) return write_access(request, backend, std::move(done));
  if (request.method == "PUT") return put_kv(request, backend, std::move(done));
  if (request.method == "DELETE" && is_kv(request.path)) {
    return delete_kv(request, backend, std::move(done));
  }
  if (request.method == "DELETE" && is_telling(request.path)) {
    return delete_silence(request, backend, std::move(done));
  }
  if (request.method == "DELETE") return delete_member(request, backend, std::move(done));
  if (is_membership(request.path)) return post_membership(request, backend, std::move(done));
  post(request, backend, parts_of(request.path), std::move(done));
}

}  // namespace fettle::api
