// StoredHistory: reads of the API while no fettled runs. The program fettled renders them from the
// data directory (daemon/stored_reader.h), so they look as always. All calls block.
#pragma once

#include <string>

#include "core/model/time.h"
#include "io/clients/http_client.h"

namespace fettle::cli {

struct StoredRead {
  io::HttpAnswer response;
  core::WallTime as_of;
};

/// `target`: a path with its query.
Result<StoredRead> read_history(const std::string& data_dir, const std::string& target);

/// `2026-01-01 00:00:00 UTC, 34m ago`
std::string time_and_age(core::WallTime time, core::WallTime now);

}  // namespace fettle::cli
