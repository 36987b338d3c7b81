// The proof is written as one script. After each response it runs again from its beginning, with
// the outcomes so far, up to the first request that has none.
//
// A correct engine costs 4 requests until plain chat is proven, and 15 to 25 for each API. Each
// asks for at most 40 tokens, but 256 for a tool call, and 768 for a sample of a model that
// reasons. If that is too short or too slow, a short reasoning is planted instead.
#include "gateway/formats/proof.h"

#include <algorithm>
#include <utility>

#include "gateway/formats/asked_for.h"
#include "gateway/formats/proof_log.h"

namespace fettle::gateway {
namespace {

constexpr std::int64_t kSampleTokens = 40;
constexpr std::int64_t kReasoningSampleTokens = 768;
constexpr std::int64_t kCallTokens = 256;
constexpr std::int64_t kFewTokens = 16;
constexpr std::int64_t kOllamaLeastContext = 2048;
constexpr std::size_t kAliasBytesMax = 512;

// Their answers have lines, and digits, before which most tokenizers have a token of one blank.
constexpr std::string_view kProofQuestion =
    R"(Write a numbered list of the 7 days of the week, like "1. Monday is day 1".)";
constexpr std::string_view kProofPrompt = "Day 1 is Monday.\nDay 2 is Tuesday.\nDay 3 is";

constexpr std::string_view kProofTool =
    R"("name":"get_weather","description":"The weather in a city")";
constexpr std::string_view kProofToolParameters =
    R"({"type":"object","properties":{"city":{"type":"string"}},"required":["city"]})";
constexpr std::string_view kCallQuestion =
    "Say in one sentence what you will do. Then call get_weather for Paris.";
constexpr std::string_view kTextBeforeCall = "I will call get_weather for Paris now.";

/// Only the grammar makes a model write this key, so the proof shows that it still applies.
constexpr std::string_view kProofSchema =
    R"({"type":"object","properties":{"qz_vouched_days":{"type":"string"}},)"
    R"("required":["qz_vouched_days"],"additionalProperties":false})";

constexpr std::string_view kOllamaTemplateHint =
    ". The model's TEMPLATE must leave a last assistant message open";
/// No model begins its answer so.
constexpr std::string_view kForeignText = "Quartz owl 73 says";

/// A begun answer that has its reasoning in the same form as `like`.
Written planted(const Sample& like, const std::string& thought, const std::string& text) {
  if (!like.reasoning.empty()) return {text, thought, like.reasoning_key};
  return {.text = spans::filled("$$\n</think>\n\n$",
                                like.text.contains("<think>") ? "<think>\n" : "", thought, text)};
}

/// One run of the script for one API. A request without an outcome counts as failed.
class ApiProof {
 public:
  ApiProof(ProofLog& log, Api api, std::string_view engine, std::string_view model, bool& plants)
      : log_(log),
        plants_(plants),
        api_(api),
        dialect_(adapter_of(api).dialect),
        engine_(engine),
        model_(model) {}

