// The proof is written as one script. After each response it runs again from its beginning, with
// the outcomes so far, up to the first request that has none.
//
// A correct engine costs 4 requests until plain chat is proven, and about 20 in all.
// The worst case is 42 for chat and 25 for completions. Each asks for at most 40
// tokens, except the samples of a model that reasons, which may have 768.
#include "gateway/formats/proof.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <utility>

#include "gateway/formats/json_spans.h"
#include "gateway/formats/sample.h"

namespace fettle::gateway {
namespace {

constexpr std::int64_t kSampleTokens = 40;
constexpr std::int64_t kReasoningSampleTokens = 768;
constexpr std::size_t kAliasBytesMax = 512;

// Their answers have lines, and digits, before which most tokenizers have a token of one blank.
constexpr std::string_view kProofMessages =
    R"("messages":[{"role":"user","content":)"
    R"("Write a numbered list of the 7 days of the week, like \"1. Monday is day 1\"."}$])";
constexpr std::string_view kProofPrompt =
    R"("prompt":"Day 1 is Monday.\nDay 2 is Tuesday.\nDay 3 is")";
constexpr std::string_view kProofTools =
    R"(,"tools":[{"type":"function","function":{"name":"get_weather","description":)"
    R"("The weather in a city","parameters":{"type":"object","properties":)"
    R"({"city":{"type":"string"}},"required":["city"]}}}])";
constexpr std::string_view kProofStop = R"(,"stop":["@@@"])";
constexpr std::string_view kOllamaTemplateHint =
    ". The model's TEMPLATE must leave a last assistant message open";
/// No model begins its answer so.
constexpr std::string_view kForeignText = "Quartz owl 73 says";

std::string api_in_words(std::string_view key) {
  return key == method::key_of(Api::OllamaChat) ? "Ollama's chat" : std::string(key);
}

std::string listed_in_words(const std::vector<std::string>& names) {
  std::string list;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i > 0) list += i + 1 == names.size() ? " and " : ", ";
    list += names[i];
  }
  return list;
}

/// The outcomes of the requests so far, and the first request that has none.
class ProofLog {
 public:
  struct Outcome {
    Sample sample;
    bool matches = false;
    bool matches_as_echo = false;
  };
  using Judge = std::function<void(Outcome&)>;

  void rewind() { read_ = 0; }
  /// The outcome of the script's next request. Nothing: it has not been answered.
  const Outcome* recall() { return read_ < outcomes_.size() ? &outcomes_[read_++] : nullptr; }
  /// Only the first call of a run counts.
  void ask(Api api, std::string body, Judge judge = nullptr) {
    if (request_) return;
    const char* const path = api == Api::Chat ? "/v1/chat/completions" : "/v1/completions";
    request_ = {.path = api == Api::OllamaChat ? "/api/chat" : path, .body = std::move(body)};
    api_ = api;
    judge_ = std::move(judge);
  }
  [[nodiscard]] const std::optional<Proof::Request>& request() const { return request_; }
  void responded(std::uint16_t status, std::string_view content_type, std::string_view body) {
    Outcome& outcome = outcomes_.emplace_back();
    outcome.sample = Sample::read(api_, status, content_type, body);
    if (judge_) judge_(outcome);
    request_.reset();
  }

 private:
  std::deque<Outcome> outcomes_;  // their addresses stay
  std::size_t read_ = 0;
  std::optional<Proof::Request> request_;
  Api api_ = Api::Chat;
  Judge judge_;
};

/// One run of the script for one API. A request without an outcome counts as failed.
class ApiProof {
 public:
  ApiProof(ProofLog& log, Api api, std::string_view engine, std::string_view model)
      : log_(log), api_(api), engine_(engine), model_(model) {}

