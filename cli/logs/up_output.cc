// Reads the files of cli/up/output_log.h.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <deque>

#include "cli/logs/sources.h"
#include "cli/up/output_log.h"
#include "io/host/log_lines.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::logs {
namespace {

/// One file, which stays open when it is renamed.
class OutputFile {
 public:
  explicit OutputFile(const std::string& path) : file_(open(path.c_str(), O_RDONLY | O_CLOEXEC)) {}

  [[nodiscard]] bool exists() const { return file_.get() >= 0; }

  /// Reads the whole lines that are new.
  void read_on(const io::LineSplitter::Take& take) {
    constexpr std::size_t kReadBytes = 65536;
    std::array<char, kReadBytes> buffer{};
    for (ssize_t count = 0; (count = read(file_.get(), buffer.data(), buffer.size())) > 0;)
      lines_.add({buffer.data(), static_cast<std::size_t>(count)}, take);
  }

  [[nodiscard]] bool is_same(const OutputFile& other) const {
    struct stat own{}, others{};
    return fstat(file_.get(), &own) == 0 && fstat(other.file_.get(), &others) == 0 &&
           own.st_dev == others.st_dev && own.st_ino == others.st_ino;
  }

 private:
  io::Descriptor file_;
  io::LineSplitter lines_;
};

}  // namespace

Status print_of_up(const up::Paths& paths, const Options& options) {
  const std::string path = options.previous ? paths.previous_output() : paths.output();
  OutputFile file(path);
  if (!file.exists() && options.previous) return no_previous_start();
  if (!file.exists()) return fail(Code::NotFound, "The engine has no output yet in " + path + ".");
  std::deque<std::string> last;
  const auto keep = [&](const std::string& line) {
    last.push_back(line);
    if (last.size() > options.lines) last.pop_front();
  };
  if (OutputFile older(up::older_part_of(path)); !older.is_same(file)) older.read_on(keep);
  file.read_on(keep);
  for (const std::string& line : last) print_line(line);
  while (options.follow) {
    FETTLE_CHECK(await_more());
    OutputFile newest(path);
    file.read_on(print_line);
    if (newest.exists() && !newest.is_same(file)) file = std::move(newest);
  }
  return {};
}

}  // namespace fettle::cli::logs