  void run() {
    const Asked first = sample("", kSampleTokens);
    // Many engines lack these two, which the table shows.
    if (first.sample->status != 200 && (api_ == Api::Messages || api_ == Api::Responses)) return;
    const bool reasons = first.reasons();
    Asked plain = first;
    if (reasons && api_ != Api::Completions) {
      setting_ = dialect_.does_not_think;
      plain = sample(setting_, kSampleTokens);
      if (plain.reasons() || !plain.sample->is_whole) {  // it cannot be turned off
        setting_.clear();
        plain = past_reasoning(first);
        if (plain.is_planted) reasoned_ = first.sample;
        if (!plain.is_planted) budget_ = kReasoningSampleTokens;
      }
    }
    if (const std::string why = find_method(plain); !why.empty()) {
      const bool blames_template = api_ == Api::OllamaChat && plain.sample->is_whole;
      return limit("", blames_template ? why + std::string(kOllamaTemplateHint) : why);
    }
    if (plain.reasons() && api_ != Api::Completions && !sees_reasoning(plain)) return;
    if (!plain.reasons() && !plain.is_planted)
      first_words_ = plain.sample->text.substr(0, cuts_of(*plain.sample, CutAt::Word).front());
    words = method_;
    words.insert(plain.sample->kind());
    const std::string& alias = plain.sample->model;
    if (!alias.empty() && alias != model_ && alias.size() <= kAliasBytesMax) {
      words.insert(std::string(method::kAlias) + alias);
    }
    if (api_ == Api::Completions) {
      find_default_budget(*plain.sample);
    } else {
      if (plain.reasons()) {
        prove_thought(plain);
      } else {
        prove_reasoning(reasons ? first : sample(dialect_.thinks, kSampleTokens));
      }
      if (!words.contains(first.sample->kind())) words.insert(method::kNotByDefault);
      prove_tools();
      prove_structure();
    }
    if (!dialect_.stop.empty()) prove_feature(method::kStop, with_stop(question(setting_)));
    if (!dialect_.logprobs.empty()) {
      prove_feature(method::kLogprobs, question(setting_ + std::string(dialect_.logprobs)));
    }
  }

  /// For an API that its engine translates into one with the words `known`: the translation keeps
  /// the reasoning.
  bool passes_reasoning_on(const method::Words& known) {
    method_ = known;
    const Sample like{.reasoning = "some", .reasoning_key = "reasoning"};
    return sees_reasoning({.sample = &like});
  }

  method::Words words;  // empty: nothing is proven
  std::vector<std::string> limits;

 private:
  struct Asked {
    Question question;
    std::string members;  // beside those of every question
    const Sample* sample = nullptr;
    bool is_planted = false;  // `sample` ends within its reasoning; see try_planted()
    [[nodiscard]] bool reasons() const { return std::string_view(sample->kind()) != method::kText; }
  };

  /// `more`: members, each after a comma.
  [[nodiscard]] Question question(std::string_view more,
                                  std::string_view text = kProofQuestion) const {
    const std::string input = spans::filled(
        dialect_.question, spans::quote(api_ == Api::Completions ? kProofPrompt : text));
    return {spans::filled(R"({$,"stream":true,"model":$,$$})", dialect_.sampling,
                          spans::quote(model_), input, more)};
  }

  [[nodiscard]] Question with_stop(const Question& asked) const {
    const std::string_view form = asked.form;
    const std::string_view options =
        dialect_.options.empty() ? form : spans::member(form, dialect_.options);
    return {
        spans::spliced(form, options, spans::with_member(options, dialect_.stop, R"(["@@@"])"))};
  }

  /// The response to a request that continues `written`.
  const Sample* response_after(const Question& asked, const Written& written, std::int64_t tokens) {
    const std::string body = asked.with_budget(tokens);
    const auto edits = continuing(adapter_of(api_), AskedFor(dialect_, body), written, method_);
    return response_to(edits ? edits->applied() : body);
  }

  const Sample* response_to(std::string body) {
    static const Sample none;
    if (const auto* outcome = log_.recall()) return &outcome->sample;
    log_.ask(api_, std::move(body));
    return &none;
  }

  Asked sample(std::string_view more, std::int64_t tokens) {
    const Question asked = question(more);
    return {asked, std::string(more), response_to(asked.with_budget(tokens))};
  }

  /// The same answer, long enough to have text after its reasoning.
  Asked past_reasoning(const Asked& asked) {
    if (cuts_of(*asked.sample, CutAt::Word).size() > 1) return asked;
    if (!plants_) {
      const Sample* const whole = response_to(asked.question.with_budget(kReasoningSampleTokens));
      plants_ = whole->status == Proof::kTooSlow ||
                (whole->is_whole && cuts_of(*whole, CutAt::Word).empty());
      if (!plants_) return {asked.question, asked.members, whole};
    }
    return {asked.question, asked.members, asked.sample, true};
  }

