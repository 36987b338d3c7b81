#include "cli/up/trial_judge.h"

#include "cli/setup/words.h"

namespace fettle::cli::up {
namespace {

using nlohmann::ordered_json;

std::string text_of(const ordered_json& object, const char* key) {
  return object.contains(key) && object[key].is_string() ? object[key].get<std::string>() : "";
}

/// `looks` has its newest results at this fettled, the oldest first.
ordered_json canary_of(const ordered_json& node) {
  for (const ordered_json& probe : node.value("probes", ordered_json::array())) {
    if (text_of(probe, "probe") == "canary" && probe.contains("looks")) return probe;
  }
  return {{"looks", ordered_json::array()}};
}

/// Also before its first result.
bool has_canary(const ordered_json& node) {
  return node.value("says", ordered_json()).dump().contains("\"canary: ");
}

std::string what_run_awaits(const ordered_json& run) {
  for (const ordered_json& step : run.value("steps", ordered_json::array())) {
    if (text_of(step, "id") != text_of(run, "step")) continue;
    if (text_of(step, "state") == "pending") return "Waiting for another run to end.";
    if (text_of(step, "action") == "traffic.isolate")
      return "The old command serves until a moment without requests.";
    if (text_of(step, "action") == "wait.idle")
      return "New requests are held. The last responses are ending.";
    if (text_of(step, "action") == "unit.restart") return "Stopping the old command.";
  }
  return "";
}

}  // namespace

bool is_open_run(const ordered_json& run) {
  return text_of(run, "state") == "running" || text_of(run, "state") == "waiting";
}

bool is_fit(const ordered_json& node) {
  return text_of(node, "verdict") == "healthy" || text_of(node, "verdict") == "degraded";
}

void TrialJudge::note_old_command(const ordered_json& node) {
  old_results_ = canary_of(node)["looks"];
}

/// After a very quick start, the verdict still rests on the old command's canary.
Judgement TrialJudge::judge_start(const ordered_json& node, core::Time now) {
  fit_since_ = is_fit(node) ? std::min(fit_since_, now) : core::kNever;
  const ordered_json canary = canary_of(node);
  const ordered_json& results = canary["looks"];
  const std::string last = results.empty() ? "" : text_of(results.back(), "outcome");
  const bool is_new = !results.empty() && results != old_results_;
  const bool is_refusal = text_of(canary, "detail").contains("status 4");
  const bool fails =
      is_new && !is_refusal && setup::has({"bad_status", "bad_body", "nonsense", "timeout"}, last);
  if (fails && results.size() > 1 && text_of(results[results.size() - 2], "outcome") == last)
    return {Judgement::Is::Failed, "its test requests fail: " + text_of(canary, "detail")};
  if (!is_fit(node) || fails) return {};
  const bool has_passed = is_new && (is_refusal || !setup::has({"refused", "reset"}, last));
  if (has_passed || !has_canary(node) || last == "nothing" || now - fit_since_ >= kCanaryAwaitedFor)
    return {Judgement::Is::Served};
  return {};
}

Judgement TrialJudge::judge_restart(const ordered_json& run, const ordered_json& node,
                                    core::Time now) {
  if (is_open_run(run) && text_of(run, "awaits") != "resume") return {.text = what_run_awaits(run)};
  if (text_of(run, "state") != "succeeded") return {Judgement::Is::Failed, text_of(run, "reason")};
  if (text_of(node, "verdict") == "down") return {Judgement::Is::Failed, text_of(node, "reason")};
  return judge_start(node, now);
}

}  // namespace fettle::cli::up
