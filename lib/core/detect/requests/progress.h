// Progress: what waits at one node, and when it last got anywhere. Every source adds what it can
// tell: the load balancer's list of running requests, its log or its counters, the engine's own
// counters, and canaries. The gateway adds each request's size, age and model, and whether tokens
// are due. It counts only tokens. Pure; it has no clock.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/engine_counters.h"
#include "core/detect/requests/prompt_time.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

class Progress {
 public:
  /// Keep-alive comments add fewer bytes a second to a response, and tokens more.
  static constexpr double kTokenBytesPerSecond = 64;
  /// Of a longer time between two polls, the rest may be a pause of this host.
  static constexpr Duration kPollGapMax = std::chrono::seconds(2);
  /// Requests that come so soon after each other may be read together, or in the other order.
  static constexpr Duration kTogether = std::chrono::milliseconds(500);

  /// What a running request waits for. Progress in one phase also counts for the phases before it.
  enum Phase : std::uint8_t {
    Response,    // it has no byte yet
    FirstToken,  // it has a header
    NextToken
  };
  static constexpr std::array kPhases{Response, FirstToken, NextToken};

  /// Work that waited in vain since the last progress. It still counts as work.
  struct Unanswered {
    std::uint64_t abandoned = 0;     // requests that their clients gave up, or that were overtaken
    Duration longest{0};             // of them
    Time newest_began;               // among them and the canaries
    Duration canaries{0};            // the sum of their timeouts
    std::uint64_t prompt_bytes = 0;  // of the largest that the engine may still be reading
    bool may_run = false;            // one owed no tokens, and the engine may still work on it
  };
  struct Engine {
    EngineCounters counters;  // the newest reading
    Time read;
    Time moved;  // the newest reading that showed it moved
  };

  /// What the load balancer counts at the node. `counts_running`: `look.running` is known.
  void counted(const ServerLook& look, bool counts_running, Time at);
  /// The node's part of a list of running requests, after counted(). Returns how fast its streams
  /// wrote, and without a log how long the requests took that are gone.
  std::vector<Timing> listed(std::span<const RequestLook* const> list, bool logged, Time at);
  void ended(const EndedRequest& request, Time at);
  /// A list that was cut off had none of its requests, so all count as waiting for a response.
  void not_listed() { waits_ = {.requests = {running_, 0, 0}}; }
  /// Any probe of this host. It takes canaries, and the engine's counters.
  void probed(const Sample& sample);
  /// The load balancer has a new process, with new ids and counters.
  void forget_running();
  /// The node gets another chance: what stands still there now no longer counts as waiting.
  void excuse();
  void progressed(Phase phase, Time at);

  /// By the load balancer's count, else by the engine's.
  [[nodiscard]] std::uint64_t running() const { return running_; }
  /// Requests that the newest two lists had or whose age is known, and that do not wait for their
  /// client.
  [[nodiscard]] std::uint64_t waiting(Phase phase) const { return waits_.requests.at(phase); }
  [[nodiscard]] std::uint64_t waiting() const {
    return waiting(Response) + waiting(FirstToken) + waiting(NextToken);
  }
  /// The longest wait among them, where their age is known; else zero.
  [[nodiscard]] Duration waited(Phase phase) const { return waits_.longest.at(phase); }
  /// Since when a FirstToken or a NextToken is due, and no work of that model has shown. Or kNever.
  [[nodiscard]] Time due_since(Phase phase) const {
    return std::max(waits_.due_since.at(phase), engine_worked_);
  }
  /// For how many seconds the node may read the prompts that it had at `since`, or so many bytes of
  /// them. Later ones explain nothing: requests pile up at a hung node too.
  [[nodiscard]] double prompt_time(Time since, std::uint64_t bytes_max = UINT64_MAX) const;
  [[nodiscard]] const PromptTime& prompts() const { return prompts_; }
  /// The part of the last `length` in which this host ran. Its load balancer may have stood still
  /// with it, and kept the clients waiting itself.
  [[nodiscard]] Duration watched(Duration length, Time now) const;
  [[nodiscard]] const Unanswered& unanswered() const { return unanswered_; }
  [[nodiscard]] const Engine& engine() const { return engine_; }
  [[nodiscard]] bool batches() const { return engine_.counters.memory.has_value(); }
  [[nodiscard]] bool heartbeat_stands() const {
    return engine_.read > std::max(engine_.moved, at(Response));
  }
  /// Clients have given up since the last progress, not only behind one long response, and none
  /// waits longer than they did. False where the engine's counters can tell that better.
  [[nodiscard]] bool clients_gave_up(Time now) const;
  /// The newest progress that any source showed.
  [[nodiscard]] Time at(Phase phase) const { return progress_.at(phase); }
  /// When a user's response last grew or completed, and the latest start among all that did.
  [[nodiscard]] Time served_at() const { return served_at_; }
  [[nodiscard]] Time served_began() const { return served_began_; }
  /// The same, or a response that only the counters showed. That may be one to a GET.
  [[nodiscard]] Time responded_at() const { return std::max(served_at_, counted_response_at_); }
  /// When the load balancer last counted a failed connection or a broken response.
  [[nodiscard]] Time broke_at() const { return broke_at_; }

 private:
  struct Running {
    Time began;  // or a little later
    Phase phase = Response;
    std::uint64_t bytes = 0;
    std::uint64_t marked_bytes = 0;  // growth is measured from here, for a second at a time
    Time marked;                     // at the gateway: since when it waits for its next token
    bool excused = false;
    std::uint64_t request_bytes = 0;
    TokensDue due = TokensDue::Never;
    std::uint64_t model = 0;
    bool may_load = false;  // it has waited behind another model
  };
  struct Waits {  // by phase
    std::array<std::uint64_t, kPhases.size()> requests{};
    std::array<Duration, kPhases.size()> longest{};
    std::array<Time, kPhases.size()> due_since{kNever, kNever, kNever};
    Time oldest_began;  // zero: not known
  };

  bool follow(Running& request, std::uint64_t bytes, Time at);
  bool follow_tokens(Running& request, const RequestLook& seen, Time at);
  void read_prompt(std::uint64_t bytes, Time began, Time came);
  void find_due(Time at);
  [[nodiscard]] std::uint64_t unread_bytes(Time since) const;
  void served(Phase phase, Time began, Time at);

  std::optional<ServerCounts> counts_;
  Time counted_;
  Time paused_from_, paused_until_;  // the newest pause of this host
  bool counts_running_ = true;
  std::uint64_t running_ = 0;
  std::unordered_map<std::uint64_t, Running> list_;  // by id
  Time listed_;
  Waits waits_;
  Time first_began_, first_since_;  // the request that is first in line, and since when it is
  std::unordered_map<std::uint64_t, Time> worked_;  // by model: its newest token
  Time engine_worked_;                              // a canary passed, or the counters moved
  PromptTime prompts_;
  Time prompt_read_;                     // the node was last free to begin another prompt
  std::int64_t unlisted_responses_ = 0;  // those counted, less those whose header a list showed
  Duration streams_waited_{0};           // since their last Timing
  Unanswered unanswered_;
  Duration patience_{0};  // the longest wait in vain since the last progress, also before a trial
  Time longest_left_;     // when it ended
  Engine engine_;
  std::array<Time, kPhases.size()> progress_{};
  Time served_at_, served_began_, counted_response_at_, broke_at_;
};

}  // namespace fettle::core
