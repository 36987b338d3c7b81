// The heads of HTTP messages, as the rules see them: without what concerns only one connection.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::gateway {

struct Header {
  std::string name;  // as it was written
  std::string value;
};
using Headers = std::vector<Header>;

/// `lower` is in lower case.
inline bool is_word(std::string_view text, std::string_view lower) {
  return std::ranges::equal(
      text, lower, [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a - 'A' + 'a' : a) == b; });
}

/// The first of that name; empty if there is none.
inline std::string_view value_of(const Headers& headers, std::string_view lower) {
  const auto found = std::ranges::find_if(
      headers, [lower](const Header& one) { return is_word(one.name, lower); });
  return found == headers.end() ? std::string_view() : found->value;
}

/// Which nodes get the client's `Host`. The others get their own address.
enum class KeepsHost : std::uint8_t { Never, AtLoopback, Always };

struct RequestHead {
  std::string method;
  std::string target;  // its path and query
  Headers headers;
  std::optional<std::uint64_t> length;  // of its body; nothing: it comes in chunks
  std::string host;
  KeepsHost keeps_host = KeepsHost::Never;
  bool websocket = false;  // it asks to become one
  std::string client;      // its address, or the one that a proxy on this host names
  std::string peer;        // the address of its connection
  std::string reached;     // this host's address in that connection
  /// A node on loopback must not take the gateway's connection for that of a local client.
  bool is_remote = false;

  [[nodiscard]] std::string_view path() const {
    return std::string_view(target).substr(0, target.find('?'));
  }
};

struct ResponseHead {
  std::uint16_t status = 0;
  std::string reason;
  Headers headers;
  std::optional<std::uint64_t> length;  // nothing: it is not known
};

namespace status {
inline constexpr std::uint16_t kSwitching = 101, kOk = 200, kBadRequest = 400, kNoKey = 401;
inline constexpr std::uint16_t kForbidden = 403, kNotFound = 404;
inline constexpr std::uint16_t kTimeout = 408, kTooLarge = 413, kUnprocessable = 422;
inline constexpr std::uint16_t kTooMany = 429, kHeadTooLarge = 431, kServerError = 500;
inline constexpr std::uint16_t kNotImplemented = 501, kBadGateway = 502, kUnavailable = 503;
}  // namespace status

}  // namespace fettle::gateway