  void run() {
    const Asked first = sample("", kSampleTokens);
    const bool reasons = first.reasons();
    Asked plain = first;
    if (reasons && api_ != Api::Completions) {
      setting_ = reasoning_switch(false);
      plain = sample(setting_, kSampleTokens);
      if (plain.reasons() || !plain.sample->is_whole) {  // it cannot be turned off
        setting_.clear();
        budget_ = kReasoningSampleTokens;
        plain = past_reasoning(first);
      }
    }
    if (const std::string why = find_method(plain); !why.empty()) {
      const bool blames_template = api_ == Api::OllamaChat && plain.sample->is_whole;
      return limit("", blames_template ? why + std::string(kOllamaTemplateHint) : why);
    }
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
        prove_reasoning(reasons ? first : sample(reasoning_switch(true), kSampleTokens));
      }
      prove_feature(method::kTools, kProofTools);
    }
    prove_feature(method::kStop, kProofStop);
    prove_feature(method::kLogprobs,
                  api_ == Api::Completions ? R"(,"logprobs":1)" : R"(,"logprobs":true)");
  }

  method::Words words;  // empty: nothing is proven
  std::vector<std::string> limits;

 private:
  struct Asked {
    Question question;
    const Sample* sample = nullptr;
    [[nodiscard]] bool reasons() const { return std::string_view(sample->kind()) != method::kText; }
  };

  [[nodiscard]] std::string reasoning_switch(bool on) const {
    const char* const value = on ? "true" : "false";
    if (api_ == Api::OllamaChat) return spans::filled(R"(,"think":$)", value);
    return spans::filled(R"(,"chat_template_kwargs":{"enable_thinking":$,"thinking":$})", value,
                         value);
  }

  /// `more`: members, each after a comma. `messages`: the same for messages after the user's.
  [[nodiscard]] Question question(std::string_view more, std::string_view messages = "") const {
    const bool is_option = api_ == Api::OllamaChat && more.ends_with(kProofStop);
    if (is_option) more.remove_suffix(kProofStop.size());
    const std::string sampling =
        api_ == Api::OllamaChat ? spans::filled(R"("options":{"num_predict":$,"temperature":0$})",
                                                "$", is_option ? kProofStop : "")
                                : R"("max_tokens":$,"temperature":0)";
    const std::string input = api_ == Api::Completions ? std::string(kProofPrompt)
                                                       : spans::filled(kProofMessages, messages);
    return {spans::filled(R"({$,"stream":true,"model":$,$$})", sampling, spans::quote(model_),
                          input, more)};
  }

  const Sample* response_to(std::string body) {
    static const Sample none;
    if (const auto* outcome = log_.recall()) return &outcome->sample;
    log_.ask(api_, std::move(body));
    return &none;
  }

  Asked sample(std::string_view more, std::int64_t tokens) {
    const Question asked = question(more);
    return {asked, response_to(asked.with_budget(tokens))};
  }

  /// The same answer, long enough to have text after its reasoning.
  Asked past_reasoning(const Asked& asked) {
    if (cuts_of(*asked.sample, CutAt::Word).size() > 1) return asked;
    return {asked.question, response_to(asked.question.with_budget(kReasoningSampleTokens))};
  }

  /// The outcome of the first of the tries that matches. With `or_as_echo`, in either way.
  const ProofLog::Outcome* try_cuts(const Asked& asked, CutAt at, bool or_as_echo = false) {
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
    const std::string message =
        spans::filled(R"(,{"role":"assistant","content":"$"})", kForeignText);
    std::string more = setting_;
    if (method_.contains(method::kFlags)) {
      more += R"(,"continue_final_message":true,"add_generation_prompt":false)";
    }
    const Sample* const response = response_to(question(more, message).with_budget(4));
    return response->is_whole && response->text.starts_with(kForeignText);
  }

  bool finds_way_in(const Asked& asked) {
    // An engine that prefills ignores the flags, so there they must not be tried first.
    const bool flags_first = engine_ == "vllm" || engine_ == "sglang";
    for (const bool flags : {flags_first, !flags_first}) {
      if (flags && api_ != Api::Chat) continue;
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
    if (cuts_of(*asked.sample, CutAt::Word).empty()) return why_not(asked);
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
    return joins() ? "" : "an answer that was cut after white space went on differently";
  }

  std::string why_not(const Asked& asked) {
    const std::uint16_t refusal = std::exchange(refusal_, 0);
    if (asked.sample->status != 200) {
      return spans::filled("the server refused the test request with status $",
                           asked.sample->status);
    }
    if (!asked.sample->is_whole) return "the response to the test request was no stream of text";
    if (cuts_of(*asked.sample, CutAt::Word).empty()) {
      return "the answer to the test request had too few words to cut it";
    }
    if (refusal != 0) return spans::filled("the server refused to continue with status $", refusal);
    return "an answer that was cut went on differently";
  }

  void limit(std::string_view which, std::string_view why) {
    limits.push_back(spans::filled("Streams of $$ are not continued: $.",
                                   api_in_words(method::key_of(api_)), which, why));
  }

  void prove(const char* word, std::string_view which, const Asked& asked, CutAt at) {
    refusal_ = 0;
    if (try_cuts(asked, at) != nullptr) {
      words.insert(word);
    } else {
      limit(which, why_not(asked));
    }
  }

  void prove_feature(const char* word, std::string_view members) {
    const Asked asked = sample(setting_ + std::string(members), budget_);
    prove(word, spans::filled(" with `$`", word), asked, CutAt::Word);
  }

  void prove_thought(const Asked& asked) {
    if (!asked.sample->reasoning.empty() || !asked.sample->text.contains("<think>")) return;
    prove(method::kInThink, " within `<think>`", asked, CutAt::Thought);
  }

  void prove_reasoning(const Asked& begun) {
    if (!begun.reasons()) return;
    const Asked asked = past_reasoning(begun);
    prove(begun.sample->kind(), " with text after reasoning", asked, CutAt::Word);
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
  Api api_;
  std::string_view engine_;
  std::string_view model_;
  method::Words method_;
  std::string setting_;  // members that turn reasoning off
  std::int64_t budget_ = kSampleTokens;
  std::uint16_t refusal_ = 0;  // the status of the last refused continuation
};

}  // namespace

