// The web page: `/` and `/page/NAME`. The files are part of the program and hold no data of the
// group, so everybody may read them. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/routes/routes.h"

namespace fettle::api {

bool is_page(std::string_view path);
/// The file with its security headers, or 404. `is_page(path)` must hold.
Response page_response(const std::string& path);

}  // namespace fettle::api
