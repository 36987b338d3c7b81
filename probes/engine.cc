// Happy path: read the engine's slots and counters → those that are asked for, as readings → Pass.
// What they mean one after the other is decided in core/detect/signals.h. Failures: none. Without
// an answer, or without the counters that are asked for, there is nothing to see: an engine may
// have them switched off, or at a port that is closed.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "core/detect/recent_looks.h"
#include "core/detect/signals.h"
#include "probes/metrics_gate.h"
#include "probes/metrics_page.h"
#include "probes/probed_node.h"
#include "probes/slots/node_slots.h"
#include "probes/vllm_state.h"

namespace fettle::probes {
namespace {

class EngineProbe final : public Probe {
 public:
  EngineProbe(const Target& target, const core::ProbeSpec& spec, MetricsPage::Wanted wanted,
              ProbeContext& context)
      : target_(target),
        options_(spec.options),
        wanted_(std::move(wanted)),
        context_(context),
        node_(target, context) {
    if (reads_vllm_sleep(options_)) sleep_.emplace(target, node_, context);
    const auto of_llamacpp = [](const std::string& name) { return name.starts_with("llamacpp:"); };
    const std::string slots = core::text_option(options_, "slots");
    const std::vector<std::string> heartbeat = core::list_option(options_, core::kHeartbeat);
    if (slots == "node" || std::ranges::any_of(heartbeat, of_llamacpp)) {
      gate_.emplace(target, context);
    }
    // Counters that an operator has named for Ollama, as of an exporter, replace its runners.
    if (slots == "node" || (slots == "runners" && heartbeat.empty())) {
      slots_.emplace(target, context);
    }
  }

  void look(core::Duration timeout, Done report) override {
    const Done done = [this, report = std::move(report)](Look look) {
      report(with_users(std::move(look)));
    };
    if (!gate_) return slots_ ? read_runners(timeout, done) : read(timeout, done, "");
    const core::Time began = io::Loop::now();
    const auto open = [this, done, end = began + timeout](const auto& query) {
      slots_ ? read_slots(end, done, query) : read(end - io::Loop::now(), done, query);
    };
    // A hang may hold the lock that /props needs too, which shows the same as silent slots.
    const auto silent = [this, done, began] {
      const bool has_work = slots_->needs_reading();
      if (has_work) slots_->unanswered();
      done(with_slots(has_work, began));
    };
    const bool has_slots = slots_ && slots_->are_known();
    gate_->pass(timeout, done, open, has_slots ? silent : std::function<void()>());
  }

 private:
  void read_runners(core::Duration timeout, const Done& done) {
    const bool reads = slots_->needs_reading();
    const auto finish = [this, done, reads, began = io::Loop::now()] {
      done(slots_->are_known() ? with_slots(reads, began) : slots_->why_unknown());
    };
    reads ? slots_->read_runners(timeout, finish) : slots_->skip(finish);
  }

  /// The metrics follow, for the length of the queue. If they block, the last ones stand.
  void read_slots(core::Time end, const Done& done, const std::string& query) {
    const bool reads = slots_->needs_reading() || !metrics_.empty() || query != query_;
    const core::Time began = io::Loop::now();
    const auto finish = [=, this](Look metrics) {
      const bool are_off = metrics.cause.obstacle == core::Obstacle::NoMetrics;
      if (!slots_->are_known()) return done(std::move(metrics));
      if (metrics.outcome == core::Outcome::Pass || are_off) metrics_ = std::move(metrics.readings);
      done(with_slots(reads, began));
    };
    const auto read_metrics = [=, this] {
      if (slots_->is_silent()) return done(with_slots(true, began));
      const core::Duration left = end - io::Loop::now();
      read(slots_->are_known() ? std::min(left, SlotReader::kPatience) : left, finish, query);
    };
    reads ? slots_->read_node(query, end - began, read_metrics) : read_metrics();
  }

  /// Slots that were not read just now give no readings: a request may run there unseen.
  Look with_slots(bool were_read, core::Time began) {
    Look look{
        .outcome = core::Outcome::Pass, .readings = metrics_, .latency = io::Loop::now() - began};
    slots_->add_to(look);
    if (!were_read) look.readings.clear();
    if (gate_ && gate_->has_several_models()) look.step.model.reset();
    return look;
  }

  /// The heartbeat of SGLang may move for its own health path.
  void note_bypass(core::Values& readings) {
    core::EngineCounters counters = core::EngineCounters::in(readings);
    if (joined(wanted_[core::kHeartbeat]).contains("sglang")) counters.heartbeat.reset();
    if (node_.shows_bypass(counters)) readings[core::kBypassed] = 1.0;
  }

