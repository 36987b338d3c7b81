// Three nodes behind a load balancer in virtual time, with the host that judges their requests. The
// group grants every diversion, and isolates each convicted node.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <list>

#include "tests/core/detect/requests/probed.h"

namespace fettle::core::balanced {

using std::chrono::milliseconds;

struct Ask {
  std::size_t node = 0;
  std::uint64_t client = 0;
  bool stream = false;
  bool canary = false;
};
/// What a node does with a request.
struct Reply {
  Duration takes = milliseconds(100);
  std::uint16_t status = 200;
  bool cut = false;
  bool wrong = false;
  bool is_awaited = false;                  // its client never gives up
  bool comments = false;                    // while it stalls, it sends keep-alive comments
  Duration stalls_after = Duration::max();  // it stops then, until the fault is over
  [[nodiscard]] bool is_good() const {
    return status == 200 && !cut && !wrong && stalls_after == Duration::max() &&
           takes < std::chrono::seconds(1);
  }
};
using Fault = std::function<Reply(const Ask&)>;

inline constexpr Reply kHangs{.stalls_after = Duration{0}};
inline constexpr Reply kFails{.status = 500};

inline Fault at_first_node(Reply reply) {
  return [reply](const Ask& ask) { return ask.node == 0 ? reply : Reply{}; };
}
/// The canary does not see it.
inline Fault for_users_of_first_node(Reply reply) {
  return [reply](const Ask& ask) { return ask.node == 0 && !ask.canary ? reply : Reply{}; };
}
inline Fault for_streams_of_first_node(Reply reply) {
  return [reply](const Ask& ask) { return ask.node == 0 && ask.stream ? reply : Reply{}; };
}

struct Setup {
  bool logged = true;
  bool canary = true;
  bool counters = false;  // the engines have them
  bool diverts = true;
  bool sticky = false;   // each client has its node while that takes requests
  bool bound = false;    // the same, also while it is diverted
  bool gateway = false;  // all clients have one address
  bool costly = false;   // a diversion needs a reload
  bool counts_running = true;
  Duration patience = Duration::max();  // of clients
  Outlier outlier;
  std::uint64_t clients = 7;
  std::uint32_t pace = 10;
  Duration counters_every = std::chrono::seconds(1);  // unless the judge calls for them
};

class Fleet {
 public:
  static constexpr std::size_t kNodes = 3;
  static constexpr Duration kStep = milliseconds(25);

  explicit Fleet(Setup setup = {}, Fault from_start = nullptr)
      : fault(std::move(from_start)),
        setup_(setup),
        watch_{.service = "chat",
               .outlier = setup.outlier,
               .diverts = setup.diverts,
               .given_up_after = kHangsAfterNoProgress} {
    for (std::size_t i = 0; i < kNodes; ++i) watch_.servers.emplace(name(i), name(i));
    requests.watch(watch_, now);
    run(std::chrono::seconds(30));
  }
  static std::string name(std::size_t node) { return {char('a' + node)}; }

  /// Eight requests a second in turn; every other one is a stream.
  void run(Duration length) {
    for (const Time end = now + length; now < end;) {
      now = now + kStep;
      if (++steps_ % 5 == 0) send();
      advance();
      if (now >= poll_at_) poll();
      const ProbeCalls wanted = requests.take_calls();
      ask_canaries(wanted);
      if (setup_.counters) read_counters(wanted);
      if (nodes[0].diverted) diverted_for += kStep;
    }
  }

  /// The node's process ends. The log tells of the requests that it cut only at `tell_cut()`.
  void crash(std::size_t node) {
    nodes.at(node).isolated = true;
    std::erase_if(running_, [&](Running& one) {
      if (one.ask.node != node) return false;
      if (one.ask.canary) nodes.at(node).canary_runs = false;
      one.reply.cut = true;
      if (!one.ask.canary) cut_.push_back(one);
      return true;
    });
    probe_port(node, Outcome::Refused);
  }
  void let_all_give_up() {
    for (Running& one : running_) one.reply.is_awaited = false;
  }
  void tell_cut() {
    for (const Running& one : std::exchange(cut_, {})) end(one, false);
  }
  void probe_port(std::size_t node, Outcome outcome) {
    probed(requests, {.node = name(node), .probe = "port", .outcome = outcome, .at = now}, outcome);
  }
  void count_restart(std::size_t node) {
    ++watch_.restarts[name(node)];
    requests.watch(watch_, now);
  }

