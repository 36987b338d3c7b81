#include "daemon/work/leaderless/own_alerts.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace fettle::daemon {
namespace {

constexpr std::uint64_t kAlertsOfOneStart = 1'000'000;
/// Of faults, and of services. A pager cuts a longer text.
constexpr std::size_t kSentencesMax = 6;

std::string first_sentences(std::vector<std::string> sentences) {
  const std::size_t more = sentences.size() - std::min(sentences.size(), kSentencesMax);
  sentences.resize(sentences.size() - more);
  if (more > 0) sentences.push_back("And " + std::to_string(more) + " more.");
  return sentences.empty() ? "" : joined(sentences, " ") + " ";
}

}  // namespace

OwnAlerts::OwnAlerts(const std::string& cluster, std::string self, std::uint64_t starts,
                     core::Time now)
    : self_(std::move(self)),
      state_{.cluster = cluster},
      distress_(state_, cluster + "/no_leader-" + self_ + "-", now, kAfter,
                starts * kAlertsOfOneStart),
      led_at_(now) {}

bool OwnAlerts::has_news(core::Time now, const OwnView::Faults& faults) {
  std::erase_if(faults_, [&](const auto& one) {
    return !faults.contains(one.first) &&
           (!one.second.told || now - one.second.seen >= kForgottenAfter);
  });
  for (const auto& [what, sentence] : faults) {
    faults_.try_emplace(what, Fault{.since = now}).first->second.seen = now;
  }
  return std::ranges::any_of(faults_, [now](const auto& one) {
    return !one.second.told && now - one.second.since >= kFaultLasts;
  });
}

std::optional<group::Sending> OwnAlerts::due(core::Time now, bool led,
                                             const AgentFallback& fallback, const OwnView& view) {
  if (led) {
    led_at_ = now;
    alerted_at_.reset();
    faults_.clear();
  } else if (has_news(now, view.faults()) && now - alerted_at_.value_or(now) >= kFaultLasts) {
    distress_.worsen(now);
  }
  if (!distress_.look(now, !led, fallback.index)) return std::nullopt;
  core::Spec spec;
  spec.receivers = fallback.told.receivers;
  if (!spec.receivers.empty()) spec.route.receiver = spec.receivers.front().name;
  group::Sending sending =
      distress_.take(spec, text(now, fallback, view),
                     self_ + " has a leader again, which repairs and reports what is still wrong.");
  if (!led) alerted_at_ = now;
  for (auto& [what, fault] : faults_) fault.told = true;
  return sending;
}

/// A later alert begins with its news.
std::string OwnAlerts::text(core::Time now, const AgentFallback& fallback,
                            const OwnView& view) const {
  std::vector<std::string> news;
  std::vector<std::string> known;
  for (const auto& [what, sentence] : view.faults()) {
    const bool is_news = alerted_at_ && !faults_.at(what).told;
    (is_news ? news : known).push_back(sentence);
  }
  const core::Duration lasts = std::chrono::floor<std::chrono::seconds>(now - led_at_);
  const std::string advice =
      "To do: start " + few(fallback.voters) +
      " and its fettled, or repair the network. If it is gone for good: fettle takeover";
  return first_sentences(news) + self_ + " has reached no leader for " + core::to_string(lasts) +
         ". " + view.repairs() + " " + first_sentences(view.capacity()) + first_sentences(known) +
         (why_absent_.empty() ? advice : why_absent_) + " (cluster.no_leader)";
}

}  // namespace fettle::daemon
