// Happy path: post → libcurl drives sockets through uv_poll and one timer → the status is told.
// Failures: no connection, a name not found, a time-out, an answer beyond the bound (its status
// still counts), too many in flight.
#include "io/clients/http_post.h"

#include <curl/curl.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <string_view>
#include <system_error>

#include "base/check.h"
#include "io/loop/handle.h"
#include "io/loop/timer.h"
#include "io/net/system_ca.h"

namespace fettle::io {

struct HttpPoster::Multi {
  struct Transfer {
    CURL* easy = nullptr;
    curl_slist* headers = nullptr;
    PostRequest request;
    Done done;
    std::string answer;
    bool cut = false;           // there was more of it
    bool beyond_proxy = false;  // a request other than CONNECT went to the proxy
  };
  struct Watch {
    Handle<uv_poll_t> poll;
    Multi* owner = nullptr;
    curl_socket_t socket = 0;
  };

  explicit Multi(Loop& on) : loop(on), timer(on), multi(curl_multi_init()) {
    FETTLE_ASSERT(multi != nullptr);
    curl_multi_setopt(multi, CURLMOPT_SOCKETFUNCTION, &Multi::on_socket);
    curl_multi_setopt(multi, CURLMOPT_SOCKETDATA, this);
    curl_multi_setopt(multi, CURLMOPT_TIMERFUNCTION, &Multi::on_timer);
    curl_multi_setopt(multi, CURLMOPT_TIMERDATA, this);
    curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, 16L);
  }
  ~Multi() {
    for (auto& [easy, transfer] : transfers) release(transfer);
    transfers.clear();
    curl_multi_cleanup(multi);
    watches.clear();
  }

  void release(Transfer& transfer) const {
    curl_multi_remove_handle(multi, transfer.easy);
    curl_easy_cleanup(transfer.easy);
    curl_slist_free_all(transfer.headers);
  }

