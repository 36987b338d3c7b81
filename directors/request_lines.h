// What all request logs have in common: the meaning of a status, a client and a path. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/detect/ended_request.h"

namespace fettle::directors {

/// Of a response that neither side broke off.
core::Ending ending_by_status(std::int64_t status);
/// The number of `size=123` in a part of a line that no client wrote.
std::optional<std::uint64_t> logged_size(std::string_view text);
/// Sets `client`, `kind`, `speaks`, `asks` and the texts of `origin`. `asked`: the method and the
/// path, `POST /v1/x?y`.
void describe_request(core::EndedRequest& request, std::string_view client, std::string_view asked,
                      std::uint64_t salt);

}  // namespace fettle::directors
