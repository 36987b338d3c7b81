// Happy path: GET the text → what is wanted of it → judge. Failures: as the connection ends;
// another status; a text that is too large.
#include "probes/metrics_page.h"

#include <utility>

namespace fettle::probes {
namespace {

constexpr int kFine = 200;

/// The service's secret is for the node's own port: another one may belong to anybody.
Target at_port(Target target, std::int64_t port) {
  if (port == 0 || port == target.address.port) return target;
  target.address.port = static_cast<std::uint16_t>(port);
  target.access.auth = {};
  return target;
}

}  // namespace

MetricsPage::MetricsPage(const Target& target, const core::Options& options, Wanted wanted,
                         core::Outcome unseen, ProbeContext& context)
    : path_(core::text_option(options, "path")),
      wanted_(std::move(wanted)),
      unseen_(unseen),
      has_own_port_(at_port(target, core::integer_option(options, "port", 0)).address !=
                    target.address),
      asker_(at_port(target, core::integer_option(options, "port", 0)), context) {
  if (path_.empty()) path_ = "/metrics";
  asker_.set_on_body(
      [this](std::string_view bytes, core::Duration) { return counters_->take(bytes); });
}

void MetricsPage::look(core::Duration timeout, Probe::Done done, Judge judge) {
  const auto told = [this, unseen = unseen_, done = std::move(done)](Look look) {
    const bool seen = look.outcome == core::Outcome::Pass || look.outcome == core::Outcome::Nothing;
    const bool port_closed = has_own_port_ && look.outcome == core::Outcome::Refused;
    if (port_closed) look.cause.obstacle = core::Obstacle::NoMetrics;
    if (!seen && look.outcome != core::Outcome::CannotProbe) look.outcome = unseen;
    if (look.outcome == core::Outcome::Pass && counters_) look.ranks = counters_->ranks();
    done(std::move(look));
  };
  asker_.begin(timeout, told, [this, judge = std::move(judge)] {
    counters_.emplace(wanted_);
    asker_.ask({.path = path_}, [this, judge](const io::HttpAnswer& answer) {
      if (answer.status != kFine) {
        return this->answer(unseen_, "status " + std::to_string(answer.status));
      }
      core::Values found;
      for (const auto& [name, value] : counters_->found()) found[name] = value;
      judge(std::move(found));
    });
  });
}

}  // namespace fettle::probes
