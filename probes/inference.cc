// A canary: a short question like a user's.
// Happy path: choose a model that can be asked without harm → GET its revision, if the service
// declares one → POST the question, for text as a stream and then whole → read each answer to its
// end → Pass, with how long the first word took, the longest pause, the words and the model as
// readings. Where the kind of request is not known, one is tried after the other.
// Failures: another model or revision than the service declares; an error, also within an answer
// that began well; nonsense; an answer that breaks off or never ends; 429, 503 and 529 say that it
// is full; other 4xx and 501 are about our question. One that stands still after its first word
// crawls.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "core/detect/recent_looks.h"
#include "io/loop/timer.h"
#include "probes/canary/canary_options.h"
#include "probes/canary/kind_search.h"
#include "probes/canary/model_chooser.h"
#include "probes/canary/prompt_prefix.h"
#include "probes/canary/repetition.h"
#include "probes/canary/result_check.h"
#include "probes/canary/usage_option.h"
#include "probes/canary/vectors.h"
#include "probes/completion.h"
#include "probes/engine_json.h"
#include "probes/json_place.h"
#include "probes/vllm_state.h"

namespace fettle::probes {
namespace {

using core::Outcome;
using core::RequestKind;

class InferenceProbe final : public Probe {
 public:
  InferenceProbe(const core::ProbeSpec& spec, const Target& target, ProbeContext& context)
      : spec_(question_of(spec, target)),
        root_(api_root_of(spec_.path)),
        model_(target.model.id),
        revision_(revision_of(spec, target)),
        pace_(core::integer_option(spec.options, "every_requests", -1)),
        decides_(spec.affects == core::Affects::Down),
        canary_{.probe = spec.name, .yields = core::canary_yields(spec)},
        node_(target, context),
        stall_(context.loop),
        turn_(context.loop),
        client_(target, context),
        chooser_(spec, target.model, root_, client_, node_),
        check_(spec, client_, node_) {
    const std::string stream = option_or(spec, "request.stream", "both");
    ways_ = stream == "both" ? std::vector{true, false} : std::vector{stream == "true"};
  }

  void look(core::Duration timeout, Done done) override {
    node_.record().canary_runs = true;
    if (node_.record().slot_lent) {
      constexpr core::Duration kAgainAfter = std::chrono::milliseconds(10);
      return turn_.start(kAgainAfter, [=, this] { look(timeout, done); });
    }
    readings_.clear();
    served_.clear();
    search_.reset();
    suspected_after_.reset();
    sent_.reset();
    const auto ended = [this, done = std::move(done)](Look look) {
      turn_.stop();
      done(concluded(std::move(look)));
    };
    hang_up_at_stop();
    client_.begin(timeout, ended, [this] { begin(); });
  }

 private:
  /// A stop calls for all probes at once. llama-server accepts a request just after SIGTERM, never
  /// responds, and does not exit while its client waits.
  void hang_up_at_stop() {
    constexpr core::Duration kCheckEvery = std::chrono::milliseconds(500);
    constexpr core::Duration kStopIsNewFor = std::chrono::seconds(5);
    turn_.start(kCheckEvery, [=, this] {
      const core::Time began = node_.record().stop_began;
      if (began == core::kNever || io::Loop::now() - began > kStopIsNewFor)
        return hang_up_at_stop();
      client_.finish(Outcome::Reset, "the node is being stopped");
    });
  }

  void begin() {
    const core::CanaryHints hints = node_.hints();
    if (hints.stopped) {
      return client_.give_up(core::Obstacle::Request,
                             "nodes crashed after this canary, so it stays off until the spec "
                             "changes: set `request.kind` to what the node takes");
    }
    const RequestKind wanted = spec_.kind != RequestKind::Unknown ? spec_.kind : hints.kind;
    canary_.is_awaited = check_.is_awaited();
    chooser_.choose(wanted, canary_, [this](ModelChoice choice) {
      choice_ = std::move(choice);
      check_revision();
    });
  }

  /// It serves this model; is it the right revision? One that it does not tell is no fault.
  void check_revision() {
    // A revision that changes is a reload, after which other results are no fault.
    if (revision_.path.empty() || revision_.place.empty()) return begin_search();
    client_.fetch(revision_.path, [this](const io::HttpAnswer& answer) {
      const auto told =
          answer.status == 200 ? value_at(parse_json(answer.body), revision_.place) : std::nullopt;
      served_ = told ? core::to_string(*told) : "";
      if (told && std::exchange(served_before_, served_) != served_) ++node_.record().interruptions;
      if (!told || revision_.declared.empty() || served_ == revision_.declared) {
        return begin_search();
      }
      client_.finish(Outcome::WrongModel, "it serves revision " + printable(served_),
                     {{"revision", served_}});
    });
  }

