// The keys of a drill, as core/spec_keys.h describes those of everything else.
#pragma once

#include "core/model/spec_keys.h"

namespace fettle::core {

template <typename Visitor>
void describe(Visitor& v, ExpectSpec& expect) {
  constexpr std::int64_t kMany = 1'000'000;
  const std::int64_t day = ns(std::chrono::hours(24));
  v.key({.name = "detected", .max = day, .doc = "there is an incident after so long"},
        expect.detected);
  v.key({.name = "out", .max = day, .doc = "the node is out of traffic after so long"}, expect.out);
  v.key({.name = "healed", .max = day, .doc = "it is healthy and in traffic again after so long"},
        expect.healed);
  v.key({.name = "requests_lost", .max = kMany, .doc = "so many requests are lost at most"},
        expect.requests_lost);
  v.key({.name = "pages", .max = kMany, .doc = "people get so many pages at most"}, expect.pages);
}

template <typename Visitor>
void describe(Visitor& v, DrillSpec& drill) {
  using std::chrono::seconds;
  v.key({.name = "service",
         .type = OptionType::Service,
         .required = true,
         .doc = "one of its nodes is broken"},
        drill.service);
  v.key({.name = "node",
         .type = OptionType::Node,
         .doc = "always this one; else the one that was broken least lately"},
        drill.node);
  v.key({.name = "fault",
         .required = true,
         .doc = "its unit is stopped, killed or frozen; its port loses all packets, or some; it "
                "gets many requests"},
        drill.fault);
  v.key({.name = "lasts",
         .min = ns(seconds(5)),
         .max = ns(std::chrono::hours(1)),
         .doc = "the fault ends then, if Fettle has not mended it before"},
        drill.lasts);
  v.key({.name = "schedule",
         .doc = "`daily 10:00`, `weekly, tuesday 10:00`, `monthly, …`: the first one of the month, "
                "or `quarterly, …`; else only a person starts it"},
        drill.schedule);
  v.key({.name = "location", .doc = "the time zone, such as `Europe/Berlin`"}, drill.location);
  v.part("expect", "what is expected; else only that the fault is seen and ends", drill.expect,
         false);
}

}  // namespace fettle::core
