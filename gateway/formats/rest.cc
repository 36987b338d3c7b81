#include "gateway/formats/rest.h"

#include <algorithm>
#include <array>
#include <map>

#include "gateway/formats/json_spans.h"
#include "gateway/formats/method.h"

namespace fettle::gateway {
namespace {

constexpr std::size_t kStopsMax = 64;
constexpr std::size_t kStopBytesMax = 256;
constexpr std::int64_t kOpenAiDefaultBudget = 16;

/// A request with one of these constrains its output from the first token on, has output that
/// depends on where the prompt ends, or leaves state at its server.
constexpr std::string_view kNeverContinued[] = {
    "echo",           "suffix",           "format",
    "grammar",        "json_schema",      "regex",
    "ebnf",           "structural_tag",   "structured_outputs",
    "guided_json",    "guided_regex",     "guided_choice",
    "guided_grammar", "use_beam_search",  "prompt_logprobs",
    "prompt_embeds",  "return_token_ids", "truncate_prompt_tokens",
    "input_ids",      "stop_regex",       "audio"};
/// With one of these, the weights or the template are not those of the proof.
constexpr std::string_view kNeverProven[] = {"lora", "lora_path", "chat_template"};
/// The first that is set counts.
constexpr std::string_view kBudgetKeys[] = {"n_predict", "max_completion_tokens", "max_tokens",
                                            "num_predict"};

/// The members of a request that matter here, found in one pass.
class AskedFor {
 public:
  AskedFor(Api api, std::string_view body) : api_(api) {
    spans::Scanner scan(body);
    scan.members([&](std::string_view key) {
      too_many_ |= members_.size() >= kMembersMax;
      if (!too_many_) members_[std::string(key)] = scan.value();
    });
    failed_ = scan.failed();
  }

  [[nodiscard]] bool is_readable() const { return !failed_ && !too_many_; }
  [[nodiscard]] std::string_view operator[](std::string_view key) const {
    const auto found = members_.find(key);
    return found == members_.end() ? std::string_view() : found->second;
  }
  [[nodiscard]] bool has(std::string_view key) const { return spans::is_set((*this)[key]); }
  /// Ollama has these in `options`.
  [[nodiscard]] std::string_view option(std::string_view key) const {
    if (api_ != Api::OllamaChat) return key == "num_predict" ? std::string_view() : (*this)[key];
    const bool is_known = key == "num_predict" || key == "stop";
    return is_known ? spans::member((*this)["options"], key) : std::string_view();
  }
  [[nodiscard]] std::optional<std::int64_t> budget() const {
    for (const std::string_view key : kBudgetKeys) {
      const auto tokens = spans::integer_of(option(key));
      if (tokens) return *tokens > 0 ? tokens : std::nullopt;
    }
    return std::nullopt;
  }
  [[nodiscard]] std::int64_t choices() const {
    const auto count = [this](std::string_view key) {
      return spans::integer_of(option(key)).value_or(1);
    };
    return std::max({count("n"), count("n_cmpl"), std::int64_t{1}}) * prompts();
  }

 private:
  static constexpr std::size_t kMembersMax = 256;

  [[nodiscard]] std::int64_t prompts() const {
    std::int64_t count = 0;
    spans::Scanner scan((*this)["prompt"]);
    scan.items([&] { count += spans::integer_of(scan.value()) ? 0 : 1; });
    return std::clamp<std::int64_t>(count, 1, 1024);
  }

