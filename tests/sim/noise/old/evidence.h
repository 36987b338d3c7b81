// EvidenceJudge: several looks of one host at one director → what its requests say of a node that
// is suspected (ServerView::evidence). In the shape of core::Judge: looks go in with their times,
// views come out; it has no clock, never looks itself, and knows no kind of director.
//
// A node is suspected since a look of this host's own observer failed, or the engine's verdict on
// it became bad; until each probe that failed has passed, or has not failed again for kOver, and
// the verdict is good. Only then do its requests matter:
// - Answers: an answer moves, or ended whole. It lasts until the node is silent five times as long
// as it was between two such signs, at least kPauseMin, while a request waits there; without one,
// and at most, kSilence. Requests that one look had and the next has not were answered if fewer
// failures were counted around them than they were. Where connections are refused, an answer to a
// request from before the suspicion does not speak against a failure since: a server that stops
// politely still finishes its answers.
// Two things explain a silence, and count as answers. Load: more than half of the peers in the
// traffic are suspected as well, and answered lately; until each of them gave kAlike answers while
// the node gave none. Or those that answer had requests all the time since its last answer, and
// gave less than kFew each. And its own past: also before the suspicion its pauses were as long.
// - Fails: the director's own check fails, or requests failed or had to be repeated, and none that
// was sent later was answered.
// - Waits: a request has waited for its answer to begin kWaitsFactor times as long as that takes at
// the other nodes now, and at least kWaitsMin. Another node must answer meanwhile.
// Answers and Waits also go by the node's own rhythm: its longest pause between two answers,
// lately. An engine that answers one request after the other may take seconds for each.
//
// Without a log of requests the counters tell of answers. They count a GET too, which a hung engine
// may still answer, so they speak only for a node that nobody suspects.
//
// Counters begin anew with a director's process, and requests of an older process are not seen:
// over a restart nothing is compared.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core::old {

class EvidenceJudge {
 public:
  static constexpr Duration kSilence = std::chrono::seconds(30);
  static constexpr Duration kPauseMin = std::chrono::seconds(5);
  static constexpr std::int64_t kWaitsFactor = 3;
  static constexpr Duration kWaitsMin = std::chrono::seconds(1);
  /// The longest pause that a rhythm learns. One long answer looks like silence too.
  static constexpr Duration kRhythmMax = std::chrono::seconds(10);
  /// After so long without another failure a probe no longer keeps its node suspected.
  static constexpr Duration kOver = std::chrono::minutes(5);
  /// A full server refuses faster than this.
  static constexpr Duration kRefusedBy = std::chrono::seconds(1);
  /// Looks come more often than that.
  static constexpr Duration kUnseen = std::chrono::seconds(4);
  /// What the other nodes did counts as "now" for this long.
  static constexpr Duration kNow = std::chrono::seconds(10);
  static constexpr std::size_t kTookMax = 1000;
  /// A node that gave no answer for so long is no example of a busy one.
  static constexpr Duration kLately = std::chrono::seconds(60);
  /// By chance a node that works as its peers do is silent so long once in a million times.
  static constexpr std::uint64_t kAlike = 20;
  /// The limit for a node that is late alone. It is lower, because load explains less there; and
  /// where answers are rare, load explains no longer silence than this one.
  static constexpr std::uint64_t kFew = 10;
  static constexpr Duration kFewFor = std::chrono::minutes(2);

  /// Replaces the nodes that are judged: by node, its server's name at the director.
  void watch(const std::map<std::string, std::string>& servers);

  /// What a probe of this host's observer saw, as it counts there (Judgement::counted). True: a
  /// suspicion begins, and the director should be looked at at once.
  bool probed(const std::string& node, const std::string& probe, Outcome outcome, Time at);
  /// The engine's bad verdicts by node, with their causes; every other verdict is good.
  void judged(const std::map<std::string, Outcome>& bad, Time at);

  /// True while a node is suspected.
  bool suspects() const;
  /// True while the next look should bring the running requests: a suspected node may have some.
  bool needs_requests() const;

  /// One line of the director's log: how a request at the server ended. Where many are refused or
  /// given up, the counts alone do not show that others were answered.
  void ended(const std::string& server, const EndedRequest& request, Time at);

  /// When a response of the node last moved or completed. Moves are seen only under suspicion.
  std::optional<Time> last_response(const std::string& node) const;

  /// A `backup` server that is no node of the service would take the requests if no node did.
  bool has_backup(const DirectorLook& look) const;

  /// Takes a look that began at `at`; looks come in order. `logged`: ended() tells of each request
  /// now. Answers a view of each node whose server the director has.
  std::map<std::string, ServerView> take(const DirectorLook& look, Time at, bool logged);

 private:
  /// The longest pause between two answers, lately: it may be silent kPauses times as long.
  struct Rhythm {
    static constexpr std::int64_t kPauses = 5;
    static constexpr std::uint32_t kKnown = 3;  // pauses
    /// A long pause counts half as much after that.
    static constexpr Duration kHalves = std::chrono::minutes(10);
    Duration pause{0};
    Time at;
    std::uint32_t heard = 0;