  static void set_timeouts(CURL* easy, core::Duration connect, core::Duration whole) {
    const auto ms = [](core::Duration duration) {
      return static_cast<long>(
          std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
    };
    curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, ms(whole));
    curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, ms(connect));
  }

  /// libcurl before 7.87 (Ubuntu 22.04, RHEL 9) lacks CURLOPT_QUICK_EXIT: when a timeout ends a
  /// name lookup, it waits for the lookup's thread, and the loop with it. So there the timeouts are
  /// off until a socket is opened, and only the system's resolver bounds the lookup.
  static void suspend_timeouts_during_lookup(Transfer& transfer) {
    const curl_resolver_start_callback on_lookup = [](void*, void*, void* transfer_ptr) {
      set_timeouts(static_cast<Transfer*>(transfer_ptr)->easy, {}, {});
      return 0;
    };
    const curl_sockopt_callback on_open = [](void* transfer_ptr, curl_socket_t, curlsocktype) {
      const auto* opened = static_cast<Transfer*>(transfer_ptr);
      set_timeouts(opened->easy, opened->request.connect_timeout, opened->request.timeout);
      return CURL_SOCKOPT_OK;
    };
    curl_easy_setopt(transfer.easy, CURLOPT_RESOLVER_START_FUNCTION, on_lookup);
    curl_easy_setopt(transfer.easy, CURLOPT_RESOLVER_START_DATA, &transfer);
    curl_easy_setopt(transfer.easy, CURLOPT_SOCKOPTFUNCTION, on_open);
    curl_easy_setopt(transfer.easy, CURLOPT_SOCKOPTDATA, &transfer);
  }

  static int on_socket(CURL*, curl_socket_t socket, int what, void* self_ptr, void*) {
    auto* self = static_cast<Multi*>(self_ptr);
    if (what == CURL_POLL_REMOVE) {
      self->watches.erase(socket);
      return 0;
    }
    auto& watch = self->watches[socket];
    if (watch == nullptr) {
      watch = std::make_unique<Watch>();
      watch->owner = self;
      watch->socket = socket;
      auto raw = std::make_unique<uv_poll_t>();
      if (uv_poll_init_socket(self->loop.raw(), raw.get(), socket) != 0) return -1;
      raw->data = watch.get();
      watch->poll = Handle<uv_poll_t>(std::move(raw));
    }
    const int events =
        (what != CURL_POLL_OUT ? UV_READABLE : 0) | (what != CURL_POLL_IN ? UV_WRITABLE : 0);
    uv_poll_start(watch->poll.get(), events, [](uv_poll_t* handle, int status, int ready) {
      auto* at = static_cast<Watch*>(handle->data);
      if (at == nullptr) return;
      int flags = status < 0 ? CURL_CSELECT_ERR : 0;
      if ((ready & UV_READABLE) != 0) flags |= CURL_CSELECT_IN;
      if ((ready & UV_WRITABLE) != 0) flags |= CURL_CSELECT_OUT;
      at->owner->act(at->socket, flags);
    });
    return 0;
  }

  static int on_timer(CURLM*, long ms, void* self_ptr) {
    auto* self = static_cast<Multi*>(self_ptr);
    if (ms < 0) {
      self->timer.stop();
    } else {
      self->timer.start(std::chrono::milliseconds(ms),
                        [self] { self->act(CURL_SOCKET_TIMEOUT, 0); });
    }
    return 0;
  }

  static std::size_t on_answer(char* bytes, std::size_t size, std::size_t count,
                               void* transfer_ptr) {
    auto* transfer = static_cast<Transfer*>(transfer_ptr);
    const std::size_t room = kAnswerBytesMax - transfer->answer.size();
    transfer->cut = size * count > room;
    transfer->answer.append(bytes, std::min(size * count, room));
    return transfer->cut ? 0 : size * count;
  }

  /// libcurl counts a CONNECT among the bytes of the request, but the receiver gets none of it.
  static int on_trace(CURL*, curl_infotype type, char* bytes, std::size_t size,
                      void* transfer_ptr) {
    if (type == CURLINFO_HEADER_OUT && !std::string_view(bytes, size).starts_with("CONNECT ")) {
      static_cast<Transfer*>(transfer_ptr)->beyond_proxy = true;
    }
    return 0;
  }

  static void set_proxy(Transfer& transfer) {
    const PostRequest& request = transfer.request;
    curl_easy_setopt(transfer.easy, CURLOPT_PROXY, request.proxy.c_str());
    if (request.proxy.empty()) return;
    curl_easy_setopt(transfer.easy, CURLOPT_NOPROXY, "");
    if (!request.proxy_login.empty()) {
      curl_easy_setopt(transfer.easy, CURLOPT_PROXYUSERPWD, request.proxy_login.c_str());
    }
    curl_easy_setopt(transfer.easy, CURLOPT_DEBUGFUNCTION, &Multi::on_trace);
    curl_easy_setopt(transfer.easy, CURLOPT_DEBUGDATA, &transfer);
    curl_easy_setopt(transfer.easy, CURLOPT_VERBOSE, 1L);  // to on_trace alone
  }

  void act(curl_socket_t socket, int flags) {
    int running = 0;
    curl_multi_socket_action(multi, socket, flags, &running);
    int left = 0;
    std::vector<std::pair<Done, Result<PostAnswer>>> ended;
    while (CURLMsg* message = curl_multi_info_read(multi, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      const CURLcode code = message->data.result;
      const auto found = transfers.find(message->easy_handle);
      if (found == transfers.end()) continue;
      ended.emplace_back(std::move(found->second.done), outcome(found->second, code));
      release(found->second);
      transfers.erase(found);
    }
    for (auto& [done, result] : ended) done(std::move(result));
  }

  static Result<PostAnswer> outcome(Transfer& transfer, CURLcode code) {
    long status = 0;
    curl_easy_getinfo(transfer.easy, CURLINFO_RESPONSE_CODE, &status);
    const bool bounded = code == CURLE_WRITE_ERROR && transfer.cut;
    if (code == CURLE_OK || bounded) {
      curl_off_t wait = 0;
      curl_easy_getinfo(transfer.easy, CURLINFO_RETRY_AFTER, &wait);
      return PostAnswer{status, std::move(transfer.answer),
                        std::chrono::seconds(std::max<curl_off_t>(wait, 0))};
    }
    long sent = 0;
    long error = 0;
    curl_easy_getinfo(transfer.easy, CURLINFO_REQUEST_SIZE, &sent);
    curl_easy_getinfo(transfer.easy, CURLINFO_OS_ERRNO, &error);
    const bool direct = transfer.request.proxy.empty();
    if (sent > 0 && (direct || transfer.beyond_proxy)) {
      const bool late = code == CURLE_OPERATION_TIMEDOUT;
      return fail(Code::InDoubt, late ? "no response in time" : "no response");
    }
    constexpr long kRedirect = 300;
    long tunnel = 0;
    curl_easy_getinfo(transfer.easy, CURLINFO_HTTP_CONNECTCODE, &tunnel);
    if (tunnel >= kRedirect) {
      return fail(Code::Unreachable, "the proxy responded " + std::to_string(tunnel));
    }
    if (code == CURLE_OPERATION_TIMEDOUT) return fail(Code::Timeout, "no connection in time");
    if (code != CURLE_COULDNT_CONNECT || error == 0) {
      return fail(Code::Unreachable, curl_easy_strerror(code));
    }
    std::string why = std::generic_category().message(static_cast<int>(error));
    why.front() = static_cast<char>(std::tolower(static_cast<unsigned char>(why.front())));
    if (!direct) why = "no connection to the proxy: " + why;
    return fail(Code::Unreachable, why);  // `connection refused`
  }

  Loop& loop;
  Timer timer;
  CURLM* multi;
  std::map<CURL*, Transfer> transfers;
  std::map<curl_socket_t, std::unique_ptr<Watch>> watches;
  std::shared_ptr<bool> alive = std::make_shared<bool>(true);
};

