#include "core/detect/judge.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <tuple>
#include <utility>

#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

bool is_failure(Outcome outcome) {
  return outcome != Outcome::Pass && outcome != Outcome::CannotProbe &&
         outcome != Outcome::Nothing && outcome != Outcome::Full;
}

bool only_degrades(Outcome outcome) {
  return outcome == Outcome::Slow || outcome == Outcome::Warned || outcome == Outcome::Crawls ||
         outcome == Outcome::Full || outcome == Outcome::Asleep;
}

void bump(std::uint32_t& count) {
  if (count != std::numeric_limits<std::uint32_t>::max()) ++count;
}

Time ended(const Sample& sample) { return sample.at + sample.latency; }

/// When the fault began that a failed sample shows.
Time fault_start(const Sample& sample) {
  const auto reading = sample.readings.find(kWaited);
  if (!is_on_site(sample.from) || reading == sample.readings.end()) return sample.at;
  const auto* waited = std::get_if<Duration>(&reading->second);
  return waited != nullptr && sample.outcome == Outcome::NoProgress ? sample.at - *waited
                                                                    : sample.at;
}

}  // namespace

void Judge::watch(const std::vector<Watch>& watches) {
  std::unordered_map<std::string, NodeState> kept;
  for (const Watch& watch : watches) {
    const auto old = nodes_.find(watch.node);
    if (old != nodes_.end() && old->second.revision == watch.revision) {
      kept.insert_or_assign(watch.node, std::move(old->second));
      nodes_.erase(old);
      continue;
    }
    NodeState node;
    node.service = watch.service;
    node.host = watch.address.host;
    node.revision = watch.revision;
    for (const ProbeSpec& spec : watch.probes) {
      node.probes.emplace_back(spec, LookRules(spec));
      if (spec.affects != Affects::None) node.questions.insert(spec.question());
    }
    kept.insert_or_assign(watch.node, std::move(node));
  }
  nodes_ = std::move(kept);
  signals_.watch(watches);
  load_.watch(watches);
  std::erase_if(turns_, [this](const Turned& turn) { return !nodes_.contains(turn.node); });
}

/// Its newest look timed out, and its grade does not say so yet.
bool Judge::is_late(const ProbeState& probe) {
  return probe.failures > 0 && probe.latest == Outcome::Timeout && !is_bad(probe.grade);
}

/// Looks fail in this member's turn, and the others have not had the time to see that, too.
bool Judge::calls(const ProbeState& probe) {
  if (probe.doubts) return true;
  const bool blind = probe.blind >= probe.spec.fall;
  if (probe.spec.from != From::Turn || probe.failures == 0 || blind) return false;
  return !is_bad(probe.grade) || probe.looked - probe.streak_began < kCallsFor;
}

