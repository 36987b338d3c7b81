// What an `http` probe reads of a response, and whether that is as its options demand. Pure.
#pragma once

#include "io/clients/http_client.h"
#include "probes/probe.h"

namespace fettle::probes {

/// The outcome for a status of 200 to 299, and the readings for any.
Look read_response(const io::HttpAnswer& answer, const core::Options& options);

}  // namespace fettle::probes
