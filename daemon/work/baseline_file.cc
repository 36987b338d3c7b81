#include "daemon/work/baseline_file.h"

#include <format>
#include <mutex>
#include <utility>

#include "base/bytes.h"
#include "daemon/common/log.h"
#include "io/loop/files.h"

namespace fettle::daemon {
namespace {

/// The format that is written. Each is a level of the archive, so the older ones stay readable.
constexpr std::uint32_t kBaselinesFormat = 2;

/// The file's first line: its format, and a checksum of the rest.
std::string baselines_header(std::string_view rest, std::uint32_t format = kBaselinesFormat) {
  return std::format("baselines {} {}\n", format, stable_hash(rest));
}

}  // namespace

struct BaselineFile::Writer {
  void write(const std::string& bytes, bool is_last) {
    const std::scoped_lock hold(lock);
    if (closed) return;
    closed = is_last;
    const Status written = io::write_file_atomic(path, baselines_header(bytes) + bytes, 0600);
    if (!written && !failed) log::warn("baselines.not_saved: " + written.error().what);
    failed = !written;
  }

  std::string path;
  std::mutex lock;
  bool closed = false;
  bool failed = false;
};

BaselineFile::BaselineFile(io::Loop& loop, io::Worker& files, const std::string& data_dir)
    : loop_(loop), files_(files), writer_(std::make_shared<Writer>()) {
  writer_->path = data_dir + "/baselines";
}

SavedBaselines BaselineFile::read() const {
  const auto bytes = io::read_file(writer_->path, kBytesMax);
  if (!bytes) return {};
  const std::string_view rest = std::string_view(*bytes).substr(bytes->find('\n') + 1);
  for (std::uint32_t format = 1; format <= kBaselinesFormat; ++format) {
    if (!bytes->starts_with(baselines_header(rest, format))) continue;
    if (auto saved = decode<SavedBaselines>(rest, format)) return *std::move(saved);
  }
  log::warn("baselines.ignored: " + writer_->path +
            " is damaged or of another version, so the nodes' speeds are learned anew");
  return {};
}

void BaselineFile::save(const SavedBaselines& baselines) {
  files_.submit(
      loop_, [writer = writer_, bytes = encode(baselines)] { writer->write(bytes, false); }, [] {});
}

void BaselineFile::save_last(const SavedBaselines& baselines) {
  writer_->write(encode(baselines), true);
}

}  // namespace fettle::daemon
