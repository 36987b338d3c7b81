// A director with three servers, as EvidenceJudge sees it; for its tests.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "core/detect/evidence.h"

namespace fettle::core {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// A director as it is seen every 200 ms; what happens at it is told between the looks.
class Director {
 public:
  Director() {
    judge.watch({{"a", "srv-a"}, {"b", "srv-b"}, {"c", "srv-c"}});
    for (const char* server : {"srv-a", "srv-b", "srv-c"}) seen.servers[server].view.sends = true;
    seen.requests.emplace();
    look();
  }

  void begin(std::uint64_t id, const std::string& node, bool speaks = true) {
    seen.requests->running.push_back({id, "srv-" + node, 0, speaks});
    ++at(node).running;
  }
  /// Node `a` is late for its probe, and then gets request 1.
  void ask_late_node() {
    probed(Outcome::Timeout);
    look();
    begin(1, "a");
  }
  void answer(std::uint64_t id, std::uint64_t bytes) {
    const auto request = std::ranges::find(seen.requests->running, id, &RequestLook::id);
    if (request->answered == 0) ++counts(request->server.substr(4)).answers;
    request->answered += bytes;
  }
  /// It is gone; that it failed is for the caller to count.
  void end(std::uint64_t id) {
    std::erase_if(seen.requests->running, [&](const auto& one) { return one.id == id; });
  }
  /// One that was too quick for any look.
  void serve(const std::string& node) { ++counts(node).answers; }
  /// Its usual pause between two answers is known then.
  void serve_on(const std::string& node) {
    for (int i = 0; i < 5; ++i) {
      serve(node);
      look();
    }
    look(EvidenceJudge::kNow);
  }
  ServerLook& at(const std::string& node) { return seen.servers.at("srv-" + node); }
  ServerCounts& counts(const std::string& node) { return at(node).counts; }

  bool probed(Outcome outcome, const std::string& probe = "live", const std::string& node = "a") {
    return judge.probed(node, probe, outcome, now);
  }
  /// Looks once, or for so long, and answers what the last look says of the node.
  Evidence look(Duration length = milliseconds(200), const std::string& node = "a") {
    Evidence evidence = Evidence::None;
    for (const Time until = now + length; now < until;) {
      now = now + milliseconds(200);
      evidence = judge.take(seen, now, logged).at(node).evidence;
    }
    return evidence;
  }

  EvidenceJudge judge;
  DirectorLook seen{.process = "7"};
  bool logged = false;  // judge.ended() tells of each request
  Time now{1};
};

}  // namespace fettle::core