  void begin_search() {
    KindSearch::Known known{.spec = spec_.kind,
                            .users = node_.hints().kind,
                            .serves = choice_.serves,
                            .try_first = choice_.try_first,
                            .model = choice_.model,
                            .passed_here = record().passed,
                            .crashed_on = node_.record().crashed_on};
    for (const ServiceMemory::Peer& peer : node_.peers()) {
      known.crashed_on.insert(peer.record->crashed_on.begin(), peer.record->crashed_on.end());
      const auto there = peer.record->models.find(choice_.model);
      if (there == peer.record->models.end()) continue;
      known.passed_at_peers.insert(there->second.passed.begin(), there->second.passed.end());
    }
    search_.emplace(std::move(known));
    record().asked = io::Loop::now();
    way_ = 0;
    pose(spec_.prompt, spec_.max_tokens);
  }

  std::string path_for(RequestKind kind) const {
    const bool native = spec_.path.starts_with(root_.prefix + "/api/");
    if (choice_.server == Server::Ollama && !native) return root_.prefix + ollama_path(kind);
    std::string path = spec_.path.empty() ? openai_path(kind) : spec_.path;
    // The model may have been evicted since the router listed it.
    if (choice_.server == Server::LlamaRouter && !choice_.loads) {
      path += path.find('?') == std::string::npos ? "?autoload=false" : "&autoload=false";
    }
    return path;
  }

  void pose(const std::string& prompt, std::int64_t max_tokens) {
    asked_ = spec_;
    asked_.kind = search_->kind();
    asked_.path = path_for(asked_.kind);
    asked_.model = choice_.model;
    asked_.prompt = prompt;
    prefix_.add(asked_, readings_.empty(), choice_, node_);
    asked_.max_tokens = max_tokens;
    asked_.stream = ways_[way_];
    asked_.usage = is_timed_stream() && usage_.ask(io::Loop::now());
    asked_.load_options = choice_.load_options;
    answer_ = {};
    body_.clear();
    node_.record().canary_in_doubt = true;
    node_.record().canary_waits = true;
    if (readings_.empty()) {
      sent_ = io::Loop::now();
      canary_.model = choice_.model;
      tests_ = node_.policy().send(canary_, evicts(), node_.situation());
    }
    using Patience = CanaryClient::Patience;
    const Patience patience = choice_.loads                      ? Patience::Load
                              : choice_.server == Server::Ollama ? Patience::Linger
                                                                 : Patience::Timeout;
    client_.ask(
        asked_.path, request_body(asked_), patience,
        [this](std::string_view bytes, core::Duration since) { return take(bytes, since); },
        [this](int status) { answered(status); });
  }

  bool is_timed_stream() const {
    return asked_.stream && is_text(asked_.kind) && !suspected_after_;
  }

  bool take(std::string_view bytes, core::Duration since) {
    if (!is_text(asked_.kind)) {
      node_.record().canary_responded = io::Loop::now();
      body_ += bytes;
      return body_.size() <= Completion::kBytesMax;
    }
    const std::size_t before = answer_.tokens();
    const bool goes_on = answer_.take(bytes, since);
    // A hung engine's web server may still send a role, or keep-alive comments.
    if (!goes_on || answer_.tokens() > before) node_.record().canary_responded = io::Loop::now();
    if (!goes_on) return false;
    if (answer_.tokens() > before) {
      stall_.start(client_.timeout() / 2, [this] {
        client_.finish(Outcome::Crawls, "its response stalled after the first word");
      });
    }
    return true;
  }

