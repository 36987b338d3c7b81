// A container as a Runtime, by Docker's API. Its state is polled, since a runtime may send no
// events. An order is sent once: after a lost response, the state shows whether it was carried out.
#include <optional>
#include <utility>

#include "actions/container_facts.h"
#include "actions/container_log.h"
#include "actions/runtime.h"
#include "io/clients/container_api.h"
#include "io/loop/one_answer.h"
#include "io/net/address.h"

namespace fettle::actions {
namespace {

using core::Duration;
using Ask = core::UnitWork::Ask;

constexpr Duration kPollEvery = std::chrono::milliseconds(500);
/// Compose removes a container before it gives its name to the new one.
constexpr Duration kReplacedWithin = std::chrono::seconds(3);
/// After an order, the runtime may be silent for this long.
constexpr Duration kRecoversWithin = std::chrono::seconds(30);

Argv signal_command(const char* signal, const std::vector<io::UnitProcess>& processes) {
  if (processes.empty()) return {};
  Argv argv{"/bin/kill", "-s", signal};
  for (const io::UnitProcess& process : processes) argv.push_back(std::to_string(process.pid));
  return argv;
}

/// The host's network is listed without an address.
std::vector<std::string> addresses_of(const io::Container& container) {
  std::vector<std::string> all;
  for (const io::ContainerAddress& address : container.addresses) {
    if (io::parse_numeric(address.ip, 0)) all.push_back(address.ip);
  }
  return all;
}

/// Signals go to the processes directly: a kill by the API counts as an operator's stop, which
/// turns the restart policy off.
UnitCommands commands_for(const io::Container& container, const std::string& socket) {
  const auto post = [&](const char* verb) {
    return Argv{"/usr/bin/curl",
                "--silent",
                "--show-error",
                "--fail",
                "--noproxy",
                "*",
                "--unix-socket",
                socket,
                "--request",
                "POST",
                "http://localhost/containers/" + container.id + "/" + verb};
  };
  auto processes = io::processes_of_container(static_cast<pid_t>(container.pid), container.id);
  UnitCommands commands{.stop = post("stop?t=5"),
                        .start = post("start"),
                        .freeze = signal_command("STOP", processes),
                        .thaw = signal_command("CONT", processes),
                        .why_missing = "this member sees no process of container " +
                                       container.name + ", which is " + container.status,
                        .runs = container.status == "running",
                        .addresses = addresses_of(container)};
  // The others end with the first.
  std::erase_if(processes, [&](const io::UnitProcess& process) {
    return std::cmp_not_equal(process.pid, container.pid);
  });
  commands.kill = signal_command("KILL", processes);
  if (container.auto_remove) {
    commands.stop = commands.kill = {};
    commands.why_missing = "container " + container.name + " is removed when it ends (--rm)";
  }
  return commands;
}

class ContainerRuntime final : public Runtime {
 public:
  ContainerRuntime(io::Loop& loop, io::Worker& files, const std::vector<std::string>& sockets,
                   const std::string& name, KeptEvents kept)
      : loop_(loop),
        files_(files),
        name_(name),
        kept_(std::move(kept)),
        watched_(loop, sockets, name),
        read_(loop, sockets, name),
        poll_(loop),
        reading_(loop),
        commands_(loop) {}

  void watch(Done<core::UnitFacts> report) override {
    report_ = std::move(report);
    poll();
  }

