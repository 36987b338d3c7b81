#include "directors/request_lines.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "base/bytes.h"

namespace fettle::directors {
namespace {

std::uint64_t hash_of(std::string_view text, std::uint64_t salt) {
  return stable_hash(std::to_string(salt).append(text));
}

/// Each POST asks the engine for something, but for these: the front end answers them also while
/// the engine hangs.
bool speaks_for_engine(std::string_view asked) {
  if (!asked.starts_with("POST ")) return false;
  constexpr std::array<std::string_view, 5> kBeside{"/tokenize", "/detokenize", "/apply-template",
                                                    "/count_tokens", "/api/show"};
  const std::string_view path = asked.substr(0, asked.find(' ', sizeof("POST")));
  return std::ranges::none_of(kBeside, [&](auto end) { return path.ends_with(end); });
}

/// A client may use each address of its IPv6 network, so only the network counts.
std::string_view owner_of(std::string_view address, in6_addr& bytes) {
  constexpr std::size_t kNetwork = 8;
  if (inet_pton(AF_INET6, std::string(address).c_str(), &bytes) != 1) return address;
  if (IN6_IS_ADDR_V4MAPPED(&bytes)) return address;
  return {reinterpret_cast<const char*>(&bytes), kNetwork};
}

/// Short, and with `?` for each byte that a terminal or Markdown could act on.
std::string shown(std::string_view text) {
  constexpr std::size_t kShownMax = 100;
  std::string result(text.substr(0, kShownMax));
  std::ranges::replace_if(
      result, [](char byte) { return byte < ' ' || byte > '~' || byte == '`'; }, '?');
  return text.size() > kShownMax ? result + "..." : result;
}

/// Over HTTP/2, HAProxy logs the whole URL, which may hold a password.
std::string target_in(std::string_view asked) {
  const std::size_t space = asked.find(' ');
  std::string_view path = space == std::string_view::npos ? "" : asked.substr(space + 1);
  const std::size_t scheme = path.find("://");
  if (!path.starts_with('/') && scheme != std::string_view::npos) {
    path.remove_prefix(std::min(path.find('/', scheme + 3), path.size()));
  }
  return path.empty() ? "" : shown(std::string(asked.substr(0, space + 1)).append(path));
}

}  // namespace

std::optional<std::uint64_t> logged_size(std::string_view text) {
  constexpr std::string_view kKey = "size=";
  const std::size_t key = text.find(kKey);
  if (key == std::string_view::npos || (key > 0 && text[key - 1] != ' ')) return std::nullopt;
  text.remove_prefix(key + kKey.size());
  std::uint64_t size = 0;
  const auto read = std::from_chars(text.begin(), text.end(), size);
  return read.ec == std::errc{} ? std::optional(size) : std::nullopt;
}

core::Ending ending_by_status(std::int64_t status) {
  using core::Ending;
  constexpr int kNotImplemented = 501, kFull = 503, kOverloaded = 529;
  if (status == kNotImplemented || status == kFull || status == kOverloaded) return Ending::Refused;
  if (status >= 500) return Ending::Failed;
  if (status >= 400) return Ending::Refused;
  return status >= 300 ? Ending::NoWord : Ending::Whole;  // a redirect is no answer either
}

void describe_request(core::EndedRequest& request, std::string_view client, std::string_view asked,
                      std::uint64_t salt) {
  in6_addr address{};
  request.client = hash_of(owner_of(client, address), salt);
  asked = asked.substr(0, asked.find_first_of("?\""));
  request.speaks = speaks_for_engine(asked);
  asked = asked.substr(0, asked.find(' ', asked.find(' ') + 1));
  if (request.speaks) request.asks = core::request_kind_of(asked);
  request.kind = hash_of(asked, salt);
  request.origin.client = shown(client);
  request.origin.target = target_in(asked);
}

}  // namespace fettle::directors
