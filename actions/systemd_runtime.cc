// A systemd unit as a Runtime: its state and orders by D-Bus, its log from the journal.
#include <optional>
#include <utility>

#include "actions/runtime.h"
#include "io/host/journal.h"
#include "io/host/unit.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {
namespace {

Result<UnitCommands> systemctl_commands(const std::string& unit) {
  const core::SystemdUnit named = core::systemd_unit_of(unit);
  Argv systemctl{kSystemctl};
  if (!named.user.empty()) {
    FETTLE_TRY(const io::Account user, io::find_account(named.user));
    systemctl = systemd_run_as(user);
    systemctl.insert(systemctl.end(),
                     {"--collect", "--service-type=oneshot", kSystemctl, "--user"});
  }
  const auto command = [&](const char* verb, const char* option) {
    Argv argv = systemctl;
    argv.insert(argv.end(), {verb, option, named.name});
    return argv;
  };
  return UnitCommands{.stop = command("stop", "--no-block"),
                      .start = command("start", "--no-block"),
                      .kill = command("kill", "--signal=KILL"),
                      .freeze = command("kill", "--signal=STOP"),
                      .thaw = command("kill", "--signal=CONT")};
}

class SystemdRuntime final : public Runtime {
 public:
  SystemdRuntime(io::Loop& loop, io::Worker& files, std::string name)
      : loop_(loop),
        files_(files),
        name_(std::move(name)),
        journal_(loop),
        reading_(loop),
        commands_(loop),
        soon_(loop) {}

  void watch(Done<core::UnitFacts> report) override {
    report_ = std::move(report);
    unit_ = std::make_unique<io::Unit>(loop_, name_, [this](Result<core::UnitFacts> facts) {
      if (!facts) return report_(facts);
      const auto [user, name] = core::systemd_unit_of(name_);
      const std::string systemctl =
          user.empty() ? "systemctl" : "systemctl --user -M " + user + "@";
      facts->how_to_start = systemctl + " start " + name;
      facts->how_to_inspect = systemctl + " status " + name;
      if (facts->forgotten && !asked_) return ask_journal(*facts);
      report_(facts);
    });
  }

  void ask(core::UnitWork::Ask what, const core::UnitOrder& order) override {
    asked_ = true;
    const bool starts = what == core::UnitWork::Ask::Start || what == core::UnitWork::Ask::Restart;
    if (starts && (order.by_person || order.lifts_start_limit)) unit_->reset_failed();
    unit_->ask(what);
  }

  void read(LogTail tail, Done<UnitReading> done) override {
    reading_.begin(kReadWithin, std::move(done), host_is_busy);
    const auto work = [name = name_, tail] {
      UnitReading reading{.processes = io::processes_of(name)};
      if (tail.lines > 0)
        std::tie(reading.log, reading.started) =
            io::journal_tail(name, tail.lines, tail.since, tail.until);
      return reading;
    };
    reading_.answer_from(files_, loop_, work, host_is_busy());
  }

  void follow(const std::string& position, Done<io::LogReader> done) override {
    soon_.start(core::Duration{0}, [this, position, done = std::move(done)] {
      done(io::LogReader(std::bind_front(io::follow_journal, name_, position)));
    });
  }

  void commands(Done<UnitCommands> done) override {
    commands_.begin(kReadWithin, std::move(done), host_is_busy);
    commands_.answer_from(
        files_, loop_, [name = name_] { return systemctl_commands(name); }, host_is_busy());
  }

 private:
  /// systemd forgets a unit that ended well. Did somebody stop it, or did it end by itself?
  void ask_journal(const core::UnitFacts& known) {
    journal_.begin(kReadWithin, report_, host_is_busy);
    const auto work = [known, name = name_] {
      core::UnitFacts facts = known;
      facts.told_to_stop = io::was_stopped(name).value_or(!facts.enabled);
      return facts;
    };
    journal_.answer_from(files_, loop_, work, host_is_busy());
  }

  io::Loop& loop_;
  io::Worker& files_;
  std::string name_;
  Done<core::UnitFacts> report_;
  std::unique_ptr<io::Unit> unit_;
  io::OneAnswer<Result<core::UnitFacts>> journal_;
  io::OneAnswer<Result<UnitReading>> reading_;
  io::OneAnswer<Result<UnitCommands>> commands_;
  io::Timer soon_;
  bool asked_ = false;
};

}  // namespace

std::unique_ptr<Runtime> systemd_runtime(io::Loop& loop, io::Worker& files, std::string unit) {
  return std::make_unique<SystemdRuntime>(loop, files, std::move(unit));
}

}  // namespace fettle::actions
