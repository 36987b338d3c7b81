#include "cli/setup/model_list.h"

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

using nlohmann::json;

constexpr std::size_t kModelBytesMax = 200;

/// Null if `value` is no object or lacks the key. No copy: a server's JSON may be nested deeply.
const json& field(const json& value, const char* key) {
  static const json kNone;
  const auto found = value.find(key);
  return found == value.end() ? kNone : *found;
}

bool fits_spec(const std::string& id) {
  const bool fits_path = id.find_first_of("?#%") == std::string::npos && !id.contains("..");
  return fits_path && id.size() <= kModelBytesMax && ascii(id) == id;
}

bool starts_without_metrics(const json& model) {
  const json& arguments = field(field(model, "status"), "args");
  return arguments.is_array() &&
         std::ranges::none_of(arguments, [](const json& one) { return one == "--metrics"; });
}

bool starts_without_slots(const json& model) {
  return std::ranges::any_of(field(field(model, "status"), "args"),
                             [](const json& one) { return one == "--no-slots"; });
}

/// vLLM lists each `--served-model-name`, all with the path of the weights as their `root`.
bool is_alias(const json& model, const json& other) {
  const json& root = field(model, "root");
  return root.is_string() && root == field(other, "root");
}

}  // namespace

ModelList read_model_list(const std::string& body) {
  const json document = json::parse(body, nullptr, false);
  const json& models = field(document, "data");
  if (!models.is_array() || models.empty()) return {};
  ModelList list{.lacks_metrics = std::ranges::all_of(models, starts_without_metrics),
                 .lacks_slots = std::ranges::all_of(models, starts_without_slots)};
  const json* first = nullptr;
  for (const json& model : models) {
    const json& id = field(model, "id");
    if (id.is_string()) list.ids.insert(beginning(id.get<std::string>(), kModelBytesMax));
    if (field(model, "parent").is_string()) continue;  // an adapter
    list.several = list.several || field(model, "status").is_object();
    if (first != nullptr) {
      list.several = list.several || !is_alias(model, *first);
      continue;
    }
    first = &model;
    const json& size = field(field(model, "meta"), "size");
    if (size.is_number_unsigned()) list.bytes = size.get<std::uint64_t>();
    if (id.is_string()) list.only = id.get<std::string>();
  }
  if (list.several || !fits_spec(list.only)) list.only.clear();
  return list;
}

bool is_file_path(const std::string& id) {
  return id.find_first_of("/.~") == 0 || id.contains('\\') || lower_case(id).ends_with(".gguf");
}

}  // namespace fettle::cli::setup
