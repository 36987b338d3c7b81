// The command of `fettle up -- COMMAND` as a Runtime. Its parent has the state and the log.
#include <optional>
#include <utility>

#include "actions/runtime.h"
#include "io/host/engine_link.h"
#include "io/host/log_spool.h"
#include "io/host/proc_files.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {
namespace {

class UpRuntime final : public Runtime {
 public:
  UpRuntime(io::Loop& loop, io::Worker& files)
      : loop_(loop), files_(files), reading_(loop), soon_(loop) {}

  void watch(Done<core::UnitFacts> report) override {
    watcher_.emplace(loop_, io::EngineLink::inherited_socket(), std::move(report));
  }

  void ask(core::UnitWork::Ask what, const core::UnitOrder& order) override {
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(order.kill_after).count();
    watcher_->ask({what, order.by_person, static_cast<std::uint16_t>(seconds)});
  }

  void read(LogTail tail, Done<UnitReading> done) override {
    reading_.begin(kReadWithin, std::move(done), host_is_busy);
    const auto take = [this, tail](const Result<core::UnitFacts>& facts) {
      if (!facts) return reading_.answer(std::unexpected(facts.error()));
      const auto work = [state = reader_->state(), tail, main = static_cast<pid_t>(facts->pid)] {
        return UnitReading{io::look_at(io::processes_below(io::parent_of(main))),
                           io::engine_log(state, tail.lines, tail.since, tail.until), "",
                           state.started};
      };
      reader_.reset();
      reading_.answer_from(files_, loop_, work, host_is_busy());
    };
    reader_.emplace(loop_, io::EngineLink::inherited_socket(), take);
  }

  void follow(const std::string& position, Done<io::LogReader> done) override {
    const auto take = [this, position,
                       done = std::move(done)](const Result<core::UnitFacts>& facts) {
      if (!facts) return done(std::unexpected(facts.error()));
      const io::EngineState& state = reader_->state();
      const io::LogReader lines =
          std::bind_front(io::read_spool, state.spool, position, state.started);
      reader_.reset();
      done(lines);
    };
    reader_.emplace(loop_, io::EngineLink::inherited_socket(), take);
  }

  void commands(Done<UnitCommands> done) override {
    soon_.start(core::Duration{0}, [done = std::move(done)] { done(no_drill_commands()); });
  }

 private:
  io::Loop& loop_;
  io::Worker& files_;
  std::optional<io::EngineLink> watcher_, reader_;
  io::OneAnswer<Result<UnitReading>> reading_;
  io::Timer soon_;
};

}  // namespace

std::unique_ptr<Runtime> up_runtime(io::Loop& loop, io::Worker& files) {
  return std::make_unique<UpRuntime>(loop, files);
}

}  // namespace fettle::actions
