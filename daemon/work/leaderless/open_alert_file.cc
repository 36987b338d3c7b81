#include "daemon/work/leaderless/open_alert_file.h"

#include <sys/stat.h>
#include <unistd.h>

#include "daemon/common/delivery.h"
#include "io/loop/files.h"

namespace fettle::daemon {

OpenAlertFile::OpenAlertFile(io::Loop& loop, io::Worker& files, alerts::Sender& sender,
                             const std::string& data_dir)
    : loop_(loop), files_(files), sender_(sender), path_(data_dir + "/open-alerts") {
  constexpr std::size_t kFileBytesMax = 65'536;
  open_ = decode<Alerts>(io::read_file(path_, kFileBytesMax).value_or("")).value_or(Alerts{});
  inherited_ = open_;
}

void OpenAlertFile::send(const core::ReceiverSpec& receiver, const alerts::Delivery& delivery,
                         alerts::Sender::Done done) {
  if (!delivery.key.starts_with(delivery.cluster + "/no_leader-"))
    return sender_.send(receiver, delivery, std::move(done));
  const bool fires = delivery.status == core::AlertStatus::Firing;
  sender_.send(receiver, delivery,
               [this, fires, key = std::pair(delivery.cause(), receiver.name),
                alarm = delivery.alarm, done = std::move(done)](const alerts::Receipt& receipt) {
                 const bool arrived = receipt.result == core::DeliveryResult::Delivered;
                 if (fires && (arrived || receipt.result == core::DeliveryResult::Unanswered)) {
                   if (open_.size() == kAlertsMax && !open_.contains(key))
                     open_.erase(open_.begin());
                   open_[key] = std::max(open_[key], alarm);
                 } else if (arrived) {
                   open_.erase(key);
                 }
                 if (arrived) inherited_.erase(key);
                 save();
                 done(receipt);
               });
}

bool OpenAlertFile::take_due(core::Time now) {
  if (inherited_.empty() || now < due_ || tries_ == kTriesMax) return false;
  due_ = now + kRetryEvery;
  ++tries_;
  return true;
}

void OpenAlertFile::resolve(const std::vector<core::ReceiverSpec>& receivers,
                            const std::string& self) {
  for (const auto& [key, alarm] : inherited_) {
    const auto& [cause, name] = key;
    const auto receiver = std::ranges::find(receivers, name, &core::ReceiverSpec::name);
    if (receiver == receivers.end()) continue;
    alerts::Delivery delivery = delivery_of(
        {.cluster = cause.substr(0, cause.find('/'))},
        {.key = cause + "/resolved/0",
         .receiver = name,
         .status = core::AlertStatus::Resolved,
         .severity = core::Severity::Info,
         .text = self + " has a leader again, which repairs and reports what is still wrong.",
         .alarm = alarm});
    delivery.lasts = true;
    send(*receiver, delivery, [](const alerts::Receipt& /*receipt*/) {});
  }
}

void OpenAlertFile::save() {
  files_.submit(
      loop_,
      [path = path_, open = open_] {
        if (open.empty() || !io::write_file_atomic(path, encode(open), S_IRUSR | S_IWUSR))
          unlink(path.c_str());
      },
      [] {});
}

}  // namespace fettle::daemon
