// Door: the only way by which Fettle does on this host what needs root. A closed list of requests;
// each is checked here against the host's own allow-list, whoever asks. Requests and answers are
// plain data, so that the door can become a process of its own, and the rest go without rights.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actions/runtime.h"
#include "core/act/unit_work.h"
#include "core/model/allow.h"
#include "core/model/faults.h"
#include "core/model/run_program.h"
#include "core/model/task.h"
#include "core/model/time.h"
#include "io/host/process.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"
#include "io/net/address.h"

namespace fettle::actions {

using core::RunProgram;

/// Starts, stops or restarts a unit of systemd or a container that is on the allow-list.
struct OrderUnit {
  core::UnitOrder order;
  std::optional<io::SockAddress> address;  // where it then listens
  core::Duration within{0};
  std::string host{};  // of that address, as the spec has it
  /// Not 0: it listens at this port of whichever addresses the container has, not at `address`.
  std::uint16_t container_port = 0;
};
/// Reads what explains the state of a unit or container on the allow-list. Changes nothing.
struct ExplainUnit {
  std::string unit;
  std::vector<std::string> gpus;           // that it uses; empty: any of this host
  std::optional<io::SockAddress> address;  // of the engine's metrics
  core::Duration within{0};
};
/// Breaks a node of this host as a drill, or ends that. The allow-list must hold its unit, or have
/// `nftables`.
struct BreakNode {
  core::FaultOrder order;
  bool known = true;  // this version has such a fault
  bool ends = false;
  bool follows_container = false;  // only the port of `order.address` counts
  core::Duration within{0};
};
/// Kills one process of a unit or container on the allow-list, but never its main process.
struct EndChild {
  std::string unit;
  std::optional<core::Address> address;  // of its node
  pid_t pid = 0;
  core::Duration within{0};
};
using Request = std::variant<RunProgram, OrderUnit, ExplainUnit, BreakNode, EndChild>;

class Door {
 public:
  /// One request under way. Destroying it stops what it began, and nobody is told.
  class Visit {
   public:
    virtual ~Visit() = default;
  };
  using Done = std::function<void(core::TaskResult)>;

  /// `files`: where it looks at files, which may take as long as their disk does. All outlive it.
  Door(io::Loop& loop, io::Worker& files, const core::AllowList& allow);

  /// Answers exactly once, on the loop, never from within, by the request's time. Refused: nothing
  /// was done, and the text says which rule forbids it.
  std::unique_ptr<Visit> ask(Request request, Done done);

  /// To read the unit's state. `address`: its node's, if that is known.
  std::unique_ptr<Runtime> runtime_of(const std::string& unit,
                                      const std::optional<core::Address>& address = std::nullopt);
  /// Empty: Docker's and Podman's defaults. It applies to the requests from now on.
  void use_container_socket(std::string path) { container_socket_ = std::move(path); }
  const std::string& container_socket() const { return container_socket_; }
  void use_kept_events(KeptEvents kept) { kept_events_ = std::move(kept); }

  /// Programs that run, and ended ones not reaped yet.
  std::size_t running() const { return processes_.count(); }

 private:
  std::unique_ptr<Visit> begin(RunProgram request, Done done);
  std::unique_ptr<Visit> begin(OrderUnit request, Done done);
  std::unique_ptr<Visit> begin(ExplainUnit request, Done done);
  std::unique_ptr<Visit> begin(const BreakNode& request, Done done);
  std::unique_ptr<Visit> begin(const EndChild& request, Done done);

  io::Loop& loop_;
  io::Worker& files_;
  const core::AllowList& allow_;
  std::string container_socket_;
  KeptEvents kept_events_;
  io::Processes processes_;
};

}  // namespace fettle::actions
