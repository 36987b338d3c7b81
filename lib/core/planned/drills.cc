#include "core/planned/drills.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "core/health/history.h"
#include "core/health/incidents.h"
#include "core/health/observed.h"
#include "core/model/faults.h"
#include "core/model/gates.h"
#include "core/model/unit_name.h"
#include "core/paging/outbox.h"
#include "core/planned/drill_score.h"
#include "core/planned/guard_rails.h"
#include "core/repair/own_playbooks.h"
#include "core/repair/runs.h"
#include "core/state/planned_facts.h"

namespace fettle::core {
namespace {

Drill* find_open(State& state) {
  const Drill* open = open_drill(state);
  return open == nullptr ? nullptr : &state.drills.at(open->spec.name).of.back();
}

void tell(Applying& ap, const Drill& drill, std::string kind, std::string reason) {
  ap.happened({.kind = std::move(kind),
               .service = drill.spec.service,
               .node = drill.node,
               .incident = drill.incident,
               .value = drill.spec.name,
               .reason = std::move(reason)});
}

void page(Applying& ap, const std::string& drill, const std::string& text) {
  tell_route(ap, "drill-" + drill, "drill " + drill + ": " + text);
}

/// Wherever it stands in the files.
std::uint64_t digest_of(PlaybookSpec playbook) {
  playbook.file.clear();
  playbook.position = 0;
  // The digests that earlier levels have stored stay valid.
  return stable_hash(encode(playbook, playbook.cooperative ? kGateTriggers : kGateTriggers - 1));
}

/// From the next working day on these ask before they act: tells people so.
std::string doubt(Applying& ap, const Drill& drill, const std::string& why) {
  const std::vector<std::string> acted = playbooks_of(ap.state, drill);
  std::vector<std::string> doubted;
  for (const PlaybookSpec& playbook : ap.state.spec.playbooks) {
    if (playbook.mode != Mode::Enforce) continue;
    if (std::ranges::find(acted, playbook.name) == acted.end()) continue;
    ap.state.doubts.try_emplace(playbook.name, Doubt{.drill = drill.spec.name,
                                                     .reason = why,
                                                     .playbook = digest_of(playbook),
                                                     .since = ap.state.wall});
    doubted.push_back("`" + playbook.name + "`");
  }
  if (doubted.empty()) return "";
  return ". From the next working day on Fettle asks you before it acts by " + joined(doubted) +
         ". It does not if the drill passes before, or if you change the playbook";
}

void trust(Applying& ap, const Drill& drill) {
  for (const std::string& playbook : playbooks_of(ap.state, drill)) {
    ap.state.doubts.erase(playbook);
  }
}

void finish(Applying& ap, Drill& drill, DrillState state) {
  drill.state = state;
  drill.finished_at = ap.state.wall;
  end_for_good(ap.state, drill.incident);  // what fails at the node from here on is no drill
  const std::string why = state == DrillState::Failed ? joined(drill.missed) : drill.reason;
  tell(ap, drill, "drill.finished",
       std::string(to_string(state)) + (why.empty() ? "" : ": " + why));
  if (state == DrillState::Passed) trust(ap, drill);
  if (state != DrillState::Failed) return;
  page(ap, drill.spec.name,
       "failed at " + drill.node + ": " + why + doubt(ap, drill, why) +
           ". More: fettle drill report " + drill.spec.name);
}

void run_step(Applying& ap, Drill& drill, Does does) {
  drill.run =
      start_run(ap, {.playbook = drill_playbook(ap.state.spec, drill.spec, drill.node, does),
                     .node = drill.node,
                     .initiator = Initiator::Drill,
                     .deliberate = true,
                     .reason = "the drill " + drill.spec.name});
}

/// False: its node left the spec. The fault ends by itself.
bool is_there(const State& state, const Drill& drill) {
  return spec_of(state, drill.node) != nullptr &&
         state.nodes.at(drill.node).service == drill.spec.service;
}

/// `why`: what needs the service; empty: nothing does, the fault has had its time.
void end_fault(Applying& ap, Drill& drill, const std::string& why) {
  drill.state = DrillState::Ending;
  drill.reason = why;
  drill.score.helped = is_unrepaired(ap.state, drill);
  drill.until = ap.state.now + start_period_of(*ap.service(drill.spec.service)) + kWellWithin;
  drill.again = ap.state.now + kCountedWithin;
  if (!why.empty()) tell(ap, drill, "drill.stopped", why);
  const auto begins = ap.state.runs.find(drill.run);
  if (begins != ap.state.runs.end()) cancel_run(ap, drill.run, "the drill ends");
  run_step(ap, drill, Does::Mend);
}

/// When Fettle has healed the node for good; kNever: it is not well.
Time healed_at(const Drill& drill) {
  const auto& healed = drill.score.healed_ms;
  return healed ? drill.began + std::chrono::milliseconds(*healed) + kHealedFor : kNever;
}

/// How its newest run stands; nothing: it goes on.
std::optional<bool> went_well(const State& state, const Drill& drill) {
  const auto run = state.runs.find(drill.run);
  if (run == state.runs.end()) return false;
  if (!is_over(run->second.state)) return std::nullopt;
  return run->second.state == RunState::Succeeded;
}

void take_begin(Applying& ap, Drill& drill) {
  const auto begun = went_well(ap.state, drill);
  if (!begun) return;
  if (*begun) {
    drill.state = DrillState::Broken;
    return;
  }
  const auto run = ap.state.runs.find(drill.run);
  end_fault(ap, drill,
            "it could not break " + drill.node +
                (run == ap.state.runs.end() ? "" : ": " + run->second.reason));
}

std::string left_alone(const State& state, const Drill& drill) {
  if (drill.spec.fault == Fault::Kill) {
    const std::string& unit = spec_of(state, drill.node)->unit;
    return ". Start " + unit_in_words(unit) + " there by hand";
  }
  return ". Its host ends the fault by itself, " + to_string(drill.spec.lasts + kFaultGrace) +
         " after it began";
}

/// The host does not answer, or cannot.
void give_up(Applying& ap, Drill& drill) {
  const auto run = ap.state.runs.find(drill.run);
  const std::string why = run == ap.state.runs.end() ? "" : ": " + run->second.reason;
  drill.reason += (drill.reason.empty() ? "" : "; ") + drill.node + " could not be mended" + why;
  page(ap, drill.spec.name, drill.reason + left_alone(ap.state, drill));
  finish(ap, drill, DrillState::Stopped);
}

void take_end(Applying& ap, Drill& drill) {
  const auto ended = went_well(ap.state, drill);
  if (drill.reason.empty()) drill.reason = touched_rail(ap.state, drill);
  if (!ended || ap.state.now < drill.again) return;
  if (!*ended && ++drill.tries >= kEndsMax) return give_up(ap, drill);
  if (!*ended) {
    drill.again = ap.state.now + kEndAgain;
    return run_step(ap, drill, Does::Mend);
  }
  if (!drill.reason.empty()) return finish(ap, drill, DrillState::Stopped);
  const bool well = is_well_again(ap.state, drill.node);
  if (!well && ap.state.now < drill.until) return;
  drill.missed = what_was_missed(drill);
  if (!well) drill.missed.push_back(drill.node + " is not healthy though the fault has ended");
  finish(ap, drill, drill.missed.empty() ? DrillState::Passed : DrillState::Failed);
}

/// Nothing holds a killed unit down: it has the time that a node needs to start.
Duration length_of(const DrillSpec& spec, const ServiceSpec& service) {
  if (spec.fault != Fault::Kill) return spec.lasts;
  return std::max<Duration>(spec.lasts, start_period_of(service) + kWellWithin);
}

ClientAnswer begin(Applying& ap, const DrillSpec& spec, const std::string& asked,
                   const std::string& by) {
  const auto node = node_for(ap.state, spec, asked);
  if (!node) return refused(node.error());
  const std::string why = why_no_drill(ap.state, spec, *node);
  if (!why.empty()) return refused(Code::Conflict, "not now: " + why);
  std::vector<Drill>& of = ap.state.drills[spec.name].of;
  if (of.size() >= kDrillsKept) of.erase(of.begin());
  of.push_back({.spec = spec,
                .node = *node,
                .number = ap.index.value,
                .by = by,
                .began = ap.state.now,
                .until = ap.state.now + length_of(spec, *ap.service(spec.service)),
                .started_at = ap.state.wall});
  ap.state.nodes.at(*node).drilled = ap.index.value;
  tell(ap, of.back(), "drill.started", "by " + by);
  run_step(ap, of.back(), Does::Break);
  ap.touched.insert(spec.service);
  return {.text = *node + " is broken now (" + std::string(to_string(spec.fault)) +
                  "). To end that at once: fettle drill stop " + spec.name};
}

const DrillSpec* find_drill(const State& state, const std::string& name) {
  const auto& known = state.spec.drills;
  const auto spec = std::ranges::find(known, name, &DrillSpec::name);
  return spec == known.end() ? nullptr : &*spec;
}

ClientAnswer stop(Applying& ap, const command::SteerDrill& command) {
  Drill* drill = find_open(ap.state);
  if (drill == nullptr || drill->spec.name != command.drill) {
    const bool known = find_drill(ap.state, command.drill) != nullptr;
    return refused(known ? Code::Conflict : Code::NotFound,
                   (known ? "the drill " + command.drill + " is not running"
                          : "no drill named " + command.drill) +
                       (drill == nullptr ? "" : ". What is running: " + drill->spec.name));
  }
  const std::string why = "stopped by " + who_said(command.by, command.reason);
  if (drill->state == DrillState::Ending) {
    if (drill->reason.empty()) drill->reason = why;
  } else if (is_there(ap.state, *drill)) {
    end_fault(ap, *drill, why);
  }
  ap.touched.insert(drill->spec.service);
  return {.text = "the fault at " + drill->node + " is being ended"};
}

}  // namespace

ClientAnswer steer_drill(Applying& ap, const command::SteerDrill& command) {
  if (command.stops) return stop(ap, command);
  const DrillSpec* spec = find_drill(ap.state, command.drill);
  if (spec == nullptr) {
    return refused(Code::NotFound, "no drill named " + command.drill + " in the spec");
  }
  return begin(ap, *spec, command.node, who_said(command.by, command.reason));
}

ClientAnswer drill_due(Applying& ap, const command::DrillDue& command) {
  const DrillSpec* spec = find_drill(ap.state, command.drill);
  const auto book = ap.state.drills.find(command.drill);
  const bool known = spec != nullptr && book != ap.state.drills.end();
  if (!known || book->second.handled >= command.at) return {};
  if (only_observes(ap.state, spec->service)) {  // nobody expects it, so nobody is alerted
    book->second.handled = command.at;
    book->second.refused = spec->service + " is in observe mode";
    return {};
  }
  if (command.last) {  // not at a time that nobody expects
    const std::string& why = book->second.refused;
    book->second.handled = command.at;
    page(ap, spec->name,
         "it was to begin at " + to_string(command.at) + ", and did not" +
             (why.empty() ? "" : ": " + why) + ". To begin it: fettle drill start " + spec->name);
    return {};
  }
  ClientAnswer answer = begin(ap, *spec, "", "its schedule");
  book->second.tried = ap.state.wall;
  book->second.refused = answer.ok ? "" : answer.text;
  if (answer.ok) book->second.handled = command.at;
  return answer;
}

ClientAnswer playbook_asks(Applying& ap, const command::PlaybookAsks& command) {
  const auto doubt = ap.state.doubts.find(command.playbook);
  if (doubt == ap.state.doubts.end() || doubt->second.asks) return {};
  doubt->second.asks = true;
  page(ap, doubt->second.drill,
       "from now on Fettle asks you before it acts by `" + command.playbook +
           "`, until the drill passes or you change the playbook. What was wrong: " +
           doubt->second.reason);
  touch_all(ap);
  return {};
}

void continue_drill(Applying& ap) {
  Drill* drill = find_open(ap.state);
  if (drill == nullptr) return;
  if (!is_there(ap.state, *drill)) {
    drill->reason = drill->node + " left the spec";
    return finish(ap, *drill, DrillState::Stopped);
  }
  const bool told = drill->incident.has_value();
  take_score(ap.state, *drill);
  if (drill->incident && !told) {
    note(ap, *drill->incident, "drill.started",
         "the drill " + drill->spec.name + " broke " + drill->node + " on purpose");
  }
  if (drill->state == DrillState::Ending) return take_end(ap, *drill);
  if (drill->state == DrillState::Breaking) take_begin(ap, *drill);
  if (drill->state != DrillState::Broken) return;
  const std::string rail = touched_rail(ap.state, *drill);
  const bool over = std::min(drill->until, healed_at(*drill)) <= ap.state.now;
  if (over || !rail.empty()) end_fault(ap, *drill, rail);
}

void keep_drill_books(Applying& ap) {
  State& state = ap.state;
  for (const DrillSpec& spec : state.spec.drills) {
    DrillBook& book = state.drills[spec.name];
    std::string schedule = spec.schedule + " " + spec.location;
    if (book.schedule == schedule) continue;
    book.since = state.wall;
    book.schedule = std::move(schedule);
    book.refused.clear();
  }
  std::erase_if(state.drills, [&](const auto& entry) {
    const auto& of = entry.second.of;
    const bool open = !of.empty() && !is_over(of.back().state);
    return !open && find_drill(state, entry.first) == nullptr;
  });
  std::erase_if(state.doubts, [&](const auto& entry) {
    const auto& playbooks = state.spec.playbooks;
    const auto known = std::ranges::find(playbooks, entry.first, &PlaybookSpec::name);
    return known == playbooks.end() || digest_of(*known) != entry.second.playbook ||
           find_drill(state, entry.second.drill) == nullptr;
  });
}

void stop_recovered_drills(Applying& ap, const std::string& why) {
  for (auto& [name, book] : ap.state.drills) book.handled = std::max(book.handled, ap.state.wall);
  Drill* drill = find_open(ap.state);
  if (drill == nullptr) return;
  drill->reason = why;
  if (is_there(ap.state, *drill)) {
    page(ap, drill->spec.name,
         why + ". " + drill->node + " may still be broken" + left_alone(ap.state, *drill));
  }
  finish(ap, *drill, DrillState::Stopped);
}

void set_drill_books_back(State& state) {
  constexpr Duration kWaitedFor = std::chrono::hours(24);  // better than the same drill twice
  for (auto& [name, book] : state.drills) {
    for (WallTime* date : {&book.since, &book.handled, &book.tried}) {
      if (date->ms > state.wall.ms + to_ms(kWaitedFor)) *date = state.wall;
    }
  }
}

Time drill_due_at(const State& state) {
  const Drill* drill = open_drill(state);
  if (drill == nullptr || drill->state == DrillState::Breaking) return kNever;  // its run is due
  if (drill->state != DrillState::Ending) return std::min(drill->until, healed_at(*drill));
  if (!went_well(state, *drill)) return kNever;  // likewise
  return drill->again > state.now ? drill->again : drill->until;
}

std::vector<Command> due_by_calendar(const State& state, WallTime now,
                                     const std::map<std::string, DrillClock>& clocks) {
  const auto longer_ago = [&](WallTime at, Duration than) {
    return std::chrono::milliseconds(now.ms - at.ms) >= than;
  };
  std::vector<Command> due;
  for (const auto& [name, clock] : clocks) {
    const auto book = state.drills.find(name);
    if (book == state.drills.end()) continue;
    if (clock.newest <= std::max(book->second.since, book->second.handled)) continue;
    const bool last = longer_ago(clock.newest, kBeginsWithin);
    if (!last && !longer_ago(book->second.tried, kBeginAgain)) continue;
    due.emplace_back(command::DrillDue{name, clock.newest, last});
  }
  for (const auto& [playbook, doubt] : state.doubts) {
    const auto clock = clocks.find(doubt.drill);
    const bool works = clock != clocks.end() && clock->second.works;
    const bool warned = longer_ago(doubt.since, kWarnedFor);
    if (doubt.asks || !warned) continue;
    if (works) due.emplace_back(command::PlaybookAsks{playbook});
  }
  return due;
}

}  // namespace fettle::core
