// Named servers: what the URLs of `fettle up` and `fettle setup` refer to. All calls block, for a
// bounded time.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/setup/words.h"
#include "spec/addresses.h"
#include "spec/member_file.h"

namespace fettle::cli::setup {

/// A host without a port becomes each inference server that responds at one of the engines' usual
/// ports. Invalid: there is none, or a server is where the gateway would `listen`.
Result<std::vector<spec::ServerUrl>> resolve_servers(const std::vector<spec::ServerUrl>& urls,
                                                     const std::optional<core::Address>& listen);

/// As `fettled --check` judges the members' names and the nodes' addresses. Adds to `notes` what is
/// only a warning.
Status check_surroundings(const core::Spec& spec, const spec::MemberFile& member, Words& notes);

inline constexpr const char* kKeyVariable = "FETTLE_API_KEY";

/// From the file of --api-key-file, or without one from that variable. Empty: there is none.
Result<std::string> read_api_key(const std::string& file);

/// The file of --tls-ca, if it can be loaded. Empty stays empty.
Result<std::string> absolute_ca(const std::string& file);

}  // namespace fettle::cli::setup
