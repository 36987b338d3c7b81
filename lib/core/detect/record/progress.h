// Progress: what waits at one node, and when it last got anywhere. Every source adds what it can
// tell: the load balancer's list of running requests, its log or its counters, the engine's own
// counters, and canaries. The gateway adds each request's size, age and model, and whether tokens
// are due. It counts only tokens. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/record/counter_record.h"
#include "core/detect/record/prompt_time.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

class Progress {
 public:
  /// Of a longer time between two polls, the rest may be a pause of this host.
  static constexpr Duration kPollGapMax = std::chrono::seconds(2);
  /// Requests that come so soon after each other may be read together, or in the other order.
  static constexpr Duration kTogether = std::chrono::milliseconds(500);
  /// A client that leaves sooner has changed its mind, and not given up.
  static constexpr Duration kPatienceMin = std::chrono::seconds(2);
  /// A request that has waited for less is no sign of a standstill.
  static constexpr Duration kLastingFrom = std::chrono::seconds(5);
  /// Keep-alive comments add fewer bytes a second to a response than this, and tokens more.
  static constexpr std::uint64_t kIdleBytesPerSecond = 64;
  /// Any other load balancer than the gateway counts a response's header too.
  static constexpr std::uint64_t kHeaderBytesMax = 1024;

  /// Requests that the newest two lists had or whose age is known, and that do not wait for their
  /// client.
  struct Waits {
    std::uint64_t requests = 0, streams = 0;
    bool begun = false;     // a stream has had tokens
    bool prepares = false;  // one has a picture or a grammar, and no token yet
    Duration longest{0};    // where their age is known
    Time oldest_began;      // zero: not known
    /// Since when such a token is due, and its model has shown no work.
    Time first_token = kNever, next_token = kNever;
    /// The requests that wait, with those that have just begun or are excused, and the oldest
    /// start.
    std::uint64_t open = 0;
    Time open_since = kNever;
    std::uint64_t lasting = 0;  // of those: they came kLastingFrom ago or earlier
  };
  /// Of ServerCounts, between the newest two polls.
  struct Growth {
    std::int64_t begun = 0, broken_off = 0, given_up = 0;
  };
  /// Work that waited in vain since the last progress. It still counts as work.
  struct Unanswered {
    std::uint64_t abandoned = 0;      // requests that their clients gave up, or that were overtaken
    std::uint64_t moved_streams = 0;  // of them: they stopped after a token, and a peer went on
    Duration longest{0};              // of all
    Duration canaries{0};             // the sum of their timeouts
    std::uint64_t prompt_bytes = 0;   // of the largest that the engine may still be reading
    bool may_run = false;             // one owed no tokens, and the engine may still work on it
  };
  /// When each last happened.
  struct Newest {
    Time work;                  // of any kind: this is the node's progress
    Time served, served_began;  // a user's response grew or completed; the latest start of any
    Time served_late;           // that request was kPatienceMin old or older
    Time streamed;              // that was a stream which had tokens before
    Time engine;                // a canary passed, or the counters moved
    Time responded;             // or only the counters showed a response, perhaps to a GET
    Time broke;                 // the load balancer counted a failed connection or response
    Time ran;                   // a poll found a request
    Time grew;                  // a running response, by more than keep-alive comments
    Time trickled;              // the same, however little
  };

  /// `counters` outlive it.
  explicit Progress(const CounterRecord& counters) : counters_(&counters) {}

  /// What the load balancer counts at the node.
  void counted(const DirectorLook& look, const ServerLook& server, Time at);
  /// The node's part of a list of running requests, after counted(). Returns how fast its streams
  /// wrote, and without a log how long the requests took that are gone.
  std::vector<Timing> listed(std::span<const RequestLook* const> list, bool logged, Time at);
  void ended(const EndedRequest& request, Time at);
  /// No list has its requests, so all count as waiting for a response.
  void not_listed() { waits_ = {.requests = running_, .open = running_, .lasting = running_}; }
  /// Any probe of this host, after the CounterRecord has got it.
  void probed(const Sample& sample);
  /// The node gets another chance: what stands still there now no longer counts as waiting.
  void excuse();
  void worked(Time at);

  /// By the load balancer's count, else by the engine's.
  [[nodiscard]] std::uint64_t running() const { return running_; }
  /// Requests wait, and all listed ones began by then and have had no token.
  [[nodiscard]] bool all_silent_since(Time at) const;
  [[nodiscard]] const Waits& waits() const { return waits_; }
  [[nodiscard]] const Unanswered& unanswered() const { return unanswered_; }
  [[nodiscard]] const Newest& newest() const { return newest_; }
  [[nodiscard]] const Growth& growth() const { return growth_; }
  [[nodiscard]] const CounterRecord& counters() const { return *counters_; }
  /// The engine reports its KV cache, so it reads prompts in chunks beside other requests.
  [[nodiscard]] bool batches() const { return counters_->newest().memory.has_value(); }
  [[nodiscard]] bool counters_stand() const {
    return counters_->responded_at() > std::max(counters_->changed_at(), newest_.work);
  }
  /// Of the prompts that it had at `since`. Later ones explain no silence: requests pile up at a
  /// hung node too.
  [[nodiscard]] std::uint64_t unread_bytes(Time since) const;
  [[nodiscard]] double prompt_time(std::optional<std::uint64_t> bytes) const {
    return prompts_.explains(bytes, batches());
  }
  /// For how many seconds those prompts may keep its counters from moving.
  [[nodiscard]] double step_time(Time since) const;
  /// The seconds between the two in which this host ran, or -1. Its load balancer may have stood
  /// still with it, and kept the clients waiting itself.
  [[nodiscard]] double watched(Time since, Time until) const;
  /// Clients have given up since the last progress, and none has waited longer than they did. So
  /// nobody waits for a long response. False where the engine's counters can tell that better.
  [[nodiscard]] bool clients_gave_up(Time now) const;

 private:
  struct Running {
    Time began;  // or a little later
    bool has_header = false, has_tokens = false, excused = false;
    bool may_load = false;  // it has waited behind another model
    std::uint64_t bytes = 0;
    std::uint64_t marked_bytes = 0;  // growth is measured from here, for a second at a time
    Time marked;                     // at the gateway: since when it waits for its next token
    std::uint64_t request_bytes = 0, model = 0;
    TokensDue due = TokensDue::Never;
  };

  bool follow(Running& request, std::uint64_t bytes, Time at);
  bool follow_tokens(Running& request, const RequestLook& seen, Time at);
  void add_wait(const Running& request, const RequestLook& seen, bool just_began, Time at);
  void find_due(Time at);
  [[nodiscard]] bool is_language_model() const;
  void served(bool streamed, Time began, std::uint64_t model, Time at);

  const CounterRecord* counters_;
  std::string process_;  // of the load balancer
  std::optional<ServerCounts> counts_;
  Growth growth_;
  Time counted_;
  Time paused_from_, paused_until_;  // the newest pause of this host
  bool counts_running_ = true;
  std::uint64_t running_ = 0;
  std::unordered_map<std::uint64_t, Running> list_;  // by id
  Time listed_;
  std::int64_t unlisted_responses_ = 0;  // those counted, less those whose header a list showed
  Duration streams_waited_{0};           // since their last Timing
  Time first_began_, first_since_;       // the request that is first in line, and since when
  std::unordered_map<std::uint64_t, Time> worked_;  // by model: its newest token
  Waits waits_;
  Unanswered unanswered_;
  Newest newest_;
  PromptTime prompts_;
  std::uint64_t unread_bytes_ = 0;  // as of the newest list
};

}  // namespace fettle::core
