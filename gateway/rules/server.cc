#include "gateway/rules/server.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/formats/model_lists.h"
#include "gateway/protocol/model_name.h"
#include "gateway/rules/attempt.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {

Server::Server(ServerConfig first, Outside& outside, std::function<void()> checked)
    : config(std::move(first)),
      admin(config.starts_as),
      outside_(outside),
      checked_(std::move(checked)) {}

void Server::begins(Attempt& attempt, std::optional<std::string_view> model) {
  if (model && std::exchange(model_, model) != model) is_loaded_ = false;
  if (running.empty()) quiet_since_ = attempt.began;
  running.emplace(attempt.id, &attempt);
}

/// Engines begin requests in order, so those ahead of this one have a slot too.
void Server::served(std::string_view model, std::size_t ahead, Time now) {
  slots_ = std::max({slots_, streams, ahead + 1});
  running_max_ = std::max(running_max_, running.size());
  is_loaded_ = model_ == model;
  const bool check_waits =
      health_ == Health::Blocks || (check_ && now - check_began_ >= kQuickCheck);
  if (check_waits && streams == 0) blocks_in_requests_ = true;
}

bool Server::has_free_slot() const { return judged_.batches || running.size() < slots_; }

/// A response that is no stream shows no token, so a silent server may have more slots than it has
/// shown.
bool Server::admits_held(Time now) const {
  const std::size_t most =
      std::max(kHeldAtOnce, 2 * slots_) * doubled_each(kHeldDoubleEvery, now - quiet_since_);
  return room.admits(running.size(), now) && (judged_.batches || running.size() - streams < most);
}

bool Server::is_silent(Time now) const {
  return !has_free_slot() && now - quiet_since_ >= kSilentAfter;
}

/// Streams that stop just as a request comes show that the engine reads its prompt.
bool Server::keeps_waiting(const Attempt& attempt) const {
  if (streams > 0 && std::chrono::abs(worked_at_ - attempt.began) < kBlocksWithin) return false;
  return responded_at_ > attempt.began && running.size() > slots_ &&
         std::next(running.begin(), static_cast<std::ptrdiff_t>(slots_))->first <= attempt.id;
}

bool Server::has_loaded(std::string_view model, Time now) const {
  return judged_.batches || (model_ == model && is_loaded_ && now - worked_at_ < kModelStaysFor);
}

bool Server::lacks(std::string_view model) const {
  return !config.models.empty() && !lists_model(config.models, model);
}

bool Server::serves_remotely(std::string_view model, std::string_view engine) const {
  if (engine == "ollama" && has_ollama_cloud_tag(model)) return true;
  return !config.remote_models.empty() &&
         lists_model(config.remote_models, lower_case(std::string(model)));
}

/// When a new request gets its turn. fettled's list may not show yet what the newest one loads.
std::vector<std::string> Server::in_memory() const {
  const bool is_news =
      !running.empty() || (is_loaded_ && outside_.now() - worked_at_ < Suspicions::kValidFor);
  if (model_ && is_news && !lists_model(*judged_.loaded, *model_)) return {*model_};
  return *judged_.loaded;
}

bool Server::must_load(std::string_view model) const {
  return judged_.loaded && !model.empty() && !lists_model(in_memory(), model);
}

/// It is not known how many models fit, so any other model may be the one too many.
bool Server::would_evict_for(std::string_view model, Time now) const {
  if (judged_.loaded && !must_load(model)) return false;
  const bool in_use = model_ && (!running.empty() || now - worked_at_ < kModelStaysFor);
  return in_use && model_ != model && !judged_.batches;
}

void Server::judge(const Judged& judged) {
  judged_ = judged;
  review(outside_.now());
}

std::shared_ptr<const Fault> Server::died_in_attempt(bool will_exit) {
  if (exits_by_ && fault_) return fault_;
  if (will_exit && is_reachable()) exits_by_ = outside_.now() + kExitsWithin;
  check_after_death_ = want_check();
  hung_at_.reset();
  return died();
}

