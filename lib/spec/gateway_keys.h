// The rules of `traffic: {kind: gateway}` that the types of its keys do not cover. Internal to
// parse.cc.
#pragma once

#include "spec/sections.h"

namespace fettle::spec {

/// Fills in what follows from the service, and checks it against the services before it.
void finish_gateway(const Section& section, Reader& traffic, core::ServiceSpec& service);

}  // namespace fettle::spec
