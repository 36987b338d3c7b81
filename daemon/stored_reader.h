// StoredReader: responds to one read of the API from a voter's data directory, for `fettle` while
// no fettled runs. It works on a copy, so it changes and locks nothing there. All calls block.
#pragma once

#include <string>

#include "api/routes/answers.h"
#include "core/model/time.h"

namespace fettle::daemon {

struct StoredResponse {
  api::Response response;
  core::WallTime as_of;  // of the newest entry
};

/// `target`: a path with its query, without escapes. Entries count whether they were committed or
/// not. NotFound: the directory holds no cluster's data.
Result<StoredResponse> read_stored(const std::string& data_dir, const std::string& target);

}  // namespace fettle::daemon
