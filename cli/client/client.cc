#include "cli/client/client.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <random>

#include "core/model/ip_range.h"
#include "core/model/model.h"
#include "io/loop/files.h"
#include "io/loop/secrets.h"
#include "io/net/resolver.h"
#include "spec/forms.h"

namespace fettle::cli {
namespace {

std::string new_key() {
  std::random_device source;
  std::string key = "fettle";
  constexpr int kWords = 4;
  for (int i = 0; i < kWords; ++i) key += "-" + std::to_string(source());
  return key;
}

std::string host_and_port(std::string server) {
  if (server.contains("://")) server.erase(0, server.find("://") + 3);
  return server.substr(0, server.find('/'));
}

/// The error of access() for a daemon's socket; 0: this user may connect, or it is no socket.
int access_error(const Daemon& daemon) {
  return daemon.server.empty() && access(daemon.socket.c_str(), W_OK) != 0 ? errno : 0;
}

std::string advice_on(const io::HttpFailure& failure, int socket_error) {
  if (failure.certificate != io::PeerCertificate::NotRefused) {
    return " (is it a voter of the token's cluster?)";
  }
  if (socket_error == EACCES) return " (use sudo, or join the group fettle)";
  if (socket_error == ENOENT) return " (start fettled; on a new host run: fettle setup)";
  return failure.end == io::End::Tls ? " (is that the API's port? It is usually 7700)" : "";
}

/// An error that the daemon answered, or any other server.
Error error_of(const io::HttpAnswer& answer) {
  const ordered_json body = parse_response(answer.body);
  const auto text_in_error = [&](const char* key) -> std::string {
    const bool is_there = body.contains("error") && body["error"].contains(key);
    return is_there && body["error"][key].is_string() ? body["error"][key] : "";
  };
  const std::string code = text_in_error("code");
  const std::string text = text_in_error("message");
  if (code == "path_not_allowed") return {Code::Io, text, ErrorCause::ClosedPath};
  for (std::uint8_t i = 0; i <= static_cast<std::uint8_t>(enum_last(Code{})); ++i) {
    if (to_string(static_cast<Code>(i)) == code) return {static_cast<Code>(i), text};
  }
  return {Code::Io, text.empty() ? "the daemon responded " + std::to_string(answer.status) : text};
}

Result<ordered_json> json_of(const io::HttpAnswer& answer) {
  constexpr int kFirstError = 300;
  if (answer.status >= kFirstError) return std::unexpected(error_of(answer));
  ordered_json body = parse_response(answer.body);
  if (body.is_discarded()) return fail(Code::Corrupt, "the daemon's response is no JSON");
  return body;
}

/// Server-sent events, as far as ours use them: `id:` and one `data:` line each.
class EventReader {
 public:
  EventReader(std::string& last_id, const std::function<void(const std::string&)>& on_event)
      : last_id_(last_id), on_event_(on_event) {}

  void feed(std::string_view bytes) {
    pending_ += bytes;
    std::size_t end = 0;
    while ((end = pending_.find('\n')) != std::string::npos) {
      line(std::string_view(pending_).substr(0, end));
      pending_.erase(0, end + 1);
    }
  }

 private:
  void line(std::string_view text) {
    constexpr std::string_view kId = "id: ";
    constexpr std::string_view kData = "data: ";
    if (text.starts_with(kId)) last_id_ = text.substr(kId.size());
    if (text.starts_with(kData)) on_event_(std::string(text.substr(kData.size())));
  }

