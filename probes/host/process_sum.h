// Adds up what a node's parts on this host use. Work loop only.
#pragma once

#include "core/model/process_sample.h"

namespace fettle::probes {

class Gpus;
class NodeProcesses;

/// As of the oldest reading; `at` is kNever if no part lives. The caller adds what it knows of the
/// node's port, front process and work.
core::ProcessSample sum_of_parts(const NodeProcesses& processes, const Gpus& gpus);

/// One of the processes has a device of NVIDIA's driver open.
bool holds_nvidia_device(const NodeProcesses& processes);

}  // namespace fettle::probes