  void ask(Ask what, const core::UnitOrder& order) override {
    if (what == Ask::Kill || what == Ask::Nothing) return;  // the runtime kills after `kill_after`
    if (order.stays_stopped && container_.auto_remove) {
      return poll_.start(Duration{0}, [this] {
        report_(
            fail(Code::Refused, "it was started with --rm, so a stop would remove it for good"));
      });
    }
    ordered_ = what;
    watched_.give_up();
    // While the request is open, all that is known is that the runtime works on it.
    poll_.start(Duration{0}, [this] { report_(under_way()); });
    const char* verb = what == Ask::Start ? "start" : what == Ask::Stop ? "stop" : "restart";
    watched_.order(verb, order.kill_after,
                   [this, killed_at = io::Loop::now() + order.kill_after,
                    stops_within = order.kill_after](const Status& status) {
                     poll_.stop();
                     if (!status && status.error().code == Code::Refused) {
                       still_ends_ = ordered_ != Ask::Start && io::Loop::now() >= killed_at;
                       if (!still_ends_) return report_(std::unexpected(status.error()));
                     } else if (!status) {
                       doubt_ = {.error = status.error(),
                                 .until = io::Loop::now() + stops_within + kRecoversWithin};
                     }
                     poll();
                   });
  }

  void read(LogTail tail, Done<UnitReading> done) override {
    reading_.begin(kReadWithin, std::move(done), host_is_busy);
    read_.inspect([this, tail](const Result<io::Container>& found) {
      if (!found) return reading_.answer(std::unexpected(found.error()));
      if (tail.lines == 0) return read_processes(*found, {});
      read_log(*found, tail);
    });
  }

  [[nodiscard]] std::string why_not_at(const std::string& host) const override {
    return address_mismatch(container_, name_, host);
  }

  [[nodiscard]] std::vector<std::string> addresses() const override {
    if (container_.status != "running") return {};
    std::vector<std::string> own = addresses_of(container_);
    if (own.empty()) own.emplace_back(kHostNetwork);
    return own;
  }

  void follow(const std::string& position, Done<io::LogReader> done) override {
    read_.inspect([this, position, done = std::move(done)](const Result<io::Container>& found) {
      if (!found) return done(std::unexpected(found.error()));
      follow_log(ContainerLog(position, log_begins(found->started, found->finished)), done);
    });
  }

  void commands(Done<UnitCommands> done) override {
    commands_.begin(kReadWithin, std::move(done), host_is_busy);
    read_.inspect([this](const Result<io::Container>& found) {
      if (!found) return commands_.answer(std::unexpected(found.error()));
      commands_.answer_from(
          files_, loop_,
          [container = *found, socket = read_.socket()] { return commands_for(container, socket); },
          host_is_busy());
    });
  }

 private:
  /// An order whose response was lost.
  struct Doubt {
    Error error;
    core::Time until;
  };

  /// Lines with whole prompts may exceed the bound of a response. Then fewer are read.
  void read_log(const io::Container& container, LogTail tail) {
    read_.log(tail.lines, tail.since, tail.until,
              [this, container, tail](const Result<std::vector<std::string>>& log) {
                constexpr std::size_t kFewLines = 60;
                if (!log && log.error().code == Code::Corrupt && tail.lines > kFewLines) {
                  return read_log(container, {kFewLines, tail.since, tail.until});
                }
                // Some logging drivers cannot be read back.
                read_processes(container, log ? *log : std::vector{"no log: " + log.error().what});
              });
  }

  void follow_log(ContainerLog log, const Done<io::LogReader>& done) {
    read_.stamped_log(
        log.lines(), log.since(), [this, log, done](const Result<std::string>& body) mutable {
          if (body) return done(io::LogReader(std::bind_front(&ContainerLog::read, log, *body)));
          if (body.error().code == Code::Corrupt && log.ask_for_less())
            return follow_log(log, done);
          done(std::unexpected(body.error()));
        });
  }

  void read_processes(const io::Container& container, const std::vector<std::string>& log) {
    const auto work = [container, log] {
      return UnitReading{
          .processes = io::processes_of_container(static_cast<pid_t>(container.pid), container.id),
          .log = log,
          .state = state_in_words(container),
          .started = container.started};
    };
    reading_.answer_from(files_, loop_, work, host_is_busy());
  }