  struct Node {
    ServerView view;
    bool diverted = false;
    bool isolated = false;  // by a verdict of other probes
    ServerCounts counts;
    bool canary_runs = false;
    Time canary_began;
    Time canary_due;
    std::size_t canaries = 0;
    double steps = 0;
    Time counters_read, counters_due;
  };
  Fault fault;  // not set: all is well
  Time now{1'000'000'000'000};
  UserRequests requests;
  std::array<Node, kNodes> nodes;
  std::size_t bad = 0;  // requests of users
  std::size_t diversions = 0;
  Duration diverted_for{0};  // of the first node
  bool ever_convicted = false;

 private:
  struct Running {
    std::uint64_t id = 0;
    Ask ask;
    Reply reply;
    Time began;
    Duration done{0};
  };

  [[nodiscard]] bool is_out(std::size_t node) const {
    return nodes.at(node).isolated || nodes.at(node).view.convicted != Conviction::None;
  }
  void send() {
    const std::uint64_t number = steps_ / 5;
    Ask ask{.client = number % setup_.clients, .stream = number % 2 == 0};
    ask.node = setup_.sticky || setup_.bound ? ask.client % kNodes : turn_++ % kNodes;
    for (std::size_t i = 1; i < kNodes; ++i) {
      if (!is_out(ask.node) && (setup_.bound || !nodes.at(ask.node).diverted)) break;
      ask.node = turn_++ % kNodes;
    }
    begin(ask);
    if (!running_.back().reply.is_good()) ++bad;
  }
  void begin(const Ask& ask) {
    running_.push_back({++ids_, ask, fault ? fault(ask) : Reply{}, now});
  }

