// Tokens, certificates and the audit as JSON. Pure.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "core/state/state.h"

namespace fettle::api {

nlohmann::ordered_json tokens_view(const core::State& state);
nlohmann::ordered_json certificates_view(const core::State& state);
/// The oldest first.
nlohmann::ordered_json audit_view(const core::State& state);

}  // namespace fettle::api
