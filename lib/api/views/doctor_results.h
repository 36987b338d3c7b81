// DoctorResults: the newest probe results of the member that is asked for `fettle doctor`, on their
// way to the state, which may be on another host. Of a result only the probe's name and a text
// travel, so the outcome is the first word of the text. The cause follows as an entry under a name
// that no probe can have. Members of release 0.7.0 write and read this form.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/backend.h"

namespace fettle::api {

/// By node, for `Question::misses`: each probe's newest result that failed or missed a reading.
/// The failed ones are bounded; for the rest doctor goes by the observers' opinions.
std::map<std::string, std::vector<core::ProbeLooks>> pack_results(const Backend& backend);

/// The results at one node, each with its outcome again.
std::vector<core::ProbeLooks> unpack_results(const Question& question, const std::string& node);

}  // namespace fettle::api