  void answered(int status) {
    if (status == 200) node_.record().canary_responded = io::Loop::now();
    stall_.stop();
    Reply reply = is_text(asked_.kind) ? text_reply(status) : numbers_reply(status);
    const bool asked_usage = std::exchange(asked_.usage, false);
    if (reply.outcome != Outcome::Pass && !broke_off_in_loop(reply))
      return asked_usage && usage_.is_trial() ? pose_anew() : failed(std::move(reply));
    if (is_timed_stream()) usage_.passed(asked_usage, answer_.is_counted(), io::Loop::now());
    record().passed.insert(asked_.kind);
    if (choice_.server == Server::Ollama) chooser_.ollama().has_responded();
    const auto load = answer_.load_duration();
    const bool first = way_ == 0 && !suspected_after_;
    const bool reloaded =
        first && choice_.server == Server::Ollama && load && chooser_.ollama().caused_reload(*load);
    if (std::exchange(choice_.loads, false) || reloaded) {
      client_.discard_latency();
      ++node_.record().interruptions;
    }
    if (reloaded) return client_.finish(Outcome::Pass, detail_of_pass(), readings_);
    if (!is_text(asked_.kind)) return pass();
    const bool mute = has_fallen_silent();
    if (suspected_after_) {
      if (mute) return client_.finish(Outcome::BadBody, "its responses have no text", readings_);
      if (!is_looping(answer_.text(), answer_.tokens(), asked_.prompt)) return pass();
      return client_.finish(Outcome::Nonsense, "it repeats itself: " + printable(answer_.text()),
                            readings_);
    }
    const LoopSign loop = answer_.is_prose()
                              ? loop_sign(answer_.text(), answer_.tokens(), asked_.prompt)
                              : LoopSign::None;
    if (mute || loop != LoopSign::None) {
      suspected_after_ = client_.latency();
      if (decides_ && (mute || loop == LoopSign::Strong)) node_.doubt();  // which diverts the node
      return pose("Describe a town by the sea.",
                  std::max(spec_.max_tokens, std::int64_t{kConfirmationTokens}));
    }
    const bool asks_more = ++way_ < ways_.size() && !node_.hints().paused;
    asks_more ? pose(spec_.prompt, spec_.max_tokens) : pass();
  }

  /// Ollama aborts a response after 30 equal tokens. The loop is then the fault, and not the abort.
  [[nodiscard]] bool broke_off_in_loop(const Reply& reply) const {
    return reply.outcome == Outcome::BadBody && answer_.is_broken_stream() && answer_.is_prose() &&
           loop_sign(answer_.text(), answer_.tokens(), asked_.prompt) != LoopSign::None &&
           is_looping(answer_.text(), answer_.tokens(), asked_.prompt);
  }

  /// A server may hide a model's reasoning, so no text is a fault only of a model that usually has
  /// some, here or at a peer.
  bool has_fallen_silent() {
    ModelRecord& own = record();
    if (!answer_.text().empty()) {
      own.texts = std::min(own.texts + 1, ModelRecord::kUsualTexts);
      return false;
    }
    const auto writes = [&](const ServiceMemory::Peer& peer) {
      const auto there = peer.record->models.find(choice_.model);
      return there != peer.record->models.end() && there->second.texts == ModelRecord::kUsualTexts;
    };
    return own.texts == ModelRecord::kUsualTexts || std::ranges::any_of(node_.peers(), writes);
  }

  Reply text_reply(int status) {
    const Completion::Result result = answer_.judge(status, asked_.prompt);
    if (outcome_of_status(status) == Outcome::Pass && readings_.empty()) {
      keep_readings(answer_.readings());
    }
    return {result.outcome, result.detail, status, answer_.error_code(), result.of_another_form};
  }

  Reply numbers_reply(int status) {
    const std::string body = std::exchange(body_, {});
    answer_.take_whole(body);
    if (const auto error = answer_.error(status)) {
      return {error->outcome, error->detail, status, answer_.error_code()};
    }
    const bool embeds = asked_.kind == RequestKind::Embeddings;
    const Numbers numbers = embeds ? judge_embedding(body) : judge_ranking(body);
    if (numbers.outcome != Outcome::Pass) {
      return {numbers.outcome, numbers.detail, status, 0,
              numbers.outcome == Outcome::BadBody && !body.empty()};
    }
    core::Values readings;
    if (!numbers.model.empty()) readings["model"] = numbers.model;
    if (embeds) readings["dimensions"] = double(numbers.values.size());
    keep_readings(std::move(readings));
    return embeds ? judge_length(numbers.values.size()) : Reply{};
  }

  /// A new length is right once all peers have it too: the model was replaced under its name.
  Reply judge_length(std::size_t length) {
    ModelRecord& own = record();
    own.latest_embedding_length = length;
    const std::vector<ServiceMemory::Peer> peers = node_.peers();
    const auto has_it_too = [&](const ServiceMemory::Peer& peer) {
      const auto there = peer.record->models.find(choice_.model);
      return there != peer.record->models.end() && there->second.latest_embedding_length == length;
    };
    if (own.embedding_length == 0 || (!peers.empty() && std::ranges::all_of(peers, has_it_too))) {
      own.embedding_length = length;
    }
    if (length == own.embedding_length) return {};
    return {Outcome::Nonsense, "the embedding has " + std::to_string(length) +
                                   " numbers, and had " + std::to_string(own.embedding_length)};
  }