struct Proof::State {
  void run() {
    log.rewind();
    limits.clear();
    // Ollama's `/v1` takes no `num_ctx`, so a request there could reload the users' model. It is a
    // translation into Ollama's own chat, except that it puts a prompt into the chat template.
    const std::vector apis = engine == "ollama" ? std::vector{Api::OllamaChat}
                                                : std::vector{Api::Chat, Api::Completions};
    for (const Api api : apis) {
      ApiProof proof(log, api, engine, model);
      proof.run();
      if (!proof.words.empty()) result.proven[model][method::key_of(api)] = proof.words;
      proof.words.erase(method::kReasoning);  // `/v1` has another field for it
      if (api == Api::OllamaChat && proof.words.contains(method::kText)) {
        result.proven[model][method::key_of(Api::Chat)] = proof.words;
      }
      if (log.request()) return limits.clear();
      limits.insert(limits.end(), proof.limits.begin(), proof.limits.end());
    }
  }

  std::string engine;
  std::string model;
  ProofLog log;
  Continuation result;
  std::vector<std::string> limits;
};

Proof::Proof(std::string engine, std::string model) : state_(std::make_unique<State>()) {
  state_->engine = std::move(engine);
  state_->model = std::move(model);
  state_->run();
}

Proof::~Proof() = default;

std::optional<Proof::Request> Proof::next() const { return state_->log.request(); }

void Proof::responded(std::uint16_t status, std::string_view content_type, std::string_view body) {
  if (!state_->log.request()) return;
  state_->log.responded(status, content_type, body);
  state_->run();
}

const Continuation& Proof::result() const { return state_->result; }

std::vector<std::string> Proof::limits() const { return state_->limits; }

std::string proven_in_words(const Continuation& continuation) {
  std::vector<std::string> apis;
  std::vector<std::string> features;
  const auto add = [](std::vector<std::string>& names, const std::string& name) {
    if (std::ranges::find(names, name) == names.end()) names.push_back(name);
  };
  for (const auto& [model, by_api] : continuation.proven) {
    for (const auto& [api, words] : by_api) {
      add(apis, api_in_words(api));
      if (words.contains(method::kAfterThink)) add(features, method::kReasoning);
      for (const char* word :
           {method::kReasoning, method::kTools, method::kStop, method::kLogprobs}) {
        if (words.contains(word)) add(features, word);
      }
    }
  }
  if (features.empty()) return listed_in_words(apis);
  return listed_in_words(apis) + ", also with " + listed_in_words(features);
}

}  // namespace fettle::gateway
