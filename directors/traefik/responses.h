// What Traefik's API and its JSON access log say. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "core/detect/ended_request.h"

namespace fettle::directors::traefik {

struct LoadedServer {
  std::uint32_t weight = 1;
  bool check_fails = false;
};

/// The body of `/api/http/services/NAME@file`, by address.
Result<std::map<std::string, LoadedServer>> read_service(std::string_view body,
                                                         const std::string& url);
/// By the body of `/api/version`.
bool is_traefik_2(std::string_view body);
/// Nothing: the line is of no request that reached a server of the file provider.
std::optional<core::EndedRequest> read_access_line(std::string_view line, std::uint64_t salt);

}  // namespace fettle::directors::traefik
