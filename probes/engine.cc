// Happy path: read the engine's counters → those that are asked for, as readings → Pass. What they
// mean one after the other is decided in core/detect/signals.h.
// Failures: none. Without an answer, or without the counters that are asked for, there is nothing
// to see: an engine may have them switched off, or at a port that is closed.
#include <algorithm>
#include <optional>
#include <utility>

#include "core/detect/recent_looks.h"
#include "core/detect/signals.h"
#include "probes/metrics_gate.h"
#include "probes/metrics_page.h"
#include "probes/probed_node.h"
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
    if (std::ranges::any_of(core::list_option(options_, core::kHeartbeat), of_llamacpp)) {
      gate_.emplace(target, context);
    }
  }

  void look(core::Duration timeout, Done done) override {
    if (!gate_) return read(timeout, std::move(done), "");
    gate_->pass(timeout, done, [this, done, end = io::Loop::now() + timeout](const auto& query) {
      read(end - io::Loop::now(), done, query);
    });
  }

 private:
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
                      (gate_ ? "start it with --metrics" : "switch them on, or set `path`") + " (" +
                      look.detail + ")";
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
    fold_vllm_series(found);
    if (found.empty()) {
      return page_->lacks("none of the counters in the spec is there");
    }
    if (gate_) gate_->read(found);
    const core::UsersSay users = context_.users ? context_.users(target_.node) : core::UsersSay{};
    if (users.unanswered > 0) found[core::kGiven] = double(users.unanswered);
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
