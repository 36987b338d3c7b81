// Progress: what waits at one node, and when it last got anywhere. Every source adds what it can
// tell: the load balancer's list of running requests, its log or its counters, the engine's own
// counters, and canaries. The gateway adds each request's size and age, and counts only tokens.
// Pure; it has no clock.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/requests/prompt_time.h"
#include "core/detect/requests/usual.h"
#include "core/model/sample.h"

namespace fettle::core {

class Progress {
 public:
  /// Keep-alive comments add fewer bytes a second to a response, and tokens more.
  static constexpr double kTokenBytesPerSecond = 64;
  /// An overtaken attempt counts as waiting for so much longer, as its client would have.
  static constexpr Duration kOvertakenWaits = std::chrono::seconds(10);
  /// Of a longer time between two polls, the rest may be a pause of this host.
  static constexpr Duration kPollGapMax = std::chrono::seconds(2);

  /// What a running request waits for. Progress in one phase also counts for the phases before it.
  enum Phase : std::uint8_t {
    Response,    // it has no byte yet
    FirstToken,  // it has a header
    NextToken
  };
  static constexpr std::array kPhases{Response, FirstToken, NextToken};

  /// Work that waited in vain since the last progress. It still counts as work.
  struct Unanswered {
    std::uint64_t abandoned = 0;  // requests that their clients gave up, or that were overtaken
    Duration longest{0};          // of them
    Duration canaries{0};         // the sum of their timeouts
    std::optional<Time> overtaken_at;
  };

  /// What the load balancer counts at the node. `counts_running`: `look.running` is known.
  void counted(const ServerLook& look, bool counts_running, Time at);
  /// The node's part of a list of running requests, after counted(). Returns how fast its streams
  /// wrote, and without a log how long the requests took that are gone.
  std::vector<Timing> listed(std::span<const RequestLook* const> list, bool logged, Time at);
  void ended(const EndedRequest& request, Time at);
  /// A list that was cut off had none of its requests, so all count as waiting for a response.
  void not_listed() {
    waiting_ = {running_, 0, 0};
    oldest_began_ = {};
    waited_ = {};
  }
  /// Any probe of this host. It takes canaries, and the engine's counters.
  void probed(const Sample& sample);
  /// The load balancer has a new process, with new ids and counters.
  void forget_running();
  /// The node gets another chance: what stands still there now no longer counts as waiting.
  void excuse();

  /// By the load balancer's count, else by the engine's.
  [[nodiscard]] std::uint64_t running() const { return running_; }
  /// Requests that the newest two lists had or whose age is known, and that do not wait for their
  /// client.
  [[nodiscard]] std::uint64_t waiting(Phase phase) const { return waiting_.at(phase); }
  [[nodiscard]] std::uint64_t waiting() const { return waiting_[0] + waiting_[1] + waiting_[2]; }
  /// The longest wait among them, where their age is known; else zero.
  [[nodiscard]] Duration waited(Phase phase) const { return waited_.at(phase); }
  /// For how many seconds the node may be silent because it reads a prompt. It is the longest one
  /// that was there when the silence began: requests pile up at a hung node too.
  [[nodiscard]] double prompt_explains() const { return prompt_explains_; }
  /// Streams wait, and the engine's counters show that no prompt is being read.
  [[nodiscard]] bool reads_no_prompt() const;
  /// The part of the last `length` in which this host ran. Its load balancer may have stood still
  /// with it, and kept the clients waiting itself.
  [[nodiscard]] Duration watched(Duration length, Time now) const;
  [[nodiscard]] const Unanswered& unanswered() const { return unanswered_; }
  [[nodiscard]] bool heartbeat_stands() const;
  /// Clients have given up since the last progress, and none has waited longer than they did. So
  /// nobody waits for a long response. False where the engine's counters can tell that better.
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
    Time marked;
    bool excused = false;
    std::optional<std::uint64_t> request_bytes;
    Time waits_since;  // for its next token; kept only with `request_bytes`
  };
  struct Engine {
    Time read;
    double heartbeat = 0;
    std::optional<double> memory;
    Time since;  // the first reading with these values
  };

  bool follow(Running& request, std::uint64_t bytes, Time at);
  bool follow_tokens(Running& request, const RequestLook& seen, Time at);
  void find_longest_prompt();
  [[nodiscard]] bool streams_stand() const;
  [[nodiscard]] double seconds_for_chunk() const;
  void progressed(Phase phase, Time at);
  void served(Phase phase, Time began, Time at);

  std::optional<ServerCounts> counts_;
  Time counted_;
  Time paused_from_, paused_until_;  // the newest pause of this host
  bool counts_running_ = true;
  std::uint64_t running_ = 0;
  std::unordered_map<std::uint64_t, Running> list_;  // by id
  Time listed_;
  Time oldest_began_;  // of that list; zero: not known
  std::array<std::uint64_t, kPhases.size()> waiting_{};
  std::array<Duration, kPhases.size()> waited_{};
  PromptTime prompts_;
  double prompt_explains_ = 0;
  std::int64_t unlisted_responses_ = 0;  // those counted, less those whose header a list showed
  Duration streams_waited_{0};           // since their last Timing
  Unanswered unanswered_;
  std::optional<Engine> engine_;
  std::array<Time, kPhases.size()> progress_{};
  Time served_at_, served_began_, counted_response_at_, broke_at_;
};

}  // namespace fettle::core
