// Coverage: which faults Fettle finds at a server that is no chat engine, which it does not, and
// the YAML that closes the gap. It goes by the service's spec alone. Pure.
#pragma once

#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup {

/// `place` says where the YAML goes: `into a file for --file`. Empty for a service without
/// `judge_by_work`.
Words coverage_of(const core::ServiceSpec& service, const std::string& place);

}  // namespace fettle::cli::setup