  void pose_anew() {
    readings_.clear();
    pose(spec_.prompt, spec_.max_tokens);
  }

  void failed(Reply reply) {
    const bool on_demand = choice_.server == Server::LlamaRouter && !choice_.loads;
    if (on_demand && reply.detail.ends_with("model is not loaded")) {
      return client_.rest("the model was unloaded just now");
    }
    const bool first = way_ == 0 && !suspected_after_;
    const std::optional<Reply> result = first ? search_->failed(reply) : std::move(reply);
    if (!result) return pose_anew();
    if (choice_.none_listed && result->outcome == Outcome::CannotProbe) {
      return client_.give_up(core::Obstacle::NoModel, "it lists no model: give the node one");
    }
    if (result->outcome == Outcome::CannotProbe) {
      return client_.give_up(core::Obstacle::Request, result->detail);
    }
    client_.finish(result->outcome, result->detail, readings_);
  }

  std::string detail_of_pass() const {
    const bool untold = !revision_.declared.empty() && served_.empty();
    return untold ? core::kNotThere + ("a revision at " + revision_.path) : "";
  }

  /// A chat template may hold today's date, so completions come first unless the spec says chat.
  void pass() {
    if (alone_corrupts_requests(node_)) {
      return client_.finish(
          Outcome::Nonsense,
          "its engine counts users' requests with NaN in their logits, and its peers count none",
          readings_);
    }
    std::vector<Question> routes{asked_};
    if (asked_.kind == RequestKind::Chat && spec_.kind == RequestKind::Unknown) {
      routes.insert(routes.begin(), asked_);
      routes.front().kind = RequestKind::Completions;
      routes.front().path = path_for(RequestKind::Completions);
    }
    const core::Duration latency = std::exchange(suspected_after_, {}).value_or(client_.latency());
    Look passed{Outcome::Pass, detail_of_pass(), readings_, latency};
    passed.cached = prefix_.was_cached();
    check_.run(std::move(passed), choice_, std::move(routes), tests_);
  }

  /// However the probe ended, also by its deadline or its connection.
  Look concluded(Look look) {
    stall_.stop();
    node_.record().canary_waits = false;
    node_.record().canary_runs = false;
    excuse(look);
    if (look.skipped) {
      node_.record().canary_in_doubt = false;
      chooser_.ollama().add_cpu_fallback(look);
      look.skipped = look.outcome == Outcome::Nothing;
      look.sent = sent_;
      return look;
    }
    if (suspected_after_) {
      // The second question is longer than the timeout was set for, and no measure of speed.
      const bool too_slow = look.outcome == Outcome::Timeout && answer_.tokens() > 0;
      const bool loops =
          loop_sign(answer_.text(), answer_.tokens(), asked_.prompt) != LoopSign::None;
      // What has come so far confirms nothing, but only a good response ends the doubt.
      if (too_slow && loops)
        look = {Outcome::Full, "it may repeat itself, and is too slow to tell"};
      if (too_slow && !loops) look = {Outcome::Pass, "", readings_};
      if (look.outcome == Outcome::Pass) look.latency = *suspected_after_;
    }
    const bool rests = look.outcome == Outcome::Nothing;
    look = check_.conclude(std::move(look));
    const bool lost = look.outcome == Outcome::Reset || look.outcome == Outcome::Refused;
    if (lost && search_ && !record().passed.contains(asked_.kind)) {
      node_.record().crashed_on.insert(asked_.kind);
    }
    node_.record().canary_in_doubt = search_ && look.outcome != Outcome::Pass &&
                                     look.outcome != Outcome::Nothing &&
                                     look.outcome != Outcome::CannotProbe;
    if (search_) record().failed = node_.record().canary_in_doubt;
    // A node that only differs does not hang, so its idle model must be left to expire.
    if (look.agreement.differs) node_.record().canary_in_doubt = false;
    if (look.outcome == Outcome::WrongModel) look.host.text = with_declared(look);
    look.broken_stream = look.outcome == Outcome::BadBody && search_ && answer_.is_broken_stream();
    add_timing(look);
    look.pace = pace();
    chooser_.ollama().add_cpu_fallback(look);
    // A canary that rests for lack of users must not cut the gateway's proof short. That checks
    // before each request whether its model is still loaded.
    std::optional<PassedCanary>& passed = node_.record().passed_canary;
    if (rests && passed && passed->on_demand) {
      ++passed->interruptions;  // as ResultCheck has counted this rest
    } else {
      passed = as_passed(look);
    }
    return look;
  }

