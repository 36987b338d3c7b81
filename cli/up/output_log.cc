#include "cli/up/output_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "cli/up/folder.h"

namespace fettle::cli::up {
namespace {

io::Descriptor open_output_log(const Paths& paths) {
  return io::Descriptor(open(paths.output().c_str(),
                             O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, kPrivateFile));
}

}  // namespace

void begin_output_log(const Paths& paths) {
  if (!is_private(paths.folder)) return;
  const std::string older = older_part_of(paths.previous_output());
  if (std::rename(paths.output().c_str(), paths.previous_output().c_str()) == 0)
    unlink(older.c_str());
  std::rename(older_part_of(paths.output()).c_str(), older.c_str());
  open_output_log(paths);
}

void append_to_output_log(const Paths& paths, std::string_view lines) {
  // The file is opened each time, because a cleaner of /tmp may have removed the folder.
  if (!is_private(paths.folder)) return;
  struct stat file{};
  if (stat(paths.output().c_str(), &file) == 0 &&
      file.st_size + std::ssize(lines) > kOutputFileBytesMax &&
      std::rename(paths.output().c_str(), older_part_of(paths.output()).c_str()) != 0)
    return;
  const io::Descriptor log = open_output_log(paths);
  if (write(log.get(), lines.data(), lines.size()) < 0) return;
}

}  // namespace fettle::cli::up
