// Happy path: the six questions → they agree → the depth check, if it is due → Pass.
// Otherwise: the six questions again → the result is reported as the node's past, or as a
// difference. A check that is refused or runs out of time changes nothing: what the one before
// found stands, and a node at the gate goes on waiting.
#include "probes/canary/result_check.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "core/detect/agreement.h"
#include "gateway/formats/text_shape.h"
#include "probes/canary/output_reader.h"
#include "probes/completion.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

using core::Outcome;
using core::ResultTest;

/// After a check has harmed a node, or may have.
constexpr core::Duration kRestAfterHarm = std::chrono::hours(1);

core::DepthSettings depth_settings(const core::Options& options) {
  core::DepthSettings settings;
  const auto interval = options.find("depth.interval");
  if (interval != options.end()) settings.interval = std::get<core::Duration>(interval->second);
  settings.tokens_per_hour =
      core::integer_option(options, "depth.tokens_per_hour", settings.tokens_per_hour);
  return settings;
}

/// Ollama's response shows that a user's request had unloaded the model meanwhile.
bool has_loaded_model(const std::string& body) {
  constexpr core::Duration kShortestLoad = std::chrono::seconds(1);
  const nlohmann::json page = parse_json(body);
  const nlohmann::json& took = field(page, "load_duration");
  return took.is_number_integer() && core::Duration(took.get<std::int64_t>()) >= kShortestLoad;
}

core::TextKind kind_of_outputs(const core::Fingerprint& result) {
  std::string text;
  for (const core::ModelOutput& output : result.outputs) text += output.text;
  return gateway::kind_of_text(text);
}

/// The result is far from the node's baseline, and it or users' responses have lost their words.
bool is_nonsense(const core::AgreementReport& found, const core::Reference& reference,
                 core::Time wordless_at) {
  if (!found.differs || !found.result || !reference.own ||
      core::distance_between(*reference.own, *found.result) <= core::kAnotherModel)
    return false;
  const core::TextKind kind = kind_of_outputs(*found.result);
  const bool has_no_words = kind == core::TextKind::Jumble || kind == core::TextKind::Signs;
  return (has_no_words && kind != kind_of_outputs(*reference.own)) ||
         (wordless_at != core::Time{} && io::Loop::now() - wordless_at < std::chrono::hours(1));
}

}  // namespace

ResultCheck::ResultCheck(const core::ProbeSpec& spec, CanaryClient& client, const ProbedNode& node)
    : client_(client),
      node_(node),
      yields_(core::canary_yields(spec)),
      depth_is_set_(spec.options.contains("depth.interval") ||
                    spec.options.contains("depth.tokens_per_hour")),
      depth_(depth_settings(spec.options)) {}

/// It has no baseline yet, or users' responses have looked unusual since its last comparison.
bool ResultCheck::is_owed(const std::string& model, const Compared& last) const {
  constexpr int kTriesMax = 3;
  if (last.tries >= kTriesMax || io::Loop::now() < last.due) return false;
  const core::ModelTrouble unlike = node_.users().activity.unlike;
  // A server with one model may take any name for it.
  return last.ended == core::Time{} ||
         (choice_.loads_on_demand() ? unlike.concerns(model, last.ended) : unlike.at > last.ended);
}

bool ResultCheck::is_awaited() const {
  const core::AgreementHints hints = node_.agreement();
  const auto is_open = [this](const auto& model) {
    return model.second.found.differs || is_owed(model.first, model.second);
  };
  return hints.enabled && (hints.required || calls_in(hints) != calls_ || !depth_.fault().empty() ||
                           std::ranges::any_of(models_, is_open));
}

void ResultCheck::run(Look passed, ModelChoice choice, std::vector<Question> routes,
                      core::InferencePolicy::Tests allowed) {
  allowed_ = allowed;
  allowed_.compares |= is_awaited();
  for (auto& [model, last] : models_) last.tries += is_owed(model, last) ? 1 : 0;
  hints_ = node_.agreement();
  calls_ = calls_in(hints_);
  passed_ = std::move(passed);
  hints_.enabled = hints_.enabled && routes.front().kind != core::RequestKind::Rerank;
  if (!hints_.enabled) return end();
  choice_ = std::move(choice);
  routes_ = std::move(routes);
  if (passed_->latency > core::Duration{0})
    fastest_canary_ = std::min(fastest_canary_, passed_->latency);
  note_speed();
  began_ = io::Loop::now();
  follow_hints();
  const bool is_first = !compared().done && compared().obstacle.empty();
  if (began_ < compared().due || (!allowed_.compares && !is_first)) return begin_depth();
  compared().due = began_ + kGap;
  begin_agreement();
}

