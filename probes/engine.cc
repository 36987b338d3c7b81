// Happy path: read the engine's counters → those that are asked for, as readings → Pass. What they
// mean one after the other is decided in core/signals.h.
// Failures: none. Without an answer, or without the counters that are asked for, there is nothing
// to see: an engine may have them switched off, or at a port that is closed.
#include <algorithm>
#include <optional>
#include <utility>

#include "core/detect/recent_looks.h"
#include "core/detect/signals.h"
#include "probes/metrics_gate.h"
#include "probes/metrics_page.h"

namespace fettle::probes {
namespace {

class EngineProbe final : public Probe {
 public:
  EngineProbe(const Target& target, const core::ProbeSpec& spec, MetricsPage::Wanted wanted,
              ProbeContext& context)
      : target_(target), options_(spec.options), wanted_(std::move(wanted)), context_(context) {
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
      done(std::move(look));
    };
    page_->look(timeout, advised, [this](core::Values found) { judge(std::move(found)); });
  }

  void judge(core::Values found) {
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
  return std::make_unique<EngineProbe>(target, spec, std::move(wanted), context);
}

}  // namespace fettle::probes