  /// A failure is not the node's if the canary has waited behind the depth check's prompt, or if
  /// a router has stopped its model meanwhile.
  void excuse(Look& look) const {
    if (!sent_ || look.outcome == Outcome::Pass || check_.is_running()) return;
    const core::NodeSituation node = node_.situation();
    const bool was_behind =
        look.outcome == Outcome::Timeout && node_.policy().excuses_silence(node);
    const bool was_stopped = choice_.server == Server::LlamaRouter && node.changes_model;
    if (node.hints.must_prove || (!was_behind && !was_stopped)) return;
    look = {.outcome = Outcome::Nothing,
            .detail = std::string(kRestingPrefix) + (was_behind
                                                         ? "the node reads the depth check's prompt"
                                                         : "the model was unloaded just now"),
            .cause = {.obstacle = core::Obstacle::Resting},
            .skipped = was_behind};
  }

  bool evicts() const { return choice_.caches_whole_prompts() && is_text(asked_.kind); }

  /// The tokens that came before a timeout show the node's speed too.
  void add_timing(Look& look) const {
    look.cached = prefix_.was_cached();
    look.sent = sent_;
    if (look.outcome != Outcome::Timeout || !sent_) return;
    look.partial = readings_.empty() ? answer_.readings() : readings_;
  }

  std::optional<PassedCanary> as_passed(const Look& look) const {
    const bool has_api = root_.tells == ApiRoot::Tells::List;
    if (look.outcome != Outcome::Pass || !is_text(asked_.kind) || !has_api) return std::nullopt;
    const bool router = choice_.server == Server::LlamaRouter;
    const auto named = look.readings.find("model");
    const bool unlisted = choice_.model.empty() && named != look.readings.end();
    return PassedCanary{.model = unlisted ? core::to_string(named->second) : choice_.model,
                        .on_demand = choice_.loads_on_demand(),
                        .prefix = root_.prefix,
                        .query = router ? "?autoload=false" : "",
                        .load_options = dump_json(choice_.load_options),
                        .one_slot = choice_.has_one_slot(),
                        .timeout = client_.timeout(),
                        .used = io::Loop::now(),
                        .interruptions = node_.record().interruptions};
  }

  /// What the node serves, and what the spec names in its place.
  std::string with_declared(const Look& look) const {
    constexpr std::size_t kServedBytesMax = 100;
    const std::string served = beginning(look.detail, kServedBytesMax);
    if (look.readings.contains("revision")) {
      return served + ", but `model.revision` is " + revision_.declared;
    }
    return model_.empty() ? look.detail : served + ", but `model.id` is " + model_;
  }

  std::uint32_t pace() const {
    constexpr std::uint32_t kUsualPace = 10;
    if (pace_ >= 0) return static_cast<std::uint32_t>(pace_);
    const bool users_stand_in = canary_.yields && evicts() && node_.users().activity.is_checked;
    return choice_.has_one_slot() || users_stand_in ? 0 : kUsualPace;
  }

  void keep_readings(core::Values readings) {
    readings_ = std::move(readings);
    if (!served_.empty()) readings_["revision"] = served_;
  }

  ModelRecord& record() { return node_.record().model(choice_.model); }

  Question spec_;
  ApiRoot root_;
  std::string model_;  // `model.id`; empty: any
  Revision revision_;
  std::int64_t pace_;       // `every_requests`; -1: not set
  bool decides_;            // it can make the node down
  std::vector<bool> ways_;  // of asking, one after the other: word by word, or whole
  core::InferencePolicy::Canary canary_;
  PromptPrefix prefix_;
  UsageOption usage_;
  ProbedNode node_;

  // Of the present probe.
  ModelChoice choice_;
  std::optional<KindSearch> search_;  // set once a question is sent
  Question asked_;
  core::InferencePolicy::Tests tests_;  // that may follow it
  std::size_t way_ = 0;
  std::optional<core::Duration> suspected_after_;  // set: the second question is under way
  std::string served_;                             // the revision that it tells
  std::string served_before_;
  Completion answer_;
  std::string body_;                // of a response with numbers
  core::Values readings_;           // of the first way
  std::optional<core::Time> sent_;  // of the request that they are of

  io::Timer stall_;
  io::Timer turn_;
  CanaryClient client_;
  ModelChooser chooser_;
  ResultCheck check_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_inference(const core::ProbeSpec& spec, const Target& target,
                                              ProbeContext& context) {
  return std::make_unique<InferenceProbe>(spec, target, context);
}

}  // namespace fettle::probes
