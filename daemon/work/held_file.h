// HeldFile: keeps this host's directors::Held in the data directory, for `fettle release`. Only a
// diversion waits for the file (diverter.h). A write that fails is logged, and tried again after
// the next look at a director. Work loop only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "directors/held.h"
#include "io/loop/worker.h"
#include "store/reserve.h"

namespace fettle::daemon {

class HeldFile {
 public:
  /// Reads the file, and blocks: call it before the loop runs.
  HeldFile(io::Loop& loop, const std::string& data_dir, std::shared_ptr<store::Reserve> reserve);
  /// Waits until the last change is written.
  ~HeldFile();
  HeldFile(const HeldFile&) = delete;
  HeldFile& operator=(const HeldFile&) = delete;

  void changed(const directors::DirectorKey& key, const directors::ServerChange& change);
  void looked(const directors::DirectorKey& key, const directors::Survey& look, core::Time began);
  /// `weight`: the server's own before a diversion; 0: that has ended.
  void diverted(const directors::DirectorKey& key, const std::string& server, std::uint32_t weight);
  /// Calls `done`, never from within, once all changes so far are on disk or their write has
  /// failed.
  void when_saved(std::function<void(bool saved)> done);
  const directors::Held& held() const { return held_; }

 private:
  void save();
  void tell_waiting();

  io::Loop& loop_;
  std::shared_ptr<store::Reserve> reserve_;
  std::string path_;
  directors::Held held_;
  std::string written_;  // the bytes of the newest write; empty: that write failed
  std::vector<std::function<void(bool)>> waiting_;
  bool writing_ = false;
  bool failing_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  io::Worker writer_{"fettle-held"};  // the log must not wait for this file's fsync
};

}  // namespace fettle::daemon