Judgement Judge::observe(const Sample& taken, Duration loop_lag) {
  const auto found = nodes_.find(taken.node);
  if (found == nodes_.end()) return {};
  NodeState& node = found->second;
  const auto probe = std::ranges::find_if(
      node.probes, [&](const ProbeState& p) { return p.spec.name == taken.probe; });
  if (probe == node.probes.end()) return {};
  if (taken.skipped) return {.counted = Outcome::Nothing, .seen = Outcome::Nothing};
  std::optional<Sample> read;
  ActivityNeeds needs;
  if (probe->spec.kind == "process") needs = signals_.processes(node.service, read.emplace(taken));
  const Sample& sample = read ? *read : taken;
  const Outcome ruled = probe->rules.outcome(sample);
  const std::string why = probe->rules.why(sample, ruled);
  if (probe->spec.affects == Affects::None) {
    signals_.only_read(probe->spec.question(), sample);
    return {.seen = ruled, .why = why};
  }
  Outcome seen = signals_.outcome(node.service, probe->spec.question(), sample, ruled);
  if (!read) needs = signals_.lacks(probe->spec.question(), sample);
  const bool loaded = is_under_load(node, *probe, sample, seen, loop_lag);
  if (loaded) seen = under_load(*probe, ruled, seen);
  // A node that says itself that it sleeps leaves no doubt, and neither does its kernel.
  const bool doubtful =
      is_failure(seen) && seen != Outcome::Asleep && probe->spec.from != From::Host &&
      (loop_lag > kLoopLagMax || doubts_itself(found->first, node, *probe, sample));
  const Outcome outcome = doubtful ? Outcome::CannotProbe : seen;
  signals_.counted(sample, outcome);
  const bool may_be_full = loaded && signals_.works(sample.node, ended(sample));
  const auto before = std::tuple(probe->grade, probe->outcome, probe->findings.frozen);
  const bool counted = count(*probe, sample, seen, outcome, may_be_full);
  const bool found_more = note_findings(node, *probe, sample, outcome, loaded);
  if (before != std::tuple(probe->grade, probe->outcome, probe->findings.frozen)) {
    measure(node, *probe, sample);
  }
  const bool reported_more = note_host(*probe, sample, outcome);
  const bool compared = note_agreement(node, *probe, sample);
  const bool suspects_check = note_unanswered(node, *probe, sample, outcome);
  const bool changed = forget_canaries(node, *probe) || counted || found_more || reported_more ||
                       compared || suspects_check;
  Judgement judgement{.counted = outcome, .seen = seen, .why = why, .read = read, .needs = needs};
  const bool undecided = probe->failures < probe->spec.fall || may_pass_by(*probe, sample);
  // A restarted node stays out of traffic until its canary has passed, or is known to be unable to.
  const bool lacks_model = outcome == Outcome::CannotProbe && probe->blind < probe->spec.fall &&
                           sample.cause.obstacle == Obstacle::NoModel;
  judgement.confirm = (is_failure(outcome) && !probe->doubts && undecided) || lacks_model ||
                      sample.agreement.unanswered.check != ResultTest::None;
  if (sample.canary) judgement.speed_check = speeds().at(node.service).check_of(sample.node);
  if (!changed) return judgement;
  std::vector<ClassOpinion> reported = grade(node, Time{});
  for (ClassOpinion& c : reported) c.age = Duration{0};
  if (reported == node.reported) return judgement;
  node.reported = std::move(reported);
  node.sequence = ++sequence_;
  judgement.opinion = opinion_of(sample.node, node, ended(sample));
  return judgement;
}

/// Notes whether this probe waited. True: load may explain the sample, or the probe's grade.
bool Judge::is_under_load(const NodeState& node, const ProbeState& probe, const Sample& sample,
                          Outcome seen, Duration loop_lag) {
  if (is_on_site(probe.spec.from)) return false;
  const bool waited = seen == Outcome::Timeout || seen == Outcome::Full || seen == Outcome::Crawls;
  if (!waited && !is_bad(probe.grade)) return false;
  if (!probe.passed) return false;
  if (waited && loop_lag <= kLoopLagMax) load_.waited(node.service, sample.node, ended(sample));
  return load_.affects_peers_of(node.service, sample.node, ended(sample));
}

/// A canary is not slower than the peers' while those wait too. A node that crawled before they did
/// goes on crawling.
Outcome Judge::under_load(const ProbeState& probe, Outcome ruled, Outcome seen) {
  if (seen != Outcome::Crawls || probe.outcome == Outcome::Crawls) return seen;
  return ruled == Outcome::Timeout ? Outcome::Full : ruled;
}

/// After a death, whatever responds is a new process.
void Judge::follow_process(NodeState& node, ProbeState& probe, Outcome outcome) {
  if (outcome == Outcome::Pass) probe.process_passed = true;
  if (!is_death(outcome) || is_canary(probe.spec.question())) return;
  for (ProbeState& one : node.probes) one.process_passed = false;
}

