// OwnedFile: reads and changes the file of a FileBalancer. A change is: keep the old text in a side
// file, replace the file, activate, remove the side file. On failure the old text returns. A side
// file that is left shows a change that was cut short, and the next call finishes it. A person's
// edit is activated too, so that the file always says what is in force. The exception: while the
// load balancer is stopped, or all its servers are, the file is only written, and activated later.
// All of it blocks.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "directors/files/file_balancer.h"
#include "directors/files/server_addresses.h"

namespace fettle::directors {

/// What the spec says a generated file should list.
struct Expected {
  std::string service;  // empty: this is not the survey that the daemon repeats
  std::map<std::string, std::string> servers;  // by node, its address
  std::string requests;
};

class OwnedFile {
 public:
  /// For one activation. It goes on if its caller stops waiting.
  static constexpr core::Duration kActivationMax = std::chrono::seconds(8);
  /// A file that could not be activated is tried again once it changes, or after a pause that
  /// doubles, since each try may be a reload.
  static constexpr core::Duration kRetryAfter = std::chrono::seconds(2);
  static constexpr core::Duration kRetryMax = std::chrono::seconds(32);
  /// One change gets past so many names that do not resolve. Each costs an activation.
  static constexpr std::size_t kUnresolvedMax = 8;
  /// Such a name is tried again so often, while its server is to get requests.
  static constexpr core::Duration kUnresolvedEvery = std::chrono::seconds(5);
  /// Changes of containers within this time after a reload share the next one.
  static constexpr core::Duration kFollowGap = std::chrono::seconds(1);
  static constexpr core::Duration kTryWritingEvery = std::chrono::seconds(30);

  /// See DirectorContext::may_be_stopped. From any thread.
  void tolerate_stopped() { tolerates_stopped_ = true; }
  /// See Director::follow(). From any thread.
  void follow(const ServerContainers& containers);

  /// `only_reads`: it neither writes nor activates anything.
  Result<Observation> observe(FileBalancer& balancer, const Expected& expected, bool requests,
                              bool only_reads, core::Time until);
  /// All edits in one change. Refused: the file and the load balancer are as before.
  Status change(FileBalancer& balancer, const std::vector<ServerEdit>& edits);
  /// See Director::leave().
  Status leave(const FileBalancer& balancer);
  /// See Director::withdraw().
  Result<std::vector<std::string>> withdraw(FileBalancer& balancer, bool logs, bool only_reads);

 private:
  struct Contents {
    std::optional<std::string> text;  // nothing: a generated file does not exist yet
    Listing listing;
  };

  /// A failure, and when to try again.
  struct Backoff {
    Status failure;
    core::Time until;
    core::Duration pause{0};

    [[nodiscard]] bool holds() const { return !failure && io::Loop::now() < until; }
    Status note(Status result);
  };

  /// Null: they are not known.
  std::shared_ptr<const ServerContainers> containers() const;
  Roster roster_of(const Listing& listing) const;
  Status activate(FileBalancer& balancer, const Listing& listing);
  static Result<Contents> read(const FileBalancer& balancer, bool may_be_missing);
  static Result<Contents> rendered(const FileBalancer& balancer, const Contents& contents,
                                   const Roster& roster);
  Status settle(FileBalancer& balancer, Contents& contents, bool is_stale);
  Status commit(FileBalancer& balancer, Contents& contents, Roster roster);
  Status replace(FileBalancer& balancer, Contents& contents, const Roster& roster);
  Status only_write(const FileBalancer& balancer, Contents& contents, const Roster& roster);
  void retry_unresolved(FileBalancer& balancer, Contents& contents);
  Status follow_spec(FileBalancer& balancer, Contents& contents, const Expected& expected,
                     bool only_reads);
  Status follow_containers(FileBalancer& balancer, Contents& contents, const Roster& wanted);
  Status stand_back(FileBalancer& balancer, Contents& contents);
  Status keep_current(FileBalancer& balancer, Contents& contents, bool is_watch, core::Time until);
  void check_writing(const std::string& path, Survey& survey);

  std::optional<std::string> in_force_;  // the text; nothing: not known yet
  bool needs_activation_ = false;        // although the text is `in_force_`
  Backoff settling_;
  std::string settled_text_;  // of the last try
  Backoff following_;
  core::Time unresolved_due_;
  std::atomic<bool> tolerates_stopped_{false};
  ServerAddresses addresses_;
  bool log_switched_on_ = false;
  Status writable_;
  core::Time writing_due_;

  mutable std::mutex containers_mutex_;
  std::shared_ptr<const ServerContainers> containers_;
  std::shared_ptr<const ServerContainers> followed_;     // at the last try
  std::map<std::string, std::set<std::string>> loaded_;  // the addresses at the last activation
  std::optional<std::string> idle_text_;                 // as it was left when no server ran
  core::Time followed_at_;
  bool followed_in_vain_ = false;
};

}  // namespace fettle::directors
