#include "gateway/formats/rest.h"

#include <algorithm>
#include <array>

#include "gateway/formats/asked_for.h"

namespace fettle::gateway {
namespace {

constexpr std::size_t kStopsMax = 64;
constexpr std::size_t kStopBytesMax = 256;
constexpr std::int64_t kOpenAiDefaultBudget = 16;

/// A request with one of these constrains its output from the first token on, has output that
/// depends on where the prompt ends, or leaves state at its server.
constexpr std::string_view kNeverContinued[] = {"echo",
                                                "suffix",
                                                "grammar",
                                                "json_schema",
                                                "regex",
                                                "ebnf",
                                                "structural_tag",
                                                "structured_outputs",
                                                "guided_json",
                                                "guided_regex",
                                                "guided_choice",
                                                "guided_grammar",
                                                "use_beam_search",
                                                "prompt_logprobs",
                                                "prompt_embeds",
                                                "return_token_ids",
                                                "truncate_prompt_tokens",
                                                "input_ids",
                                                "stop_regex",
                                                "audio"};
/// With one of these, the weights or the template are not those of the proof.
constexpr std::string_view kNeverProven[] = {"lora", "lora_path", "chat_template"};

bool is_structured(std::string_view format) {
  return spans::is_set(format) && spans::member(format, "type") != R"("text")";
}

/// The server may leave the reasoning out without a trace. With Anthropic's `display: omitted` it
/// would send an empty block, which the transcript notices.
bool may_hide_reasoning(const AskedFor& asked) {
  return asked["include_reasoning"] == "false" ||
         spans::member(asked["reasoning"], "exclude") == "true" ||
         asked["reasoning_format"] == R"("hidden")";
}

bool can_ever_continue(const AskedFor& asked, std::string_view format) {
  const auto has = [&](std::string_view key) { return asked.has(key); };
  if (!asked.is_readable() || std::ranges::any_of(kNeverContinued, has)) return false;
  if (asked.choices() > 1 || spans::integer_of(asked["best_of"]).value_or(1) > 1) return false;
  if (asked["truncation"] == R"("auto")") return false;
  if (spans::member(format, "type") == R"("structural_tag")") return false;
  // Engines pass the keys of one API on to another, where no proof has tried them.
  for (const char* key : {"response_format", "format"}) {
    if (is_structured(asked[key]) && asked[key] != format) return false;
  }
  return std::ranges::none_of(std::array{"tool_choice", "function_call"}, [&](const char* key) {
    const std::string_view choice = or_else(spans::member(asked[key], "type"), asked[key]);
    return has(key) && choice != R"("auto")" && choice != R"("none")";
  });
}

std::string_view untagged(std::string_view model) {
  return model.ends_with(":latest") ? model.substr(0, model.size() - 7) : model;
}

/// The model is the one that the request names, or the one that the engine says has answered.
const method::Words* proven_for(Api api, const AskedFor& asked, const Transcript& sent,
                                const Continuation& continuation) {
  const std::string named = spans::text_of(asked["model"]);
  const std::string answered = spans::text_of(sent.model);
  const method::Words* by_answer = nullptr;
  for (const auto& [model, apis] : continuation.proven) {
    const auto found = apis.find(method::key_of(api));
    if (found == apis.end()) continue;
    if (untagged(model) == untagged(named)) return &found->second;
    if (model == answered || found->second.contains(std::string(method::kAlias) + answered) ||
        (named.empty() && continuation.proven.size() == 1)) {
      by_answer = &found->second;
    }
  }
  return by_answer;
}

bool is_proven(const method::Words& words, const AskedFor& asked, const Written& written,
               bool structured) {
  const bool after_think = written.text.contains("</think>");
  const bool in_think = !after_think && written.text.contains("<think>");
  const bool reasons = !written.reasoning.empty();
  const std::pair<bool, const char*> needs[] = {
      {!reasons && !after_think && !in_think, method::kText},
      {reasons, method::kReasoning},
      {reasons && written.text.empty(), method::kInReasoning},
      {structured, reasons || after_think ? method::kJsonAfterReasoning : method::kJson},
      {in_think && !reasons, method::kInThink},
      {after_think && !reasons, method::kAfterThink},
      {asked.has("tools") || asked.has("functions"), method::kTools},
      {spans::is_set(asked.stops()), method::kStop},
      {asked.has("logprobs") || asked.has("n_probs") || asked["include"].contains("logprobs"),
       method::kLogprobs}};
  return std::ranges::none_of(kNeverProven, [&](auto key) { return asked.has(key); }) &&
         std::ranges::all_of(
             needs, [&](const auto& need) { return !need.first || words.contains(need.second); });
}

std::optional<std::vector<std::string>> stops_of(const AskedFor& asked) {
  const std::string_view value = asked.stops();
  std::vector<std::string> stops;
  if (value.starts_with('"')) stops.push_back(spans::text_of(value));
  spans::Scanner scan(value);
  scan.items([&] {
    if (stops.size() <= kStopsMax) stops.push_back(spans::text_of(scan.value()));
  });
  const auto is_long = [](const std::string& stop) { return stop.size() > kStopBytesMax; };
  if (stops.size() > kStopsMax || std::ranges::any_of(stops, is_long)) return std::nullopt;
  return stops;
}

bool must_trim(const method::Words& words, std::string_view text,
               const std::vector<std::string>& stops) {
  // Under any template, `transformers` trims the end of a message that begins with white space.
  const bool begins_blank = begins_with_blank(text);
  // With stop sequences vLLM cuts its events within tokens, and a word's lone blank derails models.
  const bool may_be_half_a_token = !stops.empty() && text.ends_with(' ');
  return words.contains(method::kTrims) || (words.contains(method::kFlags) && begins_blank) ||
         may_be_half_a_token;
}

/// `transformers` cuts the prompt after the last occurrence of the text, even within such a mark.
bool is_part_of_end_mark(std::string_view text) {
  constexpr std::string_view kEndMarks =
      "<|im_end|><|eot_id|><end_of_turn></s><|end|><|endoftext|><|return|><|end_of_text|>";
  return kEndMarks.contains(text.substr(std::min(text.find_first_not_of(" \n"), text.size())));
}

std::optional<std::int64_t> fact_in(const method::Words& words, std::string_view fact) {
  for (const std::string_view word : words) {
    if (word.starts_with(fact)) return spans::integer_of(word.substr(fact.size()));
  }
  return std::nullopt;
}

/// A high estimate: words have over three letters to a token, and any other byte may be one.
std::int64_t most_tokens_in(std::string_view text) {
  const auto in_words =
      std::ranges::count_if(text, [](char c) { return c == ' ' || (c >= 'a' && c <= 'z'); });
  return std::ssize(text) - in_words + (in_words / 3);
}

bool may_be_truncated(const method::Words& words, const AskedFor& asked, const Written& written) {
  constexpr std::int64_t kTemplateTokens = 256;
  const auto context = fact_in(words, method::kContext);
  if (!context) return false;
  // So much of a body is enough to fill the context.
  const std::string_view body = asked.body.substr(0, 3 * static_cast<std::size_t>(*context));
  return most_tokens_in(body) + most_tokens_in(written.text) + most_tokens_in(written.reasoning) +
             kTemplateTokens >
         *context;
}

/// Nothing: it is not known.
std::optional<std::int64_t> default_budget(const method::Words& words, std::int64_t spent) {
  if (const auto budget = fact_in(words, method::kBudget)) return budget;
  return spent > kOpenAiDefaultBudget ? std::optional<std::int64_t>(0) : std::nullopt;
}

void lessen_budget(Edits& edits, const AskedFor& asked, std::int64_t spent) {
  const auto lessen = [&](std::string_view key, std::int64_t least) {
    const std::string_view old = asked.option(key);
    const std::int64_t tokens = spans::integer_of(old).value_or(0);
    if (tokens > 0) edits.replace(old, std::to_string(std::max(tokens - spent, least)));
  };
  for (const std::string_view key : kBudgetKeys) lessen(key, 1);
  lessen("min_tokens", 0);
}

bool is_past_rescue(const Transcript::Counts& counts) {
  return counts.opaque || counts.between_blocks || counts.ended || counts.finishes > 0;
}

bool may_begin_anew(Api api, const Written& written) {
  return api == Api::Completions ? written.text.empty()
                                 : without_trailing_blanks(written.text).empty();
}

/// The words of the proof that covers this answer.
std::expected<const method::Words*, NoRest> method_for(const Adapter& adapter,
                                                       const AskedFor& asked,
                                                       const Transcript& sent,
                                                       const Written& written,
                                                       const Continuation& continuation) {
  const std::string_view format = adapter.format_in(asked);
  const bool structured = is_structured(format);
  const bool has_text = !written.text.empty();
  // No request can say that reasoning has followed the text.
  const bool ends_in_order = !has_text || sent.blocks.back().kind == BlockKind::Text;
  if (!can_ever_continue(asked, format) || !stops_of(asked) || written.hides_reasoning ||
      (written.reasoning.empty() && may_hide_reasoning(asked)) || !ends_in_order ||
      (structured && !has_text)) {
    return std::unexpected(NoRest::NotContinuable);
  }
  const method::Words* const words = proven_for(adapter.api, asked, sent, continuation);
  if (words == nullptr || !is_proven(*words, asked, written, structured)) {
    return std::unexpected(NoRest::Unproven);
  }
  const bool is_misread = has_text && words->contains(method::kFlags) &&
                          is_part_of_end_mark(without_trailing_blanks(written.text));
  if (is_misread || may_be_truncated(*words, asked, written)) {
    return std::unexpected(NoRest::NotContinuable);
  }
  return words;
}

std::expected<RestPlan, NoRest> plan_continuation(const Adapter& adapter, const AskedFor& asked,
                                                  const Transcript& sent, Written written,
                                                  const Continuation& continuation) {
  const auto found = method_for(adapter, asked, sent, written, continuation);
  if (!found) return std::unexpected(found.error());
  const method::Words* const words = *found;
  RestPlan plan{.stops = *stops_of(asked)};
  if (must_trim(*words, written.text, plan.stops)) {
    const std::size_t length = without_trailing_blanks(written.text).size();
    plan.blanks = written.text.substr(length);
    written.text.resize(length);
  }
  plan.edits = continuing(adapter, asked, written, *words);
  if (!plan.edits) return std::unexpected(NoRest::NotContinuable);
  if (words->contains(method::kEchoes)) {
    plan.echo = written.text;
    plan.reasoning_echo = written.reasoning;
  }
  // White space that is written again is counted again.
  const std::int64_t spent =
      sent.counts.tokens - (plan.blanks.empty() ? 0 : sent.counts.blank_tokens);
  plan.spent = spent;
  lessen_budget(*plan.edits, asked, spent);
  if (adapter.api == Api::Completions && asked["max_tokens"].empty() && !asked.budget()) {
    const auto budget = default_budget(*words, spent);
    if (!budget) return std::unexpected(NoRest::Unproven);
    if (*budget > 0 && *budget >= spent) {
      const std::int64_t left = std::max<std::int64_t>(*budget - spent, 1);
      asked.set(*plan.edits, "max_tokens", std::to_string(left));
    }
  }
  return plan;
}

}  // namespace

std::string_view without_trailing_blanks(std::string_view text) {
  constexpr std::string_view kBlanks[] = {
      " ",      "\n",     "\t",     "\r",     "\v",      "\f",     "\x1c",   "\x1d",
      "\x1e",   "\x1f",   "\u00a0", "\u1680", "\u2000",  "\u2001", "\u2002", "\u2003",
      "\u2004", "\u2005", "\u2006", "\u2007", "\u2008",  "\u2009", "\u200a", "\u2028",
      "\u2029", "\u202f", "\u205f", "\u3000", "\xc2\x85"};
  for (;;) {
    const auto* const blank =
        std::ranges::find_if(kBlanks, [&](std::string_view one) { return text.ends_with(one); });
    if (blank == std::end(kBlanks)) return text;
    text.remove_suffix(blank->size());
  }
}

bool begins_with_blank(std::string_view text) {
  return without_trailing_blanks(text.substr(0, 1)).empty();
}

std::optional<Edits> continuing(const Adapter& adapter, const AskedFor& asked,
                                const Written& written, const method::Words& words) {
  auto edits = adapter.with_answer(asked, written, words);
  if (!edits || !words.contains(method::kFlags) || !adapter.dialect.takes_flags) return edits;
  asked.set(*edits, "continue_final_message", "true");
  asked.set(*edits, "add_generation_prompt", "false");
  return edits;
}

std::expected<RestPlan, NoRest> plan_rest(const Adapter& adapter, const AskedFor& asked,
                                          const Transcript& sent,
                                          const Continuation& continuation) {
  if (is_past_rescue(sent.counts)) return std::unexpected(NoRest::NotContinuable);
  Written written = sent.written();
  if (!may_begin_anew(adapter.api, written)) {
    return plan_continuation(adapter, asked, sent, std::move(written), continuation);
  }
  if (written.text.empty() && !without_trailing_blanks(written.reasoning).empty() &&
      sent.blocks.back().kind == BlockKind::Reasoning) {
    if (auto plan = plan_continuation(adapter, asked, sent, written, continuation)) return plan;
  }
  return RestPlan{.blanks = std::move(written.text)};
}

}  // namespace fettle::gateway