/// True: they have changed.
bool Judge::note_findings(NodeState& node, ProbeState& probe, const Sample& sample, Outcome outcome,
                          bool loaded) {
  constexpr double kUnavailable = 503;
  const bool canary = is_canary(probe.spec.question());
  if (canary) {
    node.canary_passed = node.canary_passed || sample.outcome == Outcome::Pass;
    const bool sent = sample.outcome != Outcome::Refused && sample.outcome != Outcome::Nothing;
    if (sent) node.canary_at = ended(sample);
  }
  if (outcome == Outcome::CannotProbe)
    return std::exchange(probe.findings.activity, {}) != ActivityReport{};
  Findings now;
  if (outcome == Outcome::NoProgress && is_progress(probe.spec.question())) {
    now.frozen = signals_.assessment(sample.node).counters.frozen;
    now.rank_frozen = signals_.assessment(sample.node).counters.rank_frozen;
  }
  if (is_progress(probe.spec.question())) now.limit = signals_.limit(sample.node);
  if (probe.spec.kind == "process") {
    now.frozen = outcome == Outcome::NoProgress &&
                 signals_.assessment(sample.node).hangs_by(Assessment::Evidence::Counters);
    now.activity = signals_.report(sample.node);
  }
  now.one_runner = outcome == Outcome::NoProgress && sample.step.one_runner;
  now.host_cause = canary && speeds().at(node.service).has_host_cause(sample.node);
  const auto status = sample.readings.find("status");
  now.unavailable = outcome == Outcome::BadStatus && status != sample.readings.end() &&
                    status->second == Value(kUnavailable);
  follow_process(node, probe, sample.outcome);
  now.has_served = now.unavailable && probe.process_passed;
  now.accepted =
      probe.spec.from == From::Each && outcome == Outcome::Timeout && !sample.unconnected;
  // Its grade stays bad until `rise` probes have passed.
  if (outcome == Outcome::Pass && is_bad(probe.grade)) {
    now.unavailable = probe.findings.unavailable;
    now.accepted = probe.findings.accepted;
  }
  const auto preparing = sample.readings.find(kPreparing);
  now.preparing = preparing != sample.readings.end() && preparing->second == Value(true);
  now.bad_response = canary && outcome == Outcome::BadBody && sample.outcome == outcome;
  now.broken_stream = now.bad_response && sample.broken_stream;
  const bool engine_moved = canary && sample.outcome == Outcome::Timeout &&
                            (outcome == Outcome::Full || outcome == Outcome::Crawls);
  const bool timed_out = outcome == Outcome::Timeout || probe.outcome == Outcome::Timeout;
  now.queued = engine_moved || (loaded && timed_out);
  const bool dead = !canary && (outcome == Outcome::Refused || outcome == Outcome::Reset);
  now.after_canary = dead && !node.canary_passed && node.canary_at &&
                     probe.streak_began - *node.canary_at <= kDiesWithin;
  return std::exchange(probe.findings, now) != now;
}

/// Only when the opinion changes anyway, so that the figures cost no report of their own.
void Judge::measure(const NodeState& node, ProbeState& probe, const Sample& sample) const {
  using Of = Measurement::Of;
  const ProbeSpec& spec = probe.spec;
  std::optional<Measurement>& found = probe.measurement = std::nullopt;
  if (!is_bad(probe.grade)) return;
  found = sample.measurement;
  if (!found) found = signals_.measurement(node.service, sample.node, probe.outcome);
  // A timer may end a little early. A much shorter timeout is one of the connection.
  const bool used_up = sample.latency + std::chrono::milliseconds(5) >= spec.timeout;
  if (!found && probe.outcome == Outcome::Timeout && used_up) {
    found = {Of::Latency, seconds_in(sample.latency), probe.usual_seconds, seconds_in(spec.timeout),
             "timeout"};
  }
  if (!found && !is_on_site(spec.from)) {
    found = {Of::FailedProbes, double(probe.failures), std::nullopt, double(spec.fall), "fall"};
  }
  if (found) found = bounded(*found);
  if (found && !found->key.empty()) found->key = "probes." + spec.name + "." + found->key;
}

