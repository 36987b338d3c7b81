// The request of a canary that an operator has written, and the checks of its result. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/model/model.h"
#include "io/clients/http_client.h"
#include "probes/probe.h"

namespace fettle::probes {

/// By the options of an `http` probe. `upload`: the content of its `file`, if it has one.
io::HttpRequest own_request(const core::Options& options, const Target& target,
                            const std::optional<std::string>& upload);

/// Why a body has no usable numbers; empty: it has. In JSON, each list of numbers must be finite,
/// and not all of them zero. Without such a list, any number will do.
std::string why_not_finite(std::string_view body);

}  // namespace fettle::probes
