// CrashWitness: finds the crashes of this host's gateway in its replies, and words the report for
// the cluster (core/paging/gateway_crashes.h). A process that says that its predecessor did not end
// in order may also follow a power cut, so this member must have known that predecessor. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "gateway/protocol/messages.h"

namespace fettle::directors {

class CrashWitness {
 public:
  /// A report stands this long. Further crashes are reported together afterwards.
  static constexpr core::Duration kReportedFor = std::chrono::minutes(10);

  /// Takes the reply to a survey of that service.
  void polled(const std::string& service, const gateway::Reply& reply);
  /// For MemberReport::gateway_crashes. `host`: this member's name.
  std::map<std::string, std::string> report(const std::string& host, core::Time now);

 private:
  std::string process_;
  std::string former_;                         // a late reply may still be of this one
  std::map<std::string, std::uint64_t> open_;  // requests, by service, at the last poll
  std::uint64_t crashes_ = 0;                  // that are not reported yet
  std::uint64_t cut_ = 0;                      // by those
  std::map<std::string, std::string> report_;
  core::Time reported_at_;
};

}  // namespace fettle::directors