/// True: the report has changed. That of a failure stands as long as the grade does.
bool Judge::note_host(ProbeState& probe, const Sample& sample, Outcome outcome) {
  const bool decides =
      is_bad(probe.grade) ? outcome == probe.outcome : outcome != Outcome::CannotProbe;
  const bool other_life = std::exchange(probe.host.life, sample.host.life) != sample.host.life;
  const bool other_start = std::exchange(probe.host.start, sample.host.start) != sample.host.start;
  const bool other_part = std::exchange(probe.host.part, sample.host.part) != sample.host.part;
  const bool other_sign = std::exchange(probe.host.stop, sample.host.stop) != sample.host.stop ||
                          other_life || other_start || other_part;
  if (!decides || sample.host == probe.host) return other_sign;
  HostReport report = is_bad(probe.grade) ? sample.host
                                          : HostReport{.gpus = sample.host.gpus,
                                                       .stop = sample.host.stop,
                                                       .life = sample.host.life,
                                                       .start = sample.host.start,
                                                       .part = sample.host.part};
  report = bounded(std::move(report));
  return std::exchange(probe.host, report) != report || other_sign;
}

/// True: the report has changed. The first report of a difference stands for the later ones, whose
/// figures vary a little.
bool Judge::note_agreement(NodeState& node, ProbeState& probe, const Sample& sample) {
  if (probe.spec.from == From::Each) {
    const bool after = probe.failures > 0 && probe.latest != Outcome::Timeout &&
                       std::chrono::abs(probe.streak_began - node.broke_at) <= kDiesWithin;
    const ResultTest broke = after ? node.broke : ResultTest::None;
    return std::exchange(probe.agreement.broke, broke) != broke;
  }
  if (sample.agreement.broke != ResultTest::None) {
    node.broke = sample.agreement.broke;
    node.broke_at = ended(sample);
  }
  if (sample.outcome != Outcome::Pass && sample.outcome != Outcome::Differs) return false;
  AgreementReport now = sample.agreement;
  now.broke = ResultTest::None;
  now.unanswered = {};
  const AgreementReport& before = probe.agreement;
  const bool same_difference = now.differs && before.differs && now.at_depth == before.at_depth &&
                               now.generation == before.generation;
  if (same_difference || now == before) return false;
  probe.agreement = std::move(now);
  return true;
}

/// True: it has changed. An engine may hang, or freeze for a minute before it dies, so no time ends
/// the suspicion. Only a sign that the engine still computes does.
bool Judge::note_unanswered(NodeState& node, const ProbeState& probe, const Sample& sample,
                            Outcome outcome) {
  if (!is_canary(probe.spec.question())) return false;
  const UnansweredCheck& now = sample.agreement.unanswered;
  const bool computes = sample.outcome == Outcome::Pass || sample.outcome == Outcome::Differs ||
                        outcome == Outcome::Full;
  if (now.check == ResultTest::None && !computes) return false;
  return std::exchange(node.unanswered, now) != now;
}

/// What a canary found before the health path failed says nothing of what comes after: another
/// process, perhaps with another model. True: there was one.
bool Judge::forget_canaries(NodeState& node, const ProbeState& health) {
  const bool gone = health.grade == Verdict::Down && health.spec.from == From::Each;
  bool some = false;
  for (ProbeState& probe : node.probes) {
    const bool found = probe.passes + probe.failures > 0 || probe.grade != Verdict::Unknown;
    if (!gone || !is_canary(probe.spec.question()) || !found) continue;
    probe = ProbeState{
        .spec = probe.spec, .rules = probe.rules, .blind = probe.blind, .passed = probe.passed};
    some = true;
  }
  return some;
}