/// A queue or a cold start only makes a canary slower, so the quickest one counts.
void ResultCheck::note_speed() {
  constexpr int kPromptTokens = 30;
  if (!passed_ || passed_->cached || choice_.model != depth_model_) return;
  const auto first = core::reading_in<core::Duration>(passed_->readings, "ttft");
  if (!first) return;
  const auto step = core::step_time_in(passed_->readings);
  const core::Duration time =
      std::max(*first - step.value_or(core::Duration{0}), core::Duration{0}) / kPromptTokens;
  token_time_ = std::min(token_time_.value_or(time), time);
}

/// A comparison is due at once after a restart, and when the group calls for one.
void ResultCheck::follow_hints() {
  const bool dropped = std::exchange(generation_, hints_.generation) != hints_.generation;
  // An operator or a rollout has dropped the baselines, and so said that the model is new.
  if (dropped && !models_.empty() &&
      std::ranges::none_of(hints_.references, [](const auto& one) { return one.own.has_value(); }))
    node_.record().has_changed = true;
  std::erase_if(models_, [&](const auto& known) {
    return dropped ||
           (known.first != choice_.model && !node_.record().served.contains(known.first));
  });
  if (dropped || !hints_.depth) {
    depth_.start_over();
    recalled_.reset();
  }
  Compared& last = compared();
  const bool called = std::exchange(last.round, hints_.round) != hints_.round;
  const bool restarted = std::exchange(last.load, load()) != load();
  if (called || restarted) {
    last.due = {};
    last.done = false;
  }
  if (restarted && has_depth_fault()) ++rechecks_;
  if (began_ >= last.way_until || last.way >= 2 * routes_.size()) last.way = 0;
  result_ = {.model = choice_.model, .kind = routes_[last.way / 2].kind};
}

void ResultCheck::post(const std::string& prompt, std::int64_t max_tokens, bool logprobs,
                       Responded responded) {
  if (node_.hints().paused) return end();
  Question question = routes_[compared().way / 2];
  question.prompt = prompt;
  question.max_tokens = max_tokens;
  question.temperature = 0;
  question.stream = false;
  question.raw = true;
  question.uncached = false;
  question.logprobs = logprobs ? core::ModelOutput::kCandidatesMax : 0;
  body_.clear();
  const auto take = [this](std::string_view bytes, core::Duration /*since*/) {
    node_.record().canary_responded = io::Loop::now();
    body_ += bytes;
    return body_.size() <= Completion::kBytesMax;
  };
  const bool ollama = choice_.server == Server::Ollama;
  const auto answered = [this, ollama, responded = std::move(responded)](int status) {
    if (outcome_of_status(status) == Outcome::BadStatus) broke_ = running_;
    if (!ollama || !has_loaded_model(body_)) return responded(status, std::exchange(body_, {}));
    // Its users take turns with several models, and one more request could evict theirs again.
    compared().load.interruptions = ++node_.record().interruptions;
    compared().due = began_ + kRestAfterHarm;
    if (running_ == ResultTest::Depth) depth_.was_too_slow();
    end();
  };
  using Patience = CanaryClient::Patience;
  client_.ask(question.path, request_body(question), ollama ? Patience::Linger : Patience::Timeout,
              take, answered);
}

const core::Reference& ResultCheck::reference() const { return reference_for(hints_, result_); }

void ResultCheck::begin_agreement() {
  running_ = ResultTest::Questions;
  first_.reset();
  result_.outputs.clear();
  result_.kind = routes_[compared().way / 2].kind;
  ask_agreement();
}

void ResultCheck::ask_agreement() {
  if (result_.outputs.size() == core::kAgreementQuestions.size()) return compare();
  const std::string prompt(core::kAgreementQuestions.at(result_.outputs.size()));
  const auto responded = [this, prompt](int status, const std::string& body) {
    if (outcome_of_status(status) != Outcome::Pass) return refused(status);
    std::optional<core::ModelOutput> output;
    if (!is_text(routes_.front().kind)) {
      output = read_embedding(body);
    } else if (auto generated = read_generated(body, prompt)) {
      output = std::move(generated->output);
    }
    if (!output) return refused(status);
    result_.outputs.push_back(*std::move(output));
    ask_agreement();
  };
  post(prompt, core::ModelOutput::kTokensMax, compared().way % 2 == 0, responded);
}

/// A rejection leads to the next way at once. A server's error may pass, or be a crash: nothing
/// more is sent now, and only a second one in a row leads to the next way.
void ResultCheck::refused(int status) {
  const Outcome outcome = outcome_of_status(status);
  Compared& last = compared();
  last.obstacle = "the questions get status " + std::to_string(status);
  const bool rejected = outcome == Outcome::CannotProbe;
  if (outcome == Outcome::Full || (!rejected && !std::exchange(last.erred, true))) return end();
  last.way_until = began_ + std::chrono::hours(24);
  if (++last.way == 2 * routes_.size()) {
    last.way = 0;
    last.due = began_ + kRestAfterHarm;
    return end();
  }
  return rejected ? begin_agreement() : end();
}

