// Server: what the gateway knows of one server. Pure.
//
//   silent   requests run there, and none gets anything. Healthy engines are often silent.
//   stalled  fettled says that it shows no work where it should, or its health path blocks.
//   dead     its process or runner has ended, or fettled has proven a hang.
//
// It checks the health path only after a failure, or while the server is silent: a server may stop
// listening, or vanish from the network, and leave its connections open. Regular probes are
// fettled's job.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/rules/fault.h"
#include "gateway/rules/ports.h"
#include "gateway/rules/room.h"
#include "gateway/rules/workload.h"

namespace fettle::gateway {

class Attempt;

class Server final : public ServerEvents {
 public:
  /// Its part of fettled's newest Suspicions.
  struct Judged {
    bool stalled = false;
    bool dead = false;
    bool slow = false;
    bool failing = false;
    bool has_queue = false;
    bool batches = false;
    bool prepares = false;
    std::optional<std::vector<std::string>> loaded;  // nothing: it is not known to load on demand
    bool avoided = false;
    bool spare = false;
    bool starts = false;
    bool sleeps = false;
  };
  /// Stands for the prefix cache of one process.
  struct Cache {};

  /// `checked` is called after each check.
  Server(ServerConfig first, Outside& outside, std::function<void()> checked);

  /// New requests may go there.
  [[nodiscard]] bool is_usable() const { return is_in_traffic() && is_reachable(); }
  [[nodiscard]] bool is_in_traffic() const {
    return admin == Admin::Ready || judged_.spare || stands_in;
  }
  /// Its weight for new requests. A diversion lapses without fettled, which alone could end it.
  [[nodiscard]] std::uint32_t share() const {
    return weight == 0 && is_unattended ? last_weight : weight;
  }
  [[nodiscard]] bool is_reachable() const {
    return !config.host.empty() && (health_ == Health::Responds || health_ == Health::Blocks);
  }
  /// A connection broke, no check has passed since, and no stream speaks for the server.
  [[nodiscard]] bool is_doubted() const { return !has_checked(doubt_) && streams == 0; }
  [[nodiscard]] bool is_full(Time now) const { return judged_.has_queue || now < full_until; }
  [[nodiscard]] bool has_free_slot() const;
  /// One more of the requests that were held or rescued may go there.
  [[nodiscard]] bool admits_held(Time now) const;
  [[nodiscard]] std::size_t slots() const { return slots_; }
  [[nodiscard]] bool has_shown_all_slots() const { return running_max_ > 2 * slots_; }
  /// No slot is known to be free either, so a new request may only queue.
  [[nodiscard]] bool is_silent(Time now) const;
  [[nodiscard]] Time worked_at() const { return worked_at_; }
  [[nodiscard]] std::uint64_t completed() const {
    return ended.at(static_cast<std::size_t>(AttemptEnd::Whole));
  }
  /// Stalled or dead.
  [[nodiscard]] bool is_stalled() const { return is_stalled_; }
  /// It is stalled, and its web server takes connections without responding.
  [[nodiscard]] bool is_frozen() const { return is_stalled_ && health_ == Health::Blocks; }
  /// Since its death it has served neither a user nor the canary, so it gets no rescued request.
  [[nodiscard]] bool is_starting() const { return judged_.starts && !has_served_; }
  /// It works, but its requests should go on elsewhere.
  [[nodiscard]] bool sheds_requests() const { return (judged_.slow || vacates) && !is_stalled_; }
  /// Its requests will not end there: it is dead, or about to be stopped.
  [[nodiscard]] bool is_ending() const {
    return vacates || (is_stalled_ && fault_ && fault_->is == Fault::Is::Death);
  }
  [[nodiscard]] const Judged& judged() const { return judged_; }
  /// Null unless it is stalled or dead.
  [[nodiscard]] std::shared_ptr<const Fault> fault() const {
    return is_stalled_ ? fault_ : nullptr;
  }
  /// Its web server has stopped just as a request arrived, so it may only be preparing that.
  [[nodiscard]] bool may_be_blocked() const;
  /// By this one, and not for long yet.
  [[nodiscard]] bool may_be_blocked_by(const Attempt& attempt) const;
  /// By one with a picture or a video, and not for long yet. Its engine may work on this attempt.
  [[nodiscard]] bool may_prepare_beside(const Attempt& attempt) const;
  /// Its web server has taken the request, and older ones have all of its known slots.
  [[nodiscard]] bool keeps_waiting(const Attempt& attempt) const;
  /// Its list is known, and has no such name.
  [[nodiscard]] bool lacks(std::string_view model) const;
  /// It only relays requests for this model to another host. `engine` is that of its service.
  [[nodiscard]] bool serves_remotely(std::string_view model, std::string_view engine) const;
  /// These two are both false where it is not known.
  [[nodiscard]] bool has_loaded(std::string_view model, Time now) const;
  [[nodiscard]] bool must_load(std::string_view model) const;
  [[nodiscard]] bool holds_a_model() const { return judged_.loaded && !in_memory().empty(); }
  [[nodiscard]] bool would_evict_for(std::string_view model, Time now) const;
  [[nodiscard]] ServerStatus status() const;