  /// The model goes on from a planted reasoning and text. Given some of its new words too, it must
  /// go on alike.
  const ProofLog::Outcome* try_planted(const Asked& asked) {
    constexpr std::size_t kLeastBytes = 4;
    static const ProofLog::Outcome plain{.matches = true};
    static const ProofLog::Outcome echo{.matches_as_echo = true};
    bool echoes = false;
    const auto rest_after = [&](const std::string& more, std::int64_t tokens) {
      const Written written = planted(*asked.sample, "I will list the days.", first_words_ + more);
      const Sample& rest = *response_after(asked.question, written, tokens);
      if (rest.status != 200) refusal_ = rest.status;
      echoes = rest.text.starts_with(written.text);
      const std::string text = rest.text.substr(echoes ? written.text.size() : 0);
      const bool reasons_anew =
          text.contains("think>") || (!echoes && !without_trailing_blanks(rest.reasoning).empty());
      return rest.is_whole && !reasons_anew ? text : "";
    };
    const std::string text = rest_after("", kSampleTokens);
    if (text.empty()) return nullptr;
    for (const std::size_t length :
         cuts_of({.is_whole = true, .text_ends = {text.size() - 1, text.size()}, .text = text},
                 CutAt::Word)) {
      const std::string again =
          rest_after(text.substr(0, length), kFewTokens / 2).substr(0, text.size() - length);
      if (again.size() >= kLeastBytes && text.substr(length).starts_with(again))
        return echoes && !method_.contains(method::kEchoes) ? &echo : &plain;
    }
    return nullptr;
  }

  /// The outcome of the first of the tries that matches. With `or_as_echo`, in either way.
  const ProofLog::Outcome* try_cuts(const Asked& asked, CutAt at, bool or_as_echo = false) {
    if (asked.is_planted && at != CutAt::Thought) {
      const auto* const outcome = try_planted(asked);
      return outcome != nullptr && (outcome->matches || or_as_echo) ? outcome : nullptr;
    }
    for (const std::size_t length : cuts_of(*asked.sample, at)) {
      const ProofLog::Outcome* const outcome = log_.recall();
      if (outcome == nullptr) {
        ask_for_rest(asked, length);
        return nullptr;
      }
      if (outcome->matches || (or_as_echo && outcome->matches_as_echo)) return outcome;
      if (outcome->sample.status != 200) {
        refusal_ = outcome->sample.status;
        return nullptr;
      }
    }
    return nullptr;
  }

  void ask_for_rest(const Asked& asked, std::size_t length) {
    if (log_.request()) return;
    const auto body = CutTrial(*asked.sample, asked.question, length, method_).request();
    // What cannot be continued is sent unchanged and fails, so that each try has an outcome.
    log_.ask(
        api_, body.value_or(asked.question.with_budget(1)),
        [asked, length, way = method_, sent = body.has_value()](auto& outcome) mutable {
          const auto matches = [&] {
            return sent &&
                   CutTrial(*asked.sample, asked.question, length, way).matches(outcome.sample);
          };
          outcome.matches = matches();
          way.insert(method::kEchoes);
          outcome.matches_as_echo = matches();
        });
  }

  /// An engine that ignores the text and begins anew looks like one that echoes it, but only as
  /// long as the text is the model's own.
  bool echoes_foreign_text() {
    const Sample* const response =
        response_after(question(setting_), {.text = std::string(kForeignText)}, 4);
    return response->is_whole && response->text.starts_with(kForeignText);
  }

  bool finds_way_in(const Asked& asked) {
    // An engine that prefills ignores the flags, so there they must not be tried first.
    const bool flags_first = engine_ == "vllm" || engine_ == "sglang";
    for (const bool flags : {flags_first, !flags_first}) {
      if (flags && !dialect_.takes_flags) continue;
      method_.clear();
      if (flags) method_.insert(method::kFlags);
      const auto* const outcome = try_cuts(asked, CutAt::Word, api_ != Api::Completions);
      if (outcome == nullptr) continue;
      if (outcome->matches) return true;
      method_.insert(method::kEchoes);
      if (echoes_foreign_text()) return true;
    }
    return false;
  }

