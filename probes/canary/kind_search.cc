#include "probes/canary/kind_search.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "probes/canary/canary_request.h"

namespace fettle::probes {
namespace {

using core::RequestKind;

constexpr int kNotImplemented = 501;

RequestKind kind_by_name(const std::string& model) {
  const std::string name = lower_case(model);
  if (name.find("rerank") != std::string::npos) return RequestKind::Rerank;
  return name.find("embed") != std::string::npos ? RequestKind::Embeddings : RequestKind::Unknown;
}

/// llama.cpp's words for a request for text to a model that only embeds, under status 500.
bool says_no_text(const Reply& reply) {
  return reply.detail.find("logits computation") != std::string::npos;
}

}  // namespace

KindSearch::KindSearch(Known known) : known_(std::move(known)) {
  if (known_.spec != RequestKind::Unknown) {
    order_ = {known_.spec};
    return;
  }
  order_ = {RequestKind::Chat, RequestKind::Completions, RequestKind::Embeddings,
            RequestKind::Rerank};
  if (known_.serves != RequestKind::Unknown) {
    std::erase_if(order_, [&](RequestKind kind) {
      return is_text(known_.serves) ? !is_text(kind) : kind != known_.serves;
    });
  }
  const RequestKind named = kind_by_name(known_.model);
  const bool text_last =
      known_.try_first != RequestKind::Unknown || std::ranges::any_of(known_.crashed_on, is_text);
  // A peer may have fallen back on completions because its chat is broken.
  const bool chat_untried =
      known_.passed_here.empty() && known_.passed_at_peers.contains(RequestKind::Completions);
  std::ranges::stable_sort(order_, std::greater{}, [&](RequestKind kind) {
    const bool passed = known_.passed_here.contains(kind) ||
                        known_.passed_at_peers.contains(kind) ||
                        (chat_untried && kind == RequestKind::Chat);
    const bool unproven_text = !passed && text_last && is_text(kind);
    return std::tuple(kind == known_.users, passed, passed && kind == RequestKind::Chat,
                      !known_.crashed_on.contains(kind), kind == known_.try_first, kind == named,
                      !unproven_text);
  });
}

/// The node should take this kind: its error is a failure, and no other kind may hide that.
bool KindSearch::is_expected() const {
  return kind() == known_.users || known_.passed_here.contains(kind()) ||
         known_.passed_at_peers.contains(kind());
}

bool KindSearch::is_refusal(const Reply& reply) const {
  if (reply.outcome == core::Outcome::CannotProbe) return true;
  // Some releases of vLLM refuse with status 200 and the code in the body.
  const bool coded = reply.outcome == core::Outcome::BadBody &&
                     (reply.error_code / 100 == 4 || reply.error_code == kNotImplemented);
  return (coded || says_no_text(reply)) && !is_expected();
}

Reply KindSearch::refusal(const Reply& reply) const {
  const bool no_text = is_text(kind()) && (says_no_text(reply) || reply.status == kNotImplemented);
  std::string advice = "it does not take " + word_of(kind()) + " requests: set `request.kind`";
  if (order_.size() > 1 && !known_.passed_here.contains(kind())) {
    advice = "it takes no kind of request that a canary knows: set `request.path`";
  } else if (no_text) {
    advice =
        "it writes no text: set `request.kind` to embeddings or rerank, without `request.path`";
  }
  return {core::Outcome::CannotProbe, advice + " (" + reply.detail + ")"};
}

std::optional<Reply> KindSearch::failed(Reply reply) {
  constexpr int kNoKey = 401, kForbidden = 403;
  if (reply.status == kNoKey || reply.status == kForbidden) return reply;
  if (is_refusal(reply)) {
    if (known_.passed_here.contains(kind())) return refusal(reply);
    if (!refused_ || kind() == RequestKind::Chat) refused_ = refusal(reply);
  } else {
    const bool maybe_refusal = reply.outcome == core::Outcome::BadStatus || reply.of_another_form;
    if (!maybe_refusal || is_expected()) return reply;
    if (!failure_ || kind() == RequestKind::Chat) failure_ = std::move(reply);
  }
  if (at_ + 1 == order_.size()) return failure_ ? failure_ : refused_;
  ++at_;
  return std::nullopt;
}

}  // namespace fettle::probes
