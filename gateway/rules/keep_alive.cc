#include "gateway/rules/keep_alive.h"

#include <utility>

#include "gateway/formats/answer.h"
#include "gateway/formats/json_spans.h"
#include "gateway/rules/forwarding.h"

namespace fettle::gateway {

bool may_open_early(const Request& request) {
  const Api api = request.route.api;
  const Headers& headers = request.head.headers;
  const bool has_comments =
      api != Api::Other && api != Api::OllamaChat && api != Api::OllamaGenerate;
  const bool may_read = value_of(headers, "origin").empty() || is_same_origin(request.head) ||
                        value_of(headers, "sec-fetch-site") == "same-origin";
  return request.route.is == Route::Is::Inference && request.facts.streams && has_comments &&
         may_read;
}

void KeepAlive::comment(Api api, const std::string& id) {
  if (!std::exchange(api_, api)) {
    client_.head({.status = status::kOk,
                  .headers = {{"Content-Type", "text/event-stream"},
                              {"Cache-Control", "no-cache"},
                              {"X-Accel-Buffering", "no"},  // else nginx keeps the comments
                              {"X-Request-Id", id}}});
  }
  client_.body(kComment);
}

void KeepAlive::head(const ResponseHead& head) {
  if (!api_) return client_.head(head);
  const std::string_view encoding = value_of(head.headers, "content-encoding");
  const bool fits = head.status == status::kOk &&
                    (encoding.empty() || is_word(encoding, "identity")) &&
                    framing_of(value_of(head.headers, "content-type")) == Framing::ServerSentEvents;
  if (!fits) unfit_status_ = head.status;
}

void KeepAlive::body(std::string_view bytes) {
  if (unfit_status_ == 0) return client_.body(bytes);
  unfit_body_ += bytes.substr(0, kAlwaysKeptBytes - unfit_body_.size());
}

void KeepAlive::end() {
  if (!api_ || unfit_status_ == 0) return client_.end();
  const std::string_view error = spans::member(unfit_body_, "error");
  const std::string_view details = error.starts_with('{') ? error : unfit_body_;
  std::string code = spans::text_of(spans::member(details, "code"));
  std::string message =
      spans::text_of(error.starts_with('"') ? error : spans::member(details, "message"));
  const std::string number = std::to_string(unfit_status_);
  if (code.empty()) code = "status_" + number;
  if (message.empty()) message = "The node responded with status " + number + " and no stream.";
  client_.body(Answer(*api_, Framing::ServerSentEvents).error_event(code, message));
  client_.cut();  // after a clean end, some SDKs go on with what they have
}

}  // namespace fettle::gateway