HttpPoster::HttpPoster(Loop& loop) : multi_(std::make_unique<Multi>(loop)) {}
HttpPoster::~HttpPoster() { *multi_->alive = false; }

void HttpPoster::post(PostRequest request, Done done) {
  CURL* easy = multi_->transfers.size() < kInFlightMax ? curl_easy_init() : nullptr;
  if (easy == nullptr) {
    multi_->loop.post([alive = multi_->alive, done = std::move(done)] {
      if (*alive) done(fail(Code::Busy, "too many posts in flight"));
    });
    return;
  }
  Multi::Transfer& transfer = multi_->transfers[easy];
  transfer.easy = easy;
  transfer.request = std::move(request);
  transfer.done = std::move(done);
  for (const std::string& header : transfer.request.headers) {
    transfer.headers = curl_slist_append(transfer.headers, header.c_str());
  }
  curl_easy_setopt(easy, CURLOPT_URL, transfer.request.url.c_str());
  curl_easy_setopt(easy, CURLOPT_POST, 1L);
  curl_easy_setopt(easy, CURLOPT_POSTFIELDS, transfer.request.body.data());
  curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(transfer.request.body.size()));
  if (transfer.request.get) curl_easy_setopt(easy, CURLOPT_HTTPGET, 1L);
  if (!transfer.request.method.empty()) {
    curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, transfer.request.method.c_str());
  }
  curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer.headers);
  Multi::set_timeouts(easy, transfer.request.connect_timeout, transfer.request.timeout);
  if (curl_easy_setopt(easy, CURLOPT_QUICK_EXIT, 1L) != CURLE_OK) {
    Multi::suspend_timeouts_during_lookup(transfer);
  }
  curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, transfer.request.only_connect ? 1L : 0L);
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  Multi::set_proxy(transfer);
  if (access(kCopiedCas, R_OK) == 0) curl_easy_setopt(easy, CURLOPT_CAINFO, kCopiedCas);
  curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L);
  // Its successor, CURLOPT_PROTOCOLS_STR, is unknown to libcurl before 7.85.
  CURL_IGNORE_DEPRECATION(
      curl_easy_setopt(easy, CURLOPT_PROTOCOLS, long{CURLPROTO_HTTP | CURLPROTO_HTTPS});)
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &Multi::on_answer);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &transfer);
  curl_multi_add_handle(multi_->multi, easy);
}

}  // namespace fettle::io
