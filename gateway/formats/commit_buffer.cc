#include "gateway/formats/commit_buffer.h"

namespace fettle::gateway {
namespace {

/// Whether the events that are held for `before` go on waiting with one that is held for `next`.
bool hold_goes_on(Hold before, Hold next, bool has_token) {
  if (next == Hold::None) return false;
  if (before == Hold::Frame || next == Hold::Run || next == Hold::Doubt) return true;
  return before == next && (next != Hold::Symbol || !has_token);
}

}  // namespace

Hold CommitBuffer::hold_for_token(const EventParts& parts) {
  if (!holds_.runs) return Hold::None;
  run_.add(parts);
  if (run_.length() >= (parts.ends_answer() ? TokenRun::kDoubtedAtEnd : TokenRun::kDoubtedAt))
    return Hold::Doubt;
  if (run_.length() == 0 || parts.ends_answer()) return Hold::None;
  return run_.length() == 1 ? Hold::Symbol : Hold::Run;
}

Hold CommitBuffer::hold_for(const EventParts& parts, bool may_stop) {
  if (parts.is == EventIs::Idle) return hold_;
  if (hold_ == Hold::Call || (parts.has_call && holds_.calls)) {
    return parts.ends_answer() ? Hold::None : Hold::Call;
  }
  if (parts.opaque || parts.has_call) return Hold::None;
  if (may_stop && !parts.ends_answer()) return Hold::Stop;
  if (parts.has_token()) return hold_for_token(parts);
  if (hold_ == Hold::Doubt) return hold_;
  const bool ends_text = parts.ends_answer() || parts.step > BlockStep::Delta;
  if (ends_text && hold_ == Hold::Run && run_.length() >= TokenRun::kDoubtedAtEnd)
    return Hold::Doubt;
  if (parts.ends_answer()) return Hold::None;
  if (parts.step == BlockStep::None || parts.step == BlockStep::Delta) {
    return hold_ == Hold::Opening ? Hold::None : hold_;
  }
  return holds_.calls ? Hold::Frame : Hold::None;
}

void CommitBuffer::add(std::string_view event, const EventParts& parts, bool may_stop,
                       Transcript& transcript, std::string& out) {
  const Transcript::Counts& counts = transcript.counts;
  if (hold_ == Hold::Opening && parts.data.empty()) {  // a comment
    out += event;
    return;
  }
  Hold next = hold_for(parts, may_stop);
  if (parts.step == BlockStep::Opening && holds_.opening && !counts.is_open && !counts.has_tokens) {
    next = Hold::Opening;
  }
  if (bytes_.size() + event.size() > kBytesMax) next = Hold::None;
  if (hold_ != Hold::None && !hold_goes_on(hold_, next, parts.has_token())) commit(out);
  const bool is_past_rescue =
      hold_ == Hold::None && (counts.opaque || counts.finishes > 0 || counts.ended);
  if (next == Hold::None || is_past_rescue) {
    out += event;
    return;
  }
  if (hold_ == Hold::None) transcript.save();
  hold_ = next;
  bytes_ += event;
}

void CommitBuffer::commit(std::string& out) {
  if (hold_ == Hold::Doubt) trust_runs();
  out += bytes_;
  bytes_.clear();
  hold_ = Hold::None;
}

void CommitBuffer::drop(Transcript& transcript) {
  if (hold_ != Hold::None) transcript.restore();
  if (hold_ == Hold::Doubt) trust_runs();
  bytes_.clear();
  hold_ = Hold::None;
  run_.reset();
}

}  // namespace fettle::gateway
