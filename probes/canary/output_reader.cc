#include "probes/canary/output_reader.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "base/text.h"
#include "core/detect/agreement.h"
#include "probes/canary/vectors.h"
#include "probes/completion.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

using nlohmann::json;
using Choices = std::vector<core::TokenChoice>;

/// llama.cpp writes null for NaN.
double logprob_of(const json& value) {
  return value.is_number() ? value.get<double>() : -std::numeric_limits<double>::infinity();
}

/// `[{token, logprob}, …]`, or `{token: logprob, …}`.
std::vector<core::TokenLogprob> candidates_of(const json& top) {
  std::vector<core::TokenLogprob> candidates;
  if (!top.is_structured()) return candidates;
  for (auto one = top.begin(); one != top.end(); ++one) {
    candidates.push_back(top.is_object() ? core::TokenLogprob{one.key(), logprob_of(*one)}
                                         : core::TokenLogprob{text_field(*one, "token"),
                                                              logprob_of(field(*one, "logprob"))});
  }
  return candidates;
}

/// It ends at the first token without candidates: with speculative decoding, llama.cpp has them
/// only for the first one.
template <typename TokenAt, typename TopAt>
Choices choices_of(std::size_t count, TokenAt token_at, TopAt top_at) {
  Choices choices;
  for (std::size_t i = 0; i < std::min(count, core::ModelOutput::kTokensMax); ++i) {
    const std::vector<core::TokenLogprob> candidates = candidates_of(*top_at(i));
    if (candidates.empty()) break;
    choices.push_back(core::token_choice(token_at(i), candidates));
  }
  return choices;
}

Choices choices_in(const json& page) {
  const json& choices = array_field(page, "choices");
  const json& logprobs = field(choices.empty() ? page : choices.front(), "logprobs");
  for (const json* list : {&logprobs, &field(logprobs, "content")}) {
    if (!list->is_array()) continue;
    return choices_of(
        list->size(), [&](std::size_t i) { return text_field((*list)[i], "token"); },
        [&](std::size_t i) { return &field((*list)[i], "top_logprobs"); });
  }
  const json& tokens = array_field(logprobs, "tokens");
  const json& tops = array_field(logprobs, "top_logprobs");
  return choices_of(
      std::min(tokens.size(), tops.size()),
      [&](std::size_t i) { return tokens[i].is_string() ? tokens[i].get<std::string>() : ""; },
      [&](std::size_t i) { return &tops[i]; });
}

}  // namespace

std::optional<Generated> read_generated(std::string_view body, const std::string& prompt) {
  constexpr int kOk = 200;
  Completion completion;
  completion.allow_echo(prompt.size());
  if (!completion.take(body, {})) return std::nullopt;
  const core::Outcome outcome = completion.judge(kOk, prompt).outcome;
  if (outcome != core::Outcome::Pass && outcome != core::Outcome::Nonsense) return std::nullopt;
  const json page = parse_json(body);
  Generated generated{.text = completion.text()};
  generated.output = {.text = beginning(generated.text, core::ModelOutput::kTextBytesMax),
                      .tokens = choices_in(page)};
  for (const json* count :
       {&field(field(page, "usage"), "prompt_tokens"), &field(page, "prompt_eval_count")}) {
    if (count->is_number_integer()) generated.prompt_tokens = count->get<std::int64_t>();
  }
  return generated;
}

std::optional<core::ModelOutput> read_embedding(std::string_view body) {
  const Numbers numbers = judge_embedding(body);
  if (numbers.outcome == core::Outcome::BadBody) return std::nullopt;
  return core::ModelOutput{.direction = core::direction_of(numbers.values)};
}

}  // namespace fettle::probes