  void poll() {
    watched_.inspect([this](const Result<io::Container>& found) {
      if (!found) return failed(found.error());
      failing_since_.reset();
      const io::Container before = std::exchange(container_, *found);
      const bool runs = found->status == "running";
      const bool again = runs && before.id == found->id && before.started != found->started;
      // Who ended it matters only until the decision to act, or to watch it come up.
      const bool decided = ordered_ != Ask::Nothing || (runs && last_.active == "active");
      if (decided && !again) return report(std::nullopt);
      watched_.events(again ? before.started : found->started,
                      [this, decided](io::ContainerEvents events) {
                        if (kept_) events = with_kept(events, kept_(container_.id));
                        if (!events.exit_code.empty()) last_end_ = "exit code " + events.exit_code;
                        report(decided ? std::nullopt : std::optional(events));
                      });
    });
  }

  void failed(const Error& error) {
    const core::Time now = io::Loop::now();
    if (!failing_since_) failing_since_ = now;
    const bool gone = error.code == Code::NotFound;
    if (gone && ordered_ == Ask::Stop) {  // --rm
      return report_(core::UnitFacts{.load = "loaded", .active = "inactive"});
    }
    const bool decided = ordered_ != Ask::Nothing || !last_.load.empty();
    const Duration patience = gone ? kReplacedWithin : decided ? kRecoversWithin : Duration{0};
    if (now - *failing_since_ < patience) return poll_.start(kPollEvery, [this] { poll(); });
    report_(fail(ordered_ == Ask::Nothing ? error.code : Code::InDoubt, error.what));
  }

  void report(const std::optional<io::ContainerEvents>& events) {
    if (ordered_ == Ask::Stop) container_.restart_policy = "no";  // a stop turns it off
    const char* program = watched_.socket().contains("podman") ? "podman" : "docker";
    core::UnitFacts facts = facts_of(container_, events, io::Loop::wall_now(), program);
    if (!facts.end.empty()) last_end_ = facts.end;
    facts.end = last_end_;
    const bool ended = container_.status == "exited" || container_.status == "stopped";
    still_ends_ = still_ends_ && facts.invocation == last_.invocation;
    if (still_ends_ && !ended) {
      facts = under_way();
    } else if (std::exchange(still_ends_, false) && ordered_ == Ask::Restart) {
      return ask(Ask::Start, {});
    }
    if (doubt_) {
      const bool done =
          ordered_ == Ask::Stop ? facts.active == "inactive" : facts.invocation != last_.invocation;
      if (!done && io::Loop::now() >= doubt_->until) return report_(std::unexpected(doubt_->error));
      facts = done ? facts : under_way();
      if (done) doubt_.reset();
    }
    last_ = facts;
    poll_.start(kPollEvery, [this] { poll(); });
    report_(facts);
  }

  [[nodiscard]] core::UnitFacts under_way() const {
    core::UnitFacts facts = last_;
    facts.active = "deactivating";
    facts.job = true;
    facts.restarting = false;
    return facts;
  }

  io::Loop& loop_;
  io::Worker& files_;
  std::string name_;
  KeptEvents kept_;
  io::ContainerApi watched_;  // polls and orders
  io::ContainerApi read_;
  io::Timer poll_;
  io::OneAnswer<Result<UnitReading>> reading_;
  io::OneAnswer<Result<UnitCommands>> commands_;
  Done<core::UnitFacts> report_;
  io::Container container_;
  core::UnitFacts last_;
  std::string last_end_ = "its exit code is unknown";  // the state loses it at the next start
  Ask ordered_ = Ask::Nothing;
  std::optional<Doubt> doubt_;
  /// The order failed after the kill. Docker waits only about 12 s for a killed container, which an
  /// engine may need to free its memory. It then skips the start, and the restart policy is off.
  bool still_ends_ = false;
  std::optional<core::Time> failing_since_;
};

}  // namespace

std::unique_ptr<Runtime> container_runtime(io::Loop& loop, io::Worker& files,
                                           const std::string& socket, const std::string& name,
                                           KeptEvents kept) {
  return std::make_unique<ContainerRuntime>(loop, files, io::container_sockets(socket), name,
                                            std::move(kept));
}

}  // namespace fettle::actions
