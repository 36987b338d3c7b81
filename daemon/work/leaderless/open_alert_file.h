// OpenAlertFile: the alert that this member has no leader is in no log. So a file remembers it, and
// the next process sends its all-clear, as after `fettle takeover`. Work loop only.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "alerts/sender.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class OpenAlertFile {
 public:
  static constexpr std::size_t kAlertsMax = 16;
  static constexpr core::Duration kRetryEvery = std::chrono::minutes(1);
  static constexpr int kTriesMax = 60;

  /// Reads the file, and blocks. The references outlive it.
  OpenAlertFile(io::Loop& loop, io::Worker& files, alerts::Sender& sender,
                const std::string& data_dir);

  /// As Sender::send(), for any alert.
  void send(const core::ReceiverSpec& receiver, const alerts::Delivery& delivery,
            alerts::Sender::Done done);
  /// True, once in kRetryEvery, while an earlier process has left an alert open.
  bool take_due(core::Time now);
  /// Resolves those alerts. Call it only while this member has a leader.
  void resolve(const std::vector<core::ReceiverSpec>& receivers, const std::string& self);

 private:
  /// Delivery::alarm, by Delivery::cause() and receiver.
  using Alerts = std::map<std::pair<std::string, std::string>, std::uint32_t>;

  void save();

  io::Loop& loop_;
  io::Worker& files_;
  alerts::Sender& sender_;
  std::string path_;
  Alerts open_;
  Alerts inherited_;  // of those
  core::Time due_;
  int tries_ = 0;
};

}  // namespace fettle::daemon
