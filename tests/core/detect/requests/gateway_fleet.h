// Three nodes behind the gateway in virtual time, with the host that judges their attempts. Every
// request is a stream. The group grants every diversion, and isolates each convicted node.
#pragma once

#include <algorithm>
#include <array>
#include <list>

#include "core/detect/signals.h"
#include "core/detect/user_requests.h"

namespace fettle::core::behind_gateway {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Setup {
  bool canary = true;
  bool diverts = true;
  Duration gap = milliseconds(125);  // between users' requests
  std::uint64_t request_bytes = 2000;
  Duration warm_up = seconds(30);
};

class Fleet {
 public:
  static constexpr std::size_t kNodes = 3;
  static constexpr Duration kStep = milliseconds(25);
  static constexpr std::uint64_t kTokens = 80;  // of a response

  struct Node {
    // What a test sets.
    bool hangs = false;
    bool errs = false;
    std::uint64_t slower = 1;
    double bytes_per_second = 1e6;  // of prompts. Nothing else moves while it reads one
    bool chunks = false;            // unless it reads them in chunks

    ServerView view;
    bool diverted = false;
    std::size_t overtaken = 0;
    std::optional<Time> canary_runs;  // since
    Time canary_began, canary_due;
  };

  explicit Fleet(Setup wanted = {})
      : setup(wanted),
        watch{.servers = {{"a", "a"}, {"b", "b"}, {"c", "c"}},
              .diverts = wanted.diverts,
              .given_up_after = kHangsAfterNoProgress} {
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
  void begin(std::size_t node, std::uint64_t bytes) {
    attempts_.push_back({.id = ++ids_,
                         .node = node,
                         .bytes = bytes,
                         .unread = double(bytes),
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
    std::uint64_t bytes = 0;
    double unread = 0;
    Time began, moved;
    std::uint64_t tokens = 0;
    Duration first_token{0};
  };

  void step() {
    now = now + kStep;
    ++steps_;
    if (now - sent_at_ >= setup.gap) send();
    for (std::size_t i = 0; i < kNodes; ++i) work(i);
    std::erase_if(attempts_, [this](const Attempt& one) { return ends(one); });
    if (now >= poll_at_) poll();
    if (setup.canary) ask_canaries();
  }
  [[nodiscard]] bool is_out(std::size_t node) const {
    return nodes.at(node).view.convicted != Conviction::None;
  }
  void send() {
    sent_at_ = now;
    std::size_t node = turn_++ % kNodes;
    if (is_out(node) || nodes.at(node).diverted) node = turn_++ % kNodes;
    begin(node, setup.request_bytes);
  }
  void work(std::size_t index) {
    const Node& node = nodes.at(index);
    if (node.hangs || steps_ % node.slower != 0) return;
    for (Attempt& one : attempts_) {
      if (one.node != index) continue;
      one.unread -= node.bytes_per_second * seconds_in(kStep);
      if (one.unread > 0 && !node.chunks) return;
    }
    for (Attempt& one : attempts_) {
      if (one.node != index || one.unread > 0) continue;
      if (one.tokens++ == 0) one.first_token = std::max(now - one.began, kStep);
      one.moved = now;
    }
  }
  /// A peer overtakes an attempt at a node that is named, if it is silent.
  bool ends(const Attempt& one) {
    Node& node = nodes.at(one.node);
    const bool overtaken = is_named(one.node) && now - one.moved >= milliseconds(300);
    if (!overtaken && !node.errs && one.tokens < kTokens) return false;
    if (overtaken) ++node.overtaken;
    const Ending otherwise = node.errs ? Ending::Failed : Ending::Whole;
    const EndedRequest request{.server = name(one.node),
                               .client = 1,
                               .kind = 7,
                               .ending = overtaken ? Ending::Left : otherwise,
                               .speaks = true,
                               .took = now - one.began,
                               .bytes = 20 * one.tokens,
                               .status = std::uint16_t(node.errs ? 500 : 200),
                               .streamed = !node.errs,
                               .is_attempt = true,
                               .overtaken = overtaken,
                               .request_bytes = one.bytes,
                               .first_token = one.first_token};
    if (requests.heard(request, now)) poll_at_ = now;
    return true;
  }
  [[nodiscard]] bool reads_prompt(std::size_t node) const {
    return std::ranges::any_of(
        attempts_, [node](const Attempt& one) { return one.node == node && one.unread > 0; });
  }
  void ask_canaries() {
    const ProbeCalls wanted = requests.take_calls();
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
    const bool waits = node.hangs || reads_prompt(index);
    const Duration took = now - node.canary_began;
    if (took < (waits ? seconds(10) : milliseconds(100 * node.slower))) return;
    node.canary_runs.reset();
    const Outcome otherwise = node.errs ? Outcome::BadStatus : Outcome::Pass;
    const Sample sample{.node = name(index),
                        .probe = "canary",
                        .outcome = waits ? Outcome::Timeout : otherwise,
                        .at = node.canary_began,
                        .latency = took,
                        .from = From::Turn,
                        .canary = true};
    if (requests.probed(sample, sample.outcome)) poll_at_ = now;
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
                                        .answered = 20 * one.tokens,
                                        .speaks = true,
                                        .request_bytes = one.bytes,
                                        .age = now - one.began,
                                        .first_token = one.first_token});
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
