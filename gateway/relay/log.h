// The gateway's log. It has a line for each change of the process, and none for a request: so no
// user's text gets there, and no load makes it block.
#pragma once

#include <cstdio>
#include <string>

#include "base/text.h"

namespace fettle::gateway {

inline void log_line(const std::string& text) {
  std::fputs(("fettle-gateway: " + printable(text) + "\n").c_str(), stderr);
}

}  // namespace fettle::gateway
