#include "io/clients/container_watch.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/text.h"
#include "io/clients/container_api.h"
#include "io/loop/deadline.h"
#include "io/loop/timer.h"

namespace fettle::io {
namespace {

/// Podman has the second word of each pair.
bool ends_container(const std::string& action) {
  return action == "die" || action == "died" || action == "destroy" || action == "remove";
}

}  // namespace

/// The containers behind one socket.
class ContainerWatch::Runtime {
 public:
  Runtime(ContainerWatch& watch, std::string socket)
      : watch_(watch),
        socket_(std::move(socket)),
        api_(watch.loop_, {socket_}, ""),
        events_(watch.loop_),
        timer_(watch.loop_) {
    events_.set_keep(false);
    events_.set_on_body([this](std::string_view part) { return take_bytes(part); });
    list_in(core::Duration{0});
  }

  [[nodiscard]] bool has_responded() const { return has_responded_; }
  /// Nothing: the first request is under way.
  [[nodiscard]] const std::optional<Result<std::vector<ListedContainer>>>& list() const {
    return list_;
  }

 private:
  static constexpr std::size_t kEventBytesMax = std::size_t{1} << 20U;
  /// A burst of events costs one list.
  static constexpr core::Duration kGathers = std::chrono::milliseconds(20);

  void list_in(core::Duration wait) {
    timer_.start(wait, [this] { begin_list(); });
  }

  void begin_list() {
    if (!events_.busy()) open_events();
    listing_ = true;
    outdated_ = false;
    ended_.clear();
    being_confirmed_.merge(unconfirmed_);
    unconfirmed_.clear();
    api_.list([this](const Result<std::vector<ListedContainer>>& all) { take_list(all); });
  }

  void open_events() {
    line_.clear();
    const HttpRequest request{.path = "/events?filters=" + url_part(R"({"type":["container"]})"),
                              .host = "localhost"};
    events_.request({.unix_path = socket_}, request, kNoDeadline, [this](const HttpResult&) {
      // A runtime that shuts down closes its API, and then stops its containers as if on an order.
      unconfirmed_.merge(being_confirmed_);
      being_confirmed_.clear();
      const bool stopped_any = !unconfirmed_.empty();
      for (const std::string& id : std::exchange(unconfirmed_, {})) watch_.forget_stop(id);
      // The runtime may be restarting, and then its containers get other addresses.
      if (list_ && *list_) {
        take(fail(Code::Unreachable, "the container runtime at " + socket_ + " has gone away"));
      } else if (stopped_any) {
        watch_.tell_change();
      }
      outdated_ = true;
      if (!listing_) list_in(kRetryEvery);
    });
  }

  void take_list(Result<std::vector<ListedContainer>> all) {
    listing_ = false;
    has_responded_ = has_responded_ || all.has_value();
    // Without events nothing else shows a change.
    const bool hears = all && events_.busy();
    list_in(!hears ? kRetryEvery : outdated_ ? kGathers : kListEvery);
    if (!all) return take(fail(Code::Unreachable, all.error().what));
    being_confirmed_.clear();
    take(std::move(all));
  }

  void take(Result<std::vector<ListedContainer>> all) {
    if (all) {
      for (ListedContainer& one : *all) {
        const bool runs =
            one.status == "running" || one.status == "paused" || one.status == "stopping";
        std::erase_if(one.addresses, [&](const ContainerAddress& address) {
          return address.ip.empty() || !runs || ended_.contains(one.id);
        });
        if (runs && ended_.contains(one.id)) one.status = "exited";
      }
    }
    const bool same = list_ && list_->has_value() == all.has_value() &&
                      (all ? **list_ == *all : list_->error().what == all.error().what);
    list_ = std::move(all);
    if (!same) watch_.tell_change();
  }

  bool take_bytes(std::string_view part) {
    line_.append(part);
    for (std::size_t end = line_.find('\n'); end != std::string::npos; end = line_.find('\n')) {
      const auto event = parse_container_event(std::string_view(line_).substr(0, end));
      line_.erase(0, end + 1);
      if (event && !event->action.starts_with("exec") && !event->action.starts_with("health")) {
        take_event(*event);
      }
    }
    return line_.size() <= kEventBytesMax;
  }

  void take_event(const ContainerEvent& event) {
    if (event.action == "kill" || event.action == "stop") unconfirmed_.insert(event.container.id);
    watch_.tell_event(event);
    if (ends_container(event.action)) {
      ended_.insert(event.container.id);
      if (list_ && *list_) take(**list_);
    }
    if (!std::exchange(outdated_, true) && !listing_) list_in(kGathers);
  }

