#include "api/views/state_parts.h"

namespace fettle::api {
namespace {

using core::Spec;
using core::State;

template <typename T, typename... Member>
void take(const T& from, T& to, Member... member) {
  ((to.*member = from.*member), ...);
}

void take_incidents(const State& from, State& to) {
  for (const auto& [id, incident] : from.incidents) (to.incidents[id] = incident).evidence.clear();
  to.incidents.take_back();  // several threads may read the copy
}

void take_nodes(const State& from, State& to) {
  take(from.spec, to.spec, &Spec::services, &Spec::playbooks, &Spec::receivers, &Spec::route,
       &Spec::own, &Spec::deadman, &Spec::maintenance, &Spec::rollouts, &Spec::drills);
  for (core::ReceiverSpec& receiver : to.spec.receivers) receiver.options.clear();
  take_incidents(from, to);
  take(from, to, &State::members, &State::nodes, &State::runs, &State::open, &State::open_at,
       &State::orphans, &State::playbooks, &State::freezes, &State::failures, &State::starts,
       &State::panics, &State::canaries, &State::directors, &State::troubles, &State::outages,
       &State::deaf, &State::lost, &State::joined, &State::observed, &State::silences,
       &State::windows, &State::rollouts, &State::drills, &State::doubts, &State::canary_deaths,
       &State::diversions, &State::agreements, &State::replicas, &State::newcomers,
       &State::planned_stops, &State::maintained, &State::learners);
}

}  // namespace

State copy_of(const State& state, StateParts parts) {
  State copy;
  take(state, copy, &State::now, &State::wall, &State::applied, &State::level, &State::generation,
       &State::cluster, &State::revision);
  switch (parts) {
    case StateParts::Members:
      copy.lost = state.lost;
      break;
    case StateParts::Incidents:
      take(state.spec, copy.spec, &Spec::services);
      take_incidents(state, copy);
      break;
    case StateParts::Runs:
      copy.runs = state.runs;
      break;
    case StateParts::Leases:
      copy.leases = state.leases;
      break;
    case StateParts::Access:
      take(state, copy, &State::members, &State::rights, &State::audit);
      break;
    case StateParts::Spec:
      take(state, copy, &State::spec, &State::members, &State::had_peers);
      if (!state.revisions.empty()) copy.revisions = {{.at = state.revisions.back().at}};
      break;
    case StateParts::Revisions:
      take(state, copy, &State::spec, &State::revisions);
      break;
    case StateParts::Nodes:
      take_nodes(state, copy);
      break;
    case StateParts::Decisions:
      take_nodes(state, copy);
      copy.spec.receivers = state.spec.receivers;  // a step may ask their addresses
      take(state, copy, &State::next_run, &State::next_incident, &State::outbox, &State::pages,
           &State::unsaid, &State::queues, &State::tales, &State::heartbeat, &State::histories);
      break;
  }
  return copy;
}

}  // namespace fettle::api
