// The keys of a rollout, as core/spec_keys.h describes those of everything else.
#pragma once

#include "core/model/spec_keys.h"

namespace fettle::core {

template <typename Visitor>
void describe(Visitor& v, ChangeSpec& change) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  v.kind("action", KindTable::Action, change.step.action, change.step.input);
  v.key({.name = "on",
         .type = OptionType::Member,
         .doc = "the member that does it; else the one on the node's `host`"},
        change.step.on);
  v.key({.name = "timeout",
         .min = ns(milliseconds(10)),
         .max = ns(hours(24)),
         .doc = "of each attempt"},
        change.step.timeout);
  v.part("retry", "what follows a failed attempt", change.step.retry, false);
  v.part("compensate", "what gives the node the old version back", change.step.compensate, false);
}

template <typename Visitor>
void describe(Visitor& v, CompareSpec& verify) {
  using std::chrono::hours;
  constexpr std::int64_t kOnce = 1000, kOften = 100'000;
  v.key({.name = "for",
         .max = ns(hours(24)),
         .doc = "so long at least the new version serves before the next nodes get it"},
        verify.lasts);
  v.key({.name = "warm_up",
         .max = ns(hours(1)),
         .doc = "a node's first answers do not count for so long"},
        verify.warm_up);
  v.key({.name = "latency",
         .type = OptionType::Factor,
         .min = kOnce,
         .max = kOften,
         .doc = "it is worse if half of its answers take so many times as long"},
        verify.latency_permille);
  v.key({.name = "errors",
         .type = OptionType::Share,
         .min = 1,
         .max = 100,
         .doc = "it is worse if this share more of its requests fails"},
        verify.errors);
}

template <typename Visitor>
void describe(Visitor& v, RolloutSpec& rollout) {
  v.key({.name = "service",
         .type = OptionType::Service,
         .required = true,
         .doc = "whose nodes get the new version"},
        rollout.service);
  v.key({.name = "strategy",
         .doc = "some nodes after the others; the standbys, which then take the place of the "
                "others; or with a share of the requests that grows"},
        rollout.strategy);
  v.key({.name = "share", .doc = "nodes that are changed at a time: a number, or `34%`"},
        rollout.share);
  v.key({.name = "steps", .doc = "of `weighted`: the new version's share of the requests"},
        rollout.steps);
  v.part("change", "a step that brings a node the new version", rollout.change, true);
  v.key({.name = "restart", .doc = "a node with a `unit` is restarted after the change"},
        rollout.restart);
  v.part("verify", "how the new version is compared with the old one", rollout.verify, false);
}

}  // namespace fettle::core
