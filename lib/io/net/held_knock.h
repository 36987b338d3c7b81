// HeldKnock: a Knock for a port that a proxy may serve. The proxy of a container's published port
// accepts from the container's start, and closes if nothing listens behind it. So only a connection
// that stays open shows a listener.
#pragma once

#include <memory>

#include "io/loop/timer.h"
#include "io/net/knock.h"

namespace fettle::io {

class HeldKnock {
 public:
  static constexpr core::Duration kHeldFor = std::chrono::milliseconds(300);

  explicit HeldKnock(Loop& loop) : loop_(loop), held_(loop) {}

  /// One at a time. `done` is called once, never from within; it may destroy this.
  void at(const SockAddress& to, const Knock::Done& done) {
    const auto tell = [this, done](std::optional<End> end, const std::string& text) {
      const Knock::Done kept = done;  // stop() destroys the caller's copy
      // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): the same holds for the text
      const std::string why = text;
      stop();
      kept(end, why);
    };
    stop();
    stream_ = std::make_unique<Stream>(loop_);
    stream_->connect_tcp(
        to, {.on_open = [this, tell] { held_.start(kHeldFor, [tell] { tell(std::nullopt, ""); }); },
             .on_data = [](std::string_view) {},
             .on_end = tell});
  }

  /// Ends it silently.
  void stop() {
    held_.stop();
    stream_.reset();
  }

 private:
  Loop& loop_;
  Timer held_;
  std::unique_ptr<Stream> stream_;
};

}  // namespace fettle::io
