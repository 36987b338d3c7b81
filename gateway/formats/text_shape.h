// What a model's text looks like, by the classes of its characters. Pure.
#pragma once

#include <string_view>

#include "core/model/gateway/text_kind.h"

namespace fettle::gateway {

/// It reads the last 512 bytes of `text`, which may be any bytes.
core::TextKind kind_of_text(std::string_view text);

}  // namespace fettle::gateway
