// Child: one program that `fettle up` keeps running. It has a session of its own, so the terminal's
// signals do not reach it, and it never outlives this process (io/host/process.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "io/host/process.h"
#include "io/loop/descriptor.h"
#include "io/loop/timer.h"

namespace fettle::cli::up {

class Child {
 public:
  /// The gap before a restart doubles from the first to the second, while the program keeps ending
  /// within kSteadyAfter.
  static constexpr core::Duration kGapMin = std::chrono::milliseconds(100);
  static constexpr core::Duration kGapMax = std::chrono::seconds(10);
  static constexpr core::Duration kSteadyAfter = std::chrono::seconds(10);

  struct Events {
    std::function<void(const std::string& line)> on_log;
    /// `how` is a sentence. Unless stop() is called by then, the program is started again.
    std::function<void(const std::string& how)> on_end;
  };

  Child(io::Loop& loop, std::vector<std::string> argv, std::vector<std::string> environment,
        Events events);

  /// From its next start on, the program has that descriptor, and `variable` names its number.
  /// stop() closes this process's copy.
  void pass(io::Descriptor descriptor, const std::string& variable);
  void start();
  /// False: it does not run just now.
  [[nodiscard]] bool signal(int number) const;
  /// Sends SIGTERM, at each call, and starts it no more.
  void stop();
  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool runs() const { return process_.has_value(); }

 private:
  void take_output(std::string_view bytes);
  void ended(const std::string& how);

  std::string name_;
  /// It is run even after a package has replaced it: the processes must be of one release.
  io::Descriptor program_;
  io::Descriptor passed_;
  io::ProcessCommand command_;
  Events events_;
  io::Processes processes_;
  std::optional<io::Process> process_;
  io::Timer restart_;
  core::Time started_;
  core::Duration gap_ = kGapMin;
  std::string unfinished_line_;
  std::string last_line_;
  bool stopped_ = false;
};

}  // namespace fettle::cli::up
