// UsualText: do a model's responses look unlike its earlier ones? Nonsense does, and so do base64
// and another language. So this only calls for a comparison, and the next call needs twice the
// evidence. Words are never unusual. Pure.
#pragma once

#include <algorithm>

#include "core/model/gateway/text_kind.h"
#include "core/model/time.h"

namespace fettle::core {

class UsualText {
 public:
  /// At first it takes so many responses, or a third as many that are a jumble.
  static constexpr int kResponses = 9;
  static constexpr int kDoublingsMax = 6;
  static constexpr Duration kRemembersFor = std::chrono::hours(24);

  /// True: the results should be compared.
  bool calls_after(TextKind kind, Time at) {
    if (kind == TextKind::Unknown) return false;
    if (usual_ == TextKind::Unknown) usual_ = kind == TextKind::Jumble ? TextKind::Words : kind;
    words_ = kind == TextKind::Words ? std::min(words_ + 1, kResponses) : 0;
    if (words_ == kResponses) usual_ = TextKind::Words;
    if (kind == TextKind::Words || kind == usual_) {
      evidence_ /= 2;
      return false;
    }
    if (at - called_at_ >= kRemembersFor) doublings_ = 0;
    evidence_ += kind == TextKind::Jumble ? 3 : 1;
    if (evidence_ < kResponses << doublings_) return false;
    usual_ = kind;
    evidence_ = 0;
    doublings_ = std::min(doublings_ + 1, kDoublingsMax);
    called_at_ = at;
    return true;
  }

 private:
  TextKind usual_ = TextKind::Unknown;
  int words_ = 0;  // responses in a row
  int evidence_ = 0;
  int doublings_ = 0;
  Time called_at_;
};

}  // namespace fettle::core
