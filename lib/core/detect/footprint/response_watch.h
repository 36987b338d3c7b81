// ResponseWatch: when users' responses at one node call for a canary: for text in a loop, and for
// tokens that SlownessTest finds slow. A healthy engine shows both at times, as in a table or in a
// deep context. So within kRemembersFor the next doubt needs more evidence. Text of an unusual kind
// calls for a comparison too. Pure; it has no clock.
#pragma once

#include <map>
#include <span>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/footprint/usual_text.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {

class ResponseWatch {
 public:
  static constexpr Duration kRemembersFor = std::chrono::hours(1);
  /// llama.cpp's router takes up to 10 s to stop a model, and first lets its requests end.
  static constexpr Duration kChangeOfModelTakes = std::chrono::seconds(30);

  /// `running`: the load balancer's count at the node. `list`: those of them that it has listed.
  void polled(std::uint64_t running, std::span<const RequestLook* const> list, Time at);
  void ended(const EndedRequest& request, Time at);
  /// Takes SlownessTest::writes_slower() after each timing.
  void writes_slower(double times, Time at);
  /// The node has a new process, so earlier doubts may have been right.
  void restarted() {
    doubts_ = {};
    texts_.clear();
  }

  /// Without the fields that other parts of the judge know.
  [[nodiscard]] const UserActivity& activity() const { return activity_; }

 private:
  /// What has led to a doubt lately.
  struct Doubts {
    double slowdown = 0;
    std::uint32_t wrong_in_a_row = 0;
  };

  void count_wrong(std::uint64_t model, Time at);
  void note_load_options(std::uint64_t model, const std::string& options);
  void take_text(const EndedRequest& request, Time at);
  void doubt(std::uint64_t model, Time at);
  void forget_old_doubts(Time at);

  UserActivity activity_;
  Doubts doubts_;
  std::uint32_t wrong_in_a_row_ = 0;
  Time wrong_counted_at_;
  std::uint64_t served_model_ = 0;
  Time served_began_;
  std::map<std::uint64_t, UsualText> texts_;  // by model
};

}  // namespace fettle::core
