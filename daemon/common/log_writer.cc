#include "daemon/common/log_writer.h"

#include "base/check.h"
#include "daemon/common/log.h"

namespace fettle::daemon {
namespace {

/// Without anything to save for so long, the store's superblock is made durable.
constexpr core::Duration kQuiet = std::chrono::seconds(1);

void end_unless_durable(const Status& saved) {
  if (saved) return;
  log::fatal("the log cannot be made durable, this member ends: " + saved.error().what,
             exit_code_for(saved.error()));
}

}  // namespace

void LogWriter::write(raft::Persist batch) {
  unsaved_.push_back(std::move(batch));
  if (!saving_) save();
}

/// Group commit: what gathered while the disk was busy goes in one transaction.
void LogWriter::save() {
  saving_ = true;
  saving_since_ = io::Loop::now();
  auto batches = std::make_shared<std::vector<raft::Persist>>(std::exchange(unsaved_, {}));
  const std::uint64_t last = batches->back().batch;
  const bool queued = disk_.submit(
      loop_, [&store = store_, batches] { end_unless_durable(store.save(*batches)); },
      [this, last, began = saving_since_, alive = alive_] {
        if (!*alive) return;
        const core::Duration took = io::Loop::now() - began;
        persist_times_.observe(took);
        slowest_save_ = std::max(slowest_save_.value_or(took), took);
        saving_ = false;
        saved_(last);
        if (!saving_ && !unsaved_.empty()) save();
        if (!saving_) settle_when_quiet();
      });
  FETTLE_ASSERT_MSG(queued, "the disk worker's queue is full");
}

std::optional<core::Duration> LogWriter::take_slowest_save(core::Duration patience) {
  const std::optional<core::Duration> slowest = std::exchange(slowest_save_, std::nullopt);
  const core::Duration waiting = saving_ ? io::Loop::now() - saving_since_ : core::Duration{0};
  if (waiting <= patience) return slowest;
  return std::max(slowest.value_or(waiting), waiting);
}

void LogWriter::settle_when_quiet() {
  quiet_.start(kQuiet, [this] {
    const bool queued =
        disk_.submit(loop_, [&store = store_] { end_unless_durable(store.settle()); }, [] {});
    FETTLE_ASSERT_MSG(queued, "the disk worker's queue is full");
  });
}

}  // namespace fettle::daemon
