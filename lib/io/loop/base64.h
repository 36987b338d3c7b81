// Base64, as HTTP's basic authentication wants it.
#pragma once

#include <string>

namespace fettle::io {

std::string base64(const std::string& text);

}  // namespace fettle::io