bool Judge::doubts_itself(const std::string& name, const NodeState& node, ProbeState& probe,
                          const Sample& sample) {
  const Time now = ended(sample);
  while (!turns_.empty() && turns_.front().at + kMassWindow < now) turns_.pop_front();
  const bool turned = probe.ever_passed && !probe.looks_bad;
  probe.looks_bad = true;
  if (turned && std::ranges::find(turns_, name, &Turned::node) == turns_.end()) {
    turns_.push_back({now, name, node.host});
  }
  if (nodes_.size() < kMassNodesMin || turns_.size() * 2 <= nodes_.size()) return false;
  return std::ranges::any_of(turns_,
                             [&](const Turned& t) { return t.host != turns_.front().host; });
}

/// True if the probe's part in an opinion may have changed. `seen`: before any doubt of ourselves.
bool Judge::count(ProbeState& probe, const Sample& sample, Outcome seen, Outcome outcome,
                  bool may_be_full) {
  if (outcome == Outcome::CannotProbe) {
    if (seen != Outcome::CannotProbe) return false;  // doubt of ourselves: no blindness
    bump(probe.blind);
    if (probe.blind != probe.spec.fall) return false;
    probe.doubts = false;
    return true;
  }
  const bool doubts = outcome == Outcome::NoProgress && probe.spec.from == From::Director;
  if (doubts && !probe.doubts) probe.doubts_began = fault_start(sample);
  if (std::exchange(probe.doubts, doubts) != doubts) return true;
  if (doubts) return false;
  const bool full = outcome == Outcome::Full;
  if (full && !probe.full_since) probe.full_since = sample.at;
  if (!full) probe.full_since.reset();
  // The counters moved while this canary waited, so the earlier timeouts were no hang either.
  if (full && sample.outcome == Outcome::Timeout && probe.latest == Outcome::Timeout &&
      !signals_.still_stands(sample.node)) {
    probe.hard_failures = 0;
    if (probe.grade == Verdict::Down && probe.outcome == Outcome::Timeout) {
      probe.grade = Verdict::Degraded;
      // A timeout that the peers share counts as load (Findings::queued), and Full would not.
      if (!may_be_full) probe.outcome = Outcome::Full;
      return true;
    }
  }
  const bool briefly = full && (may_be_full || sample.at - *probe.full_since < kFullMax);
  if (briefly && probe.grade != Verdict::Unknown) return false;
  const bool nothing = outcome == Outcome::Nothing || briefly;
  const bool was_blind = probe.blind >= probe.spec.fall;
  const bool was_late = is_late(probe);
  const bool called = calls(probe);
  probe.looked = sample.at;
  probe.blind = 0;
  probe.clear_since = is_failure(outcome) ? kNever : std::min(probe.clear_since, sample.at);
  const bool changed = nothing                    ? count_nothing(probe)
                       : outcome == Outcome::Pass ? count_pass(probe, sample)
                                                  : count_failure(probe, sample, outcome);
  return changed || was_blind || is_late(probe) != was_late || calls(probe) != called;
}

/// A process that was down stays so for most of the time that `rise` scheduled probes take. At a
/// restart, alarms bring as many samples within milliseconds, while the other probes still have the
/// good grades of the old process.
bool Judge::rises_too_soon(const ProbeState& probe) {
  return probe.grade == Verdict::Down && probe.spec.kind == "process" &&
         probe.looked - probe.clear_since < probe.spec.interval * (probe.spec.rise - 1) * 3 / 4;
}

bool Judge::count_nothing(ProbeState& probe) {
  if (rises_too_soon(probe)) return false;
  probe.passes = probe.failures = probe.hard_failures = probe.same = 0;
  probe.looks_bad = false;
  probe.grade = Verdict::Unknown;
  return std::exchange(probe.outcome, Outcome::Nothing) != Outcome::Nothing;
}

