// Three nodes behind the gateway in virtual time, with the host that judges their attempts. Every
// request is a stream of text, unless a test says otherwise. The group grants every diversion, and
// isolates each convicted node.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>
#include <list>
#include <vector>

#include "core/detect/signals.h"
#include "tests/core/detect/requests/probed.h"

namespace fettle::core::behind_gateway {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Setup {
  bool canary = true;
  bool counters = true;  // as vLLM has them
  bool diverts = true;
  double bytes_per_second = 1e6;     // as in Node
  Duration gap = milliseconds(125);  // between users' requests
  std::uint64_t request_bytes = 2000;
  Duration warm_up = seconds(30);
};

struct Ask {
  std::uint64_t bytes = 2000;
  std::uint64_t cached = 0;  // of them
  TokensDue due = TokensDue::FromStart;
  std::uint64_t model = 1;
  std::uint64_t tokens = 80;
  std::uint64_t shown = UINT64_MAX;  // the engine holds the later tokens back
  Duration outside{0};               // it first spends so long outside the engine, as in a tool
  Duration patience = Duration::max();
};

class Fleet {
 public:
  static constexpr std::size_t kNodes = 3;
  static constexpr Duration kStep = milliseconds(25);

  struct Node {
    // What a test sets.
    bool hangs = false;
    bool errs = false;
    std::uint64_t slower = 1;
    double bytes_per_second = 1e6;  // of prompts. Nothing else moves while it reads one
    bool one_slot = false;
    bool loads = false;   // its canary rests
    bool blocks = false;  // its counters cannot be read
    std::uint64_t hung_model = 0;

    ServerView view;
    bool diverted = false;
    std::size_t overtaken = 0;
    std::optional<Time> canary_runs;  // since
    Time canary_began, canary_due, read_at, read_due;
    double steps = 0, read_bytes = 0;
  };

  explicit Fleet(Setup wanted = {})
      : setup(wanted),
        watch{.servers = {{"a", "a"}, {"b", "b"}, {"c", "c"}},
              .diverts = wanted.diverts,
              .given_up_after = kHangsAfterNoProgress} {
    for (Node& node : nodes) node.bytes_per_second = wanted.bytes_per_second;
    requests.watch(watch, now);
    poll();
    run(setup.warm_up);
  }
  static std::string name(std::size_t node) { return {char('a' + node)}; }

  void run(Duration length) {
    for (const Time end = now + length; now < end;) step();
  }
  /// How long it took; Duration::max(): not within `limit`.
  Duration until(Duration limit, const auto& holds) {
    for (const Time start = now; now - start <= limit; step()) {
      if (holds()) return now - start;
    }
    return Duration::max();
  }
  [[nodiscard]] bool is_named(std::size_t node) const {
    return std::ranges::count(requests.suspicions().stalled, name(node)) > 0;
  }
  Duration until_named(Duration limit) {
    return until(limit, [this] { return is_named(0); });
  }
  void begin(std::size_t node, const Ask& ask = {}) {
    attempts_.push_back({.id = ++ids_,
                         .node = node,
                         .ask = ask,
                         .unread = double(ask.bytes - ask.cached),
                         .began = now,
                         .moved = now});
  }
  [[nodiscard]] std::size_t running(std::size_t node) const {
    return std::size_t(std::ranges::count(attempts_, node, &Attempt::node));
  }

  Setup setup;
  DirectorWatch watch;
  Time now{1'000'000'000'000};
  UserRequests requests;
  std::array<Node, kNodes> nodes;
  DirectorView view;

 private:
  struct Attempt {
    std::uint64_t id = 0;
    std::size_t node = 0;
    Ask ask;
    double unread = 0;
    Time began, moved;
    std::uint64_t tokens = 0;
    Duration first_token{0};
    [[nodiscard]] std::uint64_t answered() const { return 20 * std::min(tokens, ask.shown); }
  };

