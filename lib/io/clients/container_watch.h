// ContainerWatch: the containers of this host, kept current. It holds each runtime's event stream
// open, and lists the containers again after an event, and every few seconds in case one was lost.
// A container that has ended loses its addresses with the event, since the next one may get them.
// While a runtime does not respond, nothing is known of its containers. It only reads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "io/clients/container_answers.h"
#include "io/loop/listeners.h"
#include "io/loop/loop.h"

namespace fettle::io {

class ContainerWatch {
 public:
  static constexpr core::Duration kListEvery = std::chrono::seconds(5);
  static constexpr core::Duration kRetryEvery = std::chrono::milliseconds(500);

  ContainerWatch(Loop& loop, std::vector<std::string> sockets);
  ~ContainerWatch();
  ContainerWatch(const ContainerWatch&) = delete;
  ContainerWatch& operator=(const ContainerWatch&) = delete;
  ContainerWatch(ContainerWatch&&) = delete;
  ContainerWatch& operator=(ContainerWatch&&) = delete;

  /// Begins anew if these are other sockets.
  void use(std::vector<std::string> sockets);

  /// False for the first moments, until each runtime has responded or failed.
  [[nodiscard]] bool is_settled() const;
  /// The container that goes by `name`, running or not. NotFound: each runtime that has ever
  /// responded says that there is none. Conflict: the Compose service has replicas. Unreachable: it
  /// is not known, and the error names the runtime.
  [[nodiscard]] Result<ListedContainer> find(const std::string& name) const;
  /// Those of each runtime that responds.
  [[nodiscard]] std::vector<ListedContainer> all() const;
  /// One container for each replica's number of a Compose service. It fails like find(), but none
  /// is no error.
  [[nodiscard]] Result<std::vector<ListedContainer>> replicas_of(const std::string& service) const;

  /// What the events that were seen say of the container with this ID. Docker itself keeps only
  /// its newest 256 events.
  [[nodiscard]] ContainerEvents events_of(const std::string& id) const;

  /// The listeners are called on the loop, never from within, for as long as the result is held.
  /// `changed`: the results of the calls above may be different now.
  [[nodiscard]] std::shared_ptr<void> subscribe(std::function<void()> changed);
  /// Events of any container, as they come. Those of a runtime's absence are lost. Health checks
  /// and other `exec_*` events are left out.
  [[nodiscard]] std::shared_ptr<void> subscribe_to_events(
      std::function<void(const ContainerEvent&)> happened);

 private:
  class Runtime;

  [[nodiscard]] Result<std::vector<ListedContainer>> all_named(const std::string& name) const;
  void forget_stop(const std::string& id);
  void tell_change();
  void tell_event(const ContainerEvent& event);

  Loop& loop_;
  std::vector<std::string> sockets_;
  std::vector<std::unique_ptr<Runtime>> runtimes_;
  std::map<std::string, ContainerEvents> kept_events_;  // by ID, until it is removed
  Listeners<> listeners_;
  Listeners<ContainerEvent> event_listeners_;
};

}  // namespace fettle::io