  void judge(const Judged& judged);
  /// It goes on getting requests unless that fails. Returns the number for has_checked().
  std::uint64_t want_check();
  [[nodiscard]] bool has_checked(std::uint64_t check) const { return checks_ended_ >= check; }
  /// The same after a broken connection.
  std::uint64_t doubt() { return doubt_ = want_check(); }
  void cannot_connect(const Break& why);
  /// True once after it has become unreachable: its whole host may be gone.
  bool take_loss() { return std::exchange(just_lost_, false); }
  /// fettled has proven a hang. The process may take requests again until it is killed, and that
  /// kill is the same death.
  std::shared_ptr<const Fault> hung();
  /// For a death that an attempt has shown, and no check may show. `will_exit`: by its error.
  std::shared_ptr<const Fault> died_in_attempt(bool will_exit);
  /// No check has ended since that, or none has shown the exit. Ollama starts a new runner, but
  /// vLLM fails every request until it exits, which would count as a second death.
  [[nodiscard]] bool may_be_exiting() const {
    return exits_by_.has_value() || !has_checked(check_after_death_);
  }
  /// An attempt is closed without a token. Work of this process from `shows_by` on refutes that.
  std::shared_ptr<const Fault> left_in_silence(Time shows_by);
  /// Begins a check that is due, and ends one that takes too long.
  void tick(const std::string& health_path);
  /// It has no fault, and no check runs or is due.
  [[nodiscard]] bool is_at_rest() const;

  // From its attempts.
  /// `model`: nothing for a request that is no inference.
  void begins(Attempt& attempt, std::optional<std::string_view> model);
  /// It has delivered tokens or a response.
  void worked(Time now) {
    quiet_since_ = worked_at_ = now;
    has_served_ = true;
    hung_at_.reset();
    if (health_ == Health::Blocks) health_ = Health::Responds;
    if (silence_ && now >= silence_shows_by_) {
      std::exchange(silence_, nullptr)->is = Fault::Is::Refuted;
    }
  }
  /// Before the first of them for a request. `ahead`: at least so many older ones still run there.
  void served(std::string_view model, std::size_t ahead, Time now);

  ServerConfig config;
  Admin admin;
  std::uint32_t weight = ServerConfig::kWeight;
  std::uint32_t last_weight = ServerConfig::kWeight;  // that was above 0
  bool vacates = false;                               // see SetServer
  bool is_unattended = false;  // fettled has sent no Suspicions for their kValidFor
  bool stands_in = false;      // it is in traffic as ServerConfig::last_resort

  Time full_until;
  Room room;
  Workload work;
  std::shared_ptr<const Cache> cache = std::make_shared<Cache>();
  double turn = 0;  // of servers that are equally good, the one with the lowest is next
  std::map<std::uint64_t, Attempt*> running;  // by id, so the oldest first
  std::uint64_t next_watched = 0;             // where Service goes on with them

  std::size_t streams = 0;   // of those that run: streams that have had a token
  std::size_t copies = 0;    // second attempts without a token
  std::size_t rescues = 0;   // rescued ones without a token
  std::size_t suspects = 0;  // of those: suspects that came when it was the last server
  std::uint64_t inferences_begun = 0;
  std::uint64_t inferences_ended = 0;
  std::array<std::uint64_t, kAttemptEnds> ended{};
  std::map<std::string, std::uint64_t> ended_remote;  // as in ServerStatus
  ServerTraffic traffic;

 private:
  enum class Health : std::uint8_t {
    Responds,
    Blocks,       // it takes a connection, and then does not respond
    Unreachable,  // its host may be gone, or only its queue of connections full
    Ended         // it refuses or closes the connection, or responds with a 5xx
  };

  void connected() override { check_->send("", true); }
  void caught_up() override {}
  void head(ResponseHead head) override;
  void body(std::string_view /*bytes*/) override {}
  void end() override {}
  void broken(const Break& why) override;
  [[nodiscard]] bool needs_check(Time now) const;
  void set_health(Health health);
  void end_check(Health health, std::string failure = "");
  [[nodiscard]] std::vector<std::string> in_memory() const;
  std::shared_ptr<const Fault> died();
  void find_blocker();
  void begin_stall(Time now);
  void review(Time now);

  Outside& outside_;
  std::function<void()> checked_;
  Judged judged_;

  Time quiet_since_;  // its newest work, or when it stopped being idle
  Time worked_at_;
  std::optional<Time> exits_by_;  // while its exit is awaited
  bool has_served_ = false;       // a user, since its last death
  bool is_stalled_ = false;
  std::shared_ptr<Fault> fault_;  // a stall stays here until it is decided
  std::optional<Time> hung_at_;   // the newest hung(), until the process works or ends
  std::shared_ptr<Fault> silence_;
  Time silence_shows_by_;

  std::unique_ptr<ServerPort> check_;
  Time check_began_;
  std::uint64_t checks_begun_ = 0;
  std::uint64_t checks_ended_ = 0;
  std::uint64_t check_wanted_ = 0;
  std::uint64_t doubt_ = 0;
  std::uint64_t check_after_death_ = 0;
  Health health_ = Health::Responds;
  bool just_lost_ = false;
  std::string check_fails_;
  Time responded_at_;                   // to a check
  std::uint64_t blocker_ = 0;           // see may_be_blocked_by()
  std::optional<Time> prepares_since_;  // see may_prepare_beside()
  bool blocks_in_requests_ = false;     // it responds to checks only between requests

  std::size_t slots_ = 1;  // the most that it has shown
  std::size_t running_max_ = 0;
  std::optional<std::string> model_;  // of its newest request
  bool is_loaded_ = false;            // it has served that model since
};

using Servers = std::vector<std::shared_ptr<Server>>;

}  // namespace fettle::gateway
