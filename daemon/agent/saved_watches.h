// SavedWatches: an agent with a gateway keeps its newest watches in the data directory. If it
// starts while no voter answers, it still probes, steers its gateway and alerts. Group loop only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "group/wire.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

bool has_gateway(const wire::Watches& watches);

class SavedWatches {
 public:
  /// Reads the file, and blocks: call it before the loop runs. Empty `data_dir`: nothing is saved.
  SavedWatches(io::Loop& loop, const std::string& data_dir);

  /// What the file held at the start, once.
  std::optional<wire::Watches> take();
  /// The next flush() writes them, or removes the file if they name no gateway.
  void keep(const wire::Watches& watches);
  /// Begins a write, if one is due and none runs. One that fails is due again.
  void flush();

 private:
  io::Loop& loop_;
  std::string path_;
  std::optional<wire::Watches> loaded_;
  std::string wanted_;   // empty: no file
  std::string written_;  // likewise
  bool failing_ = false;
  bool writing_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::optional<io::Worker> writer_;
};

}  // namespace fettle::daemon
