#include "core/model/model.h"

#include <algorithm>
#include <charconv>

namespace fettle::core {

bool is_host(std::string_view text, bool bracketed) {
  constexpr std::size_t kLongest = 253;  // a name in DNS; TLS takes no more than 255
  return !text.empty() && text.size() <= kLongest && std::ranges::all_of(text, [&](char c) {
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    return letter || (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_' ||
           (bracketed && (c == ':' || c == '%'));
  });
}

std::string text_option(const Options& options, const std::string& name) {
  const auto found = options.find(name);
  if (found == options.end()) return "";
  const auto* text = std::get_if<std::string>(&found->second);
  return text == nullptr ? "" : *text;
}

bool flag_option(const Options& options, const std::string& name) {
  const auto found = options.find(name);
  return found != options.end() && found->second == Option(true);
}

std::int64_t integer_option(const Options& options, const std::string& name,
                            std::int64_t otherwise) {
  const auto found = options.find(name);
  if (found == options.end()) return otherwise;
  const auto* number = std::get_if<std::int64_t>(&found->second);
  return number == nullptr ? otherwise : *number;
}

Texts texts_option(const Options& options, const std::string& name) {
  const auto found = options.find(name);
  const auto* texts = found == options.end() ? nullptr : std::get_if<Texts>(&found->second);
  return texts == nullptr ? Texts{} : *texts;
}

std::vector<std::string> list_option(const Options& options, const std::string& name) {
  const auto found = options.find(name);
  if (found == options.end()) return {};
  if (const auto* list = std::get_if<std::vector<std::string>>(&found->second)) return *list;
  const std::string text = text_option(options, name);
  return text.empty() ? std::vector<std::string>{} : std::vector<std::string>{text};
}

std::string to_string(const Address& address) {
  const bool v6 = address.host.find(':') != std::string::npos;
  return (v6 ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

std::optional<Address> parse_address(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  const std::string_view digits = text.substr(colon + 1);
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), port);
  const bool whole = error == std::errc() && end == digits.data() + digits.size();
  std::string_view host = text.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (!whole || port == 0 || !is_host(host, bracketed)) return std::nullopt;
  return Address{std::string(host), port};
}

Duration retry_delay(const RetryPolicy& retry, std::uint32_t attempt) {
  constexpr Duration kDelayMax = std::chrono::hours(1);
  Duration delay = std::min(retry.delay, kDelayMax);
  for (std::uint32_t i = 1; i < attempt && delay < kDelayMax; ++i) {
    delay = std::min(kDelayMax, delay * retry.backoff_permille / 1000);
  }
  return delay;
}

Duration start_period_of(const ServiceSpec& service) { return start_period_of(service.probes); }

Duration start_period_of(const std::vector<ProbeSpec>& probes) {
  Duration longest{0};
  for (const ProbeSpec& probe : probes) longest = std::max(longest, probe.start_period);
  return longest;
}

std::optional<std::size_t> at_a_time(const std::string& share, std::size_t nodes) {
  constexpr std::size_t kWhole = 100;
  const bool percent = share.ends_with('%');
  const std::string digits = percent ? share.substr(0, share.size() - 1) : share;
  std::size_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (error != std::errc() || end != digits.data() + digits.size() || number == 0) {
    return std::nullopt;
  }
  if (!percent) return number;
  if (number > kWhole) return std::nullopt;
  return std::max<std::size_t>(1, nodes * number / kWhole);
}

std::vector<std::uint32_t> shares_of(const RolloutSpec& rollout) {
  constexpr std::uint32_t kWhole = 100;
  std::vector<std::uint32_t> shares;
  for (const std::string& step : rollout.steps) {
    const auto share = step.ends_with('%') ? at_a_time(step, kWhole) : std::nullopt;
    if (!share || (!shares.empty() && *share <= shares.back())) return {};
    shares.push_back(std::uint32_t(*share));
  }
  if (!shares.empty() && shares.back() != kWhole) shares.clear();
  return shares;
}

std::size_t staying_of(const ServiceSpec& service) {
  std::size_t count = service.nodes.size();
  while (count > 0 && service.nodes[count - 1].role == NodeRole::Leaving) --count;
  return count;
}

}  // namespace fettle::core