  /// Adds what this host's load balancer knows of the node's requests.
  Look with_users(Look look) {
    if (look.outcome != core::Outcome::Pass) return look;
    const core::NodeSituation node = node_.situation();
    const core::UsersSay& users = node.users;
    if (node_.policy().excuses_silence(node) &&
        core::EngineCounters::in(look.readings).running == 1.0) {
      return {.outcome = core::Outcome::Nothing,
              .detail = std::string(kRestingPrefix) + "the node reads the depth check's prompt",
              .cause = {.obstacle = core::Obstacle::Resting}};
    }
    note_bypass(look.readings);
    if (users.unanswered > 0) look.readings[core::kGiven] = double(users.unanswered);
    const bool multimodal = gate_    ? gate_->is_multimodal()
                            : slots_ ? slots_->has_multimodal_runner()
                                     : gets_media_;
    const double running = core::EngineCounters::in(look.readings).running.value_or(0);
    if (running > 0) node_.record().seen_running = io::Loop::now() - look.latency;
    // A canary runs beside others, unless it may wait for a slot.
    const double own = node_.record().canary_waits && !look.step.from_slots ? 1 : 0;
    look.step.may_prepare = core::may_prepare(look.step, users, multimodal, running - own);
    look.step.unread_bytes = users.unread_bytes;
    return look;
  }

  void read(core::Duration timeout, Done done, const std::string& query) {
    if (!page_ || query != query_) {
      query_ = query;
      core::Options options = options_;
      const std::string path = core::text_option(options, "path");
      const char* mark = path.find('?') == std::string::npos ? "?" : "&";
      if (!query.empty()) options["path"] = (path.empty() ? "/metrics" : path) + mark + query;
      page_.emplace(target_, options, wanted_, core::Outcome::Nothing, context_);
    }
    const auto advised = [this, done = std::move(done)](Look look) {
      if (look.cause.status == 501 || look.cause.status == 404) {
        look.cause.obstacle = core::Obstacle::NoMetrics;
        look.detail = std::string("its metrics are off: ") +
                      (gate_ ? "start it with --metrics, or without --no-slots"
                             : "switch them on, or set `path`") +
                      " (" + look.detail + ")";
      }
      for (auto& [rank, readings] : look.ranks) fold_vllm_series(readings);
      add_sleep(std::move(look), done);
    };
    page_->look(timeout, advised, [this](core::Values found) { judge(std::move(found)); });
  }

  /// The counters come first, because an engine that hangs still serves them.
  void add_sleep(Look look, const Done& done) {
    if (!std::exchange(responded_, false) || !sleep_) return done(std::move(look));
    sleep_->ask([look = std::move(look), done](bool asleep) mutable {
      if (asleep) {
        look.outcome = core::Outcome::Pass;
        look.readings[core::kAsleep] = 1.0;
      }
      done(std::move(look));
    });
  }

  /// It outlasts a restart of the engine, whose users stay the same. Fettle's own long prompts are
  /// in the histogram too, but they stay within this bound and so never raise it.
  void note_prompt_sizes() {
    constexpr double kTokensMax = 1e9;
    const auto tokens = page_->exceeded();
    if (!tokens) return;
    std::optional<std::int64_t>& known = node_.record().prompt_tokens;
    known = std::max(known.value_or(0), static_cast<std::int64_t>(std::min(*tokens, kTokensMax)));
  }

  void judge(core::Values found) {
    responded_ = true;
    note_prompt_sizes();
    note_corrupted_requests(found, node_.record());
    gets_media_ = may_get_media(found);
    fold_vllm_series(found);
    if (found.empty()) {
      return page_->lacks("none of the counters in the spec is there");
    }
    if (gate_) gate_->read(found);
    const bool beats = found.contains(core::kHeartbeat);
    page_->answer(core::Outcome::Pass, beats ? "" : std::string(core::kNotThere) + core::kHeartbeat,
                  std::move(found));
  }

  Target target_;
  core::Options options_;
  MetricsPage::Wanted wanted_;
  ProbeContext& context_;
  ProbedNode node_;
  std::optional<VllmSleep> sleep_;
  bool responded_ = false;           // the present probe has got the page
  std::optional<MetricsGate> gate_;  // for llama.cpp
  std::string query_;                // that `page_` asks with
  std::optional<MetricsPage> page_;
  bool gets_media_ = true;
  std::optional<NodeSlots> slots_;
  core::Values metrics_;  // the newest beside the slots; empty: they are off
};

}  // namespace

Result<std::unique_ptr<Probe>> make_engine(const core::ProbeSpec& spec, const Target& target,
                                           ProbeContext& context) {
  MetricsPage::Wanted wanted;
  for (const char* name :
       {core::kHeartbeat, core::kRunning, core::kWaiting, core::kMemory, core::kAsleep}) {
    wanted[name] = core::list_option(spec.options, name);
  }
  want_vllm_series(wanted);
  wanted[Counters::kBuckets] = {"vllm:request_prompt_tokens_bucket",
                                "sglang:prompt_tokens_histogram_bucket"};
  return std::make_unique<EngineProbe>(target, spec, std::move(wanted), context);
}

}  // namespace fettle::probes
