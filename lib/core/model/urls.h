// Urls: how a URL is shown to people, and what it is made of. Its path, its query and its user's
// name may be secrets (a chat webhook's address is one), so only scheme and host are shown. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/model/model.h"

namespace fettle::core {

/// `text` with every URL in it cut to scheme and host: `https://hooks.example.com/…`. A URL ends at
/// a blank or a quote; brackets and commas at its end are taken for the text around it.
std::string without_secrets(std::string_view text);

/// Where a request to a URL goes, and what it asks for.
struct UrlParts {
  bool tls = false;
  Address at;  // with the scheme's own port, if the URL names none
  std::string target = "/";
};
/// Nothing: it is not a valid http:// or https:// address, or it holds a user's name.
std::optional<UrlParts> parts_of_url(std::string_view url);

}  // namespace fettle::core
