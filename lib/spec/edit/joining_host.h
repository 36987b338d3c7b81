// What a joining host adds to the spec files: its servers as nodes, its workers as parts, and its
// own gateway. The host chooses no YAML and no names. Of what belongs to another member, it only
// extends a node's `parts`. The same offer a second time adds nothing. Pure.
#pragma once

#include "core/model/spec/host_offer.h"
#include "spec/edit/yaml_edit.h"

namespace fettle::spec::edit {

inline constexpr std::size_t kOfferedServersMax = 64;

using core::Admission;
using core::HostOffer;
using core::OfferedServer;

/// `voters`: the names of all but the joining one. Invalid: the offer or the files are.
/// Conflict: a file cannot be edited.
Result<Admission> admit_host(Files files, const HostOffer& offer,
                             const std::vector<std::string>& voters);

}  // namespace fettle::spec::edit