bool Judge::count_pass(ProbeState& probe, const Sample& sample) {
  if (probe.passes == 0) probe.streak_began = sample.at;
  bump(probe.passes);
  probe.failures = probe.hard_failures = probe.same = 0;
  probe.looks_bad = false;
  const bool first = !probe.ever_passed;
  probe.ever_passed = true;
  probe.passed = sample.at;
  constexpr double kWeight = 0.2;
  const double seconds = seconds_in(sample.latency);
  probe.usual_seconds = std::lerp(probe.usual_seconds.value_or(seconds), seconds, kWeight);
  if (probe.grade == Verdict::Healthy || probe.passes < probe.spec.rise || rises_too_soon(probe))
    return first;
  probe.grade = Verdict::Healthy;
  probe.outcome = Outcome::Pass;
  probe.grade_began = probe.streak_began;
  return true;
}

/// A canary finds that the node crawls, not for long yet.
bool Judge::may_pass_by(const ProbeState& probe, const Sample& sample) {
  return probe.latest == Outcome::Crawls && is_canary(probe.spec.question()) &&
         !is_bad(probe.grade) && ended(sample) - probe.streak_began < kCrawlsFor;
}

bool Judge::count_failure(ProbeState& probe, const Sample& sample, Outcome outcome) {
  // Users may have got wrong results ever since the last good one.
  const bool follows_good_result =
      outcome == Outcome::Nonsense && probe.grade == Verdict::Healthy && probe.passed;
  if (probe.failures == 0)
    probe.streak_began = follows_good_result ? *probe.passed : fault_start(sample);
  bump(probe.failures);
  if (!only_degrades(outcome)) bump(probe.hard_failures);
  if (only_degrades(outcome) && probe.spec.from == From::Host) probe.hard_failures = 0;
  probe.passes = 0;
  probe.same = outcome == probe.latest ? probe.same : 0;
  bump(probe.same);
  probe.latest = outcome;

  const std::uint32_t fall = probe.spec.fall;
  if (probe.failures < fall || may_pass_by(probe, sample)) return false;
  const bool down = probe.spec.affects == Affects::Down && probe.hard_failures >= fall;
  // A host knows when a fault has ended and only a warning sign is left.
  const bool stays_down = probe.grade == Verdict::Down && probe.spec.from != From::Host;
  const Verdict grade = down || stays_down ? Verdict::Down : Verdict::Degraded;
  if (grade == probe.grade) {
    if (probe.outcome == outcome || probe.same < fall) return false;
    probe.outcome = outcome;
    return true;
  }
  if (!is_bad(probe.grade)) probe.grade_began = probe.streak_began;
  probe.grade = grade;
  probe.outcome = outcome;
  return true;
}