  /// Returns why there is none, or an empty text.
  std::string find_method(const Asked& asked) {
    if (!asked.is_planted && cuts_of(*asked.sample, CutAt::Word).empty()) return why_not(asked);
    if (!finds_way_in(asked)) return why_not(asked);
    // If the answer has no line break, nothing shows what the engine does to one at the end of the
    // text. Then it never gets one there, which makes a line break the same case as a blank.
    const bool has_lines = !cuts_of(*asked.sample, CutAt::Newline).empty();
    const auto joins = [&] {
      return try_cuts(asked, CutAt::Blank) != nullptr &&
             (!has_lines || try_cuts(asked, CutAt::Newline) != nullptr);
    };
    if (has_lines && joins()) return "";
    method_.insert(method::kTrims);
    return joins() ? "" : "a response that was cut after white space went on differently";
  }

  std::string why_not(const Asked& asked, CutAt at = CutAt::Word) {
    const std::uint16_t refusal = std::exchange(refusal_, 0);
    if (asked.sample->status == Proof::kTooSlow || refusal == Proof::kTooSlow)
      return "the test request took too long";
    if (asked.sample->status != 200) {
      return spans::filled("the node refused the test request with status $", asked.sample->status);
    }
    if (!asked.sample->is_whole) return "the response to the test request was no stream of text";
    if (!asked.is_planted && cuts_of(*asked.sample, at).empty()) {
      if (at == CutAt::Token) return "the response to the test request was no JSON";
      return "the response to the test request had too few words to cut it";
    }
    if (refusal != 0) return spans::filled("the node refused to continue with status $", refusal);
    return "a response that was cut went on differently";
  }

  void limit(std::string_view which, std::string_view why) {
    limits.push_back(
        spans::filled("Streams of $$ are not continued: $.", dialect_.title, which, why));
  }

  void prove(const char* word, std::string_view which, const Asked& asked, CutAt at) {
    refusal_ = 0;
    if (try_cuts(asked, at) != nullptr) {
      words.insert(word);
    } else {
      limit(which, why_not(asked, at));
    }
  }

  void prove_feature(const char* word, const Question& with_it) {
    const bool plants = reasoned_ != nullptr;
    const Asked asked{with_it, "", plants ? reasoned_ : response_to(with_it.with_budget(budget_)),
                      plants};
    prove(word, spans::filled(" with `$`", word), asked, CutAt::Word);
  }

  /// A parser of calls may fail in an answer that it has not read from its beginning.
  void prove_tools() {
    const std::string more =
        setting_ + spans::filled(dialect_.tools, kProofTool, kProofToolParameters);
    prove_feature(method::kTools, question(more));
    if (words.erase(method::kTools) == 0) return;
    const Question asked = question(more, kCallQuestion);
    const Sample& uncut = *response_to(asked.with_budget(std::max(budget_, kCallTokens)));
    if (uncut.status == 0) return;
    if (uncut.has_call) {
      const Written before{
          std::string(or_else(without_trailing_blanks(uncut.text), kTextBeforeCall)),
          uncut.reasoning, uncut.reasoning_key};
      if (!response_after(asked, before, kCallTokens)->has_call) {
        return limit(" with `tools`", "no call followed a text that was continued");
      }
      words.insert(method::kCalls);
    }
    words.insert(method::kTools);
  }

  void prove_structure() {
    const std::string schema = spans::filled(dialect_.schema, kProofSchema);
    const Asked plain = sample(setting_ + schema, budget_);
    prove(plain.reasons() ? method::kJsonAfterReasoning : method::kJson, " with structured output",
          plain, CutAt::Token);
    if (!words.contains(method::kJson) || !with_reasoning_ || plants_) return;
    const Asked reasoned = sample(*with_reasoning_ + schema, kReasoningSampleTokens);
    if (!reasoned.reasons()) return;
    prove(method::kJsonAfterReasoning, " with structured output after reasoning", reasoned,
          CutAt::Token);
  }