  Api api_;
  std::map<std::string, std::string_view, std::less<>> members_;
  bool failed_ = false;
  bool too_many_ = false;
};

bool can_ever_continue(const AskedFor& asked) {
  const auto has = [&](std::string_view key) { return asked.has(key); };
  if (!asked.is_readable() || std::ranges::any_of(kNeverContinued, has)) return false;
  if (asked.choices() > 1 || spans::integer_of(asked["best_of"]).value_or(1) > 1) return false;
  if (has("response_format") && spans::member(asked["response_format"], "type") != R"("text")") {
    return false;
  }
  return std::ranges::none_of(std::array{"tool_choice", "function_call"}, [&](const char* key) {
    return has(key) && asked[key] != R"("auto")" && asked[key] != R"("none")";
  });
}

std::string_view untagged(std::string_view model) {
  return model.ends_with(":latest") ? model.substr(0, model.size() - 7) : model;
}

/// The model is the one that the request names, or the one that the engine says has answered.
const method::Words* proven_for(Api api, const AskedFor& asked, const Written& written,
                                const Continuation& continuation) {
  const std::string named = spans::text_of(asked["model"]);
  const std::string answered = spans::text_of(written.model);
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

bool is_proven(const method::Words& words, const AskedFor& asked, const Written& written) {
  const bool after_think = written.text.contains("</think>");
  const bool in_think = !after_think && written.text.contains("<think>");
  const bool reasons = !written.reasoning.empty();
  const std::pair<bool, const char*> needs[] = {
      {!reasons && !after_think && !in_think, method::kText},
      {reasons, method::kReasoning},
      {in_think && !reasons, method::kInThink},
      {after_think && !reasons, method::kAfterThink},
      {asked.has("tools") || asked.has("functions"), method::kTools},
      {spans::is_set(asked.option("stop")), method::kStop},
      {asked.has("logprobs") || asked.has("n_probs"), method::kLogprobs}};
  return std::ranges::none_of(kNeverProven, [&](auto key) { return asked.has(key); }) &&
         std::ranges::all_of(
             needs, [&](const auto& need) { return !need.first || words.contains(need.second); });
}

std::optional<std::vector<std::string>> stops_of(const AskedFor& asked) {
  const std::string_view value = asked.option("stop");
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

bool begins_with_blank(std::string_view text) {
  return without_trailing_blanks(text.substr(0, 1)).empty();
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

/// The JSON string `value`, with `text` at its end.
std::string lengthened(std::string_view value, std::string_view text) {
  return std::string(value.substr(0, value.size() - 1)).append(spans::quote(text), 1);
}

std::optional<std::string> with_longer_prompt(std::string_view body, const AskedFor& asked,
                                              std::string_view text) {
  std::string_view prompt = asked["prompt"];
  if (prompt.starts_with('[')) prompt = spans::last_item(prompt);
  if (!prompt.starts_with('"')) return std::nullopt;
  return spans::spliced(body, prompt, lengthened(prompt, text));
}

std::optional<std::string> with_unfinished_message(std::string_view body, const AskedFor& asked,
                                                   const Written& written, std::string_view text,
                                                   const method::Words& words) {
  const std::string_view last = spans::last_item(asked["messages"]);
  if (!last.starts_with('{')) return std::nullopt;
  const bool by_flags = words.contains(method::kFlags);
  const bool was_unfinished = spans::text_of(spans::member(last, "role")) == "assistant" &&
                              (!by_flags || asked.has("continue_final_message"));
  std::string request;
  if (was_unfinished) {
    const std::string_view content = spans::member(last, "content");
    if (!content.starts_with('"') || !written.reasoning.empty()) return std::nullopt;
    // An engine that trims wrote its text after the trimmed message. One that echoes sent both.
    const std::string begun = spans::text_of(content);
    const bool was_trimmed = words.contains(method::kTrims) && begins_with_blank(text);
    std::string whole(was_trimmed ? without_trailing_blanks(begun) : begun);
    if (words.contains(method::kEchoes)) {
      if (!text.starts_with(without_trailing_blanks(begun))) return std::nullopt;
      whole.clear();
    }
    request = spans::spliced(body, content, spans::quote(whole.append(text)));
  } else {
    if (asked["add_generation_prompt"] == "false") return std::nullopt;
    std::string message = spans::filled(R"(,{"role":"assistant","content":$})", spans::quote(text));
    if (!written.reasoning.empty()) {
      message.insert(message.size() - 1, spans::filled(R"(,"$":$)", written.reasoning_key,
                                                       spans::quote(written.reasoning)));
    }
    request = spans::spliced(body, last.substr(last.size()), message);
  }
  if (!by_flags) return request;
  request = spans::with_member(request, "continue_final_message", "true");
  return spans::with_member(request, "add_generation_prompt", "false");
}

/// Nothing: it is not known.
std::optional<std::int64_t> default_budget(const method::Words& words, std::int64_t spent) {
  for (const std::string_view word : words) {
    if (word.starts_with(method::kBudget)) {
      return spans::integer_of(word.substr(method::kBudget.size()));
    }
  }
  return spent > kOpenAiDefaultBudget ? std::optional<std::int64_t>(0) : std::nullopt;
}

std::string with_budget_left(std::string request, Api api, const AskedFor& asked,
                             std::int64_t spent) {
  const auto lessen = [&](std::string_view key, std::int64_t least) {
    const std::int64_t tokens = spans::integer_of(asked.option(key)).value_or(0);
    if (tokens <= 0) return;
    const std::string left = std::to_string(std::max(tokens - spent, least));
    const std::string_view object =
        api == Api::OllamaChat ? spans::member(request, "options") : std::string_view(request);
    if (!object.empty()) {
      request = spans::spliced(request, object, spans::with_member(object, key, left));
    }
  };
  for (const std::string_view key : kBudgetKeys) lessen(key, 1);
  lessen("min_tokens", 0);
  return request;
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

Wishes wishes_of(Api api, std::string_view body) {
  const AskedFor asked(api, body);
  return {.budget = asked.budget(),
          .choices = asked.choices(),
          .usage = spans::member(asked["stream_options"], "include_usage") == "true"};
}

std::expected<RestPlan, NoRest> plan_rest(Api api, std::string_view body, const Written& written,
                                          const Continuation& continuation) {
  RestPlan plan;
  const std::string_view trimmed = without_trailing_blanks(written.text);
  if (trimmed.empty() && (api != Api::Completions || written.text.empty())) {
    plan.blanks = written.text;
    return plan;
  }
  const AskedFor asked(api, body);
  auto stops = stops_of(asked);
  if (!can_ever_continue(asked) || !stops) return std::unexpected(NoRest::NotContinuable);
  const method::Words* const words = proven_for(api, asked, written, continuation);
  if (words == nullptr || !is_proven(*words, asked, written)) {
    return std::unexpected(NoRest::Unproven);
  }
  if (words->contains(method::kFlags) && is_part_of_end_mark(trimmed)) {
    return std::unexpected(NoRest::NotContinuable);
  }
  const std::string_view text = must_trim(*words, written.text, *stops) ? trimmed : written.text;
  auto request = api == Api::Completions
                     ? with_longer_prompt(body, asked, text)
                     : with_unfinished_message(body, asked, written, text, *words);
  if (!request) return std::unexpected(NoRest::NotContinuable);

  plan.stops = std::move(*stops);
  plan.blanks = written.text.substr(text.size());
  if (words->contains(method::kEchoes)) {
    plan.echo = text;
    plan.reasoning_echo = written.reasoning;
  }
  // White space that is written again is counted again.
  const std::int64_t spent = written.tokens - (plan.blanks.empty() ? 0 : written.blank_tokens);
  plan.spent = spent;
  plan.body = with_budget_left(std::move(*request), api, asked, spent);
  if (api == Api::Completions && asked["max_tokens"].empty() && !asked.budget()) {
    const auto budget = default_budget(*words, spent);
    if (!budget) return std::unexpected(NoRest::Unproven);
    if (*budget > 0 && *budget >= spent) {
      const std::int64_t left = std::max<std::int64_t>(*budget - spent, 1);
      plan.body = spans::with_member(*plan.body, "max_tokens", std::to_string(left));
    }
  }
  return plan;
}

}  // namespace fettle::gateway
