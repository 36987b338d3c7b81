// An alert as its receiver gets it.
#pragma once

#include <cstdlib>
#include <functional>

#include "alerts/receiver.h"
#include "api/views/views.h"
#include "core/paging/alert_title.h"
#include "core/paging/situation/cause_text.h"
#include "io/loop/loop.h"
#include "spec/advised_commands.h"

namespace fettle::daemon {

/// The alert with the error from the log, if its receiver has opted in to that.
inline core::Alert as_received(const core::State& state, core::Alert alert) {
  alert.text =
      spec::with_up_name(state.spec, spec::with_engine_names(state.spec, std::move(alert.text)));
  alert.text = spec::with_up_host(state.spec, std::move(alert.text));
  if (const char* program = std::getenv("FETTLE_ALERT_CLI"); program != nullptr && *program != 0)
    alert.text = spec::with_program(std::move(alert.text), program);
  alert.text += core::private_quotation(state, alert);
  return alert;
}

/// Without the webhook's body, which is costly.
inline alerts::Delivery delivery_without_json(const core::State& state, const core::Alert& alert) {
  alerts::Delivery delivery{.key = alert.key,
                            .status = alert.status,
                            .severity = alert.severity,
                            .text = api::text_of(as_received(state, alert)),
                            .json = "",
                            .cluster = state.cluster,
                            .service = "",
                            .lasts = alert.page.has_value(),
                            .alarm = alert.alarm,
                            .title = spec::with_up_host(state.spec, core::title_of(state, alert))};
  const auto first = alert.page || alert.incidents.empty() ? alert.page : alert.incidents.front();
  const auto found = first ? state.incidents.find(*first) : state.incidents.end();
  if (found != state.incidents.end()) delivery.service = found->second.service;
  return delivery;
}

/// `term_at`: the term of a log entry, if that is known here.
inline alerts::Delivery delivery_of(const core::State& state, const core::Alert& alert,
                                    const std::function<Term(Index)>& term_at = nullptr) {
  alerts::Delivery delivery = delivery_without_json(state, alert);
  delivery.json =
      api::webhook_body(state, as_received(state, alert), io::Loop::wall_now(), term_at);
  return delivery;
}

}  // namespace fettle::daemon
