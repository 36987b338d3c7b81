#include "daemon/common/log_output.h"

#include <poll.h>
#include <spdlog/async_logger.h>
#include <spdlog/details/thread_pool.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <thread>

namespace fettle::daemon {
namespace {

/// systemd names the journal's stream as DEVICE:INODE. A child may inherit the variable and have
/// another stderr.
bool is_journal(int descriptor) {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat file{};
  return stream != nullptr && fstat(descriptor, &file) == 0 &&
         fmt::format("{}:{}", file.st_dev, file.st_ino) == stream;
}

/// Only the log's thread uses it. spdlog's own sinks hold the lock of a FILE while they block.
class DescriptorSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  DescriptorSink(int descriptor, spdlog::details::thread_pool& queue)
      : descriptor_(descriptor), journal_(is_journal(descriptor)), queue_(queue) {
    set_pattern(journal_ ? "%l %v" : "%Y-%m-%dT%H:%M:%S.%e %l %v");
  }

  /// The lines that are written, or reported as dropped.
  [[nodiscard]] std::size_t done() const { return written_ + dropped_; }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    if (const std::size_t dropped = queue_.overrun_counter(); dropped > dropped_) {
      const std::string text = fmt::format(
          "log.dropped: {} lines were dropped, because the log was not read", dropped - dropped_);
      put({"", spdlog::level::warn, text});
      dropped_ = dropped;
    }
    put(message);
    ++written_;
  }
  void flush_() override {}

  void put(const spdlog::details::log_msg& message) {
    // By spdlog's levels, from trace to critical.
    constexpr std::array<std::string_view, 6> kPriorities{"<7>", "<7>", "<6>", "<4>", "<3>", "<2>"};
    spdlog::memory_buf_t line;
    if (journal_) line.append(kPriorities.at(static_cast<std::size_t>(message.level)));
    formatter_->format(message, line);
    for (std::string_view rest(line.data(), line.size()); !rest.empty();) {
      const ssize_t count = ::write(descriptor_, rest.data(), rest.size());
      if (count >= 0) {
        rest.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno == EAGAIN) {
        pollfd writable{.fd = descriptor_, .events = POLLOUT, .revents = 0};
        poll(&writable, 1, -1);
      } else if (errno != EINTR) {
        return;
      }
    }
  }

  int descriptor_;
  bool journal_;
  spdlog::details::thread_pool& queue_;
  std::atomic<std::size_t> written_{0};
  std::atomic<std::size_t> dropped_{0};
};

void start_log_thread() {
  prctl(PR_SET_NAME, "fettle-log");
  sigset_t all;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, nullptr);
}

}  // namespace

struct LogOutput::Parts {
  std::shared_ptr<spdlog::details::thread_pool> queue;
  std::shared_ptr<DescriptorSink> sink;
  std::shared_ptr<spdlog::async_logger> logger;
  std::atomic<std::size_t> lines{0};
};

LogOutput::LogOutput(int descriptor) : parts_(std::make_unique<Parts>()) {
  parts_->queue = std::make_shared<spdlog::details::thread_pool>(kQueuedMax, 1, start_log_thread);
  parts_->sink = std::make_shared<DescriptorSink>(descriptor, *parts_->queue);
  parts_->logger = std::make_shared<spdlog::async_logger>(
      "", parts_->sink, parts_->queue, spdlog::async_overflow_policy::overrun_oldest);
  parts_->logger->set_level(spdlog::level::debug);
}

LogOutput::~LogOutput() = default;

void LogOutput::write(LogLevel level, std::string_view line) {
  constexpr std::array kLevels{spdlog::level::debug, spdlog::level::info, spdlog::level::warn,
                               spdlog::level::err};
  ++parts_->lines;
  parts_->logger->log(kLevels.at(static_cast<std::size_t>(level)), line);
}

/// The flush of spdlog's asynchronous logger does not wait.
bool LogOutput::flush(core::Duration limit) {
  const std::size_t lines = parts_->lines;
  const auto until = std::chrono::steady_clock::now() + limit;
  while (parts_->sink->done() < lines) {
    if (std::chrono::steady_clock::now() >= until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

}  // namespace fettle::daemon
