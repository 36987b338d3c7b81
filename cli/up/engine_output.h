// EngineOutput: passes the engine's stdout and stderr on to this process's, and keeps the newest
// lines as evidence, for triggers, and in the files of `fettle logs`. A disk that is slow, or a
// terminal that is paused or gone loses output, and never blocks the engine.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "cli/up/paths.h"
#include "io/host/engine_link.h"
#include "io/host/log_spool.h"
#include "io/loop/descriptor.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"

namespace fettle::cli::up {

class EngineOutput {
 public:
  /// The output that may wait for a slow reader.
  static constexpr std::size_t kUnwrittenBytesMax = std::size_t{4} << 20U;

  EngineOutput(io::Loop& loop, Paths paths) : loop_(loop), paths_(std::move(paths)), pause_(loop) {}

  /// Where this process has a terminal, so does the engine: only then does it show its downloads.
  Status open();
  /// Before each start of the engine.
  void begin_start();
  /// In the engine's process, before its program runs. It is async-signal-safe.
  void attach() const;
  /// Reads what an engine that has ended wrote last.
  void drain();
  /// A line of Fettle's own, on stderr.
  void say(const std::string& line) { pass_on(STDERR_FILENO, "fettle: " + line + "\n"); }

  [[nodiscard]] bool is_written() const { return unwritten_ == 0 && unsaved_ == 0; }
  [[nodiscard]] std::vector<io::LoggedLine> log() const { return {log_.begin(), log_.end()}; }
  [[nodiscard]] std::string spool() const { return spool_.path(); }

 private:
  struct Stream {
    int number = 0;  // of the descriptor, here and in the engine
    io::Descriptor engines_end;
    io::Descriptor own_end;
    std::optional<io::Watched> watch;  // nothing: during a pause
    io::LineSplitter lines;
    std::string line;     // the newest; a progress bar's next state replaces it in the evidence
    bool is_cut = false;  // more pieces of that line follow
  };

  void watch();
  void read_ready(Stream& stream);
  /// Returns the number of bytes; 0: there were none.
  std::size_t read_from(Stream& stream);
  void take(Stream& stream, std::string_view bytes);
  void end_line(Stream& stream);
  void pass_on(int to, std::string bytes);
  void save(std::string lines);

  io::Loop& loop_;
  const Paths paths_;
  std::array<Stream, 2> streams_;
  io::Timer pause_;
  core::Time floods_until_;  // there is no pause before
  io::LogSpool spool_;
  std::deque<io::LoggedLine> log_;
  std::size_t log_bytes_ = 0;
  std::size_t unwritten_ = 0;
  std::size_t unsaved_ = 0;
  io::Worker writer_{"engine-output"}, saver_{"engine-log"};
};

}  // namespace fettle::cli::up
