#include "core/detect/outage/lesser_losses.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

/// Clients who were overtaken count together within this time.
constexpr Duration kOvertakenWithin = std::chrono::minutes(5);

UserHarm harm_at(const ServiceParts::Part& part,
                 const std::map<std::string, ServiceParts::Part>& all, Time now) {
  // Losses over RequestLedger::kSpread fit into this.
  constexpr Duration kJudgedOver = std::chrono::seconds(90);
  const RequestLedger& ledger = part.ledger;
  const std::int64_t unserved = part.waiting + ledger.streak().lost;
  if (part.is_overdue && unserved >= RequestLedger::kLostMin)
    return {std::to_string(unserved) + " requests have got nothing, and later ones were served"};
  if (ledger.lost_at() == Time{}) return {};
  for (const RequestLedger::Sum& sum : {ledger.streak(), ledger.sum(now, kJudgedOver)}) {
    const auto is_served = [&](const auto& other) {
      return &other.second != &part && other.second.moved_at > sum.first_loss;
    };
    if (ledger.lasts(sum) && sum.lost > sum.served && std::ranges::any_of(all, is_served))
      return {sum.in_words() + " failed or got nothing", part.errors.commonest(sum.first_loss)};
  }
  return {};
}

bool has_recovered(const ServiceParts::Part& part, Time now) {
  const Time bad_at = std::max(part.ledger.lost_at(), part.overdue_at);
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
  judge_parts(service, now);
  if (part_failed && warnings_.empty()) service.forget_losses();
  overtaken_at_ = std::max(overtaken_at_, service.ledger().newest(RequestLedger::Entry::Overtaken));
  if (service.users().list().overtaken > 0) overtaken_at_ = now;
  if (whole_.kind != Whole::None) {
    if (is_over(service, now)) whole_ = {};
  } else if (warnings_.empty()) {
    whole_ = find(service, now);
  }
  if (whole_.kind != Whole::None) warnings_[""] = whole_.harm;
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

LesserLosses::Whole LesserLosses::find(const ServiceRecord& service, Time now) {
  const RequestLedger& ledger = service.ledger();
  const std::int64_t overtaken =
      service.users().list().overtaken +
      ledger.count(RequestLedger::Entry::Overtaken, now - kOvertakenWithin);
  if (overtaken >= RequestLedger::kLostMin) {
    return {Whole::Overtaken,
            {std::to_string(overtaken) +
             " requests got nothing for a minute, while later ones were served"}};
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
  if (whole_.kind == Whole::Unproven) {
    return std::max(ledger.served_at(), ledger.newest(RequestLedger::Entry::CanaryPassed)) >
           ledger.lost_at();
  }
  const RequestLedger::Sum recent = ledger.sum(now, RequestLedger::kKeptFor / 2);
  return recent.lost * kEndsAtOneIn < recent.lost + recent.served;
}

}  // namespace fettle::core
