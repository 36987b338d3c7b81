#include "directors/nginx/request_log.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "directors/request_lines.h"

namespace fettle::directors::nginx {
namespace {

/// The fields of kLogFormat after its mark. Only the last one is the client's text.
enum LogField : std::uint8_t {
  Version,
  Connection,
  Client,
  ClientStatus,
  Completion,
  Bytes,
  Servers,
  Statuses,
  HeaderTimes,
  Times,
  Upstream,
  Method,
  Uri,
  FieldCount
};

/// At most `most` parts; the last one has the rest.
std::vector<std::string_view> split_at(std::string_view text, std::string_view between,
                                       std::size_t most) {
  std::vector<std::string_view> parts;
  for (std::size_t at = text.find(between); at != std::string_view::npos && parts.size() + 1 < most;
       at = text.find(between)) {
    parts.push_back(text.substr(0, at));
    text.remove_prefix(at + between.size());
  }
  parts.push_back(text);
  return parts;
}

/// One value for each try. After an internal redirect, which ` : ` marks, those of the last group.
std::vector<std::string_view> tries_in(std::string_view field) {
  constexpr std::size_t kTriesMax = 64;
  const std::size_t redirect = field.rfind(" : ");
  return split_at(redirect == std::string_view::npos ? field : field.substr(redirect + 3), ", ",
                  kTriesMax);
}

/// Nothing for `-`, and for what is out of all bounds.
std::optional<double> number_in(std::string_view text) {
  constexpr double kLargest = 1e9;
  double number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  const bool valid = error == std::errc{} && end == text.end() && number >= 0 && number <= kLargest;
  return valid ? std::optional(number) : std::nullopt;
}

bool keeps_by_default(std::string_view version) {
  std::array<double, 3> parts{};
  std::ranges::transform(split_at(version, ".", parts.size()), parts.begin(),
                         [](std::string_view part) { return number_in(part).value_or(999); });
  return parts >= std::array<double, 3>{1, 29, 7};
}

core::EndedRequest last_try(const std::vector<std::string_view>& fields, bool broken) {
  constexpr double kStreamsAfter = 0.01, kStatusMax = 999, kClientLeft = 499;
  const std::optional<double> header = number_in(tries_in(fields.at(HeaderTimes)).back());
  const double seconds = number_in(tries_in(fields.at(Times)).back()).value_or(0);
  core::EndedRequest request;
  request.took = std::chrono::duration_cast<core::Duration>(std::chrono::duration<double>(seconds));
  request.bytes = static_cast<std::uint64_t>(number_in(fields.at(Bytes)).value_or(0));
  request.streamed = header && seconds - *header >= kStreamsAfter;
  // Without a header the status is nginx's own, unless a retry was due and no server was left.
  const double status =
      std::min(number_in(tries_in(fields.at(Statuses)).back()).value_or(0), kStatusMax);
  if (header) request.status = static_cast<std::uint16_t>(status);
  if (broken) {
    request.ending = core::Ending::Cut;
  } else if (header ? fields.at(Completion) != "OK"
                    : number_in(fields.at(ClientStatus)) == kClientLeft) {
    request.ending = core::Ending::Left;
  } else {
    request.ending = header ? ending_by_status(request.status) : core::Ending::Failed;
  }
  return request;
}

}  // namespace

/// `[error] 12#12: *34 upstream prematurely closed connection while reading upstream, client: …`
void RequestLogReader::read_error(std::string_view line) {
  line = line.substr(0, line.find(", client: "));
  const std::size_t star = line.find(": *");
  if (star == std::string_view::npos || !line.contains("[error]")) return;
  const bool in_body = line.ends_with(" while reading upstream") ||
                       (line.ends_with(" while sending to client") && line.contains(" upstream "));
  if (!in_body) return;
  line.remove_prefix(star + 3);
  const std::string_view connection = line.substr(0, line.find(' '));
  if (std::ranges::find(broken_, connection) != broken_.end()) return;
  if (broken_.size() == kBrokenMax) broken_.pop_front();
  broken_.emplace_back(connection);
}

std::vector<core::EndedRequest> RequestLogReader::read(std::string_view line, std::uint64_t salt) {
  constexpr std::string_view kMark = "fettle1|";
  const std::size_t mark = line.find(kMark);
  // In an error line a client's text may hold the mark, but only after the level in brackets.
  if (mark == std::string_view::npos || line.substr(0, mark).contains('[')) {
    read_error(line);
    return {};
  }
  const auto fields = split_at(line.substr(mark + kMark.size()), "|", FieldCount);
  if (fields.size() != FieldCount) return {};
  may_keep_ = keeps_by_default(fields.at(Version));
  const bool broken = std::erase(broken_, fields.at(Connection)) > 0;
  core::EndedRequest request = last_try(fields, broken);
  request.backend = fields.at(Upstream);
  request.origin.bytes = logged_size(line.substr(0, mark));
  describe_request(request, fields.at(Client),
                   std::string(fields.at(Method)).append(" ").append(fields.at(Uri)), salt);
  std::vector<core::EndedRequest> tries;
  for (const std::string_view server : tries_in(fields.at(Servers))) {
    if (!tries.empty()) tries.back().ending = core::Ending::Repeated;
    tries.emplace_back(request).server = server;
  }
  // If no server was left, the last entry is the upstream's name, and the try before it failed.
  if (tries.size() > 1 && tries.back().server == request.backend) {
    tries.pop_back();
    tries.back().ending = core::Ending::Failed;
  }
  return tries;
}

}  // namespace fettle::directors::nginx
