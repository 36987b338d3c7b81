#include "probes/canary/model_reader.h"

#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "probes/canary/ollama_status.h"

namespace fettle::probes {

NodeModels models_in(const ModelList& list) {
  NodeModels models;
  if (list.server == Server::LlamaRouter || list.server == Server::LmStudio)
    models.loaded.emplace();
  for (const ListedModel& model : list.models) {
    std::set<std::string> names(model.aliases.begin(), model.aliases.end());
    names.insert(model.id);
    std::erase_if(names, [](const std::string& name) {
      return name.empty() || name.size() > kModelNameBytesMax || has_control(name);
    });
    const bool in_memory =
        model.state == ListedModel::State::Loaded || model.state == ListedModel::State::Loading;
    if (models.loaded && in_memory) models.loaded->insert(names.begin(), names.end());
    models.names.merge(names);
  }
  if (list.server == Server::LlamaCpp && list.models.size() == 1) {
    const std::string& id = list.models.front().id;
    if (lower_case(id).ends_with(".gguf")) {
      models.file =
          id.substr(id.find_last_of("/\\") + 1) + " " + std::to_string(list.models.front().bytes);
    }
  }
  return models;
}

ModelReader::ModelReader(const Target& target, ProbeContext& context,
                         std::optional<NodeModels> before, bool only_loaded, Done done)
    : before_(std::move(before)), asker_(target, context) {
  asker_.connection().set_body_max(kResponseBytesMax);
  asker_.connection().set_keep(false);  // an idle connection takes one of llama.cpp's threads
  asker_.begin(
      kTimeout, [this, done = std::move(done)](const Look& /*look*/) { done(std::move(result_)); },
      [this, only_loaded] {
        if (only_loaded && before_) return ask_loaded(*before_);
        asker_.ask({.path = "/v1/models"}, [this](const auto& response) { listed(response); });
      });
}

void ModelReader::listed(const io::HttpAnswer& response) {
  constexpr int kHasList = 200, kFirstServerError = 500;
  const auto list = response.status == kHasList ? parse_model_list(response.body) : std::nullopt;
  if (!list) {
    return finish(fail(response.status < kFirstServerError ? Code::NotFound : Code::Unreachable,
                       "status " + std::to_string(response.status)));
  }
  if (list->server == Server::LmStudio) return ask_lm_studio(*list);
  if (list->server != Server::Ollama) return finish(models_in(*list));
  ask_remote(models_in(*list), stable_hash(response.body));
}

/// Only Ollama's own list shows a remote host. It is read anew when a model has changed.
void ModelReader::ask_remote(NodeModels models, std::uint64_t list_hash) {
  if (before_ && before_->remote_of == list_hash) return ask_loaded(*before_);
  asker_.ask({.path = "/api/tags"},
             [this, listed = std::move(models), list_hash](const io::HttpAnswer& response) {
               constexpr int kFirstServerError = 500;
               NodeModels all = listed;
               if (response.status < kFirstServerError) all.remote_of = list_hash;
               for (const std::string& name : parse_remote_models(response.body)) {
                 if (all.names.contains(name)) all.remote.insert(lower_case(name));
               }
               ask_loaded(std::move(all));
             });
}

void ModelReader::ask_loaded(NodeModels models) {
  models.loaded.reset();
  asker_.ask({.path = "/api/ps"},
             [this, listed = std::move(models)](const io::HttpAnswer& response) {
               const auto running = parse_running_models(response.body);
               if (!running) return finish(listed);
               is_ollama_ = true;
               NodeModels all = listed;
               all.loaded.emplace();
               for (const RunningModel& model : *running) {
                 if (all.names.contains(model.name)) all.loaded->insert(model.name);
               }
               finish(std::move(all));
             });
}

void ModelReader::ask_lm_studio(ModelList list) {
  asker_.ask({.path = kLmStudioStatesPath},
             [this, listed = std::move(list)](const io::HttpAnswer& response) {
               ModelList models = listed;
               if (!add_lm_studio_states(response.body, models)) models.server = Server::Plain;
               finish(models_in(models));
             });
}

void ModelReader::finish(Result<NodeModels> result) {
  result_ = std::move(result);
  asker_.look().answer(core::Outcome::Pass, "");
}

}  // namespace fettle::probes
