#include "daemon/work/leaderless/leaderless.h"

#include <utility>

#include "daemon/common/delivery.h"
#include "daemon/common/log.h"

namespace fettle::daemon {

Leaderless::Leaderless(io::Loop& loop, OpenAlertFile& sender, Performer& performer, Host host)
    : sender_(sender),
      host_(std::move(host)),
      timer_(loop),
      file_(loop, host_.data_dir, host_.reserve),
      repair_(host_.self, {.now = [] { return io::Loop::now(); },
                           .wall = [] { return io::Loop::wall_now(); },
                           .opinions = host_.opinions,
                           .save = std::bind_front(&RepairFile::save, &file_),
                           .act = std::bind_front(&Performer::act_without_leader, &performer),
                           .cancel = std::bind_front(&Performer::cancel_without_leader, &performer),
                           .happened =
                               [](core::Event event) {
                                 event.kind.insert(0, "own.");
                                 log::event(event);
                               }}) {
  file_.load_into(repair_);
  timer_.start_ticking(kEvery, [this] { tick(); });
}

void Leaderless::use(AgentFallback fallback) {
  fallback_ = std::move(fallback);
  if (alerts_ || !fallback_->has_gateway) return;
  alerts_.emplace(fallback_->cluster, host_.self, host_.starts,
                  io::Loop::now() - repair_.leaderless_for().value_or(core::Duration{0}));
  alerts_->explain(host_.why_absent);
}

void Leaderless::take_extract(const std::string& extract, std::set<std::string> spare) {
  spare_ = std::move(spare);
  const Status taken = repair_.take_extract(extract);
  if (!taken) log::warn("own_repair.extract_ignored: " + taken.error().what);
}

void Leaderless::set_led(bool led) {
  repair_.set_led(led);
  if (led) host_.why_absent.clear();
  if (led && alerts_) alerts_->explain("");
  if (led && view_) tick();
}

void Leaderless::watch(std::vector<core::Watch> assigned) {
  assigned_ = std::move(assigned);
  if (repair_.view() == nullptr) return host_.watch(assigned_);
  host_.watch(repair_.watches(assigned_));
}

void Leaderless::revise(std::vector<core::DirectorWatch>& watches) {
  if (!repair_.leaderless_for()) return watches_.clear();
  watches_ = watches;
  if (!view_) return;
  for (core::DirectorWatch& watch : watches) view_->revise(watch);
}

void Leaderless::tick() {
  repair_.tick();
  if (repair_.take_watches_changed()) host_.watch(repair_.watches(assigned_));
  const auto lasts = repair_.leaderless_for();
  const bool on_its_own =
      lasts >= core::OwnRepair::kJudgesAfter && (repair_.view() != nullptr || alerts_);
  const std::string role = fallback_ ? "agent" : "voter";
  if (on_its_own && !view_) log::warn(role + ".leaderless: it goes by its own probes");
  if (!on_its_own && view_) log::info(role + ".led: the cluster decides again");
  OwnView view;
  if (on_its_own) view = OwnView(watches_, spare_, repair_.view(), host_.sights());
  host_.steer(view);
  if (alerts_ && fallback_) {
    const bool is_planned = io::Loop::wall_now() < fallback_->told.leaderless_until &&
                            view.faults().empty() && !alerts_->is_firing();
    const bool led = !lasts || !fallback_->has_gateway || is_planned;
    if (const auto sending = alerts_->due(io::Loop::now(), led, *fallback_, view)) send(*sending);
  }
  view_ = on_its_own ? std::optional(std::move(view)) : std::nullopt;
}

void Leaderless::send(const group::Sending& sending) {
  const core::Alert& alert = sending.alert;
  log::warn("cluster.no_leader " + std::string(to_string(alert.status)) + ": " + alert.text);
  if (alert.receiver.empty() || !alerts_) return;
  alerts::Delivery delivery = delivery_of(alerts_->state(), alert);
  delivery.lasts = sending.lasts;
  sender_.send(sending.receiver, delivery,
               [this, key = alert.key, attempt = sending.attempt](const alerts::Receipt& receipt) {
                 if (receipt.result != core::DeliveryResult::Delivered)
                   log::warn(key + " was not delivered: " + receipt.reason);
                 alerts_.value().finished(io::Loop::now(), {key, "", attempt, receipt.result, ""});
               });
}

}  // namespace fettle::daemon
