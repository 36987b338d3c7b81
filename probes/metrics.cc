// Happy path: read the metrics that are asked for → Pass, with them as readings: `pass` and `warn`
// say what they are to be. Failures: none of its own. One that is missing or no number is not
// known, and never 0: a server that is idle may not have it yet. Without a page of metrics it could
// not look.
#include <utility>

#include "base/text.h"
#include "core/detect/recent_looks.h"
#include "probes/metrics_page.h"

namespace fettle::probes {
namespace {

class MetricsProbe final : public Probe {
 public:
  MetricsProbe(const Target& target, const core::ProbeSpec& spec, core::Texts wanted,
               ProbeContext& context)
      : wanted_(std::move(wanted)),
        page_(target, spec.options, by_name(wanted_), core::Outcome::CannotProbe, context) {}

  void look(core::Duration timeout, Done done) override {
    page_.look(timeout, std::move(done), [this](core::Values found) { judge(std::move(found)); });
  }

 private:
  static MetricsPage::Wanted by_name(const core::Texts& wanted) {
    MetricsPage::Wanted all;
    for (const auto& [name, metric] : wanted) all[name] = {metric};
    return all;
  }
  void judge(core::Values found) {
    std::vector<std::string> missing;
    for (const auto& [name, metric] : wanted_) {
      if (!found.contains(name)) missing.push_back(metric);
    }
    if (missing.empty()) return page_.answer(core::Outcome::Pass, "", std::move(found));
    page_.answer(core::Outcome::Nothing, core::kNotThere + joined(missing), std::move(found));
  }

  core::Texts wanted_;  // by the readings' names
  MetricsPage page_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_metrics(const core::ProbeSpec& spec, const Target& target,
                                            ProbeContext& context) {
  return std::make_unique<MetricsProbe>(target, spec, core::texts_option(spec.options, "metrics"),
                                        context);
}

}  // namespace fettle::probes
