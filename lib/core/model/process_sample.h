// ProcessSample: what a node's processes on one host have used by one moment, and what that host
// knows of the node's work. The probe `process` takes one each second. It stays on its member.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/model/gpu_use.h"
#include "core/model/time.h"
#include "core/model/work_facts.h"

namespace fettle::core {

struct ProcessSample {
  Time at;
  /// Its threads, open files and connections were read too, which is done only on demand.
  bool has_details = false;

  // Totals since the processes began.
  Duration cpu{0};
  Duration front_cpu{0};  // of `cpu`, by a main process that has others to compute for it
  std::optional<Duration> stopped_cpu;  // of `cpu`, by those that a signal has stopped, if any
  std::uint64_t disk_reads = 0;         // bytes, with major page faults
  std::uint64_t disk_writes = 0;
  /// It changes with each use of a file, a log or the network. Nothing: it was not read, or the
  /// work may be done elsewhere.
  std::optional<std::uint64_t> io;

  // Since the previous sample.
  double core_wait = 0;             // seconds for each second that threads waited for a CPU
  std::uint64_t faulted_bytes = 0;  // the most that page faults of its busy threads can have added
  std::uint64_t loaded_bytes = 0;   // downloaded, or read in bulk from cached files
  std::uint64_t client_bytes = 0;   // received at its ports
  std::uint64_t new_clients = 0;    // connections to its ports that are still open

  // At this moment.
  std::uint64_t anonymous_bytes = 0;  // resident, and not backed by a file
  std::uint64_t mapped_bytes = 0;     // resident, of files
  /// Of `anonymous_bytes`: in workers that are on no GPU, while NVML lists others of the node.
  std::uint64_t off_gpu_bytes = 0;
  /// When they sent their newest request that awaits a reply from a process outside the node.
  /// Nothing: there is none, or the sample has no details.
  std::optional<Time> asked_at;
  std::string asked_peer;  // that process: `10.0.0.1:443`
  /// When they last sent on an open connection to a process outside the node, also if a header or
  /// more has come back. Nothing: as for `asked_at`.
  std::optional<Time> called_at;
  bool waits_for_disk = false;
  bool runnable = false;  // a thread runs, or waits for a CPU
  bool compiles = false;  // a process is a known compiler
  GpuUse gpu = GpuUse::Unknown;
  bool gpu_neighbour = false;  // another program computes on its GPU
  bool is_whole = true;        // the node has no part that this host does not see
  bool is_engine = false;      // a process is an engine's own program, or holds a GPU
  bool port_open = false;      // it has accepted a connection since the start
  bool may_start = false;      // its port has not been open for long, or it is down

  bool canary_waits = false;   // this member's own
  Time canary_responded;       // when that last got a part of a response
  bool requests_wait = false;  // at the local load balancer, and the node responds to none
  bool work_reported = false;  // by the cluster; it lasts until another canary passes

  // These are from the node's WorkRecord, and Signals brings them up to date.
  bool requests_run = false;
  Time served_at;  // when a user's response last grew or completed
  WorkFacts work{};
};

}  // namespace fettle::core