  ContainerWatch& watch_;
  std::string socket_;
  ContainerApi api_;
  HttpConnection events_;
  Timer timer_;
  std::string line_;  // of an event, without its end
  std::optional<Result<std::vector<ListedContainer>>> list_;
  std::set<std::string> ended_;  // IDs, since the newest request for the list began
  /// The IDs of containers that were stopped, until a later request for the list has a response.
  std::set<std::string> unconfirmed_;
  std::set<std::string> being_confirmed_;
  bool listing_ = false;
  bool outdated_ = false;  // an event came after that request began
  bool has_responded_ = false;
};

ContainerWatch::ContainerWatch(Loop& loop, std::vector<std::string> sockets) : loop_(loop) {
  use(std::move(sockets));
}

ContainerWatch::~ContainerWatch() = default;

void ContainerWatch::use(std::vector<std::string> sockets) {
  if (sockets == sockets_) return;
  sockets_ = std::move(sockets);
  runtimes_.clear();
  for (const std::string& socket : sockets_) {
    runtimes_.push_back(std::make_unique<Runtime>(*this, socket));
  }
}

bool ContainerWatch::is_settled() const {
  return std::ranges::all_of(runtimes_, [](const auto& one) { return one->list().has_value(); });
}

/// From the first runtime that has any.
Result<std::vector<ListedContainer>> ContainerWatch::all_named(const std::string& name) const {
  std::vector<std::string> problems;
  bool one_says_none = false;
  for (const auto& runtime : runtimes_) {
    const auto& list = runtime->list();
    if (!list) return fail(Code::Unreachable, "the container runtime has not responded yet");
    if (!*list) {
      if (runtime->has_responded()) return std::unexpected(list->error());
      problems.push_back(list->error().what);
      continue;
    }
    std::vector<ListedContainer> named;
    std::ranges::copy_if(**list, std::back_inserter(named),
                         [&](const ListedContainer& one) { return goes_by(one, name); });
    if (!named.empty()) return named;
    one_says_none = true;
  }
  if (one_says_none) return std::vector<ListedContainer>{};
  return fail(Code::Unreachable, problems.empty() ? "no container runtime" : problems.front());
}

std::vector<ListedContainer> ContainerWatch::all() const {
  std::vector<ListedContainer> containers;
  for (const auto& runtime : runtimes_) {
    const auto& list = runtime->list();
    if (list && *list) std::ranges::copy(**list, std::back_inserter(containers));
  }
  return containers;
}

Result<ListedContainer> ContainerWatch::find(const std::string& name) const {
  FETTLE_TRY(const std::vector<ListedContainer> named, all_named(name));
  if (named.empty()) return fail(Code::NotFound, "there is no container " + name + " on this host");
  return container_of_service(named, name);
}

Result<std::vector<ListedContainer>> ContainerWatch::replicas_of(const std::string& service) const {
  FETTLE_TRY(const std::vector<ListedContainer> named, all_named(service));
  std::set<std::uint32_t> numbers;
  for (const ListedContainer& one : named) numbers.insert(replica_number_of(one));
  numbers.erase(0);
  std::vector<ListedContainer> replicas;
  for (const std::uint32_t number : numbers) {
    FETTLE_TRY(ListedContainer one,
               container_of_service(named, service + "/" + std::to_string(number)));
    replicas.push_back(std::move(one));
  }
  return replicas;
}

std::shared_ptr<void> ContainerWatch::subscribe(std::function<void()> changed) {
  return listeners_.add(std::move(changed));
}

std::shared_ptr<void> ContainerWatch::subscribe_to_events(
    std::function<void(const ContainerEvent&)> happened) {
  return event_listeners_.add(std::move(happened));
}

void ContainerWatch::tell_change() { listeners_.call(); }

ContainerEvents ContainerWatch::events_of(const std::string& id) const {
  const auto kept = kept_events_.find(id);
  return kept == kept_events_.end() ? ContainerEvents{} : kept->second;
}

void ContainerWatch::forget_stop(const std::string& id) {
  const auto kept = kept_events_.find(id);
  if (kept != kept_events_.end()) kept->second.signalled = kept->second.stopped = {};
}

void ContainerWatch::tell_event(const ContainerEvent& event) {
  constexpr std::size_t kKeptMax = 4096;
  const std::string& id = event.container.id;
  if (kept_events_.size() >= kKeptMax && !kept_events_.contains(id)) {
    kept_events_.erase(std::ranges::min_element(kept_events_, {},
                                                [](const auto& kept) { return kept.second.died; }));
  }
  add_event(kept_events_[id], event);
  event_listeners_.call(event);
  if (event.action == "destroy" || event.action == "remove") kept_events_.erase(id);
}

}  // namespace fettle::io
