// TellingRoutes: whom Fettle tells of what: POST /v1/incidents/ID/ack, /v1/incidents/ID/resolve and
// /v1/silences, DELETE /v1/silences/NAME.
#pragma once

#include <string_view>

#include "api/routes/answers.h"

namespace fettle::api {

/// A path under which only these are written.
bool is_telling(std::string_view path);

void post_telling(const Request& request, Backend& backend, Done done);
void delete_silence(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
