// Happy path: GET the list of models, or whether the path's own is ready (KServe) → ask an engine
// that unloads models what is loaded → a loaded model.
// Failures: the node lacks its model. With nothing loaded the canary rests, unless the node must
// prove itself.
#include "probes/canary/model_chooser.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "gateway/formats/model_lists.h"
#include "probes/completion.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

constexpr int kListed = 200, kModelNotReady = 400, kNoSuchPath = 404;

/// The models that all of two or more peers have loaded.
std::set<std::string> served_by_all(const std::vector<ServiceMemory::Peer>& peers) {
  if (peers.size() < 2) return {};
  std::set<std::string> common = peers.front().record->served;
  for (const ServiceMemory::Peer& peer : peers) {
    std::erase_if(common, [&](const auto& model) { return !peer.record->served.contains(model); });
  }
  return common;
}

bool serves_kind(const ListedModel& model, core::RequestKind kind) {
  return model.serves == kind || (is_text(model.serves) && is_text(kind));
}

}  // namespace

ModelChooser::ModelChooser(const core::ProbeSpec& spec, const core::ModelSpec& model, ApiRoot root,
                           CanaryClient& client, const ProbedNode& node)
    : model_(model),
      declared_(model.id),
      root_(std::move(root)),
      path_given_(!core::text_option(spec.options, "request.path").empty()),
      told_to_sleep_(core::flag_option(spec.options, "sleeps")),
      client_(client),
      node_(node),
      ollama_(spec, model.id, root_.prefix, client, node) {
  if (told_to_sleep_) node_.record().sleeps = true;
}

void ModelChooser::choose(core::RequestKind kind, core::InferencePolicy::Canary canary,
                          Chosen chosen) {
  canary_ = std::move(canary);
  kind_ = kind;
  chosen_ = std::move(chosen);
  if (root_.tells == ApiRoot::Tells::Nothing) return offer({.model = declared_});
  if (root_.tells == ApiRoot::Tells::List) {
    return client_.fetch(root_.prefix + "/v1/models", [this](const auto& list) { listed(list); });
  }
  client_.fetch(root_.prefix + "/ready", [this](const io::HttpAnswer& answer) {
    if (answer.status != kModelNotReady && answer.status != kNoSuchPath) {
      return offer({.model = declared_});
    }
    client_.finish(core::Outcome::WrongModel, "the model is not ready there");
  });
}

void ModelChooser::listed(const io::HttpAnswer& answer) {
  std::optional<ModelList> list;
  if (answer.status == kListed) list = parse_model_list(answer.body);
  if (!list) {
    if (server_ == Server::Plain) return offer({.model = declared_});  // it has no such list
    const core::Outcome outcome = outcome_of_status(answer.status);
    return client_.finish(outcome == core::Outcome::Pass ? core::Outcome::BadBody : outcome,
                          "no list of models: " + status_with_advice(answer.status, ""));
  }
  const Server server = list->models.empty() ? server_ : list->server;
  server == Server::LmStudio ? at_lm_studio(*std::move(list)) : choose_from(*std::move(list));
}

/// LM Studio has no way to forbid a load, so a request may name only a model that is loaded.
void ModelChooser::at_lm_studio(ModelList list) {
  const auto read = [this, listed = std::move(list)](const io::HttpAnswer& response) {
    ModelList models = listed;
    if (!add_lm_studio_states(response.body, models)) {
      // Other servers copy LM Studio's list, but LM Studio itself has no status 404.
      if (models.models.size() > 1 && declared_.empty() && response.status != kNoSuchPath) {
        return client_.give_up(
            core::Obstacle::NoModel,
            std::string(kLmStudioStatesPath) + " does not show what is loaded: set `model: {id}`");
      }
      models.server = Server::Plain;
    }
    if (models.is_loading) return client_.rest("a model is loading, and may evict the others");
    choose_from(std::move(models));
  };
  client_.fetch(root_.prefix + kLmStudioStatesPath, read);
}

