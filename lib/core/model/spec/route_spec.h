// The parts of the spec that say who is alerted, and when nobody is. Part of model.h.
#pragma once

#include <string>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

/// Who else is told of a critical page that nobody acknowledged for so long.
struct EscalationSpec {
  std::string receiver;  // empty: nobody
  Duration after{std::chrono::minutes(15)};
};

/// How people are told (core/paging/pages.h).
struct RouteSpec {
  std::string receiver;                          // empty: nobody is told
  Duration group_wait{std::chrono::seconds(2)};  // messages of one service wait for each other
  Duration warn_after{std::chrono::minutes(2)};  // a warning leaves if its fault still stands then
  Duration repeat_interval{0};  // a page that nobody acknowledged is sent again; 0: never
  EscalationSpec escalate;
  std::vector<std::string> group_by{"service"};         // `service`; empty: all leave as one
  std::vector<std::string> inhibit{"host", "service"};  // causes whose page tells of what they did
};

/// A heartbeat: when it stops, its receiver raises the alarm.
struct DeadmanSpec {
  std::string receiver;  // empty: there is none
  Duration interval{std::chrono::minutes(1)};
};

/// Times in which nodes are neither repaired nor told of (core/model/calendar.h).
struct WindowSpec {
  std::string name;
  std::vector<std::string> nodes;
  std::vector<std::string> weekdays;  // on which it begins; empty: every day
  std::string times;                  // `02:00-04:00`, as clocks show it at `location`
  std::string location = "UTC";       // a time zone: `Europe/Berlin`
};

template <typename Archive>
void fields(Archive& archive, EscalationSpec& spec) {
  archive(spec.receiver, spec.after);
}
template <typename Archive>
void fields(Archive& archive, RouteSpec& spec) {
  archive(spec.receiver, spec.group_wait, spec.warn_after, spec.repeat_interval, spec.escalate,
          spec.group_by, spec.inhibit);
}
template <typename Archive>
void fields(Archive& archive, DeadmanSpec& spec) {
  archive(spec.receiver, spec.interval);
}
template <typename Archive>
void fields(Archive& archive, WindowSpec& spec) {
  archive(spec.name, spec.nodes, spec.weekdays, spec.times, spec.location);
}

}  // namespace fettle::core
