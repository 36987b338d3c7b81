// A node with a `restart_command` as a Runtime. Its state is that of the process at its port. A
// restart counts as a new start once the command has succeeded, or another process has the port.
// That start has failed if the command has left nothing that could be the loading engine.
#include <optional>
#include <utility>

#include "actions/detached_command.h"
#include "actions/runtime.h"
#include "core/model/hang_limits.h"
#include "io/host/journal.h"
#include "io/host/port_owner.h"
#include "io/host/proc_files.h"
#include "io/host/started_processes.h"

namespace fettle::actions {
namespace {

class CommandRuntime final : public Runtime {
 public:
  CommandRuntime(io::Loop& loop, io::Worker& files, io::Processes& processes,
                 core::RestartCommand command, core::Address address)
      : loop_(loop),
        files_(files),
        processes_(processes),
        command_(std::move(command)),
        address_(std::move(address)),
        reading_(loop),
        search_(loop),
        soon_(loop) {}

  void watch(Done<core::UnitFacts> report) override {
    report_ = std::move(report);
    watcher_.emplace(loop_, address_, [this](const Result<core::UnitFacts>& facts) {
      owner_ = facts.value();
      if (failure_ == "" && owner_.pid == 0) look_for_start();
      report_(run_ ? during_restart() : owner_);
    });
  }

  void ask(core::UnitWork::Ask what, const core::UnitOrder& /*order*/) override {
    if (what == core::UnitWork::Ask::Stop) {
      watcher_.reset();
      return soon_.start(core::Duration{0}, [this] {
        report_(fail(Code::Refused, "a `restart_command` cannot stop a node"));
      });
    }
    before_ = owner_.invocation;
    began_ = io::Loop::now();
    run_.emplace(loop_, files_, processes_, command_, [this](const std::string& failure) {
      failure_ = failure;
      search_at_ = start_seen_at_ = io::Loop::now();
      started_ = io::StartedProcesses(io::Loop::now());
      report_(during_restart());
    });
  }

  void read(LogTail tail, Done<UnitReading> done) override {
    reading_.begin(kReadWithin, std::move(done), host_is_busy);
    reader_.emplace(loop_, address_, [this, tail](const Result<core::UnitFacts>& facts) {
      const auto work = [tail, main = static_cast<pid_t>(facts->pid),
                         unit = run_ ? run_->unit() : ""] {
        std::vector<pid_t> pids = io::processes_below(main);
        if (main != 0) pids.push_back(main);
        UnitReading reading{.processes = io::look_at(pids)};
        if (!unit.empty())
          std::tie(reading.log, reading.started) =
              io::journal_tail(unit, tail.lines, tail.since, tail.until);
        return reading;
      };
      reading_.answer_from(files_, loop_, work, host_is_busy());
      reader_.reset();
    });
  }

  void follow(const std::string& /*position*/, Done<io::LogReader> done) override {
    soon_.start(core::Duration{0}, [done = std::move(done)] {
      done(fail(Code::Refused, "a `restart_command` has no log"));
    });
  }

  void commands(Done<UnitCommands> done) override {
    soon_.start(core::Duration{0}, [done = std::move(done)] { done(no_drill_commands()); });
  }

 private:
  void look_for_start() {
    constexpr core::Duration kSearchEvery = std::chrono::seconds(5);
    if (io::Loop::now() < search_at_) return;
    search_at_ = io::Loop::now() + kSearchEvery;
    const auto take = [this](const Result<io::NewProcesses>& found) {
      if (!found || started_.take(*found, io::Loop::now())) start_seen_at_ = io::Loop::now();
      if (io::Loop::now() - start_seen_at_ >= core::kIdleStartFor)
        failure_ = "the command has succeeded, but left no process running";
    };
    const io::CommandRun run{.began = began_, .mark = run_->mark(), .port = address_.port};
    search_.begin(kSearchEvery, take, host_is_busy);
    search_.answer_from(
        files_, loop_, [run] { return io::read_new_processes(run); }, host_is_busy());
  }

  [[nodiscard]] core::UnitFacts during_restart() const {
    const bool replaced = owner_.invocation != before_;
    core::UnitFacts facts{.load = "loaded", .invocation = "restarted"};
    if (replaced) {
      facts.active = owner_.active;
    } else if (failure_) {
      facts.active = failure_->empty() ? "active" : "failed";
      facts.end = *failure_;
    } else {
      facts.active = "deactivating";
      facts.job = facts.stop_command = true;  // so no kill is ordered
    }
    return facts;
  }

  io::Loop& loop_;
  io::Worker& files_;
  io::Processes& processes_;
  core::RestartCommand command_;
  core::Address address_;
  Done<core::UnitFacts> report_;
  std::optional<io::PortOwner> watcher_, reader_;
  core::UnitFacts owner_;
  std::string before_;  // the owner's `invocation` when the command began
  std::optional<DetachedCommand> run_;
  std::optional<std::string> failure_;  // nothing: the command still runs
  io::OneAnswer<Result<UnitReading>> reading_;
  core::Time began_, start_seen_at_, search_at_;
  io::StartedProcesses started_{core::Time{}};
  io::OneAnswer<Result<io::NewProcesses>> search_;
  io::Timer soon_;
};

}  // namespace

std::unique_ptr<Runtime> command_runtime(io::Loop& loop, io::Worker& files,
                                         io::Processes& processes, const std::string& unit,
                                         const core::Address& address) {
  return std::make_unique<CommandRuntime>(loop, files, processes, core::restart_command_of(unit),
                                          address);
}

}  // namespace fettle::actions
