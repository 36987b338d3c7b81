#include "core/paging/outbox.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "core/health/liveness.h"
#include "core/health/quiet.h"
#include "core/model/gates.h"
#include "core/paging/page_needs.h"
#include "core/paging/page_text.h"

namespace fettle::core {
namespace {

using std::chrono::minutes;

/// The pauses before a message that may have arrived is sent again.
constexpr std::array<Duration, 3> kRepeats{minutes(1), minutes(5), minutes(15)};
/// A notice has no next receiver. Once its `retry` is spent it gets so many more rounds, each after
/// kReceiverPause, to outlast a rate limit or the longest Retry-After.
constexpr std::uint32_t kNoticeLateRounds = 4;

const ReceiverSpec* find_receiver(const State& state, const std::string& name) {
  const auto& receivers = state.spec.receivers;
  const auto found = std::ranges::find(receivers, name, &ReceiverSpec::name);
  return found == receivers.end() ? nullptr : &*found;
}

std::vector<std::string> live_voters(const State& state) {
  std::vector<std::string> voters;
  for (const auto& [name, facts] : state.members) {
    if (facts.role == MemberRole::Voter && is_live(state, name)) voters.push_back(name);
  }
  return voters;
}

/// Both tell the same people of one thing: the newer one takes the place of the other.
bool same_thread(const Alert& one, const Alert& other) {
  if (one.purpose != other.purpose) return false;
  return one.purpose == Purpose::Heartbeat || (one.page && one.page == other.page);
}

void note_all(Applying& ap, const Alert& alert, const std::string& what,
              const std::string& reason) {
  for (const IncidentId id : alert.incidents) note(ap, id, what, reason);
}

void tell(Applying& ap, const Alert& alert, const std::string& kind, const std::string& why) {
  const std::string reason = alert.key + (why.empty() ? "" : ": " + why);
  note_all(ap, alert, kind, alert.receiver + ": " + reason);
  ap.happened(
      {.kind = kind,
       .incident = alert.incidents.empty() ? std::nullopt : std::optional(alert.incidents.front()),
       .value = alert.receiver,
       .reason = reason});
}

/// A playbook's own message.
bool is_notice(const Alert& alert) { return !alert.page && !alert.runs.empty(); }

/// A notice about a node for which nobody is to be paged.
bool is_quiet_notice(const State& state, const Alert& alert) {
  const auto run = is_notice(alert) ? state.runs.find(alert.runs.front()) : state.runs.end();
  return run != state.runs.end() && is_quiet(state, run->second.node);
}

/// Out of the outbox, delivered or not; a message that waited for it is due.
void take_out(Applying& ap, const std::string& key) {
  const auto gone = ap.state.outbox.extract(key);
  for (auto& [other, alert] : ap.state.outbox) {
    if (same_thread(alert, gone.mapped()) && alert.due == kNever) alert.due = ap.state.now;
  }
}

bool is_replaced(const State& state, const Alert& alert) {
  return std::ranges::any_of(state.outbox, [&](const auto& other) {
    return other.first != alert.key && same_thread(other.second, alert);
  });
}

/// The receiver after this one; after the last the first.
std::string next_receiver(const State& state, const std::string& name) {
  const std::vector<std::string> names = receivers_of_pages(state.spec);
  const auto found = std::ranges::find(names, name);
  if (found == names.end()) return state.spec.route.receiver;
  return std::next(found) == names.end() ? names.front() : *std::next(found);
}

void drop(Applying& ap, const std::string& key, const std::string& reason) {
  // `status` says that its receiver is deaf; the next heartbeat follows soon.
  if (ap.state.outbox.at(key).purpose == Purpose::Heartbeat) return take_out(ap, key);
  tell(ap, ap.state.outbox.at(key), "alert.failed", "given up: " + reason);
  take_out(ap, key);
}

bool is_fault(const Alert& alert) { return alert.page && alert.status == AlertStatus::Firing; }

/// It tells of a fault that is not over, and nobody is at that: it may not be given up.
bool is_needed(const State& state, const Alert& alert) {
  const auto page = is_fault(alert) ? state.pages.find(*alert.page) : state.pages.end();
  if (page == state.pages.end()) return false;
  return std::ranges::any_of(page->second, [&](IncidentId id) {
    const Incident& incident = state.incidents.at(id);
    return !is_over(state, id) && !is_hushed(state, incident) && !is_acknowledged(state, incident);
  });
}

/// This receiver does not take it. A page goes to the next one; a playbook's notice, which names
/// its receiver, is given up, and so is what every receiver may have got, if nobody needs it now.
void give_up_receiver(Applying& ap, const std::string& key, const std::string& reason) {
  Alert& alert = ap.state.outbox.at(key);
  const bool beats = alert.purpose == Purpose::Heartbeat;
  if (beats) return drop(ap, key, reason);
  const bool all_asked = alert.receivers >= receivers_of_pages(ap.state.spec).size();
  const bool may_have_arrived = alert.unanswered > 0;
  const bool enough = all_asked && may_have_arrived && !is_needed(ap.state, alert);
  if (is_notice(alert) || enough) return drop(ap, key, reason);
  alert.receiver = next_receiver(ap.state, alert.receiver);
  alert.refused = 0;
  alert.due = ap.state.now;
  if (all_asked) alert.due = ap.state.now + (may_have_arrived ? kRepeats.back() : kReceiverPause);
  if (all_asked) return;  // each further failure leads to the next receiver
  ++alert.receivers;
  alert.not_sent = alert.unanswered = 0;
}

void not_sent(Applying& ap, const std::string& key, bool refused, const std::string& reason) {
  Alert& alert = ap.state.outbox.at(key);
  const ReceiverSpec* receiver = find_receiver(ap.state, alert.receiver);
  const std::size_t voters = std::max<std::size_t>(live_voters(ap.state).size(), 1);
  ++alert.not_sent;
  alert.refused = refused ? alert.refused + 1 : 0;
  alert.due = ap.state.now;
  // One voter alone may have an old secret; what all are refused is a mistake in the spec.
  if (alert.refused >= voters) return give_up_receiver(ap, key, reason);
  if (alert.not_sent % voters != 0) return;
  const auto rounds = static_cast<std::uint32_t>(alert.not_sent / voters);
  const bool beats = alert.purpose == Purpose::Heartbeat;  // the next one is the next try
  const bool has_late_rounds = is_notice(alert) && ap.state.level >= kGateLateRounds;
  const std::uint32_t late_rounds = has_late_rounds ? kNoticeLateRounds : 0;
  if (receiver == nullptr || rounds > receiver->retry.count + late_rounds || beats) {
    return give_up_receiver(ap, key, reason);
  }
  const bool late = rounds > receiver->retry.count;
  alert.due = ap.state.now + (late ? kReceiverPause : retry_delay(receiver->retry, rounds));
}

void unanswered(Applying& ap, const std::string& key, const std::string& reason) {
  Alert& alert = ap.state.outbox.at(key);
  const std::size_t pause = alert.unanswered++;
  alert.not_sent = 0;
  const bool beats = alert.purpose == Purpose::Heartbeat;
  if (pause >= kRepeats.size() || beats) return give_up_receiver(ap, key, reason);
  alert.due = ap.state.now + kRepeats.at(pause);
}

/// The first failure at a receiver is an event; `status` shows it until a message gets out.
void remember_deaf(Applying& ap, const Alert& alert, const std::string& reason) {
  const auto [deaf, first] =
      ap.state.deaf.try_emplace(alert.receiver, DeafReceiver{ap.state.wall, reason});
  deaf->second.reason = reason;
  if (first) tell(ap, alert, "alert.failed", alert.sender + ": " + reason);
}

/// The try under way ended without a delivery.
void failed(Applying& ap, const std::string& key, DeliveryResult result,
            const std::string& reason) {
  Alert& alert = ap.state.outbox.at(key);
  remember_deaf(ap, alert, reason);
  alert.last_sender = std::exchange(alert.sender, "");
  if (is_replaced(ap.state, alert)) return take_out(ap, key);
  if (result == DeliveryResult::Unanswered) return unanswered(ap, key, reason);
  not_sent(ap, key, result == DeliveryResult::Refused, reason);
}

/// What a full outbox gives up first: the end of a fault, then what belongs to no page, such as a
/// playbook's notice, then a page that nobody needs any more.
int worth(const State& state, const Alert& alert) {
  if (alert.status == AlertStatus::Resolved) return 0;
  if (!alert.page) return 1;
  return is_needed(state, alert) ? 3 : 2;
}

/// Makes room for the message, at the cost of the oldest that is worth least; false: it is that.
bool make_room(Applying& ap, const Alert& alert) {
  auto& outbox = ap.state.outbox;
  if (outbox.size() < kOutboxMax) return true;
  const auto rank = [&](const auto& entry) {
    return std::pair(worth(ap.state, entry.second), entry.second.at);
  };
  const auto least = std::ranges::min_element(outbox, {}, rank);
  const bool fits = worth(ap.state, alert) >= worth(ap.state, least->second);
  tell(ap, fits ? least->second : alert, "alert.failed", "given up: the outbox is full");
  if (fits) take_out(ap, std::string(least->first));
  return fits;
}

}  // namespace

std::string message_number(const State& state, std::uint64_t number) {
  const std::string text = std::to_string(number);
  return state.generation == 1 ? text : text + "-g" + std::to_string(state.generation);
}

void tell_route(Applying& ap, const std::string& about, std::string text) {
  const std::string& receiver = ap.state.spec.route.receiver;
  if (receiver.empty()) return;
  Alert notice{.receiver = receiver, .severity = Severity::Warning};
  notice.key = ap.state.cluster + "/" + about + "/" + message_number(ap.state, ap.index.value);
  notice.text = notice_text(std::move(text));
  queue_alert(ap, std::move(notice));
}

void queue_alert(Applying& ap, Alert alert, const std::string& left_out) {
  if (alert.receiver.empty()) return;
  if (is_quiet_notice(ap.state, alert)) {
    return note_all(ap, alert, "alert.silenced", alert.text);
  }
  auto& outbox = ap.state.outbox;
  std::erase_if(outbox, [&](const auto& other) {
    return same_thread(other.second, alert) && other.second.sender.empty();
  });
  const bool waits = std::ranges::any_of(
      outbox, [&](const auto& other) { return same_thread(other.second, alert); });
  if (!make_room(ap, alert)) return;
  alert.at = ap.state.wall;
  alert.due = waits ? kNever : ap.state.now;
  note_all(ap, alert, "alert.queued",
           alert.text + (left_out.empty() ? "" : " (Left out of the alert: " + left_out + ")"));
  const std::string key = alert.key;
  outbox.insert_or_assign(key, std::move(alert));
}

ClientAnswer alert_begun(Applying& ap, const command::AlertBegun& command) {
  const auto found = ap.state.outbox.find(command.key);
  if (found == ap.state.outbox.end()) return {.text = "it is delivered or given up"};
  Alert& alert = found->second;
  if (!alert.sender.empty() || alert.due == kNever) return {.text = "it is not its turn"};
  alert.sender = command.by;
  alert.due = ap.state.now + kSenderAnswers;
  ap.effects.emplace_back(effect::Send{command.key, command.by, ++alert.attempt});
  return {.text = command.by + " sends it"};
}

ClientAnswer alert_finished(Applying& ap, const command::AlertFinished& command) {
  const auto found = ap.state.outbox.find(command.key);
  if (found == ap.state.outbox.end()) return {.text = "it is delivered or given up"};
  const Alert& alert = found->second;
  if (command.result == DeliveryResult::Delivered) {
    ap.state.deaf.erase(alert.receiver);
    if (alert.purpose != Purpose::Heartbeat) tell(ap, alert, "alert.sent", command.reason);
    take_out(ap, command.key);
    return {.text = "delivered"};
  }
  const bool its_own = alert.sender == command.by && alert.attempt == command.attempt;
  if (!its_own) return {.text = "another try is under way"};
  failed(ap, command.key, command.result, command.reason);
  return {.text = "not delivered"};
}

void send_due_alerts(Applying& ap) {
  std::vector<std::string> due;
  for (const auto& [key, alert] : ap.state.outbox) {
    if (alert.due <= ap.state.now) due.push_back(key);
  }
  for (const std::string& key : due) {
    const auto found = ap.state.outbox.find(key);
    if (found == ap.state.outbox.end()) continue;
    Alert& alert = found->second;
    if (!alert.sender.empty()) {
      failed(ap, key, DeliveryResult::Unanswered, alert.sender + " did not say whether it sent it");
      continue;
    }
    if (is_fault(alert) && alert.unanswered > 0 && !is_needed(ap.state, alert)) {
      drop(ap, key, "it may have arrived, and nobody needs to be told any more");
      continue;
    }
    const bool for_people = alert.purpose != Purpose::Heartbeat;
    if (for_people && find_receiver(ap.state, alert.receiver) == nullptr) {
      alert.receiver = ap.state.spec.route.receiver;
    }
    if (find_receiver(ap.state, alert.receiver) == nullptr) {
      drop(ap, key, "the spec names no receiver for it");
      continue;
    }
    alert.due = ap.state.now + kAskAgain;
    ap.effects.emplace_back(effect::Deliver{key});
  }
}

std::set<std::string> corrected_receivers(const Spec& before, const Spec& next) {
  std::set<std::string> corrected;
  for (const ReceiverSpec& receiver : next.receivers) {
    const auto old = std::ranges::find(before.receivers, receiver.name, &ReceiverSpec::name);
    const bool same = old != before.receivers.end() && encode(*old) == encode(receiver);
    if (!same) corrected.insert(receiver.name);
  }
  if (before.route.receiver != next.route.receiver) corrected.insert(next.route.receiver);
  return corrected;
}

void retry_alerts(Applying& ap, const std::set<std::string>& corrected) {
  ap.state.deaf.clear();
  const RouteSpec& route = ap.state.spec.route;
  for (auto& [key, alert] : ap.state.outbox) {
    if (!alert.sender.empty() || alert.due == kNever) continue;
    const bool others = alert.purpose == Purpose::Escalate;
    const std::string meant = !alert.page ? alert.receiver
                              : others    ? route.escalate.receiver
                                          : route.receiver;
    if (corrected.contains(meant)) {
      alert.receiver = meant;
      // It may have arrived at the old address: this is a repeat.
      alert.unanswered = std::min<std::uint32_t>(alert.unanswered, 1);
    } else if (alert.unanswered > 0) {
      continue;
    }
    alert.due = ap.state.now;
    alert.not_sent = alert.refused = 0;
    alert.receivers = 1;
  }
}

std::string sender_of(const State& state, const Alert& alert, const std::string& leader) {
  if (alert.last_sender.empty()) return leader;
  const std::vector<std::string> voters = live_voters(state);
  const auto last = std::ranges::find(voters, alert.last_sender);
  if (last == voters.end()) return leader;
  // It may have arrived: the same member repeats it, until that was often enough.
  const bool repeats = alert.unanswered > 0 && alert.unanswered <= kRepeats.size();
  if (alert.not_sent == 0 && repeats) return *last;
  return std::next(last) == voters.end() ? voters.front() : *std::next(last);
}

Time outbox_due(const State& state) {
  Time due = kNever;
  for (const auto& [key, alert] : state.outbox) due = std::min(due, alert.due);
  return due;
}

std::vector<std::string> receivers_of_pages(const Spec& spec) {
  std::vector<std::string> names;
  for (const ReceiverSpec& receiver : spec.receivers) {
    const bool monitor = receiver.name == spec.deadman.receiver;
    if (!monitor || receiver.name == spec.route.receiver) names.push_back(receiver.name);
  }
  return names;
}

}  // namespace fettle::core
