#include "core/detect/outage/starvation.h"

#include <algorithm>
#include <ranges>

namespace fettle::core {
namespace {

/// A client chooses its request's ID, which an operator is to paste into a shell.
bool is_safe_to_paste(const std::string& id) {
  constexpr std::size_t kIdBytesMax = 64;
  return !id.empty() && id.size() <= kIdBytesMax && id.front() != '-' &&
         std::ranges::all_of(
             id, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; });
}

std::int64_t starved_since(const ServiceRecord& service, Time mark) {
  return service.ledger().count(RequestLedger::Entry::Starved, mark - Duration{1}) +
         service.users().list().overdue;
}

std::int64_t served_after(const ServiceRecord& service, Time mark) {
  const RequestLedger& ledger = service.ledger();
  return ledger.count(RequestLedger::Entry::Whole, mark) +
         ledger.count(RequestLedger::Entry::Partial, mark);
}

}  // namespace

void Starvation::follow(const ServiceRecord& service) {
  const WaitingUsers::List& list = service.users().list();
  const Time at = std::max(service.ledger().newest(RequestLedger::Entry::Starved),
                           list.overdue > 0 ? list.at : Time{});
  if (at <= newest_) return;
  newest_ = at;
  while (!marks_.empty() && at - marks_.front() > kRemembered) marks_.pop_front();
  marks_.push_back(at);
}

std::string Starvation::finding(const ServiceRecord& service, Time now) const {
  if (marks_.empty() || now - marks_.back() > kUnservedAfter) return "";
  for (const Time first : std::views::reverse(marks_)) {
    if (marks_.back() - first < RequestLedger::kSpread) continue;
    const std::int64_t starved = starved_since(service, first);
    if (starved < RequestLedger::kLostMin) continue;
    const std::int64_t served = served_after(service, first) + service.users().list().writing;
    if (starved - 1 <= served) break;  // the span has a starved request at both ends
    return std::to_string(starved) + " of " + std::to_string(starved + served) +
           " requests got nothing for 30 s or more";
  }
  return "";
}

Duration Starvation::age(Time now) const {
  return marks_.empty() ? Duration{0} : now - marks_.front() + kUnservedAfter;
}

bool Starvation::is_over(const ServiceRecord& service, Time now) const {
  if (marks_.empty()) return true;
  if (now - marks_.back() >= kUnservedAfter) {
    return service.ledger().served_at() > marks_.back() &&
           served_after(service, marks_.back()) >= service.users().list().waiting;
  }
  const Time recent = *std::ranges::lower_bound(marks_, now - RequestLedger::kSpread);
  return served_after(service, recent) > 2 * starved_since(service, recent);
}

std::string Starvation::advice(const ServiceRecord& service, Time now) {
  const WaitingUsers::List& list = service.users().list();
  const RequestLook& oldest = list.oldest;
  const Time served_at = std::max(service.ledger().served_at(), service.users().first_token_at());
  if (now - served_at < RequestLedger::kSpread) {
    return "It is overloaded" +
           (list.waiting > 1 ? ": " + std::to_string(list.waiting) + " requests wait" : "") +
           ". To do: reduce the load, or add a node.";
  }
  const bool writes = oldest.answered > 0;
  if (oldest.age < RequestLedger::kSpread || (writes && !list.oldest_moves && !oldest.client_paced))
    return "";
  const std::string client = oldest.client.empty() ? "" : " from " + oldest.client;
  // A server that writes nothing may not notice that its client has gone, and compute on.
  const std::string verb = writes ? "end it with" : "wait for it. Its work is lost if you run";
  const std::string command = is_safe_to_paste(oldest.request)
                                  ? verb + " `fettle requests " + oldest.request + " --end`"
                                  : "see `fettle requests --result running`";
  return "They wait behind a request" + client + " that has " + (writes ? "written" : "run") +
         " for " + std::to_string(oldest.age / std::chrono::seconds(1)) + " s at " + oldest.server +
         ". To do: " + command + ".";
}

}  // namespace fettle::core
