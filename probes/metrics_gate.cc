// Happy path: GET /props → at a router GET /v1/models → a model that is loaded and awake → open.
// Otherwise there is nothing to see.
#include "probes/metrics_gate.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/detect/signals.h"
#include "probes/canary/model_list.h"
#include "probes/completion.h"
#include "probes/engine_json.h"
#include "probes/slots/slot_reader.h"

namespace fettle::probes {

MetricsGate::MetricsGate(const Target& target, ProbeContext& context)
    : declared_(target.model.id),
      node_(target, context),
      patience_(context.loop),
      asker_(target, context) {
  asker_.connection().set_keep(false);  // each open connection holds a thread of llama.cpp
  asker_.set_on_body([this](std::string_view bytes, core::Duration) {
    page_ += bytes;
    return page_.size() <= Completion::kBytesMax;
  });
}

void MetricsGate::pass(core::Duration timeout, Probe::Done done, Open open,
                       std::function<void()> silent) {
  ended_ = [this, done = std::move(done), open = std::move(open)](Look look) {
    if (look.outcome == core::Outcome::Pass) {
      return open(model_.empty() ? "" : "model=" + url_part(model_) + "&autoload=false");
    }
    if (look.outcome != core::Outcome::CannotProbe) look.outcome = core::Outcome::Nothing;
    done(std::move(look));
  };
  if (silent && is_awake_) {
    patience_.start(std::min(timeout / 2, SlotReader::kPatience),
                    [this, silent = std::move(silent)] {
                      ended_ = nullptr;
                      silent();
                    });
  }
  if (std::exchange(asking_, true)) return;
  const auto ended = [this](Look look) {
    asking_ = false;
    if (look.outcome == core::Outcome::Timeout && patience_.active()) return;  // it stays silent
    patience_.stop();
    if (const auto report = std::exchange(ended_, nullptr)) report(std::move(look));
  };
  asker_.begin(timeout, ended,
               [this] { get("/props", [this](const std::string& body) { take_props(body); }); });
}

void MetricsGate::take_props(const std::string& body) {
  const nlohmann::json props = parse_json(body);
  can_sleep_ = props.contains("is_sleeping");
  const nlohmann::json& modalities = field(props, "modalities");
  multimodal_ =
      !modalities.is_object() || std::count(modalities.begin(), modalities.end(), true) > 0;
  several_models_ = false;
  if (text_field(props, "role") == "router") {
    return get("/v1/models", [this](const std::string& list) { at_router(list); });
  }
  model_.clear();
  if (field(props, "is_sleeping") != true) return open_unless_idle();
  node_.record().sleeps = true;
  idle_readings_ = 0;  // whoever wakes it has work for it
  is_awake_ = false;
  rest("the node sleeps");
}

void MetricsGate::get(const std::string& path, std::function<void(const std::string&)> then) {
  page_.clear();
  asker_.ask({.path = path}, [this, then = std::move(then)](const io::HttpAnswer&) {
    then(std::exchange(page_, {}));
  });
}

void MetricsGate::at_router(const std::string& list) {
  const ModelList listed = parse_model_list(list).value_or(ModelList{});
  const ListedModel* declared = listed.find(declared_);
  const auto best = std::ranges::max_element(listed.models, {}, [&](const ListedModel& model) {
    return std::tuple(model.state == ListedModel::State::Loaded, node_.turn_of(model.id).first,
                      &model == declared, model.id == model_);
  });
  if (best == listed.models.end() || best->state != ListedModel::State::Loaded) {
    idle_readings_ = 0;
    is_awake_ = false;
    return rest("no model is loaded and awake");
  }
  if (std::exchange(model_, best->id) != best->id) idle_readings_ = 0;
  std::set<std::string> loaded;
  for (const ListedModel& model : listed.models) {
    if (model.state == ListedModel::State::Loaded) loaded.insert(model.id);
  }
  several_models_ = loaded.size() > 1;
  node_.record().changes_models = true;
  if (best->may_sleep) node_.record().sleeps = true;
  open_unless_idle(loaded);
}

/// A single server does not tell whether it is set to sleep. So it is left alone once, for a time
/// that holds a whole pause between two canaries.
void MetricsGate::open_unless_idle(const std::set<std::string>& loaded) {
  is_awake_ = true;
  if (!node_.policy().may_read_counters(!model_.empty(), node_.situation(loaded)))
    return rest("reading its metrics would keep a model from being unloaded");
  constexpr int kIdleReadingsBeforeTrial = 3;
  constexpr core::Duration kTrial = std::chrono::minutes(1);
  const bool needed = node_.has_users() || node_.is_suspect();
  if (needed) idle_readings_ = 0;
  if (can_sleep_ && !trial_ends_ && idle_readings_ >= kIdleReadingsBeforeTrial) {
    trial_ends_ = io::Loop::now() + kTrial;
  }
  const bool on_trial = trial_ends_ && io::Loop::now() < *trial_ends_;
  if (idle_readings_ == 0 || !(node_.record().sleeps || on_trial)) {
    return asker_.look().answer(core::Outcome::Pass, "");
  }
  rest("the node is idle, and reading its metrics would keep it awake");
}

void MetricsGate::rest(const std::string& why) {
  asker_.look().answer(core::Obstacle::Resting, core::Outcome::Nothing, kRestingPrefix + why);
}

void MetricsGate::read(const core::Values& readings) {
  constexpr int kCountedMax = 1000;
  const auto value = [&](const char* name) {
    const auto found = readings.find(name);
    return found == readings.end() ? std::nullopt : std::optional(found->second);
  };
  const core::Value none = 0.0;
  const bool still = heartbeat_ == value(core::kHeartbeat);
  heartbeat_ = value(core::kHeartbeat);
  const bool idle = still && value(core::kRunning) == none && value(core::kWaiting) == none;
  idle_readings_ = idle ? std::min(idle_readings_ + 1, kCountedMax) : 0;
}

}  // namespace fettle::probes
