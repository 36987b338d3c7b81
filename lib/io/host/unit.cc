#include "io/host/unit.h"

#include <poll.h>
#include <sys/socket.h>
#include <systemd/sd-bus.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <utility>

#include "io/host/accounts.h"
#include "io/loop/blocking_call.h"
#include "io/loop/descriptor.h"
#include "io/loop/timer.h"

namespace fettle::io {
namespace {

constexpr const char* kSystemd = "org.freedesktop.systemd1";
constexpr const char* kManagerPath = "/org/freedesktop/systemd1";
constexpr const char* kManager = "org.freedesktop.systemd1.Manager";
constexpr const char* kProperties = "org.freedesktop.DBus.Properties";

using Ask = core::UnitWork::Ask;

std::string error_of(int code) { return std::strerror(-code); }

/// The moments of systemd's monotonic clock that tell how a unit began and ended, in microseconds.
struct Moments {
  std::uint64_t began = 0;    // its main process
  std::uint64_t ended = 0;    // the same
  std::uint64_t stopped = 0;  // it left the active state
  std::uint64_t active = 0;   // it entered that
};

/// What one property says; those that are not named here are passed over.
struct Properties {
  core::UnitFacts facts;
  Moments moments;
  std::string file_state;  // `enabled`, `disabled`, `static`
  std::string type, notify_access;
  std::uint64_t stop_timeout_us = 0;
  std::uint32_t control_pid = 0;
  std::int32_t end_code = 0;
  std::int32_t end_status = 0;

  int take(sd_bus_message* reply, const std::string& name) {
    if (name == "LoadState") return text(reply, facts.load);
    if (name == "ActiveState") return text(reply, facts.active);
    if (name == "Result") return text(reply, facts.result);
    if (name == "MainPID") return sd_bus_message_read(reply, "v", "u", &facts.pid);
    if (name == "NRestarts") return sd_bus_message_read(reply, "v", "u", &facts.restarts);
    if (name == "ExecMainCode") return sd_bus_message_read(reply, "v", "i", &end_code);
    if (name == "ExecMainStatus") return sd_bus_message_read(reply, "v", "i", &end_status);
    if (name == "ExecMainStartTimestampMonotonic") return moment(reply, moments.began);
    if (name == "ExecMainExitTimestampMonotonic") return moment(reply, moments.ended);
    if (name == "ActiveExitTimestampMonotonic") return moment(reply, moments.stopped);
    if (name == "ActiveEnterTimestampMonotonic") return moment(reply, moments.active);
    if (name == "TimeoutStopUSec") return moment(reply, stop_timeout_us);
    if (name == "Type") return text(reply, type);
    if (name == "NotifyAccess") return text(reply, notify_access);
    if (name == "InvocationID") return invocation(reply);
    if (name == "ExecStart") return command(reply);
    if (name == "FragmentPath") return text(reply, *facts.files.emplace(facts.files.begin()));
    if (name == "DropInPaths") return drop_ins(reply);
    if (name == "Job") return job(reply);
    if (name == "ControlPID") return sd_bus_message_read(reply, "v", "u", &control_pid);
    if (name == "UnitFileState") return text(reply, file_state);
    return sd_bus_message_skip(reply, "v");
  }

  core::UnitFacts whole() && {
    timespec at{};
    clock_gettime(CLOCK_MONOTONIC, &at);
    const auto now = std::chrono::seconds(at.tv_sec) + std::chrono::nanoseconds(at.tv_nsec);
    facts.age = now - std::chrono::microseconds(moments.began);
    facts.forgotten = facts.active == "inactive" && moments.ended == 0;
    // systemd stops it by itself, too: when memory is short, or its watchdog hears nothing.
    const bool by_itself = facts.result == "oom-kill" || facts.result == "watchdog" ||
                           facts.result == "timeout" || facts.result == "core-dump";
    facts.told_to_stop =
        moments.stopped > moments.began && moments.stopped < moments.ended && !by_itself;
    facts.out_of_memory = facts.result == "oom-kill";
    facts.stop_command = control_pid != 0;
    facts.stop_timeout = std::chrono::microseconds(std::min<std::uint64_t>(
        stop_timeout_us, core::kStopTimeoutMax / std::chrono::microseconds(1)));
    facts.enabled = file_state.starts_with("enabled");
    if (type.starts_with("notify") && facts.active == "active" && moments.active > moments.began)
      facts.ready_after = std::chrono::microseconds(moments.active - moments.began);
    facts.only_main_notifies = notify_access == "main";
    if (end_code == CLD_EXITED) facts.end = "exit code " + std::to_string(end_status);
    if (end_code == CLD_KILLED || end_code == CLD_DUMPED) {
      facts.end = "killed by signal " + std::to_string(end_status);
    }
    return std::move(facts);
  }

