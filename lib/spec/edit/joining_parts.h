// Adds a joining host's workers to the `parts` of the nodes for which they work. Pure.
#pragma once

#include "core/model/spec/host_offer.h"
#include "spec/edit/yaml_edit.h"

namespace fettle::spec::edit {

/// Edits `admission.files`, unless the node has that part already. If the node is not certain, it
/// only adds a note. `admission.spec` is that of the files before, and the caller reads it anew.
Status add_worker(const core::HostOffer& offer, const core::OfferedWorker& worker,
                  core::Admission& admission);

}  // namespace fettle::spec::edit
