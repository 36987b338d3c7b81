// TlsFiles: what a client needs for TLS with servers that are not ours, by the files that hold it.
// A thread of its own reads them, and again once they are kFreshFor old, for certificates are
// renewed; it starts with the first files that are asked for. A context is replaced only if its
// files changed: many kept connections share one.
#pragma once

#include <map>
#include <memory>

#include "core/model/time.h"
#include "io/loop/worker.h"
#include "io/net/tls.h"

namespace fettle::io {

class TlsFiles {
 public:
  static constexpr core::Duration kFreshFor = std::chrono::minutes(1);
  /// Files that nobody has asked for since then are forgotten.
  static constexpr core::Duration kKeptFor = std::chrono::hours(1);

  explicit TlsFiles(Loop& loop) : loop_(loop) {}
  ~TlsFiles() { *alive_ = false; }
  TlsFiles(const TlsFiles&) = delete;
  TlsFiles& operator=(const TlsFiles&) = delete;

  /// Busy: they are read for the first time; ask again soon.
  Result<std::shared_ptr<TlsContext>> context(const ClientFiles& files);

 private:
  struct Held {
    Result<std::shared_ptr<TlsContext>> context = fail(Code::Busy, "certificates are being read");
    std::uint64_t digest = 0;  // of the files
    core::Time read_at;
    core::Time asked_at;
    bool reading = false;
  };
  void read(const ClientFiles& files, Held& held);

  Loop& loop_;
  std::map<ClientFiles, Held> held_;
  std::unique_ptr<Worker> worker_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::io
