// When two names mean the same model. Pure.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::gateway {

/// Ollama takes `name` for `name:latest`.
inline std::string_view without_default_tag(std::string_view model) {
  constexpr std::string_view kTag = ":latest";
  if (model.ends_with(kTag)) model.remove_suffix(kTag.size());
  return model;
}

inline bool lists_model(const std::vector<std::string>& models, std::string_view model) {
  return std::ranges::find(models, without_default_tag(model), without_default_tag) != models.end();
}

}  // namespace fettle::gateway