  void step() {
    now = now + kStep;
    ++steps_;
    if (now - sent_at_ >= setup.gap) send();
    for (std::size_t i = 0; i < kNodes; ++i) work(i);
    std::erase_if(attempts_, [this](const Attempt& one) { return ends(one); });
    if (now >= poll_at_) poll();
    const ProbeCalls wanted = requests.take_calls();
    if (setup.canary) ask_canaries(wanted);
    if (setup.counters) read_counters(wanted);
  }
  [[nodiscard]] bool is_out(std::size_t node) const {
    return nodes.at(node).view.convicted != Conviction::None;
  }
  void send() {
    sent_at_ = now;
    std::size_t node = turn_++ % kNodes;
    if (is_out(node) || nodes.at(node).diverted) node = turn_++ % kNodes;
    begin(node, {.bytes = setup.request_bytes});
  }
  void work(std::size_t index) {
    Node& node = nodes.at(index);
    if (node.hangs || steps_ % node.slower != 0) return;
    std::vector<Attempt*> batch;
    for (Attempt& one : attempts_) {
      const bool waits = now - one.began < one.ask.outside || one.ask.model == node.hung_model ||
                         (node.one_slot && !batch.empty());
      if (one.node == index && !waits) batch.push_back(&one);
    }
    for (Attempt* one : batch) {
      if (one->unread <= 0) continue;
      one->unread -= node.bytes_per_second * seconds_in(kStep);
      node.read_bytes += node.bytes_per_second * seconds_in(kStep);
      if (one->unread > 0) return;
    }
    for (Attempt* one : batch) {
      node.read_bytes = 0;
      ++node.steps;
      if (++one->tokens > one->ask.shown) continue;
      if (one->tokens == 1) one->first_token = std::max(now - one->began, kStep);
      one->moved = now;
    }
  }
  /// A peer overtakes an attempt at a node that is named, if it is silent.
  bool ends(const Attempt& one) {
    Node& node = nodes.at(one.node);
    const bool overtaken = is_named(one.node) && now - one.moved >= milliseconds(300);
    const bool left = overtaken || now - one.began >= one.ask.patience;
    if (!left && !node.errs && one.tokens < one.ask.tokens) return false;
    if (overtaken) ++node.overtaken;
    const Ending otherwise = node.errs ? Ending::Failed : Ending::Whole;
    const EndedRequest request{.server = name(one.node),
                               .client = one.id % 7,
                               .kind = 7,
                               .ending = left ? Ending::Left : otherwise,
                               .speaks = true,
                               .took = now - one.began,
                               .bytes = one.answered(),
                               .status = std::uint16_t(node.errs ? 500 : 200),
                               .streamed = !node.errs && one.ask.shown > 0,
                               .is_attempt = true,
                               .overtaken = overtaken,
                               .request_bytes = one.ask.bytes,
                               .first_token = one.first_token,
                               .due = one.ask.due,
                               .model = one.ask.model};
    if (requests.heard(request, now)) poll_at_ = now;
    return true;
  }
  [[nodiscard]] std::size_t in_engine(std::size_t node, bool only_unread) const {
    return std::size_t(std::ranges::count_if(attempts_, [&](const Attempt& one) {
      return one.node == node && now - one.began >= one.ask.outside &&
             (!only_unread || one.unread > 0);
    }));
  }
  /// While it reads a prompt, its memory grows only with each chunk, and later prompts do not run.
  void read_counters(const ProbeCalls& wanted) {
    for (std::size_t i = 0; i < kNodes; ++i) {
      Node& node = nodes.at(i);
      if (const auto gap = wanted.find({name(i), kProgress}); gap != wanted.end())
        node.read_due = std::min(node.read_due, node.read_at + gap->second);
      if (now < node.read_due || node.blocks) continue;
      node.read_at = now;
      node.read_due = now + seconds(5);
      probed(requests,
             {.node = name(i),
              .probe = "progress",
              .outcome = Outcome::Pass,
              .at = now,
              .readings = {{kHeartbeat, node.steps},
                           {kRunning, double(in_engine(i, false) -
                                             std::max<std::size_t>(in_engine(i, true), 1) + 1)},
                           {kMemory, std::floor(node.read_bytes / 8000) / 1000}},
              .from = From::Turn},
             Outcome::Pass);
    }
  }
  void ask_canaries(const ProbeCalls& wanted) {
    for (std::size_t i = 0; i < kNodes; ++i) {
      Node& node = nodes.at(i);
      if (const auto gap = wanted.find({name(i), kCanary}); gap != wanted.end())
        node.canary_due = std::min(node.canary_due, node.canary_began + gap->second);
      if (node.canary_runs) {
        end_canary(i);
      } else if (now >= node.canary_due) {
        node.canary_runs = node.canary_began = now;
        node.canary_due = now + seconds(15);
      }
    }
  }
  void end_canary(std::size_t index) {
    Node& node = nodes.at(index);
    const bool waits = !node.loads && (node.hangs || in_engine(index, !node.one_slot) > 0);
    const Duration took = now - node.canary_began;
    if (took < (waits ? seconds(10) : milliseconds(100 * node.slower))) return;
    node.canary_runs.reset();
    if (!waits) ++node.steps;
    const Outcome otherwise = node.errs    ? Outcome::BadStatus
                              : node.loads ? Outcome::Nothing
                                           : Outcome::Pass;
    const Sample sample{
        .node = name(index),
        .probe = "canary",
        .outcome = waits ? Outcome::Timeout : otherwise,
        .at = node.canary_began,
        .latency = took,
        .readings = {{"ttft", kStep + in_duration(80 / node.bytes_per_second)}, {"tpot", kStep}},
        .from = From::Turn,
        .canary = true};
    if (probed(requests, sample, sample.outcome)) poll_at_ = now;
  }
  void poll() {
    DirectorLook look{.process = "7", .sticky = true, .asked = ids_, .rescues = true};
    if (requests.needs_requests(now)) look.requests.emplace();
    for (std::size_t i = 0; i < kNodes; ++i) {
      look.servers[name(i)] = {.view = {.sends = !is_out(i), .diverted = nodes.at(i).diverted},
                               .running = running(i)};
    }
    for (const Attempt& one : attempts_) {
      if (!look.requests) break;
      look.requests->running.push_back({.id = one.id,
                                        .server = name(one.node),
                                        .answered = one.answered(),
                                        .speaks = true,
                                        .request_bytes = one.ask.bytes,
                                        .age = now - one.began,
                                        .first_token = one.first_token,
                                        .due = one.ask.due,
                                        .model = one.ask.model});
    }
    view = requests.take(look, {.path = "control.sock"}, now, now);
    poll_at_ = std::min(now + seconds(1), requests.poll_due(now));
    for (std::size_t i = 0; i < kNodes; ++i) {
      Node& node = nodes.at(i);
      node.view = view.servers.at(name(i));
      node.diverted = node.view.suspected != DivertCause::None;
      if (is_out(i) && watch.unfit.emplace(name(i), Outcome::NoProgress).second)
        requests.watch(watch, now);
    }
  }

  std::list<Attempt> attempts_;
  std::uint64_t steps_ = 0;
  std::uint64_t ids_ = 0;
  std::size_t turn_ = 0;
  Time sent_at_, poll_at_;
};

}  // namespace fettle::core::behind_gateway
