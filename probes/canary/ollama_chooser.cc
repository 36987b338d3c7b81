// Happy path: /api/ps, again each second until a model is seen in use → /api/show → ask it with
// the context that it was loaded with.
// Otherwise: nothing is loaded or in use, or its options cannot be known → rest. A node that must
// prove itself is asked all the same, and loads a model if it has none. So does one whose users all
// fail at a model that has served there.
#include "probes/canary/ollama_chooser.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "gateway/formats/model_lists.h"
#include "probes/completion.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

constexpr core::Duration kUseWatchMax = std::chrono::seconds(10);
constexpr int kUseWatchSamples = 10;
constexpr core::Duration kRestAfterReload = std::chrono::hours(1);

nlohmann::json load_options_of(const core::Options& options) {
  nlohmann::json given = nlohmann::json::object();
  for (const std::string name : {"num_ctx", "num_batch", "num_gpu", "num_thread"}) {
    const std::string key = "ollama." + name;
    if (options.contains(key)) given[name] = core::integer_option(options, key, 0);
  }
  return given;
}

/// By the server's own clock, if it tells that.
std::int64_t server_seconds(const io::HttpAnswer& answer) {
  const auto date = answer.headers.find("date");
  const auto told = date == answer.headers.end() ? std::nullopt : parse_http_date(date->second);
  return told.value_or(io::Loop::wall_now().ms / 1000);
}

}  // namespace

OllamaChooser::OllamaChooser(const core::ProbeSpec& spec, std::string declared, std::string prefix,
                             CanaryClient& client, const ProbedNode& node)
    : declared_(std::move(declared)),
      prefix_(std::move(prefix)),
      spec_options_(load_options_of(spec.options)),
      interval_(spec.interval),
      fall_(spec.fall),
      ignores_cpu_(core::flag_option(spec.options, "ollama.ignore_cpu")),
      client_(client),
      node_(node) {
  if (ignores_cpu_) node_.record().cpu_fallback = {};
  reported_ = !node_.record().cpu_fallback.finding().empty();  // before this member's restart
}

/// The loaded models that are still on the disk, in the order of their turns.
std::vector<RunningModel> OllamaChooser::candidates(const io::HttpAnswer& running) const {
  auto models = parse_running_models(running.body).value_or(std::vector<RunningModel>{});
  std::erase_if(models, [&](const auto& model) { return on_disk_.find(model.name) == nullptr; });
  std::ranges::stable_partition(
      models, [&](const auto& model) { return is_same_ollama_model(model.name, declared_); });
  std::ranges::stable_sort(models, std::greater{},
                           [&](const auto& model) { return node_.turn_of(model.name); });
  return models;
}

void OllamaChooser::choose(ModelList on_disk, const io::HttpAnswer& running,
                           core::InferencePolicy::Canary canary, Chosen chosen) {
  canary_ = std::move(canary);
  on_disk_ = std::move(on_disk);
  chosen_ = std::move(chosen);
  const std::vector<RunningModel> models = candidates(running);
  observe_gpu_shares(models);
  std::set<std::string> loaded;
  new_before_ = std::exchange(new_, {});
  expiry_.clear();
  for (const RunningModel& model : models) {
    loaded.insert(model.name);
    expiry_[model.name] = model.expires_at;
    if (loaded_before_ && !loaded_before_->contains(model.name)) new_.insert(model.name);
    ModelRecord& record = node_.record().model(model.name);
    if (new_.contains(model.name)) record.unique_prompts = 0;
    node_.record().identify(record.identity, stable_hash(model.digest));
    // A user may have loaded it just before the first probe, as after `fettle up`.
    if (!loaded_before_ && node_.has_users()) new_before_.insert(model.name);
  }
  loaded_before_ = node_.record().served = loaded;
  if (models.empty()) {
    const std::string failing = node_.failing_model(on_disk_.ids());
    if (failing.empty() && !node_.hints().must_prove) return client_.rest("no model is loaded");
    if (!failing.empty() && !is_same_ollama_model(failing, last_.model))
      last_ = {.model = failing, .load_options = spec_options_};
    const auto all = parse_running_models(running.body);
    if (all && all->empty())
      return load(failing.empty() && !declared_.empty() ? declared_ : last_.model);
    return client_.finish(core::Outcome::CannotProbe, "the loaded model was removed from its disk");
  }
  if (!loaded.contains(last_.model)) {
    last_ = {.model = models.front().name, .load_options = spec_options_};
    const std::int64_t context = models.front().context_length;
    if (context > 0) last_.load_options.emplace("num_ctx", context);
  }
  // So short that the canaries of several observers cannot take each other for users.
  watch_began_ = io::Loop::now();
  watch_ends_ = watch_began_ + std::min({kUseWatchMax, interval_ / 3, client_.timeout() / 4});
  watch(running);
}

