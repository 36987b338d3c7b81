// The writes that give and take access: tokens, invitations, joining, certificates.
#pragma once

#include "api/routes/answers.h"

namespace fettle::api {

bool is_access(std::string_view path);
void write_access(const Request& request, Backend& backend, Done done);

}  // namespace fettle::api
