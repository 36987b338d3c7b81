#include "core/model/urls.h"

#include <algorithm>

namespace fettle::core {
namespace {

constexpr std::string_view kHiddenPart = "/…";

/// The end of the two slashes at `at`, each perhaps escaped as JSON allows (`\/`); else npos.
std::size_t after_slashes(std::string_view text, std::size_t at) {
  for (int i = 0; i < 2; ++i) {
    if (at < text.size() && text[at] == '\\') ++at;
    if (at >= text.size() || text[at] != '/') return std::string_view::npos;
    ++at;
  }
  return at;
}

bool ends_url(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte <= ' ' || c == '"' || c == '\'' || c == '`' || c == '<' || c == '>';
}

bool is_of_host(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
         c == '-' || c == '_' || c == ':' || c == '[' || c == ']' || c == '%';
}

/// `url`: what follows the slashes. An `@` behind the first slash may belong to a password with a
/// slash in it: then nothing says where the host begins.
std::string shown_url(std::string_view url) {
  const std::size_t around = url.find_last_not_of("}]),;");
  std::string_view behind = around == std::string_view::npos ? url : url.substr(around + 1);
  url.remove_suffix(behind.size());
  const std::size_t user = url.rfind('@');
  const std::size_t path = std::min(url.find_first_of("/?#\\"), url.size());
  std::string_view host = url;
  if (user != std::string_view::npos) host = user < path ? url.substr(user + 1) : "";
  const auto end = std::ranges::find_if_not(host, is_of_host);
  const std::string_view rest = host.substr(static_cast<std::size_t>(end - host.begin()));
  host.remove_suffix(rest.size());
  const bool hides = user != std::string_view::npos || (!rest.empty() && rest != "/");
  return std::string(host) + std::string(hides ? kHiddenPart : rest) + std::string(behind);
}

}  // namespace

std::string without_secrets(std::string_view text) {
  std::string out;
  std::size_t done = 0;
  for (std::size_t colon = text.find(':'); colon != std::string_view::npos;
       colon = text.find(':', std::max(done, colon + 1))) {
    const std::size_t begin = after_slashes(text, colon + 1);
    if (begin == std::string_view::npos) continue;
    const auto end =
        std::find_if(text.begin() + static_cast<std::ptrdiff_t>(begin), text.end(), ends_url);
    const auto size = static_cast<std::size_t>(end - text.begin()) - begin;
    out += text.substr(done, begin - done);
    out += shown_url(text.substr(begin, size));
    done = begin + size;
  }
  out += text.substr(done);
  return out;
}

std::optional<UrlParts> parts_of_url(std::string_view url) {
  const bool visible = std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~'; });
  UrlParts parts;
  parts.tls = url.starts_with("https://");
  if (!visible || (!parts.tls && !url.starts_with("http://"))) return std::nullopt;
  url.remove_prefix(url.find("://") + 3);
  const std::size_t path = std::min(url.find_first_of("/?#"), url.size());
  const std::string host(url.substr(0, path));
  const bool has_port = host.rfind(':') != std::string::npos && !host.ends_with(']');
  const auto at = parse_address(has_port ? host : host + (parts.tls ? ":443" : ":80"));
  if (!at) return std::nullopt;
  parts.at = *at;
  const std::string_view target = url.substr(path, url.find('#') - path);
  parts.target = (target.starts_with('/') ? "" : "/") + std::string(target);
  return parts;
}

}  // namespace fettle::core
