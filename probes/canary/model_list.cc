#include "probes/canary/model_list.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/text.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

ListedModel::State router_state(const std::string& word) {
  if (word == "loaded") return ListedModel::State::Loaded;
  if (word == "loading") return ListedModel::State::Loading;
  if (word == "sleeping") return ListedModel::State::Sleeping;
  return ListedModel::State::Unloaded;
}

void read_router_flags(const nlohmann::json& flags, ListedModel& model) {
  const auto has = [&](const char* flag) {
    return std::ranges::any_of(flags, [&](const nlohmann::json& one) { return one == flag; });
  };
  if (flags.empty()) return;
  model.may_sleep = has("--sleep-idle-seconds");
  model.serves = core::RequestKind::Chat;
  if (has("--embeddings") || has("--embedding")) model.serves = core::RequestKind::Embeddings;
  if (has("--reranking") || has("--rerank")) model.serves = core::RequestKind::Rerank;
}

std::int64_t integer_field(const nlohmann::json& from, const char* name) {
  const nlohmann::json& value = field(from, name);
  return value.is_number_integer() ? value.get<std::int64_t>() : 0;
}

Server server_of(const nlohmann::json& entry) {
  if (!text_field(field(entry, "status"), "value").empty()) return Server::LlamaRouter;
  const std::string owner = text_field(entry, "owned_by");
  if (owner == "llamacpp") return Server::LlamaCpp;
  if (owner == "organization_owner") return Server::LmStudio;
  if (owner.empty() || owner == "vllm" || owner == "sglang") return Server::Plain;
  // Ollama's owner is the model's namespace, and each of its ids has a tag.
  const bool tagged = text_field(entry, "id").find(':') != std::string::npos;
  return owner == "library" || tagged ? Server::Ollama : Server::Plain;
}

}  // namespace

bool is_same_ollama_model(const std::string& one, const std::string& other) {
  const auto shortest = [](const std::string& name) {
    constexpr std::string_view kLatest = ":latest";
    std::string text = lower_case(name);
    if (text.ends_with(kLatest)) text.resize(text.size() - kLatest.size());
    for (const std::string_view implied : {"registry.ollama.ai/", "library/"}) {
      if (text.starts_with(implied)) text.erase(0, implied.size());
    }
    return text;
  };
  return shortest(one) == shortest(other);
}

const ListedModel* ModelList::find(const std::string& name) const {
  const auto found = std::ranges::find_if(models, [&](const ListedModel& model) {
    if (server == Server::Ollama) return is_same_ollama_model(model.id, name);
    return model.id == name || model.id == name + ":latest" ||
           std::ranges::find(model.aliases, name) != model.aliases.end();
  });
  return found == models.end() ? nullptr : &*found;
}

const ListedModel& ModelList::base() const {
  const auto found = std::ranges::find(models, false, &ListedModel::adapter);
  return found == models.end() ? models.front() : *found;
}

std::vector<std::string> ModelList::ids() const {
  std::vector<std::string> all;
  all.reserve(models.size());
  for (const ListedModel& model : models) all.push_back(model.id);
  return all;
}

std::optional<ModelList> parse_model_list(std::string_view body) {
  const nlohmann::json page = parse_json(body);
  const nlohmann::json& data = field(page, "data");
  // Ollama without models writes null for the list.
  const bool none = page.contains("data") && data.is_null() && text_field(page, "object") == "list";
  if (!data.is_array() && !none) return std::nullopt;
  ModelList list;
  for (const nlohmann::json& entry : data) {
    ListedModel model{.id = text_field(entry, "id")};
    if (model.id.empty() || model.id.size() > kModelNameBytesMax) continue;
    if (list.server == Server::Plain) list.server = server_of(entry);
    for (const nlohmann::json& alias : array_field(entry, "aliases")) {
      if (alias.is_string()) model.aliases.push_back(alias.get<std::string>());
    }
    model.context = std::max(integer_field(entry, "max_model_len"),
                             integer_field(field(entry, "meta"), "n_ctx"));
    model.created = integer_field(entry, "created");
    model.bytes = integer_field(field(entry, "meta"), "size");
    model.adapter = !text_field(entry, "parent").empty();
    if (list.server == Server::LlamaRouter) {
      const nlohmann::json& status = field(entry, "status");
      model.state = router_state(text_field(status, "value"));
      read_router_flags(array_field(status, "args"), model);
    }
    list.models.push_back(std::move(model));
  }
  if (list.models.empty() && !data.empty()) return std::nullopt;
  return list;
}

bool add_lm_studio_states(std::string_view body, ModelList& list) {
  using State = ListedModel::State;
  const nlohmann::json page = parse_json(body);
  std::map<std::string, const nlohmann::json*> on_disk;
  for (const nlohmann::json& entry : array_field(page, "data")) {
    const std::string state = text_field(entry, "state");
    if (!state.empty()) on_disk[text_field(entry, "id")] = &entry;
    list.is_loading = list.is_loading || router_state(state) == State::Loading;
  }
  if (on_disk.empty()) return false;
  // With just-in-time loading, /v1/models has all models on the disk; without, the loaded ones.
  bool just_in_time = list.models.size() >= on_disk.size();
  for (ListedModel& model : list.models) {
    model.state = State::Unloaded;
    if (const auto found = on_disk.find(model.id); found != on_disk.end()) {
      const nlohmann::json& entry = *found->second;
      const bool embeds = text_field(entry, "type").starts_with("embedding");
      model.state = router_state(text_field(entry, "state"));
      model.serves = embeds ? core::RequestKind::Embeddings : core::RequestKind::Chat;
      model.context = integer_field(entry, "loaded_context_length");
    }
    just_in_time = just_in_time || model.state == State::Unloaded;
  }
  for (ListedModel& model : list.models) model.may_sleep = just_in_time;
  return true;
}

}  // namespace fettle::probes
