// OneAnswer: what everything repeats that is asked and answers later, as a member of it: one
// deadline, one answer, never from within the call that asked, and silence once it is destroyed.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "io/loop/timer.h"
#include "io/loop/worker.h"

namespace fettle::io {

template <typename T>
class OneAnswer {
 public:
  using Done = std::function<void(T)>;

  explicit OneAnswer(Loop& loop) : timer_(loop) {}
  ~OneAnswer() { ++*question_; }
  OneAnswer(const OneAnswer&) = delete;
  OneAnswer& operator=(const OneAnswer&) = delete;

  /// Begins the next question. Without an answer by then it is `late`, which is asked for then.
  void begin(core::Duration within, Done done, std::function<T()> late) {
    ++*question_;
    done_ = std::move(done);
    answered_ = false;
    deadline_ = Loop::now() + within;
    timer_.start(within, [this, late = std::move(late)] {
      ++*question_;
      tell(late());
    });
  }
  /// The first one counts; it is told on the loop's next turn.
  void answer(T value) {
    if (done_ == nullptr || answered_) return;
    answered_ = true;
    ++*question_;
    timer_.start(core::Duration{0},
                 [this, value = std::move(value)]() mutable { tell(std::move(value)); });
  }
  /// `fn` for somebody who calls it later: it does nothing once this question has its answer.
  template <typename Fn>
  auto if_open(Fn fn) const {
    const int asked = done_ == nullptr || answered_ ? -1 : *question_;
    return [question = question_, asked, fn = std::move(fn)](auto&&... seen) mutable {
      if (*question == asked) fn(std::forward<decltype(seen)>(seen)...);
    };
  }
  /// The answer is what `work` gives, which may block; it does not begin any more once the time is
  /// over. `busy`: too much waits there already.
  void answer_from(Worker& worker, Loop& home, std::function<T()> work, T busy) {
    auto found = std::make_shared<std::optional<T>>();
    const bool queued = worker.submit(
        home,
        [found, work = std::move(work), until = deadline_] {
          if (Loop::now() < until) *found = work();
        },
        if_open([this, found] {
          if (*found) answer(std::move(**found));
        }));
    if (!queued) answer(std::move(busy));
  }
  core::Duration left() const { return deadline_ - Loop::now(); }

 private:
  void tell(T value) {
    const Done done = std::exchange(done_, nullptr);
    done(std::move(value));  // may destroy this
  }

  Timer timer_;
  Done done_;
  core::Time deadline_;
  bool answered_ = false;
  std::shared_ptr<int> question_ = std::make_shared<int>(0);
};

}  // namespace fettle::io
