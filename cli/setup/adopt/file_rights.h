// FileRights: decides whether the spec file of a user's `fettle up --file` may be put in force at a
// fettled that runs as root. The file must be able to do nothing that its user could not. Pure.
#pragma once

#include <set>

#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup::adopt {

struct FileOwner {
  std::string user;
  std::set<std::string> secrets;  // that the user has supplied
  std::string others_receiver;    // in the spec, but not from the file; empty: none
};

/// One sentence for each use of root's rights. `spec` has only the file and its service.
Words uses_of_root(const core::Spec& spec, const FileOwner& owner);

}  // namespace fettle::cli::setup::adopt
