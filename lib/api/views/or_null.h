// OrNull: JSON's null for a value that is not there.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <type_traits>

#include "core/model/time.h"

namespace fettle::api {

template <typename T>
nlohmann::ordered_json or_null(const std::optional<T>& value) {
  if (!value) return nullptr;
  if constexpr (std::is_same_v<T, core::WallTime>) {
    return core::to_string(*value);
  } else {
    return *value;
  }
}

}  // namespace fettle::api
