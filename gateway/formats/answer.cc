#include "gateway/formats/answer.h"

#include <utility>

#include "gateway/formats/adapter.h"
#include "gateway/formats/asked_for.h"
#include "gateway/formats/seam.h"

namespace fettle::gateway {
namespace {

constexpr std::size_t kBytesPerPromptToken = 4;  // for an estimate

bool is_terminated(Framing framing, std::string_view event) {
  if (!event.ends_with('\n')) return framing != Framing::JsonLines && event.ends_with("\r\r");
  return framing == Framing::JsonLines || event.ends_with("\n\n") || event.ends_with("\n\r\n") ||
         event.size() <= 2;
}

Ending ending_for(const AskedFor& asked, const Transcript& transcript, Ending::Why why) {
  return {.why = why,
          .wants_usage = spans::member(asked["stream_options"], "include_usage") == "true",
          .prompt_tokens = transcript.counts.prompt_tokens.value_or(
              static_cast<std::int64_t>(asked.body.size() / kBytesPerPromptToken))};
}

}  // namespace

/// Of an attempt after the first.
struct Answer::Switched {
  Seam seam;
  Ending at_stop;
  std::unique_ptr<Splice> splice;
  bool text_is_due = false;  // it continues a text, and has added none yet
};

Answer::Answer(Api api, Framing framing, Holds holds, std::string_view body)
    : adapter_(adapter_of(api)), framing_(framing), body_(body), buffer_(holds) {}
Answer::~Answer() = default;

EventIs Answer::classify(std::string_view event) const {
  std::string joined;
  return adapter_.read(framing_, event, joined).is;
}

/// A vLLM that is stopped closes its streams in good form: Messages without a stop reason, and
/// Responses with half a call. But a call may also use up the budget, which llama.cpp does not
/// mark.
bool Answer::ends_too_early(const EventParts& last) const {
  if (!broke_off_ || transcript_.counts.ended) return false;
  if (adapter_.api == Api::Messages) return transcript_.counts.finishes == 0;
  if (last.used_budget) return false;
  const auto budget = read(body_).budget();
  return !budget ||
         std::max(adapter_.usage_in(last.usage).output, transcript_.counts.tokens) < *budget;
}

EventIs Answer::take(std::string_view event, std::string& out) {
  const EventParts parts = adapter_.read(framing_, event, joined_);
  if (parts.is == EventIs::Error || parts.is == EventIs::Aborted) return parts.is;
  if (parts.is == EventIs::Last && ends_too_early(parts)) return EventIs::Aborted;
  if (parts.has_call || parts.breaks_off) broke_off_ = parts.breaks_off;
  if (!parts.usage.empty() || parts.ends_answer()) reported_.read(parts.data);
  // The body has ended within this event. Whatever follows it must not be glued to it.
  const bool is_torn = !is_terminated(framing_, event) && parts.is != EventIs::Last && !is_whole();
  if (is_torn && (parts.is == EventIs::Idle || parts.malformed)) return EventIs::Idle;
  if (switched_) return take_after_switch(event, parts, out);
  if (is_torn) {
    accept(std::string(event) + (framing_ == Framing::JsonLines ? "\n" : "\n\n"), parts, out);
  } else {
    accept(event, parts, out);
  }
  return parts.is;
}

/// `event` is in the form in which the client gets it.
void Answer::accept(std::string_view event, const EventParts& parts, std::string& out) {
  buffer_.add(event, parts, switched_ && switched_->seam.may_stop(), transcript_, out);
  if (parts.is == EventIs::Tokens && !has_one_last_event(adapter_.api)) {
    transcript_.counts.ended = false;
  }
  transcript_.note(parts);
  if (!parts.usage.empty()) {
    Usage usage = adapter_.usage_in(parts.usage);
    if (parts.step == BlockStep::Opening) usage.output = 0;
    transcript_.note_usage(usage);
  }
  has_tokens_ |= transcript_.counts.has_tokens;
}

EventIs Answer::take_after_switch(std::string_view event, const EventParts& parts,
                                  std::string& out) {
  if (transcript_.counts.ended) return EventIs::Idle;
  if (parts.has_call || parts.used_budget) call_is_due_ = false;
  // An agent would take its task for done.
  if (call_is_due_ && parts.ends_answer()) return EventIs::Unfit;
  if (!parts.data.starts_with('{') || parts.malformed) {
    accept(event, parts, out);
    return parts.is;
  }
  const auto events = switched_->splice->rewrite(parts);
  if (!events || switched_->seam.has_begun_anew()) return EventIs::Unfit;
  if (const std::string_view stop = switched_->seam.stop(); !stop.empty()) {
    if (hold() == Hold::Stop) buffer_.drop(transcript_);
    buffer_.commit(out);
    switched_->at_stop.stop = stop;
    out += adapter_.closing(framing_, transcript_, switched_->at_stop);
    transcript_.counts.ended = true;
    return EventIs::Last;
  }
  std::string joined;
  for (std::string_view left = *events; !left.empty();) {
    const std::string_view one = next_event(framing_, left);
    const EventParts fresh = adapter_.read(framing_, one, joined);
    // vLLM reads the rest as reasoning if the model may reason and has not done so.
    if (switched_->text_is_due &&
        !without_trailing_blanks(spans::text_of(fresh.reasoning)).empty()) {
      return EventIs::Unfit;
    }
    if (fresh.has_text()) switched_->text_is_due = false;
    accept(one, fresh, out);
  }
  return parts.is;
}

void Answer::abandon(std::string& out) {
  if (hold() == Hold::Call || hold() == Hold::Doubt) buffer_.drop(transcript_);
  buffer_.commit(out);
}

void Answer::show_life(std::string& out) {
  if (hold() == Hold::Opening) return buffer_.commit(out);
  // SDKs take the type of the whole response from its first event.
  if (sent().is_open || framing_ == Framing::JsonLines) {
    out += adapter_.sign_of_life(framing_, committed());
  } else {
    out += ": working\n";  // some SDKs take an empty line for an event
  }
}

Transcript Answer::committed() const {
  Transcript copy = transcript_;
  if (hold() != Hold::None) copy.restore();
  return copy;
}

bool Answer::is_whole() const { return sent().ended || adapter_.api == Api::Other; }

std::optional<std::string> Answer::closing_events(std::string_view body) const {
  const Transcript::Counts& counts = sent();
  if (counts.ended) return "";
  if (!adapter_.is_continuable()) return std::nullopt;
  const AskedFor& asked = read(body);
  const bool has_finished = counts.finishes >= asked.choices();
  const bool has_used_budget = !counts.opaque && !counts.between_blocks && asked.choices() == 1 &&
                               asked.budget() && counts.tokens >= *asked.budget();
  if (!has_finished && !has_used_budget) return std::nullopt;
  const Transcript transcript = committed();
  const auto why = has_finished ? Ending::Why::Finished : Ending::Why::Budget;
  return adapter_.closing(framing_, transcript, ending_for(asked, transcript, why));
}

std::expected<Answer::Rest, NoRest> Answer::rest(std::string_view body,
                                                 const Continuation& continuation) const {
  return plan(body, continuation).transform([](const RestPlan& found) {
    return Rest{found.edits.transform(&Edits::applied)};
  });
}

std::expected<RestPlan, NoRest> Answer::plan(std::string_view body,
                                             const Continuation& continuation) const {
  return plan_rest(adapter_, read(body), committed(), continuation);
}

const AskedFor& Answer::read(std::string_view body) const {
  const bool is_read = asked_ && body.data() == body_.data() && asked_->body.data() == body.data();
  if (!is_read) asked_ = std::make_unique<AskedFor>(adapter_.dialect, body);
  return *asked_;
}

void Answer::switch_to(std::string_view body, const Continuation& continuation) {
  reported_ = {};
  broke_off_ = false;
  const bool held_a_call = hold() == Hold::Call;
  buffer_.drop(transcript_);
  auto plan = plan_rest(adapter_, read(body), transcript_, continuation);
  if (!plan || (!sent().has_tokens && !sent().is_open)) return;
  const bool continues = plan->edits.has_value();
  const std::int64_t spent = plan->spent;
  const std::string text = transcript_.written().text;
  call_is_due_ = (call_is_due_ || held_a_call) && continues && !text.empty();
  transcript_.next_attempt(!continues);
  switched_ = std::make_unique<Switched>(Seam(std::move(*plan), text),
                                         ending_for(read(body), transcript_, Ending::Why::Stop),
                                         nullptr, continues && !text.empty());
  switched_->splice = adapter_.splice({framing_, transcript_, switched_->seam, spent, continues});
  if (!switched_->splice) switched_.reset();
}

std::string Answer::error_event(std::string_view code, std::string_view message) const {
  return adapter_.error_event(framing_, transcript_, code, message);
}

std::size_t Answer::kept_bytes() const {
  return transcript_.kept_bytes() + buffer_.kept_bytes() + joined_.capacity() +
         (switched_ ? switched_->seam.kept_bytes() : 0) + (asked_ ? asked_->kept_bytes() : 0);
}

core::TextKind Answer::text_kind() const {
  return kind_of_text(transcript_.blocks.empty() ? std::string_view()
                                                 : transcript_.blocks.back().text);
}

bool Answer::looks_wrong() const {
  if (transcript_.counts.ended && !has_tokens_) return true;
  return !transcript_.blocks.empty() && ends_in_loop(transcript_.blocks.back().text);
}

}  // namespace fettle::gateway
