// SlotReader: reads /slots of one llama-server, and keeps only its counts. A request that gets no
// response stays open across readings: each one holds a thread of the server, and its late response
// shows that a step has ended.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/detect/slot_progress.h"
#include "io/loop/descriptor.h"
#include "probes/asker.h"

namespace fettle::probes {

class SlotReader {
 public:
  static constexpr core::Duration kPatience = std::chrono::seconds(2);

  SlotReader(const Target& target, ProbeContext& context, std::string path,
             double batch_tokens = core::SlotProgress::kBatchTokens);

  /// Calls `done` after the response, or after half of `timeout` and at most kPatience; never from
  /// within. A new request connects with `socket`, if that is open.
  void read(core::Duration timeout, std::function<void()> done,
            io::Descriptor socket = io::Descriptor());
  void unanswered() { progress_.unanswered(); }
  /// It is not known before the first good response, and after a bad one.
  [[nodiscard]] const core::SlotProgress& progress() const { return progress_; }

 private:
  void ask();
  void finish();

  std::string path_;
  double batch_tokens_;
  core::SlotProgress progress_;
  std::string body_;
  bool asking_ = false;
  std::function<void()> done_;
  io::Timer patience_;
  Asker asker_;
};

}  // namespace fettle::probes
