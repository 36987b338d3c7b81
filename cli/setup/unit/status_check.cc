#include "cli/setup/unit/status_check.h"

#include <format>

#include "io/clients/http_client.h"
#include "spec/addresses.h"

namespace fettle::cli::setup {
namespace status_check {

constexpr int kNeedsLogin = 401, kForbidden = 403, kTimedOut = 408, kTooMany = 429, kFailed = 500;

std::vector<StatusCheck::Request> requests() {
  return {{"/"},         {"/v1/models"},          {"/metrics"}, {"/fettle-no-such-path"},
          {"/", "Host"}, {"/v1/models", "Origin"}};
}

/// It depends on the engine's load, and not on who asks.
bool is_transient(int status) {
  return status == kTimedOut || status == kTooMany || status >= kFailed;
}

std::vector<core::Address> targets_of(const Move& move, const std::string& own_ip) {
  std::vector<core::Address> targets;
  for (const core::Address& at : move.listen) {
    if (!spec::is_wildcard(at.host)) {
      targets.push_back(at);
      continue;
    }
    targets.insert(targets.begin(), core::Address{"127.0.0.1", at.port});
    if (!own_ip.empty() && (at.host.contains(':') || !own_ip.contains(':')))
      targets.push_back({own_ip, at.port});
  }
  return targets;
}

std::string in_words(int status) {
  return status == StatusCheck::kRefused ? "no connection" : std::to_string(status);
}

}  // namespace status_check

std::optional<int> StatusCheck::send_request(const core::Address& to, const Request& request) {
  constexpr core::Duration kRespondsWithin = std::chrono::seconds(3);
  constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20U;
  const auto at = io::parse_numeric(to.host, to.port);
  if (!at) return std::nullopt;
  io::HttpRequest get{.path = request.path,
                      .host = request.header == "Host" ? "fettle.invalid" : to_string(to)};
  if (request.header == "Origin") get.headers["Origin"] = "http://fettle.invalid";
  std::optional<int> status;
  io::Loop loop;
  io::HttpConnection connection(loop);
  connection.set_keep(false);
  connection.set_body_max(kBodyBytesMax);
  connection.request({.tcp = at}, std::move(get), kRespondsWithin, [&](io::HttpResult result) {
    if (const auto* response = std::get_if<io::HttpAnswer>(&result)) {
      status = response->status;
    } else if (std::get<io::HttpFailure>(result).end == io::End::Refused) {
      status = kRefused;
    }
    loop.stop();
  });
  loop.run();
  return status;
}

StatusCheck::StatusCheck(const UnitMove& unit, const std::string& own_ip, Send send)
    : engine_(unit.move.engine), send_(std::move(send)) {
  if (spec::is_wildcard(engine_.host)) engine_.host = engine_.host == "::" ? "::1" : "127.0.0.1";
  for (const core::Address& target : status_check::targets_of(unit.move, own_ip)) {
    std::map<Request, int> statuses;
    for (const Request& request : status_check::requests()) {
      const auto status = send_(target, request);
      if (status == kRefused) {  // the operator has changed the address, so more may change
        before_.clear();
        return;
      }
      if (status && !status_check::is_transient(*status)) statuses[request] = *status;
    }
    before_.emplace_back(target, std::move(statuses));
  }
}

/// A restarted engine may lack a model or its metrics, or have a key that the owner has just set.
/// Then it also responds differently when it is asked directly. That never excuses a lost login, or
/// a 403, which may depend on the engine's address.
bool StatusCheck::has_engine_changed(const Request& request, int before, int after) const {
  using namespace status_check;
  const bool gets_in = before == kNeedsLogin && !is_transient(after);
  if (gets_in || before == kForbidden || after == kForbidden || after == kRefused) return false;
  const std::map<Request, int>& nearest = before_.front().second;
  return !nearest.contains(request) || send_(engine_, request) != nearest.at(request);
}

Status StatusCheck::compare() const {
  for (const auto& [target, statuses] : before_) {
    for (const auto& [request, before] : statuses) {
      const auto after = send_(target, request);
      if (!after || *after == before || has_engine_changed(request, before, *after)) continue;
      const std::string header = request.header.empty() ? "" : " with a foreign " + request.header;
      return fail(Code::Conflict,
                  std::format("GET http://{}{}{} got {} before the move, and gets {} now.",
                              to_string(target), request.path, header, before,
                              status_check::in_words(*after)));
    }
  }
  return {};
}

}  // namespace fettle::cli::setup
