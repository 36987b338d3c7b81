#include "core/paging/tales.h"

#include <algorithm>

#include "core/health/incidents.h"
#include "core/health/serving.h"
#include "core/paging/unsaid.h"

namespace fettle::core {
namespace {

constexpr Duration kRoundEvery = std::chrono::milliseconds(250);

/// People may have to hear of it, or that it is over.
/// The rule of `is_over` (core/paging/page_needs.h) is asked of the row, which needs no search.
bool is_of_interest(const IncidentRow& incident, const std::vector<std::string>& services,
                    Time now) {
  const bool may_relapse = incident.crash_loop && now < incident.relapse_until;
  return (!incident.resolved || incident.paged || may_relapse) &&
         std::ranges::find(services, incident.service) != services.end();
}

bool are_many(const Applying& ap, const std::vector<std::string>& services) {
  const auto counts = [&](const IncidentRow& one) {
    return is_of_interest(one, services, ap.state.now);
  };
  return std::size_t(std::ranges::count_if(ap.state.incidents.rows(), counts)) > ap.bounds.weighed;
}

/// That nobody serves waits for no round.
bool outage_is_untold(State& state, const std::vector<std::string>& services) {
  Unsaid unsaid;
  for (const std::string& service : services) {
    const Incident* outage = open_outage(state, service);
    if (outage != nullptr) add_unsaid(state, *outage, false, unsaid);
  }
  return unsaid.at_once;
}

Tale new_round(const State& state, const std::vector<std::string>& services) {
  Tale tale{.next = state.now + kRoundEvery, .looked = IncidentId{0}};
  for (const std::string& service : services) {
    if (serving_of(state, service).few()) tale.few.insert(service);
  }
  return tale;
}

/// Looks at the next part, and ends the round after the last one.
Unsaid look_on(Applying& ap, const std::vector<std::string>& services, Tale& tale) {
  Unsaid unsaid;
  const auto rows = ap.state.incidents.rows();
  auto next = std::ranges::upper_bound(rows, *tale.looked, {}, &IncidentRow::key);
  for (auto room = ap.bounds.weighed; next != rows.end() && room > 0; ++next) {
    if (!is_of_interest(*next, services, ap.state.now)) continue;
    --room;
    tale.looked = next->key;
    forget_if_hushed(ap.state, *next);
    add_unsaid(ap.state, next->value(), tale.few.contains(next->service), unsaid);
  }
  if (next == rows.end()) tale.looked.reset();
  return unsaid;
}

}  // namespace

LookedThrough look_through(Applying& ap, const std::vector<std::string>& services, bool news) {
  State& state = ap.state;
  const std::string& first = services.front();
  if (!state.tales.contains(first) && !are_many(ap, services)) return LookedThrough::ReadAll;
  Tale& tale = state.tales[first];
  if (outage_is_untold(state, services)) {
    tale = {.next = tale.next};
    return LookedThrough::ReadAll;
  }
  tale.owed = tale.owed || news;
  if (!tale.looked) {
    if (!tale.owed || tale.next > state.now) return LookedThrough::NotYet;
    if (are_many(ap, services)) {
      tale = new_round(state, services);
      return LookedThrough::NotYet;
    }
    state.tales.erase(first);
    return LookedThrough::ReadAll;
  }
  const Unsaid unsaid = look_on(ap, services, tale);
  tale.due = tale.due || unsaid.due;
  if (unsaid.due && (!waits_for_others(state, services) || unsaid.at_once)) {
    tale = {.next = tale.next};
    return LookedThrough::ReadAll;
  }
  if (tale.looked) return LookedThrough::NotYet;
  if (!tale.due) state.unsaid.erase(first);
  if (tale.owed && tale.next <= state.now) tale = new_round(state, services);
  return LookedThrough::NothingToSend;
}

std::set<std::string> in_a_round(const State& state) {
  std::set<std::string> services;
  for (const auto& [service, tale] : state.tales) {
    if (tale.looked) services.insert(service);
  }
  return services;
}

}  // namespace fettle::core
