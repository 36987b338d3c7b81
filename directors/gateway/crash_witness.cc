#include "directors/gateway/crash_witness.h"

#include <format>
#include <utility>

#include "base/text.h"

namespace fettle::directors {

void CrashWitness::polled(const std::string& service, const gateway::Reply& reply) {
  if (reply.process == former_) return;
  if (reply.process != process_) {
    if (reply.after_crash && !process_.empty()) {
      ++crashes_;
      for (const auto& [name, count] : open_) cut_ += count;
    }
    former_ = std::exchange(process_, reply.process);
    open_.clear();
  }
  if (reply.status) open_[service] = reply.status->open;
}

std::map<std::string, std::string> CrashWitness::report(const std::string& host, core::Time now) {
  if (now - reported_at_ >= kReportedFor) report_.clear();
  if (!report_.empty() || crashes_ == 0) return report_;
  const std::string times = crashes_ == 1 ? "" : std::format(" {} times", crashes_);
  const std::string cut =
      cut_ == 0 ? "No request was known to be open"
                : std::format("That cut about {} request{}", cut_, cut_ == 1 ? "" : "s");
  report_[printable(process_)] = std::format(
      "Fettle's gateway on {} crashed or froze{}, and runs again. {}. Read its log for the cause",
      host, times, cut);
  reported_at_ = now;
  crashes_ = cut_ = 0;
  return report_;
}

}  // namespace fettle::directors
