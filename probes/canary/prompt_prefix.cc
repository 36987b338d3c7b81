#include "probes/canary/prompt_prefix.h"

namespace fettle::probes {

void PromptPrefix::add(Question& question, bool is_timed, const ModelChoice& choice,
                       const ProbedNode& node) {
  const bool reuses = choice.caches_whole_prompts() && is_text(question.kind);
  question.uncached = choice.server == Server::LlamaCpp || choice.server == Server::LlamaRouter;
  int& unique = node.record().model(choice.model).unique_prompts;
  if (choice.loads) unique = 0;
  const bool is_new =
      unique < core::InferencePolicy::kFirstCanaries || node.work().counters.steps.needs_canary();
  const bool measures = is_timed && !question.uncached && is_new;
  if (measures) ++unique;
  if (!reuses || measures || number_.empty())
    number_ = std::to_string(io::Loop::wall_now().ms) + (is_timed ? "0" : "1");
  if (is_timed) cached_ = reuses && !measures && !question.uncached;
  question.prompt = "(" + number_ + " " + node.name() + ") " + question.prompt;
}

}  // namespace fettle::probes