/// The restart between two hangs may have been too quick for any check.
std::shared_ptr<const Fault> Server::hung() {
  const Time now = outside_.now();
  if (!fault_ || (hung_at_ && now - *hung_at_ > kSameHangWithin))
    fault_ = std::make_shared<Fault>(config.name, Fault::Is::Death, now, quiet_since_);
  hung_at_ = now;
  return died();
}

std::shared_ptr<const Fault> Server::died() {
  if (!fault_)
    fault_ = std::make_shared<Fault>(Fault{.server = config.name, .onset = outside_.now()});
  if (!is_stalled_) fault_->found = outside_.now();
  if (fault_->is != Fault::Is::Death && !hung_at_) fault_->crashed_at = outside_.now();
  fault_->is = Fault::Is::Death;
  is_loaded_ = has_served_ = false;
  cache = std::make_shared<Cache>();
  silence_.reset();
  return fault_;
}

std::shared_ptr<const Fault> Server::left_in_silence(Time shows_by) {
  silence_shows_by_ = std::max(silence_shows_by_, shows_by);
  if (!silence_)
    silence_ = std::make_shared<Fault>(config.name, Fault::Is::Silence, core::kNever, quiet_since_);
  return silence_;
}

/// A request that was left here since the last work may have caused a hang, like one that still
/// runs. It is not blamed for a server that goes away, which an idle one may do at any time.
void Server::begin_stall(Time now) {
  const bool continues_silence = silence_ && is_reachable();
  fault_ = continues_silence ? std::exchange(silence_, nullptr) : std::make_shared<Fault>();
  *fault_ = {config.name, Fault::Is::Stall, now, is_reachable() ? quiet_since_ : now};
}

/// Begins a fault, or decides it.
void Server::review(Time now) {
  const bool is_quiet = now - worked_at_ >= kSilentFor;
  const bool blocks = health_ == Health::Blocks && (streams > 0 || !blocks_in_requests_);
  const bool is_dead = judged_.dead || health_ == Health::Ended;
  const bool stalled = judged_.stalled || judged_.dead || blocks || (!is_reachable() && is_quiet);
  const bool begins = stalled && !is_stalled_;
  if (hung_at_ && (health_ == Health::Ended || now - *hung_at_ > kHungKilledWithin))
    hung_at_.reset();
  if (exits_by_ && (!is_reachable() || now >= *exits_by_)) exits_by_.reset();
  const bool is_ending = hung_at_ || exits_by_;
  if (fault_ && fault_->is == Fault::Is::Death && !is_dead && !is_ending) fault_.reset();
  if (stalled && !fault_) begin_stall(now);
  if (begins && fault_->is == Fault::Is::Stall) fault_->found = now;
  if (begins) find_blocker();
  is_stalled_ = stalled;
  if (!fault_) return;
  if (judged_.dead && health_ != Health::Ended) {
    hung();
  } else if (is_dead) {
    died();
  } else if (!stalled && !is_ending && worked_at_ > fault_->found) {
    std::exchange(fault_, nullptr)->is = Fault::Is::Refuted;
  }
}

/// An engine may prepare a picture or a video in its web server. A check that passes at once
/// ends the suspicion.
void Server::find_blocker() {
  const Time stopped = std::max(quiet_since_, responded_at_);
  Duration nearest = kBlocksWithin;
  blocker_ = 0;
  prepares_since_.reset();
  for (const auto& [id, attempt] : running) {
    const Duration apart = std::chrono::abs(attempt->began - stopped);
    if (attempt->has_moved() || apart > kBlocksWithin) continue;
    if (attempt->needs_preparing) prepares_since_ = attempt->began;
    if (apart > nearest) continue;
    nearest = apart;
    blocker_ = id;
  }
  want_check();
}

bool Server::may_be_blocked() const { return blocker_ != 0 && is_reachable() && !judged_.dead; }

bool Server::may_be_blocked_by(const Attempt& attempt) const {
  return may_be_blocked() && attempt.id == blocker_ &&
         outside_.now() - attempt.began < kBlockerWaitsFor;
}

