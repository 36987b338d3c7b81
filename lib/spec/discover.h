// Checks where a service takes its nodes from: `nodes`, or `discover`. Internal to the parsers.
#pragma once

#include "core/model/model.h"
#include "spec/reader.h"

namespace fettle::spec {

/// After the service's keys and its `traffic` were read. It fills in `discover.from`.
void check_discover(Reader& reader, core::ServiceSpec& service);

}  // namespace fettle::spec
