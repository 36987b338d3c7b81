#include "gateway/relay/http_reader.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "base/text.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {
namespace {

HttpReader& reader_of(llhttp_t* parser) { return *static_cast<HttpReader*>(parser->data); }

/// The headers that `Connection` names, in lower case. One pass, however long its lists are.
std::set<std::string> named_by_connection(const Headers& headers) {
  constexpr std::string_view kBetween = ", \t";
  std::string lists;
  for (const Header& header : headers) {
    if (!is_word(header.name, "connection") || is_word(header.value, "keep-alive")) continue;
    lists.append(lower_case(header.value)).append(",");
  }
  if (lists.empty()) return {};
  std::set<std::string, std::less<>> others;
  for (const Header& header : headers) others.insert(lower_case(header.name));
  std::set<std::string> named;
  for (std::size_t at = lists.find_first_not_of(kBetween); at != std::string::npos;) {
    const std::size_t end = lists.find_first_of(kBetween, at);
    const auto found = others.find(std::string_view(lists).substr(at, end - at));
    if (found != others.end()) named.insert(std::move(others.extract(found).value()));
    at = lists.find_first_not_of(kBetween, end);
  }
  return named;
}

/// RFC 9110, 7.6.1. The gateway writes the framing, `Host` and the answer to `Expect` itself.
void drop_hop_by_hop(Headers& headers) {
  constexpr std::array kNames{"connection", "keep-alive", "proxy-connection",  "te",
                              "trailer",    "upgrade",    "transfer-encoding", "content-length",
                              "host",       "expect"};
  const std::set<std::string> named = named_by_connection(headers);
  std::erase_if(headers, [&](const Header& header) {
    const auto is_it = [&](std::string_view name) { return is_word(header.name, name); };
    return std::ranges::any_of(kNames, is_it) ||
           (!named.empty() && named.contains(lower_case(header.name)));
  });
}

/// RFC 9112, 3.2.2: the authority of `http://host/path` replaces `Host`. It chooses no server.
/// False: the target is neither such a URL nor a path.
bool reduce_to_path(MessageHead& head) {
  std::string& target = head.text;
  if (target.starts_with('/')) return true;
  const std::size_t colon = target.find("://");
  const std::string_view scheme = std::string_view(target).substr(0, colon);
  if (colon == std::string::npos || !(is_word(scheme, "http") || is_word(scheme, "https"))) {
    return false;
  }
  target.erase(0, colon + 3);
  head.host = target.substr(0, target.find_first_of("/?#"));
  target.erase(0, head.host.size());
  if (!target.starts_with('/')) target.insert(0, 1, '/');
  return !head.host.empty() && !head.host.contains('@');
}

bool has_line_break(std::string_view text) {
  return text.contains('\r') || text.contains('\n') || text.contains('\0');
}

}  // namespace

const llhttp_settings_t& HttpReader::settings() {
  static const llhttp_settings_t kSettings = [] {
    llhttp_settings_t made;
    llhttp_settings_init(&made);
    made.on_url = made.on_status = [](llhttp_t* p, const char* at, std::size_t size) {
      return reader_of(p).append(reader_of(p).head_.text, {at, size});
    };
    made.on_header_field = [](llhttp_t* p, const char* at, std::size_t size) {
      return reader_of(p).append(reader_of(p).header_.name, {at, size});
    };
    made.on_header_value = [](llhttp_t* p, const char* at, std::size_t size) {
      return reader_of(p).value({at, size});
    };
    made.on_header_value_complete = [](llhttp_t* p) { return reader_of(p).end_header(); };
    made.on_headers_complete = [](llhttp_t* p) { return reader_of(p).end_head(); };
    made.on_body = [](llhttp_t* p, const char* at, std::size_t size) {
      return reader_of(p).body({at, size});
    };
    made.on_message_complete = [](llhttp_t* p) { return reader_of(p).end_message(); };
    return made;
  }();
  return kSettings;
}

HttpReader::HttpReader(Of of, Events& events) : events_(events) {
  llhttp_init(&parser_, of == Of::Requests ? HTTP_REQUEST : HTTP_RESPONSE, &settings());
  parser_.data = this;
}

/// llhttp would take a CR and any other byte for the end of a head. So it gets a head line by line,
/// each after a check.
std::size_t HttpReader::read(std::string_view bytes) {
  std::size_t taken = 0;
  for (has_ended_ = false; taken < bytes.size() && !failure_ && !has_ended_;) {
    std::string_view part = bytes.substr(taken);
    if (in_head_) {
      part = part.substr(0, std::min(part.find('\n'), part.size() - 1) + 1);
      check_line_end(part);
    }
    if (!failure_) taken += execute(part);
  }
  return failure_ ? bytes.size() : taken;
}

void HttpReader::check_line_end(std::string_view line) {
  const std::string_view end = line.substr(std::min(line.find('\r'), line.size()));
  const bool after_return = std::exchange(after_return_, end == "\r");
  if ((after_return && line != "\n") || !std::string_view("\r\n").starts_with(end)) {
    refuse(status::kBadRequest, "A line of its head is broken");
  }
}

std::size_t HttpReader::execute(std::string_view bytes) {
  input_ = bytes;
  if (check_chunk_end(bytes) != 0) return bytes.size();
  overhead_ += bytes.size();
  const llhttp_errno_t result = llhttp_execute(&parser_, bytes.data(), bytes.size());
  before_input_ = bytes.back();
  if (result == HPE_PAUSED) {
    const auto taken = static_cast<std::size_t>(llhttp_get_error_pos(&parser_) - bytes.data());
    llhttp_resume(&parser_);
    has_ended_ = true;
    return taken;
  }
  if (result != HPE_OK) refuse(status::kBadRequest, llhttp_get_error_reason(&parser_));
  if (overhead_ > 2 * kHeadBytesMax) refuse(status::kHeadTooLarge, "Its framing is too long");
  return bytes.size();
}

