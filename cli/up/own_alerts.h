// The alerts that `fettle up` sends itself, because fettled does not run then or cannot know.
// An open alert has a file in the folder. So a loop of failing starts is one alert, and the start
// that succeeds resolves it.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cli/up/config.h"
#include "io/loop/blocking_call.h"
#include "io/loop/timer.h"

namespace fettle::cli::up {

struct OwnAlert {
  enum class About : std::uint8_t {
    Outage,  // critical
    Gpu,     // a warning
    Notice   // nothing resolves it
  };
  About about = About::Outage;
  std::string news;  // an open alert is updated only if this differs; empty: it is resolved
  std::string text;
  std::string next;  // sentences on what Fettle does about it; may be empty

  [[nodiscard]] std::string in_full() const { return next.empty() ? text : text + " " + next; }
};

/// Sends nothing without a receiver, or if that knows already. It blocks for one try at each
/// receiver. Returns the name of the one that took it, or an empty text.
Result<std::string> send_own_alert(const Settings& settings, const OwnAlert& alert);

/// Reports SharedState::end(), unless that was ordered. It blocks for a few tries.
void alert_of_end(const Settings& settings);

/// Sends from a loop, and tries until the alert arrives or a newer one of its kind replaces it.
class OwnAlertQueue {
 public:
  /// `settings` outlives it.
  OwnAlertQueue(io::Loop& loop, const Settings& settings,
                std::function<void(const std::string&)> say);
  void add(const OwnAlert& alert);

 private:
  void send_next();

  const Settings& settings_;
  std::function<void(const std::string&)> say_;
  std::map<OwnAlert::About, OwnAlert> waiting_;
  io::BlockingCall sending_;
  io::Timer next_;
};

}  // namespace fettle::cli::up
