#include "api/views/node_details.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/views/agreement_views.h"
#include "api/views/explanations.h"
#include "api/views/host_views.h"
#include "base/text.h"
#include "core/health/assignment.h"
#include "core/health/votes.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

/// A default probe that has nothing to say, such as `gpu` on a host without one.
bool is_silent(const core::NodeState& node, const core::ProbeSpec& probe) {
  if (probe.from != core::From::Host || !is_default_host_probe(probe.name)) return false;
  return std::ranges::all_of(core::lookers_from(node, probe.from), [&](const std::string& host) {
    const core::ClassOpinion* said = core::said_by(node, host, probe.question());
    if (said == nullptr || said->outcome == core::Outcome::Nothing) return true;
    if (core::is_bad(said->grade)) return said->probe != probe.name;
    return probe.kind == "gpu" && said->host.gpus.empty() && !said->blind;
  });
}

/// By question the names of the probes that ask it.
std::map<core::Question, std::vector<std::string>> probes_of(const core::State& state,
                                                             const core::NodeState& node) {
  std::map<core::Question, std::vector<std::string>> probes;
  for (const core::ProbeSpec& probe : probes_for(state, node)) {
    if (probe.affects == core::Affects::None || is_silent(node, probe)) continue;
    probes[probe.question()].push_back(probe.name);
  }
  return probes;
}

/// `canary: no answer in time (2 of 3)`, by whether it speaks for the node, against it, or neither.
ordered_json says_view(const core::State& state, const core::NodeState& node) {
  ordered_json says = {{"for", ordered_json::array()},
                       {"against", ordered_json::array()},
                       {"unknown", ordered_json::array()}};
  for (const auto& [question, names] : probes_of(state, node)) {
    const auto& lookers = core::lookers_from(node, question.from);
    std::map<std::pair<std::string, std::string>, std::size_t> words;
    for (const std::string& member : lookers) {
      const core::ClassOpinion* said = core::said_by(node, member, question);
      const bool bad = said != nullptr && core::is_bad(said->grade);
      const bool well = said != nullptr && said->grade == core::Verdict::Healthy;
      const bool nothing = said != nullptr && said->outcome == core::Outcome::Nothing;
      const bool explained = bad && !said->host.text.empty();
      const std::string word = explained ? said->host.text
                               : bad     ? std::string(in_plain_words(said->outcome))
                               : well    ? "passes"
                               : nothing ? "no data"
                               : said != nullptr && said->blind ? "cannot run"
                                                                : "not decided yet";
      ++words[{bad ? "against" : well ? "for" : "unknown", word}];
    }
    for (const auto& [word, count] : words) {
      const std::string votes =
          " (" + std::to_string(count) + " of " + std::to_string(lookers.size()) + ")";
      says[word.first].push_back(joined(names) + ": " + word.second +
                                 (is_single_host(state) ? "" : votes));
    }
  }
  return says;
}

}  // namespace

ordered_json looks_view(const std::vector<core::ProbeLooks>& probes) {
  ordered_json all = ordered_json::array();
  for (const core::ProbeLooks& probe : probes) {
    const bool sees_nothing = std::ranges::all_of(
        probe.looks, [](const auto& one) { return one.outcome == core::Outcome::Nothing; });
    if (sees_nothing && is_default_host_probe(probe.probe)) continue;
    ordered_json looks = ordered_json::array();
    for (const auto& one : probe.looks) {
      looks.push_back({{"outcome", to_string(one.outcome)}, {"took_ms", one.took_ms}});
    }
    all.push_back({{"probe", probe.probe}, {"detail", probe.detail}, {"looks", std::move(looks)}});
  }
  return all;
}

void add_details(ordered_json& view, const Snapshot& snapshot, const std::string& node) {
  view["says"] = says_view(*snapshot.state, snapshot.state->nodes.at(node));
  view["single_host"] = is_single_host(*snapshot.state);
  view["seen_from"] = snapshot.group.self;
  add_host_report(view, snapshot.state->nodes.at(node));
  add_agreement(view, *snapshot.state, node);
}

}  // namespace fettle::api