void ResultCheck::compare() {
  Compared& last = compared();
  core::Comparison comparison;
  if (first_) {
    comparison = core::compare(reference(), *first_, result_);
  } else {
    fastest_comparison_ = std::min(fastest_comparison_, io::Loop::now() - began_);
    last.due = began_ + std::max(kGap, kGapFactor * fastest_comparison_);
    if (!agrees_at_once(reference(), result_)) {
      first_ = result_;
      result_.outputs.clear();
      return ask_agreement();
    }
  }
  last.erred = false;
  last.ended = io::Loop::now();
  last.tries = 0;
  last.done = comparison.finding != core::Comparison::Finding::Unsteady;
  last.obstacle = last.done ? "" : "they differ each time";
  if (!last.done) return end();
  last.found = std::move(comparison.report);
  if (last.found.differs) return end();
  last.agreed = load();
  begin_depth();
}

/// Most observers do not see the node's users, but a canary that waited shows them too.
bool ResultCheck::has_room() const {
  constexpr core::Duration kJitter = std::chrono::milliseconds(100);
  const core::UsersSay users = node_.users();
  return passed_ && passed_->latency <= (2 * fastest_canary_) + kJitter && users.unanswered == 0 &&
         !(choice_.has_one_slot() && users.running > 0) &&
         client_.time_left() > client_.timeout() / 2;
}

/// Within what the service's first node has borne, and what users have sent if the engines tell it.
/// A long prompt may crash an engine, so an only node gets no untried length unasked.
std::int64_t ResultCheck::depth_limit() const {
  std::optional<std::int64_t> users = node_.record().prompt_tokens;
  const std::vector<ServiceMemory::Peer> peers = node_.peers();
  for (const ServiceMemory::Peer& peer : peers) {
    users = std::max(users, peer.record->prompt_tokens);
  }
  const std::int64_t limit = users.value_or(std::numeric_limits<std::int64_t>::max());
  const bool may_try = hints_.goes_first && (users || !peers.empty() || depth_is_set_);
  return may_try ? limit : std::min<std::int64_t>(limit, hints_.cleared_tokens);
}

void ResultCheck::begin_depth() {
  if (depth_model_ != choice_.model && !node_.record().served.contains(depth_model_)) {
    depth_model_ = choice_.model;
    token_time_.reset();
    note_speed();
    depth_.start_over();
    recalled_.reset();
  }
  // Only with the node's past does the group know whether its peers' recall applies to it.
  const bool agrees = compared().done && !compared().found.differs && reference().own;
  if (!hints_.depth || !is_text(routes_.front().kind) || depth_model_ != choice_.model || !agrees ||
      !has_room()) {
    return end();
  }
  const bool is_called =
      hints_.depth_round != depth_round_ || has_depth_fault() || depth_.has_missed();
  if (!allowed_.checks_depth && !is_called) return end();
  const core::Time now = io::Loop::now();
  const auto question = depth_.next({now, client_.timeout(), choice_.context, reference().recalled,
                                     hints_.depth_round + rechecks_, depth_limit(), token_time_},
                                    stable_hash(node_.name() + std::to_string(now.ns)));
  if (!depth_.is_open()) depth_round_ = hints_.depth_round;
  if (!question) return end();
  // An engine may go on reading a prompt after its client has left.
  if (yields_) node_.policy().reads_own_prompt(now + (3 * client_.timeout()));
  running_ = ResultTest::Depth;
  ask_depth(*question, std::nullopt);
}

void ResultCheck::ask_depth(const core::DepthQuestion& question,
                            std::optional<core::DepthCheck::Result> cold) {
  constexpr std::int64_t kTokens = 16;
  const auto responded = [this, question, cold, sent = io::Loop::now()](int status,
                                                                        const std::string& body) {
    const Outcome outcome = outcome_of_status(status);
    const auto generated =
        outcome == Outcome::Pass ? read_generated(body, question.prompt) : std::nullopt;
    if (!generated) {
      outcome == Outcome::Full ? depth_.was_too_slow() : depth_.was_refused();
      return end();
    }
    const bool recalls = generated->text.contains(question.number);
    if (!cold && recalls) {
      return ask_depth(question, {{.cold = true,
                                   .prompt_tokens = generated->prompt_tokens,
                                   .latency = io::Loop::now() - sent}});
    }
    core::DepthCheck::Result result = cold.value_or(core::DepthCheck::Result{
        .prompt_tokens = generated->prompt_tokens, .latency = io::Loop::now() - sent});
    result.cached = recalls;
    depth_.answered(result);
    if (recalls && !depth_.is_open()) recalled_ = load();
    begin_depth();
  };
  post(question.prompt, kTokens, /*logprobs=*/false, responded);
}

