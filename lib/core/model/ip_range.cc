#include "core/model/ip_range.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>

namespace fettle::core {
namespace {

constexpr unsigned kBits = 128;
constexpr unsigned kOfMapped = 96;  // the bits before an IPv4 address in its IPv6 form
using Bytes = std::array<std::uint8_t, kBits / 8>;

struct Range {
  Bytes bytes{};
  unsigned bits = kBits;
};

std::optional<Range> parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  const std::string address(text.substr(0, slash));
  Range range;
  const bool v4 = address.find(':') == std::string::npos;
  if (v4) range.bytes[10] = range.bytes[11] = 0xff;
  std::uint8_t* const at = range.bytes.data() + (v4 ? kOfMapped / 8 : 0);
  if (inet_pton(v4 ? AF_INET : AF_INET6, address.c_str(), at) != 1) return std::nullopt;
  if (slash == std::string_view::npos) return range;
  const std::string_view digits = text.substr(slash + 1);
  const auto [end, error] =
      std::from_chars(digits.data(), digits.data() + digits.size(), range.bits);
  const bool whole = error == std::errc() && end == digits.data() + digits.size();
  if (!whole || range.bits > (v4 ? kBits - kOfMapped : kBits)) return std::nullopt;
  if (v4) range.bits += kOfMapped;
  return range;
}

}  // namespace

bool is_ip_range(std::string_view text) { return parse(text).has_value(); }

bool is_in_range(std::string_view ip, std::string_view range) {
  const auto one = parse(ip);
  const auto all = parse(range);
  if (!one || !all || one->bits != kBits) return false;
  const auto whole = static_cast<std::ptrdiff_t>(all->bits / 8);
  if (!std::equal(one->bytes.begin(), one->bytes.begin() + whole, all->bytes.begin())) return false;
  const unsigned rest = all->bits % 8;
  if (rest == 0) return true;
  const auto at = static_cast<std::size_t>(whole);
  return (one->bytes.at(at) ^ all->bytes.at(at)) >> (8 - rest) == 0;
}

bool is_loopback(std::string_view host) {
  return host == "localhost" || is_in_range(host, "127.0.0.0/8") || is_in_range(host, "::1");
}

bool is_hosts_own(std::string_view ip) {
  constexpr std::array<std::string_view, 6> kOwn{"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16",
                                                 "::",        "::1",         "fe80::/10"};
  return std::ranges::any_of(kOwn, [&](std::string_view range) { return is_in_range(ip, range); });
}

}  // namespace fettle::core
