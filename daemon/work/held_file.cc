#include "daemon/work/held_file.h"

#include <cerrno>
#include <filesystem>

#include "daemon/common/log.h"
#include "io/loop/files.h"

namespace fettle::daemon {

HeldFile::HeldFile(io::Loop& loop, const std::string& data_dir,
                   std::shared_ptr<store::Reserve> reserve)
    : loop_(loop),
      reserve_(std::move(reserve)),
      path_(data_dir + "/" + directors::kHeldFile),
      written_(directors::held_bytes({})) {
  std::error_code unknown;
  if (!std::filesystem::exists(path_, unknown)) return;
  const auto bytes = io::read_file(path_, directors::kHeldBytesMax);
  auto held = bytes ? directors::held_from(*bytes) : std::unexpected(bytes.error());
  if (!held) {
    log::warn("held.lost file=" + path_ + ": " + held.error().what +
              ". `fettle release` will not give back the servers that are out now");
    return;
  }
  written_ = *bytes;
  held_ = std::move(*held);
  // The next looks add the directors that are still in use.
  std::erase_if(held_, [](const auto& director) { return director.second.empty(); });
}

HeldFile::~HeldFile() {
  *alive_ = false;
  writing_ = false;  // the writer keeps the order, and finishes before it ends
  save();
}

void HeldFile::changed(const directors::DirectorKey& key, const directors::ServerChange& change) {
  directors::note_change(held_, key, change);
  save();
}

void HeldFile::looked(const directors::DirectorKey& key, const directors::Survey& look,
                      core::Time began) {
  const auto [director, is_new] = held_.try_emplace(key);
  if (!is_new && director->second.empty() && !failing_) return;
  directors::note_look(director->second, look, began);
  save();
}

void HeldFile::diverted(const directors::DirectorKey& key, const std::string& server,
                        std::uint32_t weight) {
  directors::note_diversion(held_[key], server, weight);
  save();
}

void HeldFile::when_saved(std::function<void(bool)> done) {
  waiting_.push_back(std::move(done));
  if (writing_) return;
  loop_.post_always([this, alive = alive_] {
    if (*alive) tell_waiting();
  });
}

void HeldFile::tell_waiting() {
  if (writing_) return;
  const bool saved = written_ == directors::held_bytes(held_);
  for (const auto& done : std::exchange(waiting_, {})) done(saved);
}

/// One write at a time. The next write carries all changes that came meanwhile.
void HeldFile::save() {
  if (writing_) return;
  std::string bytes = directors::held_bytes(held_);
  if (bytes == written_) return;
  written_ = bytes;
  auto status = std::make_shared<Status>();  // crosses from the writer to the loop
  writing_ = writer_.submit(
      loop_,
      [status, path = path_, reserve = reserve_, bytes = std::move(bytes)] {
        constexpr int kTriesMax = 8;
        for (int tries = 0; tries < kTriesMax; ++tries) {
          *status = io::write_file_atomic(path, bytes, 0600);
          if (*status || !store::is_out_of_space(errno) || !reserve->release()) return;
        }
      },
      [this, status, alive = alive_] {
        if (!*alive) return;
        writing_ = false;
        const bool failed_before = std::exchange(failing_, !*status);
        failing_ ? written_.clear() : save();
        if (failing_ && !failed_before) log::warn("held.unsaved: " + status->error().what);
        if (!waiting_.empty()) tell_waiting();
      });
}

}  // namespace fettle::daemon