  void advance() {
    std::erase_if(running_, [this](Running& one) {
      const bool stalls = fault && one.done >= one.reply.stalls_after;
      if (!stalls) one.done += kStep;
      if (!stalls) ++nodes.at(one.ask.node).steps;
      const bool header = now - one.began < kStep && one.ask.stream;
      if (header && !one.ask.canary && one.reply.status == 200)
        ++nodes.at(one.ask.node).counts.answers;
      const bool late =
          !one.reply.is_awaited &&
          now - one.began >= (one.ask.canary ? std::chrono::seconds(10) : setup_.patience);
      if (!late && one.reply.status == 200 && one.done < one.reply.takes) return false;
      one.ask.canary ? end_canary(one, late) : end(one, late);
      return true;
    });
  }
  void end(const Running& one, bool left) {
    ServerCounts& counts = nodes.at(one.ask.node).counts;
    const std::uint16_t status = one.reply.status;
    if (left) ++counts.given_up;
    if (status == 200 && !one.ask.stream && !left) ++counts.answers;
    if (status != 200) ++counts.refusals;
    if (status >= 500) ++counts.errors;
    if (one.reply.cut) ++counts.broken_off;
    const Ending ending = left            ? Ending::Left
                          : one.reply.cut ? Ending::Cut
                          : status == 200 ? Ending::Whole
                          : status == 500 ? Ending::Failed
                                          : Ending::Refused;
    const EndedRequest request{.server = name(one.ask.node),
                               .client = setup_.gateway ? 0 : one.ask.client,
                               .kind = 7,
                               .ending = ending,
                               .speaks = true,
                               .took = now - one.began,
                               .bytes = 1000,
                               .status = status,
                               .streamed = one.ask.stream && status == 200};
    if (setup_.logged && requests.heard(request, now)) poll_at_ = now;
  }
  void end_canary(const Running& one, bool late) {
    const Reply& reply = one.reply;
    const Outcome outcome = late                  ? Outcome::Timeout
                            : reply.wrong         ? Outcome::Nonsense
                            : reply.cut           ? Outcome::Reset
                            : reply.status == 200 ? Outcome::Pass
                            : reply.status == 500 ? Outcome::BadStatus
                            : reply.status == 404 ? Outcome::CannotProbe
                                                  : Outcome::Full;
    nodes.at(one.ask.node).canary_runs = false;
    const Sample sample{.node = name(one.ask.node),
                        .probe = "canary",
                        .outcome = outcome,
                        .at = one.began,
                        .latency = now - one.began,
                        .from = From::Turn,
                        .canary = true,
                        .pace = setup_.pace};
    if (probed(requests, sample, outcome)) poll_at_ = now;
  }
  void read_counters(const ProbeCalls& wanted) {
    for (std::size_t i = 0; i < kNodes; ++i) {
      Node& node = nodes.at(i);
      if (const auto gap = wanted.find({name(i), kProgress}); gap != wanted.end())
        node.counters_due = std::min(node.counters_due, node.counters_read + gap->second);
      if (now < node.counters_due) continue;
      node.counters_read = now;
      node.counters_due = now + setup_.counters_every;
      const auto running = std::ranges::count(running_, i, [](auto& one) { return one.ask.node; });
      probed(requests,
             {.node = name(i),
              .probe = "progress",
              .outcome = Outcome::Pass,
              .at = now,
              .readings = {{kHeartbeat, node.steps}, {kRunning, double(running)}, {kMemory, 0.5}},
              .from = From::Turn},
             Outcome::Pass);
    }
  }
  void ask_canaries(const ProbeCalls& wanted) {
    for (std::size_t i = 0; i < kNodes && setup_.canary; ++i) {
      Node& node = nodes.at(i);
      if (node.canary_runs) continue;
      const auto gap = wanted.find({name(i), kCanary});
      if (gap != wanted.end())
        node.canary_due = std::min(node.canary_due, node.canary_began + gap->second);
      if (now < node.canary_due) continue;
      node.canary_runs = true;
      node.canary_began = now;
      node.canary_due = now + std::chrono::seconds(15);
      ++node.canaries;
      begin({.node = i, .stream = true, .canary = true});
    }
  }
  void poll() {
    DirectorLook look{.process = "7", .sticky = setup_.sticky, .asked = ids_};
    look.costly = setup_.costly;
    look.counts_running = setup_.counts_running;
    if (setup_.counts_running && requests.needs_requests(now)) look.requests.emplace();
    for (std::size_t i = 0; i < kNodes; ++i) {
      look.servers[name(i)] = {.view = {.sends = !is_out(i), .diverted = nodes.at(i).diverted},
                               .counts = nodes.at(i).counts};
    }
    for (const Running& one : running_) {
      if (one.ask.canary || !setup_.counts_running) continue;
      ++look.servers.at(name(one.ask.node)).running;
      // A stream has its header at once, and then 4,000 bytes in all.
      const auto comments =
          one.reply.comments ? 20 * ((now - one.began) / std::chrono::seconds(1)) : 0;
      const auto bytes =
          std::uint64_t(one.ask.stream ? 170 + (4000 * one.done / one.reply.takes) + comments : 0);
      if (look.requests)
        look.requests->running.push_back({one.id, name(one.ask.node), bytes, true});
    }
    const UserRequests::Log log{.path = setup_.logged ? "requests.sock" : "", .problem = {}};
    const DirectorView view = requests.take(look, log, now, now);
    poll_at_ = std::min(now + std::chrono::seconds(1), requests.poll_due(now));
    for (std::size_t i = 0; i < kNodes; ++i) {
      Node& node = nodes.at(i);
      node.view = view.servers.at(name(i));
      node.view.serving = false;
      node.view.work = {};
      ever_convicted = ever_convicted || node.view.convicted != Conviction::None;
      const bool room = std::ranges::none_of(nodes, &Node::diverted);
      const bool diverts = node.view.suspected != DivertCause::None && (node.diverted || room);
      if (diverts && !node.diverted) ++diversions;
      if (std::exchange(node.diverted, diverts) != diverts) poll_at_ = now;
      const bool stalled = node.view.convicted == Conviction::Stalled;
      const bool news = stalled ? watch_.unfit.emplace(name(i), Outcome::NoProgress).second
                                : watch_.unfit.erase(name(i)) > 0;
      if (news) requests.watch(watch_, now);
    }
  }

  Setup setup_;
  DirectorWatch watch_;
  std::list<Running> running_, cut_;
  std::uint64_t steps_ = 0;
  std::uint64_t ids_ = 0;
  std::size_t turn_ = 0;
  Time poll_at_;
};

}  // namespace fettle::core::balanced
