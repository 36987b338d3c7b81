// OneLook: what every probe repeats, as a member of it: the way to its node's address, one deadline
// for the whole look, one answer, and silence after it. Destroying it ends the look silently.
//
// A request is also closed a second after any probe has found its node's port closed. A llama.cpp
// that is told to stop closes its port, drops its work, and exits only once each client has left.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "io/loop/deadline.h"
#include "probes/probe.h"

namespace fettle::probes {

class OneLook {
 public:
  using Ask = std::function<void(const io::SockAddress&)>;
  /// For what `ask` opens: the look itself has the deadline.
  static constexpr core::Duration kNoOwnLimit = io::kNoDeadline;

  /// `hang_up` closes what `ask` opened; it is called before each answer.
  OneLook(core::Address address, ProbeContext& context, std::function<void()> hang_up);
  ~OneLook();
  OneLook(const OneLook&) = delete;
  OneLook& operator=(const OneLook&) = delete;

  /// Begins the next look: `ask` is called as soon as the node's address is known. A name that is
  /// not resolved is "could not look".
  void begin(core::Duration timeout, Probe::Done done, Ask ask);
  /// Ends the look with this answer; only the first one counts. It may be called within `ask`.
  void answer(core::Outcome outcome, const std::string& detail, core::Values readings = {});
  /// The same, with what kept the probe from passing.
  void answer(core::Obstacle obstacle, core::Outcome outcome, const std::string& detail);
  /// The HTTP status of the response to the newest request; 0 while none has come.
  void set_status(int status);
  /// Tells at a timeout whether the node had accepted the connection. Without it, it had not.
  void set_connected(std::function<bool()> connected) { connected_ = std::move(connected); }
  /// Moves the end of the present look to `left` from now. Only after its `ask` was called.
  void set_deadline(core::Duration left);

  const core::Address& address() const { return address_; }
  io::Loop& loop() const { return context_.loop; }

 private:
  void tell(core::Outcome outcome, const std::string& detail, core::Values readings);
  void port_has_closed();
  void resolve(core::Duration timeout, Ask ask);
  void asks(const io::SockAddress& at, core::Duration timeout, const Ask& ask);

  core::Address address_;
  ProbeContext& context_;
  std::function<void()> hang_up_;
  std::function<bool()> connected_;
  io::Timer timer_;
  io::Timer closing_;
  std::shared_ptr<LooksByAddress> all_;
  LooksByAddress::iterator entry_;
  Probe::Done done_;
  core::Time began_;
  core::ProbeCause cause_;
  bool unconnected_ = false;
  bool asking_ = false;
  bool answered_ = false;
  std::shared_ptr<int> lookup_ = std::make_shared<int>(0);  // the newest one's number
};

}  // namespace fettle::probes
