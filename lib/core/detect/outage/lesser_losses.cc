#include "core/detect/outage/lesser_losses.h"

#include <algorithm>
#include <format>
#include <utility>

#include "core/detect/activity/explain_waits.h"

namespace fettle::core {
namespace {

/// Clients who were overtaken count together within this time.
constexpr Duration kOvertakenWithin = std::chrono::minutes(5);
/// The gateway has sent a dropped request again by this time, if it can.
constexpr Duration kSentAgainWithin = std::chrono::seconds(15);

UserHarm harm_at(const ServiceParts::Part& part,
                 const std::map<std::string, ServiceParts::Part>& all, Time now) {
  // Losses over RequestLedger::kSpread fit into this.
  constexpr Duration kJudgedOver = std::chrono::seconds(90);
  const RequestLedger& ledger = part.ledger;
  const std::int64_t unserved = part.starving + ledger.streak().lost;
  if (part.starved_at == now && unserved >= RequestLedger::kLostMin)
    return {std::to_string(unserved) + " requests have got nothing, and later ones were served"};
  if (ledger.lost_at() == Time{}) return {};
  for (const RequestLedger::Sum& sum : {ledger.streak(), ledger.sum(now, kJudgedOver)}) {
    const auto is_served = [&](const auto& other) {
      return &other.second != &part && other.second.served_at > sum.first_loss;
    };
    if (ledger.lasts(sum) && sum.lost > sum.served && std::ranges::any_of(all, is_served))
      return {sum.in_words() + " failed or got nothing", part.errors.commonest(sum.first_loss)};
  }
  return {};
}

bool has_recovered(const ServiceParts::Part& part, Time now) {
  const Time bad_at = std::max(part.ledger.lost_at(), part.starved_at);
  const RequestLedger::Sum recent = part.ledger.sum(now, RequestLedger::kSpread);
  const bool is_served = part.ledger.served_at() > bad_at && recent.served >= 2 * recent.lost;
  return is_served || now - bad_at >= LesserLosses::kForgottenAfter;
}

/// For 5 minutes, and not only in a burst.
bool loses_a_tenth(const RequestLedger& ledger, Time now) {
  constexpr Duration kLastsFor = std::chrono::minutes(5), kThird = RequestLedger::kKeptFor / 3;
  constexpr std::int64_t kOneIn = 10;
  if (ledger.lost_at() == Time{} || now - ledger.lost_at() >= kThird) return false;
  for (const Time until : {now, now - kThird, now - (2 * kThird)}) {
    const RequestLedger::Sum third = ledger.sum(until, kThird);
    if (third.lost == 0 || third.lost * kOneIn < third.lost + third.served) return false;
  }
  return now - ledger.sum(now, RequestLedger::kKeptFor).first_loss >= kLastsFor;
}

}  // namespace

/// A loss of the whole service is no news beside a part that fails.
void LesserLosses::judge(ServiceRecord& service, Time now) {
  warnings_.erase("");
  const bool part_failed = !warnings_.empty();
  count_waits(service, now);
  judge_parts(service, now);
  if (part_failed && warnings_.empty()) service.forget_losses();
  overtaken_at_ = std::max(overtaken_at_, service.ledger().newest(RequestLedger::Entry::Overtaken));
  if (overdue_ > 0) overtaken_at_ = now;
  if (whole_.kind != Whole::None) {
    if (is_over(service, now)) whole_ = {};
  } else if (warnings_.empty()) {
    whole_ = find(service, now);
  }
  if (whole_.kind != Whole::None) warnings_[""] = whole_.harm;
}

void LesserLosses::count_waits(ServiceRecord& service, Time now) {
  overdue_ = 0;
  const auto dropped_before = std::exchange(dropped_, {});
  for (const auto& [name, node] : service.nodes.all()) {
    const WaitFindings found = explain_waits(*node, now);
    overdue_ += found.overdue;
    for (const auto& [part, streak] : found.starving) service.parts.starves(part, streak, now);
    for (const std::uint64_t id : found.dropped) {
      dropped_[id] = dropped_before.contains(id) ? dropped_before.at(id) : now;
      if (now - dropped_[id] < kSentAgainWithin) continue;
      dropped_at_ = now;
      dropped_by_ = name;
    }
  }
}

void LesserLosses::judge_parts(ServiceRecord& service, Time now) {
  const auto& parts = service.parts.all();
  auto before = std::exchange(warnings_, {});
  for (const auto& [name, part] : parts) {
    UserHarm harm = part.is_reported ? std::move(before[name]) : harm_at(part, parts, now);
    if (!harm.clause.empty()) service.parts.report(name, true);
    if (harm.clause.empty() || has_recovered(part, now)) {
      service.parts.report(name, false);
    } else {
      warnings_[name] = std::move(harm);
    }
  }
}

LesserLosses::Whole LesserLosses::find(const ServiceRecord& service, Time now) const {
  const RequestLedger& ledger = service.ledger();
  const std::int64_t overtaken =
      overdue_ + ledger.count(RequestLedger::Entry::Overtaken, now - kOvertakenWithin);
  if (overtaken >= RequestLedger::kLostMin) {
    return {Whole::Overtaken,
            {std::to_string(overtaken) +
             " requests got nothing for a minute, while later ones were served"}};
  }
  if (dropped_at_ == now) {
    return {Whole::Dropped,
            {std::format("a request has got nothing for 2 minutes at {}, which serves later ones "
                         "and does not work on it. It stays open, since it cannot be sent again",
                         dropped_by_)}};
  }
  if (!loses_a_tenth(ledger, now)) return {};
  const RequestLedger::Sum all = ledger.sum(now, RequestLedger::kKeptFor);
  return {Whole::Tenth,
          {all.in_words() + " failed or got nothing in 6 minutes",
           service.errors().commonest(all.first_loss)}};
}

bool LesserLosses::is_over(const ServiceRecord& service, Time now) const {
  constexpr std::int64_t kEndsAtOneIn = 20;
  const RequestLedger& ledger = service.ledger();
  if (whole_.kind == Whole::Overtaken) return now - overtaken_at_ >= kOvertakenWithin;
  if (whole_.kind == Whole::Dropped) {
    // Other work may hide that a request is dropped, and that is no recovery.
    const WorkRecord* node = service.nodes.find(dropped_by_);
    const auto has_waited = [&](const OpenRequests::Request& request) {
      return request.silent_since <= dropped_at_ - kDroppedAfter;
    };
    return node == nullptr || node->balancer.running == 0 ||
           std::ranges::none_of(node->balancer.open.requests(), has_waited);
  }
  if (whole_.kind == Whole::Unproven) {
    return std::max(ledger.served_at(), ledger.newest(RequestLedger::Entry::CanaryPassed)) >
           ledger.lost_at();
  }
  const RequestLedger::Sum recent = ledger.sum(now, RequestLedger::kKeptFor / 2);
  return recent.lost * kEndsAtOneIn < recent.lost + recent.served;
}

}  // namespace fettle::core
