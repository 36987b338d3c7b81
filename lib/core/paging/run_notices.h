// RunNotices: what playbooks tell people: messages of a run's own, and the texts that stand on the
// page of the fault instead. Steps of apply().
#pragma once

#include <string>
#include <vector>

#include "core/state/applying.h"

namespace fettle::core {

/// Tells the playbook's `on_failure.notify` of a run that failed, unless the fault's page does.
/// Without that key the route's receiver is told, but during a fault only by its page or its end.
void tell_of_failure(Applying& ap, const Run& run);

/// The run has begun to wait for approval. Asks the route's receiver, unless the alert of its fault
/// does that.
void request_approval(Applying& ap, const Run& run);

/// For a run with an open attempt. Alerts once, if that is due and its unit has not stopped.
void alert_of_slow_stop(Applying& ap, Run& run);

/// Does the run's step `notify.send`, and says what became of its message. One to the route's own
/// receiver stands on the page of the fault, as long as there is one, and makes that page due.
Result<std::string> send_notice(Applying& ap, Run& run);
/// Sends the texts and the failures of playbooks whose incident this entry has resolved before its
/// page left.
void send_left_over(Applying& ap);

struct PlaybookText {
  std::string step;  // `PLAYBOOK/STEP`
  std::string text;
};
/// The texts of playbooks that stand on the page of the incident.
std::vector<PlaybookText> texts_for_page(const State& state, const Incident& incident);
/// One of them was not there when the page was sent.
bool has_new_text(const State& state, const Incident& incident);
/// The page is sent with them.
void note_texts_told(State& state, const Incident& incident);

}  // namespace fettle::core
