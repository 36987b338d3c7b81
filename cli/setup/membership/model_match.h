// ModelMatch: decides from their lists of models which servers are replicas, for `fettle up`, setup
// and `fettle join`. Different IDs are different models: files of one name and size may hold other
// weights, and these commands compare no results. Pure.
#pragma once

#include <optional>
#include <string>

#include "cli/setup/engines.h"

namespace fettle::cli::setup {

inline constexpr const char* kHowToNameReplicas =
    "If they have the same model, give it one name at each, as by --alias or --served-model-name.";

/// Both list one file's name or path, which no operator chose as an ID, but its sizes differ.
bool only_share_file_name(const Identity& one, const Identity& other);
/// What to do about that, as sentences. `both` names the two servers.
std::string about_shared_file_name(const std::string& both, const Identity& one);

/// Nullopt: the lists do not settle it. One is unknown, or names a file that the other may keep
/// elsewhere.
std::optional<bool> serves_same_model(const Identity& one, const Identity& other);

/// An API key hides the server's one model, and it would respond to a request for any other.
bool hides_model(const Identity& server);

/// As far as models go, one service may have both: they have the same model, or neither has a fixed
/// one.
bool may_be_replicas(const Identity& one, const Identity& other);

}  // namespace fettle::cli::setup