  std::string pending_;
  std::string& last_id_;
  const std::function<void(const std::string&)>& on_event_;
};

}  // namespace

ordered_json parse_response(std::string_view body) {
  constexpr int kDepthMax = 200;  // a copy of a value recurses
  bool is_too_deep = false;
  const auto is_kept = [&](int depth, ordered_json::parse_event_t /*event*/,
                           ordered_json& /*value*/) {
    is_too_deep = is_too_deep || depth > kDepthMax;
    return !is_too_deep;
  };
  ordered_json value = ordered_json::parse(body, is_kept, false);
  return is_too_deep ? ordered_json(ordered_json::value_t::discarded) : value;
}

std::string key_part(std::string_view key) {
  std::string path;
  for (std::size_t at = 0; at <= key.size();) {
    const std::size_t slash = std::min(key.find('/', at), key.size());
    path += (at == 0 ? "" : "/") + url_part(key.substr(at, slash - at));
    at = slash + 1;
  }
  return path;
}

Status Client::read_token() {
  constexpr std::size_t kTokenBytesMax = 1024;
  std::string& token = daemon_.token;
  if (token.empty() && daemon_.token_file.empty()) return {};
  if (token.empty()) {
    const auto text = io::read_file(daemon_.token_file, kTokenBytesMax);
    if (!text) return fail(Code::Invalid, "--token-file: " + text.error().what);
    token = spec::read_key(*text);
  }
  const std::size_t whole =
      io::make_token(io::pin_of_token(token).empty() ? "" : io::sha256_hex("")).size();
  if (token.starts_with("fettle_") && token.size() != whole) {
    return fail(Code::Invalid, "the token has " + std::to_string(token.size()) +
                                   " characters, not " + std::to_string(whole) + ": copy it again");
  }
  if (token.starts_with("fettle_") && !has_control(token)) return {};
  return fail(Code::Invalid, "this is not a token: a token is one line that begins with fettle_");
}

Status Client::choose_tls(const std::string& host) {
  if (daemon_.tls != nullptr) return {};
  if (!daemon_.ca_file.empty()) {
    FETTLE_TRY(const auto trusting, io::TlsContext::load_client({.ca = daemon_.ca_file}));
    FETTLE_TRY(daemon_.tls, trusting->towards(host));
    return {};
  }
  const std::string pin = io::pin_of_token(daemon_.token);
  if (daemon_.token.empty())
    return fail(Code::Invalid, "https needs a token: add --token-file FILE");
  if (pin.empty())
    return fail(Code::Invalid, "the token does not name the cluster's CA: add --ca FILE");
  FETTLE_TRY(daemon_.tls, io::TlsContext::towards_voter(pin));
  return {};
}

Result<io::HttpConnection::Target> Client::target() {
  const std::string server = spec::with_lower_case_scheme(daemon_.server);
  if (server.empty()) return io::HttpConnection::Target{{}, daemon_.socket};
  const bool secure = server.starts_with("https://");
  const auto named = spec::read_address(server, spec::Scheme::Either);
  if (!named || !(secure || server.starts_with("http://"))) {
    return fail(Code::Invalid, "--server " + server + ": expected https://host:port");
  }
  const auto& [host, port] = *named;
  if (secure) FETTLE_CHECK(choose_tls(host));
  Result<io::SockAddress> address = fail(Code::Unreachable, host + " has no address");
  io::Resolver resolver(loop_);
  resolver.resolve(host, port, [&](Result<io::SockAddress> found) {
    address = std::move(found);
    loop_.stop();
  });
  loop_.run();
  if (!address) return std::unexpected(address.error());
  const auto safe = io::only_those(*address, [&](const io::SockAddress& one) {
    const auto numeric = core::parse_address(to_string(one));
    return secure || daemon_.token.empty() || (numeric && core::is_loopback(numeric->host));
  });
  if (!safe) {
    return fail(Code::Invalid,
                "--server " + server + ": others could read the token. Use https://");
  }
  return io::HttpConnection::Target{*safe, "", daemon_.tls};
}

Result<io::HttpAnswer> Client::ask(io::HttpRequest request, core::Duration timeout,
                                   std::function<void(std::string_view)> on_body) {
  FETTLE_CHECK(read_token());
  if (!daemon_.token.empty()) request.headers["Authorization"] = "Bearer " + daemon_.token;
  FETTLE_TRY(const auto where, target());
  request.host = daemon_.server.empty() ? "localhost" : host_and_port(daemon_.server);
  io::HttpConnection connection(loop_);
  connection.set_keep(false);
  connection.set_body_max(kAnswerBytesMax);
  if (on_body) {
    connection.set_on_body([take = std::move(on_body)](std::string_view bytes) {
      take(bytes);
      return true;
    });
  }
  const std::string path = request.path;
  std::optional<io::HttpResult> result;
  connection.request(where, std::move(request), timeout, [&](io::HttpResult answered) {
    result = std::move(answered);
    loop_.stop();
  });
  loop_.run();
  if (auto* answer = std::get_if<io::HttpAnswer>(&*result))
    return if_from_fettled(std::move(*answer));
  const std::string name = daemon_.server.empty() ? daemon_.socket : daemon_.server;
  const auto& failure = std::get<io::HttpFailure>(*result);
  const int socket_error = access_error(daemon_);
  if (name == Daemon{}.socket && socket_error == EACCES)
    return fail(Code::Unreachable, kNoAccessToSystem);
  const Error error{Code::Unreachable, "no response from fettled at " + name + ": " + failure.text +
                                           advice_on(failure, socket_error)};
  if (failure.end == io::End::Refused && daemon_.server.empty() && daemon_.when_absent)
    return daemon_.when_absent(name, path, error);
  return std::unexpected(error);
}

/// The commands trust the form of the API's documents, so they must get no other server's. fettled
/// forbids caching. A proxy may hide that, but not how fettled refuses a path that it lacks.
Result<io::HttpAnswer> Client::if_from_fettled(io::HttpAnswer answer) {
  constexpr int kFirstError = 300;
  if (daemon_.server.empty() || daemon_.may_be_foreign || answer.status >= kFirstError ||
      answer.headers["cache-control"] == "no-store")
    return answer;
  daemon_.may_be_foreign = true;
  const auto refusal = ask({.path = "/v1/no-such-path"}, kTimeout, nullptr);
  daemon_.may_be_foreign = false;
  if (refusal && error_of(*refusal).code != Code::Io) return answer;
  return fail(Code::Invalid,
              "--server " + daemon_.server + " is not Fettle's API, whose port is usually 7700");
}

Result<ordered_json> Client::get(const std::string& path) {
  FETTLE_TRY(const io::HttpAnswer answer, ask({.path = path}, kTimeout, nullptr));
  return json_of(answer);
}

Result<ordered_json> Client::find(const std::string& kind, const std::string& name) {
  FETTLE_TRY(ordered_json answer, get("/v1/" + kind + "s"));
  for (ordered_json& one : answer[kind + "s"]) {
    if (one["name"] == name) return std::move(one);
  }
  return fail(Code::NotFound, "no " + kind + " named " + name);
}

Result<std::string> Client::get_text(const std::string& path,
                                     const std::map<std::string, std::string>& headers) {
  const io::HttpRequest request{.path = path, .headers = headers};
  FETTLE_TRY(io::HttpAnswer answer, ask(request, kTimeout, nullptr));
  constexpr int kFirstError = 300;
  if (answer.status >= kFirstError) return std::unexpected(error_of(answer));
  return std::move(answer.body);
}

Result<ordered_json> Client::post(const std::string& path, const ordered_json& body) {
  return write("POST", path, body);
}

Result<ordered_json> Client::write(const std::string& method, const std::string& path,
                                   const ordered_json& body,
                                   const std::map<std::string, std::string>& headers,
                                   core::Duration timeout) {
  io::HttpRequest request{
      .method = method,
      .path = path,
      .headers = {{"Content-Type", "application/json"}, {"Idempotency-Key", new_key()}},
      .body =
          body.is_null() ? "" : body.dump(-1, ' ', false, ordered_json::error_handler_t::replace)};
  request.headers.insert(headers.begin(), headers.end());
  Result<ordered_json> answered = fail(Code::InDoubt, "");
  for (int i = 0; i < kTriesInDoubt; ++i) {
    FETTLE_TRY(const io::HttpAnswer answer, ask(request, timeout, nullptr));
    answered = json_of(answer);
    if (answered || answered.error().code != Code::InDoubt) return answered;
  }
  return answered;
}

Status Client::follow(const std::string& path, std::string& last_id,
                      const std::function<void(const std::string&)>& on_event) {
  constexpr core::Duration kStreamMax = std::chrono::hours(24);
  EventReader reader(last_id, on_event);
  io::HttpRequest request{.path = path};
  if (!last_id.empty()) request.headers["Last-Event-ID"] = last_id;
  FETTLE_TRY(const io::HttpAnswer answer, ask(std::move(request), kStreamMax,
                                              [&](std::string_view part) { reader.feed(part); }));
  constexpr int kFirstError = 300;
  if (answer.status >= kFirstError) return std::unexpected(error_of(answer));
  return {};
}

}  // namespace fettle::cli
