// How the lists of a service's servers differ, in words for operators. Pure.
#pragma once

#include <string>
#include <vector>

#include "gateway/protocol/messages.h"

namespace fettle::gateway {

/// A printable sentence for each set of servers that lack the same names, for at most 8 sets. A
/// server whose list is not known lacks nothing.
std::vector<std::string> model_differences(const ServiceConfig& service);

}  // namespace fettle::gateway
