// Lists and names of models. The lists of several servers are merged byte for byte. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace fettle::gateway {

/// In OpenAI's form (`data`), in Ollama's (`models`), or in both, as llama.cpp writes it.
bool is_model_list(std::string_view body);

/// Each name is there once, with its first entry, or the first that a router shows as loaded. The
/// other members are those of the first list. `lists` is not empty, and each is_model_list().
std::string merged_model_lists(const std::vector<std::string_view>& lists);

/// A list in OpenAI's form, with only the fields that its SDKs require.
std::string plain_model_list(const std::vector<std::string>& names, std::string_view owner);

/// Ollama relays such a model to its cloud, also if it does not list it: `big:cloud`,
/// `big:120b-cloud`. At another engine the name means nothing.
bool has_ollama_cloud_tag(std::string_view model);

}  // namespace fettle::gateway
