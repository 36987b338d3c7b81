// Doctor: does Fettle see the services, could it act, and would people hear of it? A list of what
// was checked, for the person who is about to rely on it.
#pragma once

#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "api/backend.h"

namespace fettle::api {

/// This member's own newest looks at a node.
using LooksAt = std::function<std::vector<core::ProbeLooks>(const std::string& node)>;

/// `checks`: each with `about` (a service, or `fettle`), `well` (true, false, or null: worth
/// knowing), `text`, `warning`, `pending` and `detail` (docs/reference/api.md); `summaries`: by
/// service; `well`: none of them is false; `marks`: of the newest questions heard. `heard`: of the
/// directors on this host.
nlohmann::ordered_json doctor_view(const Snapshot& snapshot,
                                   const std::map<std::string, RequestsHeard>& heard,
                                   const LooksAt& looks);
/// Adds the limits and warnings of this host's load balancers to such a view. They do not travel
/// with the question, which a leader of the previous release must be able to read.
std::string with_balancer_checks(std::string view,
                                 const std::map<std::string, RequestsHeard>& heard);

}  // namespace fettle::api
