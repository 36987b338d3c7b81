// ProcessRecord: what a host knows of the processes of one of its own nodes, and of the work that
// waits for them. ActivityRecorder writes it. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <string>

#include "core/detect/activity/hang_clock.h"
#include "core/detect/activity/job_queue.h"
#include "core/detect/activity/start_activity.h"
#include "core/detect/activity/usage_meter.h"
#include "core/detect/activity/waiting_work.h"
#include "core/detect/record/usage_log.h"

namespace fettle::core {

struct ProcessRecord {
  /// One spell without progress.
  struct Wait {
    Time since = kNever;
    HangClock clock;
    Duration prepared{0};
    Duration since_sign{0};  // of `prepared`, after the newest sign of that preparation
    Duration without_cpu{0};
  };
  /// What is known of one start of the node.
  struct Life {
    std::uint64_t id = 0;  // HostReport::life
    Wait wait;
    UsageMeter usage;
    UsageLog log;
    WaitingWork work;
    JobQueue queue;
    StartActivity start;
    Time opened_at = kNever;  // its port
    Time served_at = kNever;  // its first request, which ends the start
    Time progress_at;         // its newest progress came after this
    Time waited_at;           // when work last waited
    Time remote_data_at;      // it last received something on a connection that it had opened
    std::string awaited;  // the peer whose reply its resting processes await; empty: there is none
  };

  bool are_running = false;  // this host has samples of them, and they have not ended since
  Life life;

  // These outlast a start, because the same unit starts the same program on the same host.
  bool seen_busy = false;
  bool owns_port = false;
  bool canary_has_passed = false;
  int doublings = 0;            // of the limit of a busy node
  bool hung_in_prompt = false;  // the work at which it stood last
};

}  // namespace fettle::core
