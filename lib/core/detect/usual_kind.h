// UsualKind: what most users of a service ask for, by the requests that were answered. Pure.
#pragma once

#include <cstddef>
#include <deque>

#include "core/detect/ended_request.h"
#include "core/model/request_kind.h"

namespace fettle::core {

class UsualKind {
 public:
  static constexpr std::size_t kKept = 64;

  void ended(const EndedRequest& request);
  /// It changes only once fewer than a quarter of the newest requests ask for it, because each
  /// change is an entry in the group's log.
  RequestKind kind() const { return kind_; }

 private:
  std::deque<RequestKind> newest_;
  RequestKind kind_ = RequestKind::Unknown;
};

}  // namespace fettle::core
