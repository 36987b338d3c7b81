// AccessLog: appends a line of JSON for each request to a file. It opens the file for each batch,
// so a rotation needs no signal. A slow or full disk costs lines, and delays no request.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "gateway/relay/background.h"
#include "gateway/rules/request_list.h"
#include "io/loop/timer.h"

namespace fettle::gateway {

class AccessLog final : public Pinned {
 public:
  static constexpr Duration kWritesEvery = std::chrono::milliseconds(200);
  static constexpr std::size_t kUnwrittenBytesMax = 4 * kMiB;

  /// With an empty `path` it does nothing. `requests` is not used after this is destroyed.
  AccessLog(io::Loop& loop, RequestList& requests, std::string path);

  /// Blocks until all is written, and its thread has ended: before a fork, and before the exit.
  /// False: its disk did not respond in time (Background::join).
  bool finish();

 private:
  struct Batch {
    std::string lines;  // afterwards: what was not written
    std::string failure;
  };

  void add(const RequestRecord& record);
  void write_soon();
  void begin_writing();
  void end_writing();

  std::string path_;
  Background background_;  // its own, so that the list of servers is saved while this disk hangs
  io::Timer timer_;
  bool is_due_ = false;
  std::string lines_;
  std::shared_ptr<Batch> batch_;  // that is being written
  std::string failure_;           // of the newest batch
  std::uint64_t dropped_ = 0;     // since the newest batch that was written
};

}  // namespace fettle::gateway