 private:
  static int text(sd_bus_message* reply, std::string& into) {
    const char* value = nullptr;
    const int read = sd_bus_message_read(reply, "v", "s", &value);
    if (read > 0) into = value;
    return read;
  }
  static int moment(sd_bus_message* reply, std::uint64_t& into) {
    return sd_bus_message_read(reply, "v", "t", &into);
  }
  int invocation(sd_bus_message* reply) {
    int read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_VARIANT, "ay");
    if (read < 0) return read;
    const void* bytes = nullptr;
    std::size_t size = 0;
    read = sd_bus_message_read_array(reply, 'y', &bytes, &size);
    if (read >= 0 && size > 0) facts.invocation.assign(static_cast<const char*>(bytes), size);
    return read < 0 ? read : sd_bus_message_exit_container(reply);
  }
  /// Of several commands it keeps the last.
  int command(sd_bus_message* reply) {
    int read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_VARIANT, nullptr);
    if (read >= 0) read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_ARRAY, nullptr);
    while (read >= 0 &&
           sd_bus_message_enter_container(reply, SD_BUS_TYPE_STRUCT, "sasbttttuii") > 0) {
      const char* word = "";
      read = sd_bus_message_read(reply, "s", &word);
      facts.command = {word};
      if (read >= 0) read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_ARRAY, "s");
      if (read >= 0) read = sd_bus_message_read(reply, "s", &word);  // argv[0] may be any name
      while (read > 0 && sd_bus_message_read(reply, "s", &word) > 0)
        facts.command.emplace_back(word);
      if (read >= 0) read = sd_bus_message_exit_container(reply);
      if (read >= 0) read = sd_bus_message_skip(reply, "bttttuii");
      if (read >= 0) read = sd_bus_message_exit_container(reply);
    }
    if (read >= 0) read = sd_bus_message_exit_container(reply);
    return read < 0 ? read : sd_bus_message_exit_container(reply);
  }
  int drop_ins(sd_bus_message* reply) {
    int read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_VARIANT, "as");
    if (read >= 0) read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_ARRAY, "s");
    const char* path = "";
    while (read >= 0 && sd_bus_message_read(reply, "s", &path) > 0) facts.files.emplace_back(path);
    if (read >= 0) read = sd_bus_message_exit_container(reply);
    return read < 0 ? read : sd_bus_message_exit_container(reply);
  }
  int job(sd_bus_message* reply) {
    std::uint32_t id = 0;
    const char* path = nullptr;
    const int read = sd_bus_message_read(reply, "v", "(uo)", &id, &path);
    facts.job = id != 0;
    return read;
  }
};

Result<core::UnitFacts> facts_in(sd_bus_message* reply) {
  Properties properties;
  int read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_ARRAY, "{sv}");
  while (read >= 0) {
    read = sd_bus_message_enter_container(reply, SD_BUS_TYPE_DICT_ENTRY, "sv");
    if (read <= 0) break;
    const char* name = nullptr;
    read = sd_bus_message_read(reply, "s", &name);
    if (read >= 0) read = properties.take(reply, name);
    if (read >= 0) read = sd_bus_message_exit_container(reply);
  }
  if (read < 0) return fail(Code::Io, "systemd's response cannot be read: " + error_of(read));
  return std::move(properties).whole();
}

}  // namespace

class Unit::Bus {
 public:
  Bus(Loop& loop, const core::SystemdUnit& unit, Heard heard, std::string address)
      : loop_(loop),
        name_(unit.name),
        address_(std::move(address)),
        heard_(std::move(heard)),
        soon_(loop) {
    soon_.start(core::Duration{0},
                [this, user = unit.user] { user.empty() ? open() : find_user(user); });
  }
  ~Bus() {
    poll_.reset();
    if (bus_ != nullptr) sd_bus_close_unref(bus_);
  }
  Bus(const Bus&) = delete;
  Bus& operator=(const Bus&) = delete;

