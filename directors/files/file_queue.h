// FileQueue: the one line in which all surveys and changes of a load balancer's file wait. A thread
// of its own serves it while it is not empty, so a slow reload delays nothing else. Changes that
// wait next to each other become one.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "directors/files/owned_file.h"

namespace fettle::directors {

class FileQueue : public std::enable_shared_from_this<FileQueue> {
 public:
  /// The first change waits so long for others that belong with it.
  static constexpr core::Duration kGatherFor = std::chrono::milliseconds(5);

  struct Order {
    ServerEdit edit;
    core::Time until;
    std::weak_ptr<void> wanted;  // expired: it was cancelled
  };
  /// Its functions run on the queue's thread. A job is a survey or a change.
  struct Job {
    std::function<void(OwnedFile&)> survey;
    std::shared_ptr<FileBalancer> balancer;
    core::Options options;  // only changes with equal options are joined
    std::vector<Order> orders;
    std::function<void(Status)> changed;
  };

  /// The same for each caller in this process.
  static std::shared_ptr<FileQueue> of(const std::string& path);
  void submit(Job job);
  void tolerate_stopped() { file_.tolerate_stopped(); }
  void follow(const ServerContainers& containers) { file_.follow(containers); }

 private:
  void serve();
  /// The next job, with the changes that can join it. Empty: the thread is to end.
  std::vector<Job> take();
  void change(const std::vector<Job>& jobs);

  std::mutex mutex_;
  std::deque<Job> jobs_;
  bool serving_ = false;
  OwnedFile file_;  // the thread's
};

}  // namespace fettle::directors