/// The worst of its probes; nothing if there is nothing to say about it.
std::optional<ClassOpinion> Judge::answer(const NodeState& node, const Question& question,
                                          Time now) {
  ClassOpinion opinion{.question = question, .grade = Verdict::Healthy};
  Time began;
  ActivityReport activity;
  bool graded = false;
  bool ungraded = false;
  bool nothing = false;
  for (const ProbeState& probe : node.probes) {
    if (probe.spec.question() != question || probe.spec.affects == Affects::None) continue;
    if (probe.spec.start_period > Duration{0} && probe.ever_passed) opinion.ends_start = true;
    opinion.blind = opinion.blind || probe.blind >= probe.spec.fall;
    opinion.late = opinion.late || is_late(probe);
    opinion.calls = opinion.calls || calls(probe);
    if (probe.doubts) opinion.age = std::max(opinion.age, now - probe.doubts_began);
    if (!probe.host.gpus.empty()) opinion.host.gpus = probe.host.gpus;
    opinion.host.stop = std::max(opinion.host.stop, probe.host.stop);
    opinion.host.life = std::max(opinion.host.life, probe.host.life);
    if (probe.host.start != StartReport{}) opinion.host.start = probe.host.start;
    if (probe.host.part != PartReport{}) opinion.host.part = probe.host.part;
    if (probe.agreement.differs || opinion.agreement == AgreementReport{}) {
      opinion.agreement = probe.agreement;
    }
    if (probe.grade == Verdict::Unknown) {
      (probe.outcome == Outcome::Nothing ? nothing : ungraded) = true;
      continue;
    }
    const bool worse = !graded || probe.grade > opinion.grade;
    const bool equal = graded && probe.grade == opinion.grade;
    if (worse) {
      opinion.grade = probe.grade;
      opinion.outcome = probe.outcome;
      opinion.probe = is_bad(probe.grade) ? probe.spec.name : "";
      opinion.findings = is_bad(probe.grade) ? probe.findings
                                             : Findings{.queued = probe.findings.queued,
                                                        .preparing = probe.findings.preparing,
                                                        .accepted = probe.findings.accepted,
                                                        .host_cause = probe.findings.host_cause,
                                                        .limit = probe.findings.limit};
      opinion.measurement = probe.measurement;
      opinion.host.text = probe.host.text;
      opinion.host.remedy = probe.host.remedy;
      began = probe.grade_began;
    } else if (equal) {
      // Bad since the first bad probe, healthy only since the last one became so.
      began = is_bad(probe.grade) ? std::min(began, probe.grade_began)
                                  : std::max(began, probe.grade_began);
    }
    graded = true;
    if (probe.spec.kind == "process") activity = probe.findings.activity;
  }
  opinion.findings.activity = std::move(activity);
  // After this member's start, a warning sign must not stand for a fault that is yet to be read.
  const bool early = question.from == From::Host && opinion.grade == Verdict::Degraded &&
                     ungraded && !opinion.blind;
  if (graded && !early && (is_bad(opinion.grade) || !ungraded)) {
    const bool only_doubts = opinion.age > Duration{0} && !is_bad(opinion.grade);
    if (!only_doubts) opinion.age = std::max(now - began, Duration{0});
    return opinion;
  }
  const bool has_news = opinion.blind || opinion.calls || opinion.host.stop != StopSign::None;
  if (!has_news && (!nothing || ungraded)) return std::nullopt;
  opinion.grade = Verdict::Unknown;
  opinion.outcome = nothing && !opinion.blind ? Outcome::Nothing : Outcome::CannotProbe;
  return opinion;
}

std::vector<ClassOpinion> Judge::grade(const NodeState& node, Time now) {
  std::vector<ClassOpinion> classes;
  for (const Question& question : node.questions) {
    if (auto opinion = answer(node, question, now)) classes.push_back(*opinion);
  }
  // In each class, because that of the canary is dropped when the health path fails.
  for (ClassOpinion& one : classes) one.agreement.unanswered = node.unanswered;
  return classes;
}

Opinion Judge::opinion_of(const std::string& name, const NodeState& node, Time now) const {
  const Time waits_since = signals_.records().of(node.service, name).assessment.since;
  return {.node = name,
          .watch_revision = node.revision,
          .sequence = node.sequence,
          .classes = grade(node, now),
          .waited = now - std::min(waits_since, now)};
}

std::vector<Opinion> Judge::table(Time now) const {
  std::vector<Opinion> opinions;
  for (const auto& [name, node] : nodes_) {
    if (node.sequence == 0) continue;
    opinions.push_back(opinion_of(name, node, now));
  }
  std::ranges::sort(opinions, {}, &Opinion::node);
  return opinions;
}

std::optional<Opinion> Judge::reissue(const std::string& name, Time now) {
  const auto found = nodes_.find(name);
  if (found == nodes_.end() || found->second.sequence == 0) return std::nullopt;
  NodeState& node = found->second;
  node.sequence = ++sequence_;
  return opinion_of(name, node, now);
}

}  // namespace fettle::core