  /// An engine or a template may drop the reasoning of a message, and the model then guesses. A
  /// model that is too weak to repeat a word shows by its count of tokens that it has read them.
  bool sees_reasoning(const Asked& reasoned) {
    constexpr std::int64_t kMoreWords = 64;
    const Question asked =
        question(reasoned.members + std::string(dialect_.usage), "What is the code word?");
    std::string thought = "The code word is pelican. I will say just that.";
    const auto respond = [&] {
      const Written written = planted(*reasoned.sample, thought, "The code word is");
      return response_after(asked, written, kFewTokens);
    };
    const Sample& first = *respond();
    const std::size_t echo = first.text.contains("just that") ? first.text.rfind("just that") : 0;
    if (first.text.find("elican", echo) != std::string::npos) return true;
    for (std::int64_t i = 0; i < kMoreWords; ++i) thought += " yes";
    if (first.prompt_tokens > 0 &&
        respond()->prompt_tokens >= first.prompt_tokens + (kMoreWords / 2)) {
      return true;
    }
    limit(" with text after reasoning", "the model did not see the reasoning that was sent back");
    return false;
  }

  /// Without this proof such an answer begins anew, which an echo would hide.
  void prove_within_reasoning(const Asked& asked) {
    constexpr std::size_t kLeastBytes = 12;
    const std::string_view thought = asked.sample->reasoning;
    const std::size_t length = std::min(thought.find(' ', kLeastBytes), thought.size());
    const std::string_view next = thought.substr(length, kLeastBytes);
    if (next.size() < kLeastBytes || thought.starts_with(next) || method_.contains(method::kEchoes))
      return;
    const Written half{"", std::string(thought.substr(0, length)), asked.sample->reasoning_key};
    const Sample& rest = *response_after(asked.question, half, kFewTokens);
    if (rest.is_whole && rest.reasoning.starts_with(next)) words.insert(method::kInReasoning);
  }

  void prove_thought(const Asked& asked) {
    if (words.contains(method::kReasoning)) prove_within_reasoning(asked);
    if (!asked.sample->reasoning.empty() || !asked.sample->text.contains("<think>")) return;
    prove(method::kInThink, " within `<think>`", asked, CutAt::Thought);
  }

  void prove_reasoning(const Asked& begun) {
    if (!begun.reasons()) return;
    const Asked asked = past_reasoning(begun);
    const char* const word = begun.sample->kind();
    prove(word, " with text after reasoning", asked, CutAt::Word);
    if (words.contains(word) && !sees_reasoning(asked)) words.erase(word);
    if (words.contains(word)) with_reasoning_ = asked.members;
    prove_thought(asked);
  }

  /// A request without `max_tokens` goes only to engines that are known to end it soon.
  void find_default_budget(const Sample& known) {
    constexpr std::size_t kEventsToStop = 24;
    std::int64_t budget = 0;
    if (engine_ == "vllm" || engine_ == "sglang") {
      const std::size_t stop = known.text_ends[std::min(kEventsToStop, known.events.size() - 1)];
      const std::string more =
          spans::filled(R"(,"stream_options":{"include_usage":true},"stop":[$])",
                        spans::quote(known.text.substr(0, known.text.rfind(' ', stop))));
      const Sample* const response =
          response_to(spans::without_member(question(more).with_budget(1), "max_tokens"));
      if (!response->is_whole || (response->used_budget && response->tokens <= 0)) return;
      if (response->used_budget) budget = response->tokens;
    } else if (engine_ != "llamacpp") {
      return;
    }
    words.insert(std::string(method::kBudget) + std::to_string(budget));
  }