  void ask(Ask order) {
    if (order == Ask::Nothing) return;
    ++asked_;  // what was read before is old
    const char* unit = name_.c_str();
    const auto call = [&](const char* method) {
      return sd_bus_call_method_async(bus_, nullptr, kSystemd, kManagerPath, kManager, method,
                                      on_order, this, "ss", unit, "replace");
    };
    const int sent = order == Ask::Start     ? call("StartUnit")
                     : order == Ask::Stop    ? call("StopUnit")
                     : order == Ask::Restart ? call("RestartUnit")
                                             : kill();
    if (sent < 0) fail_soon("systemd cannot be asked: " + error_of(sent));
    watch();
  }

  /// Without a reply: if this fails, so does the order that follows.
  void reset_failed() {
    sd_bus_call_method_async(bus_, nullptr, kSystemd, kManagerPath, kManager, "ResetFailedUnit",
                             nullptr, nullptr, "s", name_.c_str());
  }

  void read_again() {
    if (path_.empty()) return;  // the first reading is still to come
    read();
    watch();
  }

 private:
  /// Each callback of the bus runs in process(), which owns the stack.
  static int on_order(sd_bus_message* reply, void* self, sd_bus_error*) {
    auto* bus = static_cast<Bus*>(self);
    if (const sd_bus_error* error = sd_bus_message_get_error(reply); error != nullptr) {
      bus->tell(fail(Code::Refused, error->message == nullptr ? error->name : error->message));
      return 0;
    }
    bus->read();
    return 0;
  }
  static int on_unit(sd_bus_message* reply, void* self, sd_bus_error*) {
    auto* bus = static_cast<Bus*>(self);
    const char* path = nullptr;
    if (sd_bus_message_get_error(reply) != nullptr || sd_bus_message_read(reply, "o", &path) < 0) {
      bus->tell(fail(Code::NotFound, "'" + bus->name_ + "' is not a valid unit of systemd"));
      return 0;
    }
    bus->path_ = path;
    const int watched = sd_bus_match_signal_async(bus->bus_, nullptr, nullptr, path, kProperties,
                                                  "PropertiesChanged", on_signal, nullptr, self);
    // A reload of the unit's file changes its command without that signal.
    sd_bus_match_signal_async(bus->bus_, nullptr, nullptr, kManagerPath, kManager, "Reloading",
                              on_change, nullptr, self);
    if (watched < 0) {
      bus->tell(fail(Code::Io, "systemd's news cannot be heard: " + error_of(watched)));
      return 0;
    }
    bus->read();
    return 0;
  }
  /// systemd forgets a disabled unit as soon as it has stopped, which may be before it is read
  /// again. But it signals each state, and only an order leaves a job at a unit that deactivates.
  static int on_signal(sd_bus_message* signal, void* self, sd_bus_error* error) {
    auto* bus = static_cast<Bus*>(self);
    if (sd_bus_message_skip(signal, "s") >= 0) bus->note_state(facts_in(signal));
    return on_change(signal, self, error);
  }
  void note_state(const Result<core::UnitFacts>& facts) {
    if (!facts || facts->active.empty() || facts->active == "inactive") return;
    stop_ordered_ = facts->active == "deactivating" && facts->job;
  }
  static int on_change(sd_bus_message*, void* self, sd_bus_error*) {
    static_cast<Bus*>(self)->read();
    return 0;
  }
  static int on_facts(sd_bus_message* reply, void* self, sd_bus_error*) {
    auto* bus = static_cast<Bus*>(self);
    if (bus->reading_ > 1) {  // something changed since it was asked
      bus->reading_ = 0;
      bus->read();
      return 0;
    }
    bus->reading_ = 0;
    if (sd_bus_message_get_error(reply) != nullptr) {
      bus->tell(fail(Code::Io, "systemd does not tell of " + bus->name_));
    } else if (bus->asked_ == 0) {
      Result<core::UnitFacts> facts = facts_in(reply);
      bus->note_state(facts);
      if (facts && facts->forgotten) facts->told_to_stop = bus->stop_ordered_;
      bus->tell(std::move(facts));
    }
    return 0;
  }

  void find_user(const std::string& user) {
    const auto found = std::make_shared<Result<Account>>();
    const auto connect = [this, found] {
      if (!*found) return tell_now(std::unexpected(found->error()));
      user_ = **found;
      address_ = "unix:path=" + user_->runtime_folder() + "/systemd/private";
      open();
    };
    lookup_.emplace(loop_, BlockingCall::unique_key());
    if (!lookup_->start([found, user] { *found = find_account(user); }, connect))
      fail_soon("this host is too busy");
  }