    void follow(Duration next, Time now);
    Duration patience() const;
    /// How long a request may wait: of a node that was hardly asked yet one long answer tells
    /// little.
    Duration waits() const;
  };
  struct Suspicion {
    std::map<std::string, Time> probes;  // those that fail: when they did last
    std::optional<Outcome> verdict;
    Time since;
    bool refuses = false;  // connections are refused or reset
    // What was seen since:
    bool looked = false;
    bool failed = false;
    bool waited = false;
    std::optional<Time> answered;  // the last sign of an answer to a request that began since
    std::optional<Time> moved;     // the last sign of an answer to one that began before
    bool asked = false;            // a request runs there
    bool compared = false;         // two looks at its requests: an answer that moves was seen
  };
  /// Requests that looks no longer had, less the failures that were counted. It falls with each
  /// failure, a little early or late, and only an answer lets it rise above what it was lately.
  struct Balance {
    static constexpr std::size_t kLately = 5;  // looks
    std::int64_t now = 0;
    std::deque<std::int64_t> lately{0};
    std::uint64_t gone = 0;  // since the newest look
    // The highest since the newest look at the requests, and between that and the one before:
    std::int64_t since = 0, before = 0;

    /// How many more were answered.
    std::uint64_t follow(std::uint64_t failed);
    void looked_at_requests() { before = std::exchange(since, now); }
  };
  struct Node {
    std::string server;
    bool sends = false;  // the director would send it a request
    std::optional<Suspicion> suspicion;
    std::optional<ServerCounts> counts;  // of the last look
    bool has_requests = false;           // or had some between the last looks
    Time busy_since;                     // at each look since then
    Balance slow, quick;  // of requests that ran for kRefusedBy, and of others; without a log
    bool gone_began_since = true;  // all that are gone since the last answer: under the suspicion
    /// Its newest answer, or since when it has requests; of a node that is not suspected.
    std::optional<Time> pause_since;
    std::optional<Time> gave;     // its newest answer, or that one moved
    std::optional<Time> late;     // when it was last suspected, but answered requests
    std::uint64_t not_peers = 0;  // of all_gave_: those before then, and its own
    Rhythm rhythm;
  };
  struct Request {
    std::string server;
    std::optional<Time> not_before;  // the look that did not have it yet, if one tells
    Time seen;                       // first
    std::uint64_t answered = 0;
    bool speaks = false;
  };
  struct Took {
    Time at;
    Duration took{0};
  };

  bool suspect(Node& node, Outcome outcome, Time at);
  static void end_if_over(Node& node);
  void forget_old_failures(Time at);
  void prolong_signs(Duration unseen, Time at);
  void begin_process(const std::string& process);
  static void forget_gone(Node& node);
  void forget_requests();
  void take_counts(Node& node, const ServerLook& look, Time at);
  void count_gone(Node& node, const ServerCounts& before, Time at);
  void take_requests(const RequestsLook& look, Time at);
  void take_progress(const Request& request, bool first_byte, Time at);
  void take_gone(const Request& request, Time at);
  static bool began_since(const Request& request, const Suspicion& suspicion);
  /// Whole answers of the others since it gave one.
  std::uint64_t peers_gave(const Node& node) const { return all_gave_ - node.not_peers; }
  void count_answers(Node& by, std::uint64_t answers, Time at);
  void wait_for_requests(Time at);
  bool is_as_its_peers(const Node& node, Time at) const;
  void answered(Node& node, bool began_since, Time at);
  void learn_rhythm(Node& node, Time at, Duration unseen);
  static bool pauses(const Node& node, Time at);
  Evidence evidence_of(const Node& node, Time at) const;
  static bool speaks_still(const Node& node, std::optional<Time> sign, Time at);
  void find_waiting(Time at);
  std::optional<Duration> others_take(const std::map<std::string, Duration>& waits, Time at) const;
  Node* node_at(const std::string& server);

  std::map<std::string, Node> nodes_;
  std::map<std::string, std::string> by_server_;  // its node
  std::string process_;
  Time looked_;                                // the newest look
  Duration unseen_{0};                         // from the look before to that one
  bool logged_ = false;                        // ended() tells of each request
  std::map<std::uint64_t, Request> requests_;  // of the last look that had them
  Time requests_at_;                           // that look
  std::optional<Time> whole_at_;               // the same, if it had all of them
  std::deque<Took> took_;                      // until an answer of an unsuspected node began
  std::optional<Time> any_answered_;           // any node, while some had requests
  Rhythm rhythm_;                              // of all nodes together
  std::optional<Time> others_answered_;        // an unsuspected node, anything
  std::uint64_t all_gave_ = 0;                 // whole answers
};

}  // namespace fettle::core::old