void ModelChooser::choose_from(ModelList list) {
  if (list.models.empty()) return none_listed();
  server_ = list.server;
  had_models_ = true;
  node_.record().changes_models = ModelChoice{.server = server_}.loads_on_demand();
  follow_rename(list);
  if (const auto detail = missing_model(list)) {
    node_.record().served.clear();
    return client_.finish(core::Outcome::WrongModel, *detail, {{"model", list.base().id}});
  }
  if (server_ == Server::Ollama) return at_ollama(std::move(list));
  const ListedModel* named = list.find(name_in(list));
  const std::int64_t context = named == nullptr ? 0 : named->context;
  std::set<std::string>& served = node_.record().served;
  served.clear();
  for (const ListedModel& model : list.models) {
    const bool loaded = model.state == ListedModel::State::Loaded && !model.adapter;
    if (loaded && served.size() < NodeRecord::kModelsMax) served.insert(model.id);
  }
  if (server_ == Server::LlamaRouter || server_ == Server::LmStudio) return at_router(list);
  if (server_ == Server::LlamaCpp) return at_llamacpp(name_in(list), context, list.base().bytes);
  offer({.model = name_in(list), .context = context});
}

void ModelChooser::follow_rename(const ModelList& list) {
  if (model_.previous.empty()) return;
  const bool is_old = list.find(model_.id) == nullptr && list.find(model_.previous) != nullptr;
  declared_ = is_old ? model_.previous : model_.id;
  ollama_.declare(declared_);
}

std::string ModelChooser::name_in(const ModelList& list) const {
  return declared_.empty() ? list.base().id : declared_;
}

void ModelChooser::none_listed() {
  node_.record().served.clear();
  const bool peers_have_one = std::ranges::any_of(
      node_.peers(), [](const ServiceMemory::Peer& peer) { return !peer.record->served.empty(); });
  if (declared_.empty() && !had_models_ && !peers_have_one) return offer({.none_listed = true});
  client_.finish(core::Outcome::WrongModel, kListsNoModel);
}

/// Without a declared model a difference is a fault only if users ask for what the node lacks: an
/// operator may have updated one node.
std::optional<std::string> ModelChooser::missing_model(const ModelList& list) {
  const auto detail = [&] { return "it serves " + printable(few(list.ids())); };
  if (list.server == Server::Ollama && gateway::has_ollama_cloud_tag(declared_))
    return std::nullopt;  // it need not be pulled
  if (!declared_.empty()) {
    return list.find(declared_) == nullptr ? std::optional(detail()) : std::nullopt;
  }
  if (list.server == Server::LlamaCpp) return std::nullopt;  // it answers to any name
  if (list.server != Server::Plain && node_.record().routed_by_model) return std::nullopt;
  const std::vector<ServiceMemory::Peer> peers = node_.peers();
  std::set<std::string> lacking = served_by_all(peers);
  const bool has_some = std::erase_if(lacking, [&](const auto& one) { return list.find(one); }) > 0;
  const bool known = lacking.contains(std::exchange(lacks_, ""));
  const core::Outcome here = node_.users().outcome;
  if (lacking.empty() || has_some || (!known && here == core::Outcome::Pass)) return std::nullopt;
  // Where models are loaded on demand, a loaded model is one that users ask for.
  if (list.server == Server::Plain && !known) {
    const bool peers_serve = std::ranges::any_of(peers, [&](const ServiceMemory::Peer& peer) {
      return node_.users_of(peer.name).outcome == core::Outcome::Pass;
    });
    const bool unserved = here == core::Outcome::BadStatus ||
                          (here == core::Outcome::Nothing && !node_.hints().must_prove);
    if (!peers_serve || !unserved) return std::nullopt;
  }
  lacks_ = *lacking.begin();
  return "it lacks " + printable(lacks_) + ", which all its peers serve; " + detail();
}

void ModelChooser::offer(ModelChoice choice) {
  core::NodeSituation situation = node_.situation();
  const auto sleeps = [](const ServiceMemory::Peer& peer) { return peer.record->sleeps; };
  situation.sleeps = choice.server != Server::Plain &&
                     (situation.sleeps || std::ranges::any_of(node_.peers(), sleeps));
  canary_.model = choice.model;
  const auto decision = node_.policy().canary(canary_, situation);
  if (decision.is != core::InferencePolicy::Decision::Is::Send) return client_.withhold(decision);
  chosen_(std::move(choice));
}