  /// The user owns the socket's folder, and could link it to the system's systemd.
  [[nodiscard]] bool peer_is_user() const {
    ucred peer{};
    socklen_t size = sizeof peer;
    return getsockopt(sd_bus_get_fd(bus_), SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
           peer.uid == user_->uid;
  }

  void open() {
    int made = sd_bus_new(&bus_);
    if (made >= 0) made = sd_bus_set_address(bus_, address_.c_str());
    if (made >= 0) made = sd_bus_start(bus_);
    if (user_ && made != -EACCES && (made < 0 || !peer_is_user())) {
      return tell_now(
          fail(Code::Unreachable, "the systemd of " + user_->name +
                                      " does not run. To keep it running: loginctl enable-linger " +
                                      user_->name));
    }
    if (made < 0) return tell_now(fail(Code::Unreachable, "no systemd here: " + error_of(made)));
    auto poll = std::make_unique<uv_poll_t>();
    FETTLE_ASSERT(uv_poll_init(loop_.raw(), poll.get(), sd_bus_get_fd(bus_)) == 0);
    poll->data = this;
    poll_ = Handle<uv_poll_t>(std::move(poll));
    sd_bus_call_method_async(bus_, nullptr, kSystemd, kManagerPath, kManager, "LoadUnit", on_unit,
                             this, "s", name_.c_str());
    watch();
  }

  /// An error says nothing: systemd 255 can give one although the processes die. The unit's state
  /// is read either way.
  int kill() {
    return sd_bus_call_method_async(bus_, nullptr, kSystemd, kManagerPath, kManager, "KillUnit",
                                    on_change, this, "ssi", name_.c_str(), "all", SIGKILL);
  }

  /// One question at a time; what changes meanwhile is asked for once more.
  void read() {
    asked_ = 0;
    if (++reading_ > 1) return;
    sd_bus_call_method_async(bus_, nullptr, kSystemd, path_.c_str(), kProperties, "GetAll",
                             on_facts, this, "s", "");
  }

  void watch() {
    if (!poll_ || bus_ == nullptr) return;
    const int wanted = sd_bus_get_events(bus_);
    if (wanted < 0) return fail_soon("systemd hung up");
    const int events =
        ((wanted & POLLIN) != 0 ? UV_READABLE : 0) | ((wanted & POLLOUT) != 0 ? UV_WRITABLE : 0);
    uv_poll_start(poll_.get(), events, [](uv_poll_t* handle, int, int) {
      if (handle->data != nullptr) static_cast<Bus*>(handle->data)->process();
    });
  }

  void process() {
    int more = 1;
    while (more > 0 && !told_) more = sd_bus_process(bus_, nullptr);
    if (more < 0 && !told_) told_ = fail(Code::Io, "systemd hung up: " + error_of(more));
    if (!told_) return watch();
    tell_now(*std::exchange(told_, std::nullopt));  // may destroy this
  }

  /// Handed on once the bus is done with its message.
  void tell(Result<core::UnitFacts> facts) { told_ = std::move(facts); }
  void tell_now(Result<core::UnitFacts> facts) {
    if (!facts) {
      poll_.reset();
    } else {
      soon_.start(core::Duration{0}, [this] { process(); });  // there may be more to read
    }
    const Heard heard = heard_;
    heard(std::move(facts));
  }
  void fail_soon(const std::string& why) {
    soon_.start(core::Duration{0}, [this, why] { tell_now(fail(Code::Io, why)); });
  }

  Loop& loop_;
  std::string name_;
  std::string address_;
  Heard heard_;
  Timer soon_;
  std::optional<BlockingCall> lookup_;
  std::optional<Account> user_;  // nothing: the unit is the system's
  sd_bus* bus_ = nullptr;
  Handle<uv_poll_t> poll_;
  std::string path_;
  int asked_ = 0;              // orders that systemd has not taken yet
  int reading_ = 0;            // one question is out, and so many changes less one have come since
  bool stop_ordered_ = false;  // its newest state before `inactive` was a stop on an order
  std::optional<Result<core::UnitFacts>> told_;
};

Unit::Unit(Loop& loop, const std::string& name, Heard heard, std::string address)
    : bus_(std::make_unique<Bus>(loop, core::systemd_unit_of(name), std::move(heard),
                                 std::move(address))) {}
Unit::~Unit() = default;
void Unit::ask(core::UnitWork::Ask order) { bus_->ask(order); }
void Unit::reset_failed() { bus_->reset_failed(); }
void Unit::read_again() { bus_->read_again(); }

}  // namespace fettle::io
