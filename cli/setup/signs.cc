#include "cli/setup/signs.h"

#include <limits>
#include <nlohmann/json.hpp>

namespace fettle::cli::setup {
namespace {

bool text_matches(std::string_view pattern, std::string_view text) {
  if (pattern == "none") return text.empty();
  if (!pattern.ends_with('*')) return text == pattern;
  return !text.empty() && text.starts_with(pattern.substr(0, pattern.size() - 1));
}

bool passes_test(const Answers& answers, const spec::ResponseTest& test) {
  constexpr int kStatusOk = 200;
  const auto found = answers.find(test.path);
  if (found == answers.end() || (!test.any_status && found->second.status != kStatusOk))
    return false;
  const std::string& body = found->second.body;
  const auto is_there = [&](std::string_view text) {
    return body.contains(text) || (text.starts_with('\n') && body.starts_with(text.substr(1)));
  };
  return std::ranges::all_of(test.contains, is_there) &&
         std::ranges::all_of(test.json, [&](const auto& wanted) {
           return text_matches(wanted.second, text_at_place(body, wanted.first));
         });
}

}  // namespace

std::string text_at_place(const std::string& body, const std::string& place) {
  // Each sign parses the body anew, so what lies deeper than its place is not built.
  const auto keep = [deepest = std::ranges::count(place, '/')](
                        int depth, auto /*event*/, auto& /*value*/) { return depth <= deepest; };
  const auto whole = nlohmann::json::parse(body, keep, false);
  const nlohmann::json::json_pointer at(place);
  return whole.contains(at) && whole[at].is_string() ? whole[at].get<std::string>() : "";
}

Recognised recognise(const Answers& answers, const spec::Engines& engines) {
  const auto passes = [&](const spec::ResponseTest& test) { return passes_test(answers, test); };
  Recognised best;
  std::int64_t best_rank = std::numeric_limits<std::int64_t>::max();
  for (const auto& [name, engine] : engines) {
    for (const spec::EngineSign& sign : engine.signs) {
      if (sign.rank >= best_rank || !std::ranges::all_of(sign.all, passes)) continue;
      if (sign.unless && passes(*sign.unless)) continue;
      best_rank = sign.rank;
      best = {name, sign.all.front().path + " responds as " + engine.title + " does"};
    }
  }
  return best;
}

Words paths_of_signs(const spec::Engines& engines) {
  Words paths;
  const auto add = [&](const spec::ResponseTest& test) {
    if (!has(paths, test.path)) paths.push_back(test.path);
  };
  for (const auto& [name, engine] : engines) {
    for (const spec::EngineSign& sign : engine.signs) {
      std::ranges::for_each(sign.all, add);
      if (sign.unless) add(*sign.unless);
    }
  }
  return paths;
}

}  // namespace fettle::cli::setup