void OllamaChooser::observe_gpu_shares(const std::vector<RunningModel>& models) {
  if (ignores_cpu_) return;
  core::CpuFallback::Shares shares;
  std::int64_t context = 0;
  for (const RunningModel& model : models) {
    context += model.context_length;
    if (model.gpu_share) shares[model.name + "@" + model.digest] = *model.gpu_share;
  }
  const std::vector<ServiceMemory::Peer> peers = node_.peers();
  std::vector<const core::CpuFallback*> others;
  others.reserve(peers.size());
  for (const ServiceMemory::Peer& peer : peers) others.push_back(&peer.record->cpu_fallback);
  node_.record().cpu_fallback.observe(shares, others, io::Loop::now(), context);
}

/// A warning makes the group ask for proof too. Canaries would then keep the model on the CPU,
/// where its expiry and a new load may end the fall-back.
bool OllamaChooser::must_prove() const {
  return node_.hints().must_prove && !(warns_ && !node_.record().cpu_fallback.finding().empty());
}

void OllamaChooser::add_cpu_fallback(Look& result) {
  using core::Outcome;
  if (result.outcome == Outcome::CannotProbe) return;
  const std::string& finding = node_.record().cpu_fallback.finding();
  result.left_gpu = node_.record().cpu_fallback.has_left_gpu();
  const bool passed = result.outcome == Outcome::Pass;
  const bool unasked = result.outcome == Outcome::Nothing || result.outcome == Outcome::Full;
  if (!passed && !unasked) {
    failures_ = std::min(failures_ + 1, fall_);
    warns_ = warns_ && failures_ < fall_;
    if (core::is_slowness(result.outcome)) result.host.text = finding;
    return;
  }
  // Only a pass ends the verdict `down`, and shows the group that the node takes this canary.
  const bool owes_pass = failures_ >= fall_ || (passed && !reported_);
  if (passed || failures_ < fall_) failures_ = 0;
  warns_ = !finding.empty() && !owes_pass;
  reported_ = reported_ || passed || warns_;
  if (!warns_) return;
  result.outcome = Outcome::Warned;
  result.detail = result.host.text = finding;
}

bool OllamaChooser::is_in_use(const RunningModel& model, std::int64_t now_seconds) const {
  constexpr std::int64_t kAboutNow = 2, kForEver = std::int64_t{365} * 24 * 3600;
  const auto expires = parse_rfc3339(model.expires_at);
  if (!expires) return model.expires_at.empty();
  const std::int64_t left = *expires - now_seconds;
  if (left > kForEver) return true;
  if (left < -kAboutNow) return true;   // a request holds it past its expiry
  if (left <= kAboutNow) return false;  // it may be gone when the canary arrives
  // The gateway's proof follows a node's first canary, which a lone request would never meet.
  if (!reported_ && new_before_.contains(model.name)) return true;
  const auto before = expiry_.find(model.name);
  return before != expiry_.end() && before->second != model.expires_at;
}

bool OllamaChooser::rests_after_reload(const std::string& model) const {
  const auto found = reloads_.find(model);
  return found != reloads_.end() && io::Loop::now() < found->second.rests_until;
}

void OllamaChooser::watch(const io::HttpAnswer& running) {
  std::vector<RunningModel> models = candidates(running);
  if (models.empty()) return client_.rest("no model is loaded");
  if (must_prove()) return describe(models.front(), /*loads=*/false);
  std::erase_if(models, [&](const RunningModel& model) { return rests_after_reload(model.name); });
  if (models.empty()) {
    return client_.rest(
        "a canary made Ollama reload the model; give the canary the load options of your users, "
        "such as `ollama: {num_batch: 256}`");
  }
  const std::int64_t now = server_seconds(running);
  core::NodeSituation situation = node_.situation();
  situation.sleeps = false;  // its models expire instead
  // A user's open request holds the only model anyway, and its expiry shows that only afterwards.
  const bool runs = situation.users.running > 0 || node_.record().seen_running > watch_began_;
  using Decision = core::InferencePolicy::Decision;
  Decision refusal;
  for (const RunningModel& model : models) {
    canary_.model = model.name;
    const bool is_held = is_in_use(model, now) || (models.size() == 1 && runs);
    const Decision decision = node_.policy().canary(
        canary_, {.is_new = new_.contains(model.name), .is_held = is_held}, situation);
    if (decision.is == Decision::Is::Send) return describe(model, /*loads=*/false);
    if (decision.is > refusal.is) refusal = decision;
  }
  if (refusal.is != Decision::Is::Wait || io::Loop::now() >= watch_ends_)
    return client_.withhold(refusal);
  const core::Duration step = std::min(kUseWatchMax, client_.timeout() / 4) / kUseWatchSamples;
  client_.wait(step, [this] {
    client_.restart_latency();
    client_.fetch(prefix_ + "/api/ps", [this](const io::HttpAnswer& again) { watch(again); });
  });
}

void OllamaChooser::load(const std::string& model) {
  if (gateway::has_ollama_cloud_tag(model)) return refuse_remote(model);
  if (on_disk_.find(model) == nullptr) {
    return client_.give_up(core::Obstacle::NoModel,
                           "no model is loaded, and none is known to load: set `model: {id}`");
  }
  describe({.name = on_disk_.find(model)->id}, /*loads=*/true);
}

