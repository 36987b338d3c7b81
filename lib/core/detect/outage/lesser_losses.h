// LesserLosses: what users suffer while most of them are served. Each finding is a warning. Pure.
//
//   one model or path fails or starves, while others are served
//   three requests get nothing for a minute, while their node serves later ones
//   a node has dropped a request, and that is not sent again
//   a tenth of the requests is lost for 5 minutes
//
// It only counts. Which waiting requests are overdue or dropped is for explain_waits() to say.
#pragma once

#include <map>
#include <string>

#include "core/detect/record/service_record.h"

namespace fettle::core {

/// What users suffer. It stays the same while it lasts, since each change is an entry of the log.
struct UserHarm {
  std::string clause;  // empty: nothing
  UserError error{};
};

class LesserLosses {
 public:
  /// A part that has had no trouble for so long is no longer reported.
  static constexpr Duration kForgottenAfter = std::chrono::hours(24);

  /// To be called about once a second. It settles in the record the losses that are over.
  void judge(ServiceRecord& service, Time now);
  /// An outage has ended only for lack of users, and no canary shows that the service works. That
  /// is a warning until it does.
  void keep_unproven(UserHarm outage) { whole_ = {Whole::Unproven, std::move(outage)}; }
  /// By part, such as ``the model `qwen3` ``. A loss of the whole service has the empty name.
  [[nodiscard]] const std::map<std::string, UserHarm>& warnings() const { return warnings_; }

 private:
  /// The one warning about the whole service.
  struct Whole {
    enum Kind : std::uint8_t { None, Unproven, Overtaken, Dropped, Tenth };
    Kind kind = None;
    UserHarm harm;
  };

  void count_waits(ServiceRecord& service, Time now);
  void judge_parts(ServiceRecord& service, Time now);
  [[nodiscard]] Whole find(const ServiceRecord& service, Time now) const;
  [[nodiscard]] bool is_over(const ServiceRecord& service, Time now) const;

  std::map<std::string, UserHarm> warnings_;
  Whole whole_;
  Time overtaken_at_;  // a request that was overtaken last waited or left
  std::int64_t overdue_ = 0;
  std::map<std::uint64_t, Time> dropped_;  // by request: since when it has been found so
  Time dropped_at_;                        // one was last found that is not sent again
  std::string dropped_by_;                 // its node
};

}  // namespace fettle::core
