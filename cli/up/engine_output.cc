#include "cli/up/engine_output.h"

#include <fcntl.h>
#include <poll.h>
#include <pty.h>

#include <utility>

#include "cli/up/output_log.h"
#include "io/host/engine_link.h"

namespace fettle::cli::up {
namespace {

/// The ends for reading and for writing.
Result<std::array<int, 2>> channel_like(int own) {
  std::array<int, 2> ends{};
  winsize size{};
  termios raw{};
  const bool is_terminal = tcgetattr(own, &raw) == 0 && ioctl(own, TIOCGWINSZ, &size) == 0;
  cfmakeraw(&raw);
  const bool opened = is_terminal && openpty(ends.data(), &ends[1], nullptr, &raw, &size) == 0;
  if (!opened && pipe(ends.data()) != 0) return io::system_error("pipe");
  for (const int end : ends) fcntl(end, F_SETFD, FD_CLOEXEC);
  return ends;
}

void write_whole(int to, std::string_view bytes) {
  while (!bytes.empty()) {
    pollfd room{to, POLLOUT, 0};  // another program may have made the descriptor non-blocking
    poll(&room, 1, -1);
    const ssize_t count = write(to, bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR && errno != EAGAIN) return;
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
}

}  // namespace

Status EngineOutput::open() {
  int number = STDOUT_FILENO;
  for (Stream& stream : streams_) {
    stream.number = number++;
    FETTLE_TRY(const auto ends, channel_like(stream.number));
    stream.engines_end = io::Descriptor(ends[1]);
    stream.own_end = io::Descriptor(ends[0]);
  }
  watch();
  return {};
}

void EngineOutput::watch() {
  for (Stream& stream : streams_) {
    stream.watch.emplace(loop_, io::Descriptor(fcntl(stream.own_end.get(), F_DUPFD_CLOEXEC, 0)),
                         [this, &stream] { read_ready(stream); });
  }
}

/// Each read wakes three threads, and engines write line by line. So a pause follows, in which the
/// next lines gather. After much output there is none: a full pipe would block the engine.
void EngineOutput::read_ready(Stream& stream) {
  constexpr core::Duration kPause = std::chrono::milliseconds(25);
  constexpr core::Duration kFloodLasts = std::chrono::seconds(1);
  constexpr std::size_t kFloodBytes = 2048;  // half of what a terminal gives in one read
  if (read_from(stream) >= kFloodBytes) floods_until_ = io::Loop::now() + kFloodLasts;
  if (io::Loop::now() < floods_until_) return;
  for (Stream& one : streams_) {
    if (&one != &stream) read_from(one);
    one.watch.reset();
  }
  pause_.start(kPause, [this] { watch(); });
}

void EngineOutput::begin_start() {
  saver_.submit(loop_, [this] { begin_output_log(paths_); }, [] {});
}

void EngineOutput::attach() const {
  for (const Stream& stream : streams_) dup2(stream.engines_end.get(), stream.number);
}

void EngineOutput::drain() {
  constexpr int kReadsMax = 64;
  for (Stream& stream : streams_) {
    for (int i = 0; i < kReadsMax && read_from(stream) > 0; ++i) {
    }
    take(stream, "\n");
  }
}

std::size_t EngineOutput::read_from(Stream& stream) {
  constexpr std::size_t kReadBytes = 16384;
  std::array<char, kReadBytes> buffer{};
  const ssize_t count = read(stream.own_end.get(), buffer.data(), buffer.size());
  if (count <= 0) return 0;
  std::string bytes(buffer.data(), static_cast<std::size_t>(count));
  take(stream, bytes);
  pass_on(stream.number, std::move(bytes));
  return static_cast<std::size_t>(count);
}

void EngineOutput::take(Stream& stream, std::string_view bytes) {
  constexpr std::size_t kEvidenceLineBytesMax = 1024;
  std::string lines;
  const io::LineSplitter::Take keep = [&, now = io::Loop::wall_now()](const std::string& line) {
    spool_.add(now, line);
    lines.append(line).push_back('\n');
    if (!std::exchange(stream.is_cut, line.size() == io::LineSplitter::kLineBytesMax))
      stream.line = line.substr(0, kEvidenceLineBytesMax);
  };
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, std::min(bytes.find('\n'), bytes.size()) + 1);
    stream.lines.add(part, keep);
    if (part.ends_with('\n')) end_line(stream);
    bytes.remove_prefix(part.size());
  }
  spool_.flush();
  if (!lines.empty()) save(std::move(lines));
}

void EngineOutput::end_line(Stream& stream) {
  std::string line = std::exchange(stream.line, "");
  stream.is_cut = false;
  if (line.empty()) return;
  log_bytes_ += log_.emplace_back(io::Loop::wall_now(), std::move(line)).text.size();
  while (log_bytes_ > io::EngineState::kLogBytesMax ||
         log_.size() > io::EngineState::kLogLinesMax) {
    log_bytes_ -= log_.front().text.size();
    log_.pop_front();
  }
}

void EngineOutput::pass_on(int to, std::string bytes) {
  const std::size_t size = bytes.size();
  const bool queued = unwritten_ < kUnwrittenBytesMax &&
                      writer_.submit(
                          loop_, [to, bytes = std::move(bytes)] { write_whole(to, bytes); },
                          [this, size] { unwritten_ -= size; });
  if (queued) unwritten_ += size;
}

void EngineOutput::save(std::string lines) {
  const std::size_t size = lines.size();
  const bool queued =
      unsaved_ < kUnwrittenBytesMax &&
      saver_.submit(
          loop_, [this, lines = std::move(lines)] { append_to_output_log(paths_, lines); },
          [this, size] { unsaved_ -= size; });
  if (queued) unsaved_ += size;
}

}  // namespace fettle::cli::up
