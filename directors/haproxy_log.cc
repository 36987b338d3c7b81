#include "directors/haproxy_log.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "directors/request_lines.h"

namespace fettle::directors::haproxy {
namespace {

using core::Ending;

constexpr std::size_t kNameMax = 100;

/// Takes off and answers what stands before the next `end`; without one nothing more can be read.
std::string_view take(std::string_view& rest, char end) {
  const std::size_t length = rest.find(end);
  if (length == std::string_view::npos) return std::exchange(rest, "");
  const std::string_view word = rest.substr(0, length);
  rest.remove_prefix(length + 1);
  return word;
}

/// The same of its last word.
std::string_view take_last(std::string_view& rest) {
  const std::size_t space = rest.rfind(' ');
  if (space == std::string_view::npos) return std::exchange(rest, "");
  const std::string_view word = rest.substr(space + 1);
  rest = rest.substr(0, space);
  return word;
}

/// -1 is what HAProxy writes for a time that never came; `+` stands before one that still grew.
std::optional<std::int64_t> number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < -1) return std::nullopt;
  return value;
}

/// By its status and the two letters that say who ended it, and when.
Ending ending_of(std::int64_t status, std::string_view how) {
  const char who = how[0];
  const char when = how[1];
  const bool by_server = who == 'S' || who == 's';
  if (when == 'Q') return Ending::NoWord;  // it waited in HAProxy's own queue
  if (who == 'C' || who == 'c') return Ending::Left;
  if (by_server) return when == 'D' || when == 'L' ? Ending::Cut : Ending::Failed;
  if (who == 'P' && when == 'H') return Ending::Failed;  // its answer was none
  if (who != '-') return Ending::NoWord;
  return ending_by_status(status);
}

struct Times {
  std::int64_t before = 0;  // ms until the server had it
  std::int64_t all = 0;
  std::int64_t header = -1;  // ms from then until the response's header; -1: there was none
};

/// `TR/Tw/Tc/Tr/Ta`
std::optional<Times> times_of(std::string_view text) {
  std::array<std::int64_t, 5> times{};
  for (std::int64_t& time : times) {
    const auto value = number(take(text, '/'));
    if (!value) return std::nullopt;
    time = *value;
  }
  constexpr std::int64_t kYear = 31'536'000'000;
  if (!text.empty() || times[4] < 0 || times[4] > kYear) return std::nullopt;
  std::int64_t before = 0;
  for (std::size_t i = 0; i < 3; ++i) before += std::clamp<std::int64_t>(times[i], 0, kYear);
  return Times{before, times[4], std::min(times[3], kYear)};
}

}  // namespace

std::optional<core::EndedRequest> read_log_line(std::string_view line, std::uint64_t salt) {
  // `10.0.1.2:33317 [06/Feb/2009:12:14:14.655] http-in static/srv1 10/0/30/69/109 200 2750 - -
  // ---- 1/1/1/1/0 0/0 {captured} "GET /index.html HTTP/1.1"`, perhaps after a header of syslog.
  const std::size_t date = line.find(" [");
  if (date == std::string_view::npos) return std::nullopt;
  const std::string_view before = line.substr(0, date);
  const std::string_view client = before.substr(before.rfind(' ') + 1);
  line.remove_prefix(date + 2);
  take(line, ']');
  take(line, ' ');
  take(line, ' ');  // the frontend
  core::EndedRequest request;
  request.backend = take(line, '/').substr(0, kNameMax);
  request.server = take(line, ' ').substr(0, kNameMax);
  const auto times = times_of(take(line, ' '));
  const auto status = number(take(line, ' '));
  const auto bytes = number(take(line, ' '));
  // The rest of the line is read from its end, because clients choose the cookies in it, and may
  // put blanks into them. HAProxy escapes their quotes and braces in the request and in headers.
  const std::size_t quote = line.rfind(" \"");
  const bool cut = quote == std::string_view::npos;  // too long: what stands before it is not known
  std::string_view asked = cut ? "" : line.substr(quote + 2);
  line = line.substr(0, quote);
  while (line.ends_with('}')) {
    const std::size_t begins = line.rfind(" {");
    if (begins == std::string_view::npos) return std::nullopt;
    line = line.substr(0, begins);
  }
  take_last(line);  // its queues
  take_last(line);  // its connections
  const std::string_view how = take_last(line);
  const bool served = !request.server.empty() && !request.server.starts_with('<');
  if (!served || !times || !status || !bytes) return std::nullopt;
  if (cut) return request;
  if (how.size() != 4) return std::nullopt;
  request.ending = ending_of(*status, how);
  request.took = std::chrono::milliseconds(std::max<std::int64_t>(times->all - times->before, 0));
  request.bytes = static_cast<std::uint64_t>(std::max<std::int64_t>(*bytes, 0));
  constexpr std::int64_t kStatusMax = 999, kStreamsMs = 10;
  request.status = static_cast<std::uint16_t>(std::clamp<std::int64_t>(*status, 0, kStatusMax));
  request.streamed = times->header >= 0 && times->all - times->before - times->header >= kStreamsMs;
  describe_request(request, client.substr(0, client.rfind(':')), asked, salt);
  request.killed = how[0] == 'K';
  request.origin.reached = how[1] != 'Q' && how[1] != 'C';
  // HAProxy escapes quotes in the request, so what follows this one is not the client's.
  if (const std::size_t end = asked.find('"'); end != std::string_view::npos) {
    request.origin.bytes = logged_size(asked.substr(end));
  }
  return request;
}

}  // namespace fettle::directors::haproxy
