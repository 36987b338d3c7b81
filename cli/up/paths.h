// Paths: the files in the private folder of one user's `fettle up`.
#pragma once

#include <sys/types.h>

#include <string>

namespace fettle::cli::up {

inline constexpr mode_t kPrivateFile = 0600;
inline constexpr const char* kKeySecret = "api_key";
inline constexpr const char* kReceiverSecret = "oncall_url";

struct Paths {
  std::string folder;
  std::string name;  // of --name; empty: nothing but the lock and open alerts outlasts a run
  /// The folder on the disk, if that cannot be written and `folder` stands in for it, in memory.
  std::string displaced;
  bool has_home = true;  // false: `displaced` could not even be made

  /// The folder on the disk.
  [[nodiscard]] std::string home() const { return displaced.empty() ? folder : displaced; }
  /// fettled keeps its data in memory by itself while it must, and then stores it here.
  [[nodiscard]] bool has_data_at_home() const { return !name.empty() && has_home; }
  [[nodiscard]] std::string data() const {
    return (has_data_at_home() ? home() : kept()) + "/data";
  }

  [[nodiscard]] std::string lock() const { return folder + "/lock"; }
  /// Is made anew at each start.
  [[nodiscard]] std::string run() const { return folder + "/run"; }
  [[nodiscard]] std::string member() const { return run() + "/fettled.yaml"; }
  [[nodiscard]] std::string spec() const { return run() + "/services.yaml"; }
  /// A copy of --file.
  [[nodiscard]] std::string own_spec() const { return run() + "/file.yaml"; }
  [[nodiscard]] std::string engine_socket() const { return run() + "/engine.sock"; }
  /// Exists once a stop was ordered, so a kill that follows is no surprise.
  [[nodiscard]] std::string stopping() const { return run() + "/stopping"; }
  [[nodiscard]] std::string exited_for_gpu() const { return folder + "/exited-for-gpu"; }
  [[nodiscard]] std::string kept() const { return name.empty() ? run() : folder; }
  [[nodiscard]] std::string record() const { return kept() + "/engine.json"; }
  /// Exists from `fettle stop` until the next start.
  [[nodiscard]] std::string stopped() const { return kept() + "/stopped"; }
  [[nodiscard]] std::string output() const { return kept() + "/output.log"; }
  [[nodiscard]] std::string previous_output() const { return kept() + "/previous-output.log"; }
  [[nodiscard]] std::string installation() const { return home() + "/installed.json"; }
  [[nodiscard]] std::string installation_lock() const { return home() + "/install.lock"; }
  /// A TrialRequest for the `fettle up` that runs. It is removed once its outcome is known.
  [[nodiscard]] std::string trial() const { return run() + "/trial.json"; }
  /// The same for the unit's next start, which removes it.
  [[nodiscard]] std::string next_trial() const { return home() + "/next-trial.json"; }
  [[nodiscard]] std::string trial_report() const { return home() + "/trial-report.json"; }
  /// Starts the installed command without Fettle.
  [[nodiscard]] std::string plain_script() const { return home() + "/engine.sh"; }
  [[nodiscard]] std::string secrets() const { return run() + "/secrets"; }
  [[nodiscard]] std::string socket() const { return run() + "/fettled.sock"; }
  [[nodiscard]] std::string gateway_socket() const { return run() + "/gateway.sock"; }
  [[nodiscard]] std::string gateway_state() const { return kept() + "/gateway.json"; }
  [[nodiscard]] std::string ca() const { return run() + "/ca.pem"; }
  [[nodiscard]] std::string certificate() const { return run() + "/member.pem"; }
  [[nodiscard]] std::string key() const { return run() + "/member.key"; }
};

}  // namespace fettle::cli::up