int HttpReader::refuse(std::uint16_t status, const char* why) {
  if (!failure_) failure_ = Failure{status, why == nullptr ? "It is no HTTP" : why};
  return -1;
}

int HttpReader::append(std::string& into, std::string_view bytes) {
  head_bytes_ += bytes.size();
  if (head_bytes_ > kHeadBytesMax) return refuse(status::kHeadTooLarge, "Its head is above 64 KiB");
  if (has_line_break(bytes)) return refuse(status::kBadRequest, "A line of its head is broken");
  into += bytes;
  return 0;
}

int HttpReader::value(std::string_view bytes) {
  const char before = bytes.data() == input_.data() ? before_input_ : *(bytes.data() - 1);
  const bool is_blank = bytes.starts_with(' ') || bytes.starts_with('\t');
  if (before == '\n' && is_blank) return refuse(status::kBadRequest, "A header is folded");
  return append(header_.value, bytes);
}

int HttpReader::end_header() {
  Header header = std::exchange(header_, {});
  if (!in_head_) return 0;
  if (head_.headers.size() == kHeadersMax) {
    return refuse(status::kHeadTooLarge, "It has more than 200 headers");
  }
  if (header.name.empty() || header.name.contains(' ')) {
    return refuse(status::kBadRequest, "The name of a header is invalid");
  }
  header.value.erase(header.value.find_last_not_of(" \t") + 1);
  if (is_word(header.name, "transfer-encoding")) {
    const bool is_plain = is_word(header.value, "chunked") && parser_.http_minor == 1;
    if (!is_plain || std::exchange(head_.chunked, true)) {
      return refuse(status::kBadRequest, "Its Transfer-Encoding is not just `chunked`");
    }
  }
  head_.headers.push_back(std::move(header));
  return 0;
}

bool HttpReader::is_interim() const {
  return parser_.type == HTTP_RESPONSE && parser_.status_code < status::kOk &&
         parser_.status_code != status::kSwitching;
}

int HttpReader::end_request_head() {
  head_.method = llhttp_method_name(static_cast<llhttp_method_t>(parser_.method));
  const auto hosts = std::ranges::count_if(
      head_.headers, [](const Header& one) { return is_word(one.name, "host"); });
  if (hosts > 1 || (hosts == 0 && parser_.http_minor > 0)) {
    return refuse(status::kBadRequest, "It must have one Host");
  }
  head_.host = value_of(head_.headers, "host");
  return reduce_to_path(head_) ? 0 : refuse(status::kBadRequest, "Its target is no path");
}

int HttpReader::end_head() {
  constexpr int kNoContent = 204;
  constexpr int kNotModified = 304;
  const bool switches = parser_.status_code == status::kSwitching;
  head_.websocket =
      parser_.upgrade != 0 && is_word(value_of(head_.headers, "upgrade"), "websocket");
  parser_.upgrade = 0;  // HTTP goes on unless the offer is accepted
  if (parser_.http_major != 1) return refuse(status::kBadRequest, "It is not HTTP/1");
  if (switches && !(allows_websocket_ && head_.websocket))
    return refuse(status::kBadRequest, "It changes protocol");
  if (is_interim()) return 1;
  if (parser_.type == HTTP_REQUEST && end_request_head() != 0) return -1;
  if ((parser_.flags & F_CONTENT_LENGTH) != 0) head_.length = parser_.content_length;
  if (head_.length && head_.chunked) return refuse(status::kBadRequest, "It has two lengths");
  head_.status = parser_.status_code;
  head_.is_http_1_0 = parser_.http_minor == 0;
  const bool no_body =
      no_body_ || switches || head_.status == kNoContent || head_.status == kNotModified;
  if (no_body) parser_.flags |= F_SKIPBODY;
  head_.keep_alive = llhttp_should_keep_alive(&parser_) != 0;
  head_.expects_continue = is_word(value_of(head_.headers, "expect"), "100-continue");
  drop_hop_by_hop(head_.headers);
  in_head_ = false;
  last_head_bytes_ = head_bytes_;
  overhead_ = 0;
  events_.on_head(std::exchange(head_, {}));
  return no_body ? 1 : 0;
}

int HttpReader::body(std::string_view bytes) {
  if (bytes.empty()) return 0;
  overhead_ = 0;
  events_.on_body(bytes);
  if ((parser_.flags & F_CHUNKED) != 0 && parser_.content_length == 0) chunk_end_ = "\r\n";
  return check_chunk_end({bytes.end(), input_.end()});
}

/// llhttp would take any two bytes after a chunk.
int HttpReader::check_chunk_end(std::string_view next) {
  next = next.substr(0, chunk_end_.size());
  if (!chunk_end_.starts_with(next)) {
    return refuse(status::kBadRequest, "A chunk is longer than its size");
  }
  chunk_end_.remove_prefix(next.size());
  return 0;
}

int HttpReader::end_message() {
  head_ = {};
  if (is_interim()) return 0;
  in_head_ = true;
  head_bytes_ = overhead_ = 0;
  events_.on_end();
  return HPE_PAUSED;
}

}  // namespace fettle::gateway