  ProofLog& log_;
  bool& plants_;                      // the model reasons too long to wait for its text
  const Sample* reasoned_ = nullptr;  // only if it does so always
  Api api_;
  const Dialect& dialect_;
  std::string_view engine_;
  std::string_view model_;
  std::string first_words_ =
      "1. Monday is day 1";  // to plant; the model's own if it has written any
  method::Words method_;
  std::string setting_;                        // members that turn reasoning off
  std::optional<std::string> with_reasoning_;  // those with which it is proven
  std::int64_t budget_ = kSampleTokens;
  std::uint16_t refusal_ = 0;  // the status of the last refused continuation
};

}  // namespace

struct Proof::State {
  void run() {
    log.rewind();
    plants = false;
    limits.clear();
    // Ollama's `/v1` takes no `num_ctx`, so a request there could reload the users' model. It is a
    // translation into Ollama's own chat, except that it puts a prompt into the chat template.
    for (const Api api : kAllApis) {
      if (!adapter_of(api).is_continuable() || (engine == "ollama") != (api == Api::OllamaChat))
        continue;
      ApiProof proof(log, api, engine, model, plants);
      proof.run();
      if (!proof.words.empty()) result.proven[model][method::key_of(api)] = proof.words;
      if (api == Api::OllamaChat && proof.words.contains(method::kText)) extend_to_v1(proof.words);
      if (log.request()) return limits.clear();
      limits.insert(limits.end(), proof.limits.begin(), proof.limits.end());
    }
    if (engine == "ollama" && !result.proven.empty()) prove_reasoning_at_v1();
  }

  void prove_reasoning_at_v1() {
    auto& by_api = result.proven.at(model);
    const method::Words& native = by_api.at(method::key_of(Api::OllamaChat));
    if (!native.contains(method::kReasoning) || !native.contains(method::kText)) return;
    for (const Api api : {Api::Chat, Api::Messages, Api::Responses}) {
      method::Words& words = by_api.at(method::key_of(api));
      if (api == Api::Responses) words.insert(method::kSealed);
      ApiProof proof(log, api, engine, model, plants);
      if (proof.passes_reasoning_on(words)) words.insert(method::kReasoning);
      if (log.request()) {
        limits.emplace_back(
            "Text after reasoning at Ollama's /v1 is proven once a user has sent a request there.");
        return;
      }
      limits.insert(limits.end(), proof.limits.begin(), proof.limits.end());
    }
  }

  /// Ollama's `/v1` has other fields for reasoning, and cannot be told not to truncate.
  void extend_to_v1(method::Words words) {
    for (const char* word :
         {method::kReasoning, method::kInReasoning, method::kJsonAfterReasoning}) {
      words.erase(word);
    }
    words.insert(std::string(method::kContext) + std::to_string(context));
    result.proven[model][method::key_of(Api::Chat)] = words;
    for (const char* word : {method::kJson, method::kLogprobs}) words.erase(word);
    for (const Api api : {Api::Messages, Api::Responses})
      result.proven[model][method::key_of(api)] = words;
  }

  std::string engine;
  std::string model;
  std::int64_t context = 0;
  ProofLog log;
  bool plants = false;
  Continuation result;
  std::vector<std::string> limits;
};

Proof::Proof(std::string engine, std::string model, std::int64_t context)
    : state_(std::make_unique<State>()) {
  state_->engine = std::move(engine);
  state_->model = std::move(model);
  state_->context = context > 0 ? context : kOllamaLeastContext;
  state_->run();
}

Proof::~Proof() = default;

std::optional<Proof::Request> Proof::next() const {
  auto request = state_->log.request();
  if (request)
    request->needs_v1_users = state_->engine == "ollama" && request->path.starts_with("/v1/");
  return request;
}

void Proof::responded(std::uint16_t status, std::string_view content_type, std::string_view body) {
  if (!state_->log.request()) return;
  state_->log.responded(status, content_type, body);
  state_->run();
}

const Continuation& Proof::result() const { return state_->result; }

std::vector<std::string> Proof::limits() const { return state_->limits; }

}  // namespace fettle::gateway