void ModelChooser::at_llamacpp(const std::string& model, std::int64_t context, std::int64_t bytes) {
  client_.fetch(
      root_.prefix + "/props", [this, model, context, bytes](const io::HttpAnswer& answer) {
        const nlohmann::json props = parse_json(answer.body);
        const bool asleep = field(props, "is_sleeping") == true;
        if (asleep) {
          node_.record().sleeps = true;
          node_.policy().slept();
          if (!node_.hints().must_prove) return client_.rest("the node sleeps");
        } else if (props.contains("build_info")) {
          const std::string identity = text_field(props, "build_info") +
                                       text_field(props, "model_path") +
                                       text_field(props, "chat_template") + std::to_string(bytes);
          node_.record().identify(node_.record().model(model).identity, stable_hash(identity));
        }
        node_.record().can_sleep = props.contains("is_sleeping");
        // llama.cpp does not tell what it serves. It refuses reranking and embeddings before it
        // computes anything, while a reranker answers a request for embeddings with garbage.
        const bool genuine = props.contains("total_slots");
        const nlohmann::json slots = field(props, "total_slots");
        offer({.model = model,
               .server = Server::LlamaCpp,
               .try_first = genuine ? core::RequestKind::Rerank : core::RequestKind::Embeddings,
               .loads = asleep,
               .one_slot = !slots.is_number() || slots < 2,
               .context = context});
      });
}

void ModelChooser::at_router(const ModelList& list) {
  const ListedModel* declared = list.find(declared_);
  // A request moves its model up in the router's order of eviction, so turns are only for doubts.
  const bool in_turn = node_.is_suspect();
  const auto rank = [&](const ListedModel& model) {
    const auto [failed, turn] = node_.turn_of(model.id);
    return std::tuple(model.state == ListedModel::State::Loaded, failed, in_turn ? turn : 0,
                      &model == declared, serves_kind(model, kind_), model.id == last_);
  };
  const ListedModel& best = *std::ranges::max_element(list.models, {}, rank);
  if (best.state != ListedModel::State::Loaded) return load_at_router(list);
  last_ = best.id;
  node_.record().sleeps = told_to_sleep_ || best.may_sleep;
  offer({.model = best.id, .server = server_, .serves = best.serves, .context = best.context});
}

void ModelChooser::load_at_router(const ModelList& list) {
  node_.policy().slept();
  const std::string failing = node_.failing_model(list.ids());
  const ListedModel* model = list.find(declared_.empty() ? last_ : declared_);
  if (!failing.empty()) model = list.find(failing);
  // One that loads or sleeps has its place; another one might evict it.
  for (const auto state : {ListedModel::State::Sleeping, ListedModel::State::Loading}) {
    const auto found = std::ranges::find(list.models, state, &ListedModel::state);
    if (found != list.models.end() && (model == nullptr || model->state != state)) model = &*found;
  }
  if (failing.empty() && !node_.hints().must_prove)
    return client_.rest("no model is loaded and awake");
  if (model == nullptr) {
    return client_.give_up(core::Obstacle::NoModel,
                           "no model is loaded, and none is known to load: set `model: {id}`");
  }
  // A load that never ends may be the fault. The canary must not begin it again after the restart.
  if (model->state != ListedModel::State::Loading) last_ = model->id;
  offer({.model = model->id, .server = server_, .serves = model->serves, .loads = true});
}

void ModelChooser::at_ollama(ModelList list) {
  std::ranges::stable_partition(list.models, [](const ListedModel& model) {
    return !gateway::has_ollama_cloud_tag(model.id);  // name_in() takes the first
  });
  const auto told = [this, list = std::move(list)](const io::HttpAnswer& answer) {
    if (answer.status == kListed && parse_running_models(answer.body)) {
      return ollama_.choose(list, answer, canary_, chosen_);
    }
    // Another server with such names, or a proxy that hides Ollama's own API.
    if (answer.status == kNoSuchPath && path_given_) return offer({.model = name_in(list)});
    const core::Outcome outcome = outcome_of_status(answer.status);
    client_.finish(outcome == core::Outcome::Pass ? core::Outcome::BadBody : outcome,
                   "/api/ps does not tell what is loaded: " +
                       (answer.status == kNoSuchPath ? "set `request.path` to ask all the same"
                                                     : status_with_advice(answer.status, "")));
  };
  client_.fetch(root_.prefix + "/api/ps", told);
}

}  // namespace fettle::probes