bool Server::may_prepare_beside(const Attempt& attempt) const {
  return may_be_blocked() && prepares_since_ && attempt.began <= *prepares_since_ &&
         outside_.now() - *prepares_since_ < kPreparingMayTake;
}

std::uint64_t Server::want_check() { return check_wanted_ = checks_begun_ + 1; }

/// One connection can be lost on its way to a server that writes for others.
void Server::cannot_connect(const Break& why) {
  want_check();
  const bool is_refused = why.cause == Break::Cause::Refused;
  if (!is_refused && streams > 0) return;
  set_health(is_refused ? Health::Ended : Health::Unreachable);
  check_fails_ = why.text;
  review(outside_.now());
}

bool Server::is_at_rest() const {
  return !check_ && check_wanted_ <= checks_ended_ && health_ == Health::Responds && !exits_by_ &&
         !fault_;
}

bool Server::needs_check(Time now) const {
  if (check_ || config.host.empty()) return false;
  const Duration ago = checks_begun_ == 0 ? Duration::max() : now - check_began_;
  if (check_wanted_ > checks_ended_ || health_ != Health::Responds || exits_by_)
    return ago >= kCheckGap;
  const bool is_quiet = !running.empty() && now - quiet_since_ >= kCheckedAfter;
  // A request remembers the stall, and a restart would decide it.
  const bool is_awaited = fault_.use_count() > 1;
  return (is_quiet || is_awaited) && ago >= kCheckedAfter;
}

void Server::tick(const std::string& health_path) {
  const Time now = outside_.now();
  if (check_ && now - check_began_ >= kCheckWithin) {
    if (!check_->is_connected()) {
      end_check(Health::Unreachable, "no connection in time");
    } else {
      end_check(worked_at_ <= check_began_ ? Health::Blocks : Health::Responds);
    }
  }
  review(now);
  if (!needs_check(now)) return;
  ++checks_begun_;
  check_began_ = now;
  const RequestHead request{
      .method = "GET", .target = health_path, .headers = {{"User-Agent", "fettle-gateway"}}};
  check_ = outside_.open(config, request, 0, true, *this);
}

/// Any response below 500 shows that it lives: the gateway has no key, and may not know the path.
void Server::head(ResponseHead head) {
  responded_at_ = outside_.now();
  const bool is_quick = responded_at_ - check_began_ < kQuickCheck;
  // A web server that has just gone on needs time for the request that blocked it.
  if (is_quick && fault_ && responded_at_ - fault_->found < kQuickCheck) blocker_ = 0;
  const bool beside_a_request = !running.empty() && check_began_ - quiet_since_ >= kCheckedAfter;
  if (is_quick && beside_a_request) blocks_in_requests_ = false;
  if (head.status < status::kServerError) return end_check(Health::Responds);
  if (head.status == status::kUnavailable && judged_.prepares) return end_check(Health::Blocks);
  end_check(Health::Ended, "status " + std::to_string(head.status));
}

void Server::broken(const Break& why) {
  if (why.cause == Break::Cause::Shortage) return check_.reset();
  end_check(why.cause == Break::Cause::Unreachable ? Health::Unreachable : Health::Ended, why.text);
}

void Server::set_health(Health health) {
  if (health == Health::Unreachable && is_reachable()) just_lost_ = true;
  health_ = health;
}

void Server::end_check(Health health, std::string failure) {
  set_health(health);
  check_fails_ = std::move(failure);
  checks_ended_ = checks_begun_;
  check_.reset();
  review(outside_.now());
  checked_();
}

ServerStatus Server::status() const {
  ServerStatus status{.name = config.name,
                      .admin = admin,
                      .weight = weight,
                      .check_fails = config.host.empty() ? "it has no address" : check_fails_,
                      .running = running.size(),
                      .ended_remote = ended_remote};
  for (std::size_t i = 0; i < ended.size(); ++i) {
    status.ended.emplace(name_of(static_cast<AttemptEnd>(i)), ended.at(i));
  }
  return status;
}

}  // namespace fettle::gateway
