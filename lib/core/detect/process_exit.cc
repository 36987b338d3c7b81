#include "core/detect/process_exit.h"

#include <algorithm>

namespace fettle::core {

void ProcessExit::update(const std::optional<EndedProcess>& ended, bool served) {
  if (!ended || !ended_ || ended->pid != ended_->pid) {
    *this = {};
    ended_ = ended;
    served_ = served;
  }
  if (!ended) return;
  ended_->gone = ended->gone;
  ended_->failed_worker = ended->failed_worker;
  // Each new text costs a log entry, so a cause is only ever replaced by one that says more.
  if (ended->cause.kind > ended_->cause.kind) ended_->cause = ended->cause;
  const bool has_left = served_ && (!ended_->gone || ended->is_replaced);
  down_ = down_ || ended_->failed_worker || (ended_->is_server && (crashed() || has_left));
}

void ProcessExit::port_tried(Time at, bool accepts) {
  if (!asks_for_port()) return;
  accepts_since_ = accepts ? std::min(accepts_since_, at) : kNever;
  dismissed_ = accepts && at - accepts_since_ >= kServesFor;
  down_ = down_ || ((served_ || crashed()) && !accepts);
}

bool ProcessExit::crashed() const {
  const auto [kind, number] = ended_->cause;
  return kind == ExitCause::Kind::Code ? number != 0 : kind != ExitCause::Kind::Unknown;
}

std::string ProcessExit::fault() const {
  return down_ && (!dismissed_ || ended_->failed_worker) ? to_string(ended_->cause) : "";
}

}  // namespace fettle::core
