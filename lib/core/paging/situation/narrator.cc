#include "core/paging/situation/narrator.h"

#include <algorithm>
#include <format>
#include <utility>

#include "base/text.h"
#include "core/health/serving.h"
#include "core/paging/alert_text.h"
#include "core/paging/situation/cause_text.h"
#include "core/paging/user_text.h"

namespace fettle::core {
namespace narrating {
namespace {

struct ConditionWords {
  Urgency urgency;
  const char* is;
  const char* in_short = is;
};

ConditionWords words_of(Condition condition) {
  using C = Condition;
  using enum Urgency;
  // clang-format off
  switch (condition) {
    case C::Healthy:           return {Healthy, "is healthy", "is recovering"};
    case C::StandsBy:          return {Healthy, "is healthy, and stands by", "stands by"};
    case C::Stopped:           return {Paused, "is stopped on purpose"};
    case C::InMaintenance:     return {Paused, "is in maintenance"};
    case C::AboutToPause:      return {Paused, "is about to pause for maintenance"};
    case C::Paused:            return {Paused, "is paused for maintenance"};
    case C::KeptOut:           return {Paused, "is out of traffic on purpose"};
    case C::Asleep:            return {Paused, "sleeps"};
    case C::Unchecked:         return {Unknown, "has not been checked yet"};
    case C::Uncheckable:       return {Unknown, "cannot be checked"};
    case C::Stale:             return {Unknown, "was healthy, and has no current check"};
    case C::NotRunning:        return {Starting, "does not run yet"};
    case C::Starting:          return {Starting, "is starting"};
    case C::NotUpYet:          return {Starting, "is not up yet"};
    case C::RestartsAsPlanned: return {Starting, "is restarting as planned"};
    case C::AwaitsTraffic:     return {Starting, "is healthy, and gets no traffic yet"};
    case C::GetsNoTraffic:     return {Impaired, "is healthy, but gets no traffic"};
    case C::Diverted:          return {Impaired, "gets no new requests for now"};
    case C::Relapses:          return {Impaired, "responds again, but has failed"};
    case C::Busy:              return {Impaired, "is busy"};
    case C::Slow:              return {Impaired, "is slow", "is degraded"};
    case C::Degraded:          return {Impaired, "is degraded"};
    case C::Stalled:           return {Down, "is stalled"};
    case C::Frozen:            return {Down, "is frozen", "is down"};
    case C::StartsAgain:       return {Down, "is down, and is starting again", "is down"};
    case C::DoesNotStart:      return {Down, "is down, and does not start", "is down"};
    case C::KeepsCrashing:     return {Down, "is down, and keeps crashing", "keeps crashing"};
    case C::KeepsFailing:      return {Down, "is down, and keeps failing", "keeps failing"};
    case C::Down:              return {Down, "is down"};
    case C::HasNoNode:         return {Down, "has no node"};
    case C::Unwatched:         return {Unknown, "is not watched"};
    case C::MayBeUnreachable:  return {Unknown, "may be unreachable"};
    case C::Unproven:          return {Impaired, "has not shown yet that it serves again"};
    case C::FailsSome:         return {Impaired, "fails some requests"};
    case C::OnlyIsolated:      return {Impaired, "is degraded: its healthy nodes are isolated"};
  }
  // clang-format on
  std::unreachable();
}

struct EffectWords {
  std::string sentences;
  const char* of_only_node = "still takes requests";  // follows the service's name
};

EffectWords words_of(const UserEffect& effect) {
  using enum UserEffect::Is;
  const std::string nodes = few(effect.nodes);
  const std::string nobody = "Nobody is served. Requests ";
  constexpr const char* kFail = "does not serve, and requests fail";
  switch (effect.is) {
    case Unknown:
      return {"It is not known whether requests are served.", "may not serve"};
    case Direct:
      return {"Clients reach the engine directly. It is not known whether they are served.",
              "may not serve"};
    case Served:
      return {"Requests are served.", "serves again"};
    case LessCapacity:
      return {"Requests are served, with less capacity."};
    case Slow:
      return {"Requests are served, but slowly."};
    case SomeMayFail:
      return {"Requests reach it, but some may fail or wait."};
    case SlowAt:
      return {"Requests are served. Those that go to " + nodes + " may be slow, or fail."};
    case MovedFrom:
      return {"Requests are served. The gateway moves those that fail at " + nodes + "."};
    case FailAt:
      return {"Requests that go to " + nodes + " fail. Others are served."};
    case OnlyAt:
      return {"The gateway can still send requests to " + nodes + "."};
    case SomeFail:
      return {"Some requests fail."};
    case SomeGetNothing:
      return {"Some requests get nothing."};
    case FailOrStall:
      return {"Requests fail or stall.", "takes requests, but they fail or stall"};
    case MostFail:
      return {"Most or all requests fail.", kFail};
    case OnlyBackup:
      return {"Only the load balancer's backup server can serve requests.",
              "is served only by the load balancer's backup server"};
    case Held:
      return {nobody + "wait at the gateway, and get status 503 if that takes too long.",
              "does not serve, and requests wait at the gateway"};
    case FailAfterWait:
      return {nobody + "wait a while, and then get status 503.",
              "does not serve, and requests fail after a wait"};
    case Refused:
      return {nobody + "get status 503.", kFail};
    case Bypass:
      return {nobody + "of clients that bypass the gateway fail at once.", kFail};
    case Unanswered:
      return {nobody + "get no response.", "does not serve, and requests get no response"};
    case Fail:
      return {nobody + "fail.", kFail};
  }
  std::unreachable();
}

void add_sentence(std::string& text, const std::string& sentence) {
  if (!sentence.empty()) text = text.empty() ? sentence : as_sentence(text) + " " + sentence;
}

/// The diagnosis goes to the cause, and its advice to the task.
void add_diagnosis(const State& state, const Incident& incident, Narration& said) {
  if (!shows_diagnosis(state, incident))
    return add_sentence(said.cause, cause_text(state, incident));
  Diagnosis found = diagnosis_of(state, incident);
  add_sentence(said.to_do, as_statement(std::exchange(found.advice, "")));
  const bool is_withheld = !found.may_be_quoted() && !std::exchange(found.line, "").empty();
  add_sentence(said.cause, cause_text(found));
  if (is_withheld)
    add_sentence(said.cause,
                 std::format("The error is in `fettle incidents {}`.", incident.id.value));
}

/// The narration of the most urgent node becomes that of its service.
Narration of_replicas(Narration said, const ServiceSituation::Replicas& replicas) {
  const std::string count =
      std::format("{} of {} can serve requests", replicas.serving, replicas.all);
  if (replicas.node.empty()) {
    said.is += ": " + count;
    return said;
  }
  said.cause = replicas.node + " " + said.is + "." + (said.cause.empty() ? "" : " " + said.cause);
  for (std::string* text : {&said.next, &said.to_do}) {
    if (!text->empty()) text->insert(0, replicas.node + ": ");
  }
  if (replicas.are_unchecked) {
    said.is = words_of(Condition::Unchecked).is;
  } else if (replicas.serving == 0) {
    const Condition all = said.urgency == Urgency::Paused ? Condition::Stopped : Condition::Down;
    said.is = std::format("{}: {}", words_of(all).is, count);
  } else {
    said.is = (said.urgency < Urgency::Impaired ? "serves: " : "is degraded: ") + count;
    said.urgency = std::min(said.urgency, Urgency::Impaired);
  }
  return said;
}

}  // namespace
}  // namespace narrating

Narration narrate(const State& state, const Situation& situation) {
  using namespace narrating;
  const ConditionWords words = words_of(situation.condition);
  Narration said{.urgency = words.urgency,
                 .is = words.is + situation.detail,
                 .cause = as_statement(situation.symptom),
                 .next = situation.next.text};
  add_sentence(said.cause, situation.cause);
  for (const Incident* incident : situation.diagnosed) {
    const Incident& first = *situation.diagnosed.front();
    const bool is_repeated = incident != &first && shows_diagnosis(state, *incident) &&
                             have_same_error(first, *incident);
    if (!is_repeated) add_diagnosis(state, *incident, said);
  }
  add_sentence(said.to_do, situation.next.advice);
  add_sentence(said.to_do, as_statement(situation.task));
  if (said.to_do.empty()) said.to_do = situation.search;
  return said;
}

Narration narrate(const State& state, const ServiceSituation& situation) {
  Narration said = narrate(state, situation.about);
  if (situation.replicas) said = narrating::of_replicas(std::move(said), *situation.replicas);
  if (!state.on_its_own) return said;
  said.to_do = "Bring back enough voters for a leader." +
               (situation.replicas || said.to_do.empty() ? "" : " " + said.to_do);
  return said;
}

std::string narrate(const UserEffect& effect) { return narrating::words_of(effect).sentences; }

Urgency urgency_of(Condition condition) { return narrating::words_of(condition).urgency; }

std::string in_short(Condition condition) { return narrating::words_of(condition).in_short; }

std::string serving_sentence(const State& state, const std::string& service) {
  if (only_node_of(state, service) != nullptr) {
    const UserEffect effect =
        situation_of_service(state, *find_service(state.spec, service)).effect;
    if (!effect.outage.empty()) return as_sentence(service + " does not serve: " + effect.outage);
    return std::format("{} {}.", service, narrating::words_of(effect).of_only_node);
  }
  const Serving serving = serving_of(state, service);
  if (serving.serving == 0) return "No " + service + " node serves.";
  return (serving.few() ? "Only " : "") + std::to_string(serving.serving) + " of " +
         counted_noun(serving.active, service + " node") +
         (serving.serving == 1 ? " still serves." : " still serve.");
}

std::string task_sentence(const Situation& situation) {
  return situation.task.empty() ? "" : as_sentence("To do: " + situation.task);
}

}  // namespace fettle::core