void ResultCheck::end() {
  running_ = ResultTest::None;
  client_.finish(Outcome::Pass, "");
}

/// The deadline or the connection has ended a check.
void ResultCheck::interrupted(Outcome outcome) {
  if (core::is_death(outcome)) broke_ = running_;
  if (outcome == Outcome::Timeout) timed_out_ = running_;
  if (running_ == ResultTest::Depth) return depth_.was_too_slow();
  if (core::is_death(outcome)) return;
  compared().obstacle = "the questions take longer than the canary's timeout";
  compared().due = began_ + std::max(kGap, kGapFactor * (io::Loop::now() - began_));
}

/// This observer saw the node pass the failed check, and no sign of a restart or a reload since. A
/// chat template may hold the date. A router, or a server that sleeps, may reload unseen.
bool ResultCheck::changed_while_running() {
  const bool by_chat = result_.kind == core::RequestKind::Chat;
  const bool same_load = compared().found.differs
                             ? compared().agreed == load() && reference().own && !by_chat
                             : recalled_ == load();
  const bool is_router =
      choice_.server == Server::LlamaRouter || choice_.server == Server::LmStudio;
  return same_load && !is_router && !node_.record().sleeps;
}

/// It stands until the next comparison, so that the group gets it whenever the canary has a grade.
/// A difference stands also while another model is asked.
core::AgreementReport ResultCheck::report() {
  if (compared().found.differs) return compared().found;
  if (!depth_.fault().empty()) return {.differs = true, .at_depth = true, .text = depth_.fault()};
  for (const auto& [model, other] : models_) {
    if (other.found.differs) return other.found;
  }
  core::AgreementReport report = compared().found;
  if (depth_model_ == choice_.model && depth_.proven() > reference().recalled) {
    if (!report.result) report.result = reference().own;
    report.recalled = static_cast<std::uint32_t>(depth_.proven());
  }
  if (depth_.tried() > hints_.cleared_tokens) {
    report.tried_tokens = static_cast<std::uint32_t>(depth_.tried());
  }
  return report;
}

/// Pass: the difference is only a warning. An operator may change a running engine, as by an
/// adapter, so with no replica to compare with and to take over, only nonsense is a fault.
Outcome ResultCheck::outcome_of_difference() {
  // This member need not observe the replicas, whose results it then knows from the cluster.
  const bool is_only_node = node_.peers().empty() && !reference().peers;
  if (is_only_node && changed_while_running() &&
      is_nonsense(compared().found, reference(), node_.users().activity.wordless_at))
    return Outcome::Nonsense;
  const bool is_fault = hints_.enforced || (!is_only_node && changed_while_running());
  return is_fault ? Outcome::Differs : Outcome::Pass;
}

/// Makes of a canary that has passed what the comparisons call for.
void ResultCheck::judge(Look& look) {
  const bool current = generation_ == hints_.generation && models_.contains(choice_.model);
  if (current) look.agreement = bounded(report());
  if (look.agreement.differs || look.agreement.result) look.agreement.generation = generation_;
  if (look.agreement.differs) {
    const bool of_this_model = compared().found.differs || has_depth_fault();
    if (of_this_model && !hints_.only_warns) look.outcome = outcome_of_difference();
    look.detail = shortened(look.agreement.text, kDetailBytesMax);
  } else if (!current || !compared().done || compared().load != load()) {
    const std::string obstacle = current ? compared().obstacle : "";
    if (!obstacle.empty()) look.detail = std::string(core::kNotCompared) + obstacle;
    if (!hints_.required) return;
    look.outcome = Outcome::Nothing;
    if (obstacle.empty()) look.detail = "its results are yet to be compared";
  }
}

Look ResultCheck::conclude(Look look) {
  if (look.outcome == Outcome::Nothing) ++node_.record().interruptions;  // it may be unloaded
  if (running_ != ResultTest::None) interrupted(look.outcome);
  running_ = ResultTest::None;
  // A canary may also pass without run(), as after a reload. That lifts nothing.
  if (!passed_) hints_ = node_.agreement();
  if (auto passed = std::exchange(passed_, {}); passed && !core::is_death(look.outcome)) {
    look = *std::move(passed);
  }
  if (look.outcome == Outcome::Pass && hints_.enabled) judge(look);
  look.agreement.broke = std::exchange(broke_, ResultTest::None);
  core::UnansweredCheck& unanswered = look.agreement.unanswered;
  unanswered.check = std::max(look.agreement.broke, std::exchange(timed_out_, ResultTest::None));
  if (unanswered.check == ResultTest::Depth) {
    unanswered.tokens = static_cast<std::uint32_t>(depth_.tokens());
  }
  return look;
}

}  // namespace fettle::probes