/// Its response would say nothing about the node, and may cost money. It is never loaded.
void OllamaChooser::refuse_remote(const std::string& model) {
  client_.give_up(core::Obstacle::NoModel, "no model is loaded, and Ollama serves " +
                                               printable(model) +
                                               " remotely: set `model: {id}` to a local model");
}

void OllamaChooser::describe(RunningModel model, bool loads) {
  node_.record().model(model.name).asked = io::Loop::now();  // also if it cannot be asked
  choice_ = {
      .model = model.name, .server = Server::Ollama, .loads = loads, .load_options = spec_options_};
  choice_.context = model.context_length;
  if (const ListedModel* listed = on_disk_.find(model.name)) choice_.created = listed->created;
  const bool as_before = loads && is_same_ollama_model(model.name, last_.model);
  if (as_before) choice_.load_options = last_.load_options;
  // caused_reload() needs the time that Ollama takes to read the model's metadata. `system` only
  // changes this response, and keeps Ollama from serving it from a cache.
  const std::string body = dump_json({{"model", model.name}, {"system", "-"}});
  const auto described = [this, model = std::move(model),
                          asked = io::Loop::now()](const io::HttpAnswer& answer) {
    describing_took_ = io::Loop::now() - asked;
    const ModelFacts facts = parse_model_facts(answer.body);
    if (facts.is_remote) return refuse_remote(model.name);
    choice_.serves = facts.serves;
    if (!facts.askable) {
      return client_.give_up(core::Obstacle::Request,
                             printable(model.name) + " neither writes text nor embeds");
    }
    if (!choice_.loads) return ask_loaded(model, facts);
    // Users of an embedding model name no context, and Ollama's default is above the trained one.
    if (facts.serves == core::RequestKind::Embeddings &&
        field(choice_.load_options, "num_ctx") == facts.trained_context) {
      choice_.load_options = spec_options_;
    }
    settle();
  };
  client_.fetch(prefix_ + "/api/show", described, body);
}

void OllamaChooser::ask_loaded(const RunningModel& model, const ModelFacts& facts) {
  const std::int64_t given = spec_options_.value("num_ctx", std::int64_t{0});
  if (model.context_length == 0) {
    if (given > 0 || model.expires_at.empty() || must_prove()) return settle();
    return client_.rest(
        "this Ollama does not tell the model's context; give the canary `ollama: {num_ctx}`");
  }
  const bool at_limit = model.context_length == facts.trained_context;
  if (at_limit && given >= model.context_length) return settle();
  choice_.load_options["num_ctx"] = model.context_length;
  if (!at_limit) return settle();
  client_.fetch(prefix_ + "/api/version", [this, model](const io::HttpAnswer& answer) {
    compares_clamped_context(answer.body) ? settle() : ask_at_trained_context(model);
  });
}

/// The model was loaded with this `num_ctx` or any larger one, and only that one avoids a reload.
void OllamaChooser::ask_at_trained_context(const RunningModel& model) {
  const bool embeds = choice_.serves == core::RequestKind::Embeddings;
  // No embedding takes long, so requests without a response are failing ones.
  const bool users_fail = embeds && node_.is_suspect();
  if (!must_prove() && !users_fail) {
    return client_.rest("Ollama tells only that `num_ctx` is " +
                        std::to_string(model.context_length) +
                        " or more; give the canary `ollama: {num_ctx}` as your users or the node's "
                        "default have it");
  }
  if (embeds) choice_.load_options.erase("num_ctx");
  settle();
}

/// A loaded model is asked with its users' options, unless the spec has others. A load does without
/// them, because they may be what made it fail.
void OllamaChooser::settle() {
  last_ = choice_;
  const core::UsersSay users = node_.users();
  for (const auto& [model, text] : users.activity.load_options) {
    if (choice_.loads || !core::names_model(model, choice_.model)) continue;
    nlohmann::json options = parse_json(text);
    if (!options.is_object()) continue;
    options.update(choice_.load_options);
    choice_.load_options = std::move(options);
  }
  chosen_(choice_);
}

void OllamaChooser::has_responded() {
  if (loaded_before_) loaded_before_->insert(choice_.model);
}

bool OllamaChooser::caused_reload(core::Duration load_duration) {
  // Ollama looks at a starting runner every 250 ms. For a loaded model `load_duration` is the time
  // to read its metadata, which /api/show has just done too.
  constexpr core::Duration kShortestLoad = std::chrono::milliseconds(250);
  if (choice_.loads || new_.contains(choice_.model)) return false;
  if (load_duration < kShortestLoad + 2 * describing_took_) {
    reloads_.erase(choice_.model);
    return false;
  }
  if (must_prove()) return true;
  if (reloads_.size() >= NodeRecord::kModelsMax) reloads_.erase(reloads_.begin());
  // Once may be a slow moment of the server, or a load that a user began.
  Reloads& reloads = reloads_[choice_.model];
  reloads.rests_until = ++reloads.in_a_row > 1 ? core::kNever : io::Loop::now() + kRestAfterReload;
  return true;
}

}  // namespace fettle::probes
