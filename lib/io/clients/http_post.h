// HttpPoster: low-rate HTTP(S) POSTs by libcurl on our loop: webhooks. Bounded in flight and in
// what it reads; names are resolved on libcurl's own thread, and a slow lookup stalls nothing.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"
#include "io/loop/loop.h"

namespace fettle::io {

struct PostRequest {
  std::string url;
  std::vector<std::string> headers;  // `Name: value`
  std::string body;
  core::Duration connect_timeout{std::chrono::seconds(3)};
  core::Duration timeout{std::chrono::seconds(10)};
  bool only_connect = false;  // TLS included; nothing is sent, and the status is 0
  bool get = false;           // a GET, without the body: to look before something is posted
  std::string method;         // with `get`: another method that has no body
  std::string proxy;          // its URL; empty: none, whatever the environment says
  std::string proxy_login;    // `user:password`; libcurl decodes `%40`
};

struct PostAnswer {
  long status = 0;
  std::string body;  // at most HttpPoster::kAnswerBytesMax of it
  /// Its header Retry-After, a date as the time until then; 0: none that can be read.
  std::chrono::seconds retry_after{0};
};

class HttpPoster {
 public:
  static constexpr std::size_t kInFlightMax = 64;
  static constexpr std::size_t kAnswerBytesMax = 64U * 1024;
  /// The answer, or why there is none. InDoubt: the request was sent, at least in part; with any
  /// other code the other side has got nothing of it.
  using Done = std::function<void(Result<PostAnswer>)>;

  explicit HttpPoster(Loop& loop);
  /// Posts under way end silently.
  ~HttpPoster();
  HttpPoster(const HttpPoster&) = delete;
  HttpPoster& operator=(const HttpPoster&) = delete;

  /// Answers exactly once, on the loop, never from within.
  void post(PostRequest request, Done done);

 private:
  struct Multi;
  std::unique_ptr<Multi> multi_;
};

}  // namespace fettle::io
