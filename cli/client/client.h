// Client: what the commands ask of a daemon's API, over its local socket or TCP. One request at
// a time; it turns a loop of its own until the answer is there.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/text.h"
#include "io/clients/http_client.h"
#include "io/loop/loop.h"

namespace fettle::cli {

using nlohmann::ordered_json;

/// Whom to ask, and as whom.
struct Daemon {
  std::string socket = "/run/fettle/fettle.sock";
  std::string server;  // `https://host:port` or `http://localhost:port`; empty: the socket
  std::string token_file;
  std::string token;    // in the place of the file
  std::string ca_file;  // of a server that the token's pin does not name, such as a proxy
  std::shared_ptr<io::TlsContext> tls;  // null: by the pin, or by `ca_file`
  /// Responds instead if nothing listens at the socket, or gives a better error. May be null.
  std::function<Result<io::HttpAnswer>(const std::string& socket, const std::string& target,
                                       const Error& error)>
      when_absent{};
  bool may_be_foreign = false;  // `server` need not be fettled, so only the status is of use
};

inline constexpr const char* kNoAccessToSystem =
    "The system's Fettle runs here, but your user may not ask it. Use sudo, as in `sudo fettle "
    "status`, or join the group fettle.";

class Client {
 public:
  static constexpr std::size_t kAnswerBytesMax = 256U * 1024 * 1024;
  static constexpr core::Duration kTimeout = std::chrono::seconds(15);
  /// A write whose outcome nobody knows is asked for again, under its key.
  static constexpr int kTriesInDoubt = 3;

  explicit Client(Daemon daemon) : daemon_(std::move(daemon)) {}

  /// The answer's JSON; an error that the daemon answered keeps its code and text.
  Result<ordered_json> get(const std::string& path);
  /// The `kind` (drill, rollout) of that name, among all that there are.
  Result<ordered_json> find(const std::string& kind, const std::string& name);
  Result<ordered_json> post(const std::string& path, const ordered_json& body);
  /// `headers` beside those that every write carries; without a body if it is null.
  Result<ordered_json> write(const std::string& method, const std::string& path,
                             const ordered_json& body,
                             const std::map<std::string, std::string>& headers = {},
                             core::Duration timeout = kTimeout);
  /// The answer's lines (newline-delimited JSON).
  Result<std::string> get_text(const std::string& path,
                               const std::map<std::string, std::string>& headers = {});
  /// Calls `on_event` with the data of each server-sent event until the stream ends; `last_id` is
  /// the last one seen, and is kept up to date.
  Status follow(const std::string& path, std::string& last_id,
                const std::function<void(const std::string& data)>& on_event);

 private:
  Result<io::HttpAnswer> ask(io::HttpRequest request, core::Duration timeout,
                             std::function<void(std::string_view)> on_body);
  Result<io::HttpAnswer> if_from_fettled(io::HttpAnswer answer);
  Result<io::HttpConnection::Target> target();
  Status read_token();
  Status choose_tls(const std::string& host);

  Daemon daemon_;
  io::Loop loop_;
};

/// Any bytes. A discarded value: they are no JSON, or are nested too deeply.
ordered_json parse_response(std::string_view body);

/// A key or a lease's name as a part of a URL's path; its slashes stand as they are.
std::string key_part(std::string_view key);

}  // namespace fettle::cli
