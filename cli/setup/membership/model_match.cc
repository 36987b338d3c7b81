#include "cli/setup/membership/model_match.h"

#include <algorithm>

#include "cli/setup/model_list.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

/// Also true if its ID does not fit into a spec, so that `listed_model` is empty.
bool has_fixed_model(const Identity& is) { return !is.several_models && !is.listed_ids.empty(); }

}  // namespace

bool only_share_file_name(const Identity& one, const Identity& other) {
  return !one.listed_ids.empty() && one.listed_ids == other.listed_ids &&
         std::ranges::all_of(one.listed_ids, is_file_path) && one.model_bytes != 0 &&
         other.model_bytes != 0 && one.model_bytes != other.model_bytes;
}

std::string about_shared_file_name(const std::string& both, const Identity& one) {
  return both + " both call their model " + ascii(*one.listed_ids.begin()) +
         ", but the sizes differ. Name each model with --alias, and replicas alike.";
}

std::optional<bool> serves_same_model(const Identity& one, const Identity& other) {
  if (only_share_file_name(one, other)) return false;
  if (!has_fixed_model(one) || !has_fixed_model(other)) {
    const auto is_shared = [&](const std::string& id) { return other.listed_ids.contains(id); };
    return std::ranges::any_of(one.listed_ids, is_shared) ? std::optional(true) : std::nullopt;
  }
  // A further name alone will not do, since different models may share one such as `default`.
  if (one.listed_ids == other.listed_ids || one.listed_ids.contains(other.listed_model) ||
      other.listed_ids.contains(one.listed_model))
    return true;
  const auto is_named = [](const std::string& id) { return !id.empty() && !is_file_path(id); };
  if (is_named(one.listed_model) && is_named(other.listed_model)) return false;
  return std::nullopt;
}

/// vLLM and LiteLLM refuse a model that they lack, and the gateway then tries a peer.
bool hides_model(const Identity& server) {
  return server.needs_key && server.listed_ids.empty() && !server.several_models &&
         !server.has_own_api && !server.is_litellm && server.engine != "vllm";
}

bool may_be_replicas(const Identity& one, const Identity& other) {
  if (has_fixed_model(one) != has_fixed_model(other)) return false;
  if (has_fixed_model(one)) return serves_same_model(one, other).value_or(false);
  return !hides_model(one) && !hides_model(other);
}

}  // namespace fettle::cli::setup
