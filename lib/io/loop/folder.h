// Folder: an open directory in which root can work although another user owns it. That user may
// swap any name in it for a link at any moment, so no call follows a link. All of it blocks.
#pragma once

#include <sys/stat.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "io/loop/descriptor.h"

namespace fettle::io {

class Folder {
 public:
  /// Refused: the path has a link that another user could have made, or all users may replace the
  /// folder's files.
  static Result<Folder> open(const std::string& path);
  /// Opens the subfolder `name`. One that is missing is created for this folder's owner, and all
  /// users may list it.
  [[nodiscard]] Result<Folder> make(const std::string& name) const;

  [[nodiscard]] int fd() const { return fd_.get(); }
  [[nodiscard]] const std::string& path() const { return path_; }
  /// A path of `name` that leads here whatever happens to the folders above.
  [[nodiscard]] std::string pinned(const std::string& name) const;
  /// Of the name itself, also if it is a link.
  [[nodiscard]] Result<struct stat> status_of(const std::string& name) const;
  /// Invalid: it is a link, no regular file, or larger than `bytes_max`.
  [[nodiscard]] Result<std::string> read(const std::string& name, std::size_t bytes_max) const;
  /// Writes and syncs a new file in the place of whatever has that name. `like`: its mode and
  /// owner.
  [[nodiscard]] Status create(const std::string& name, std::string_view bytes,
                              const struct stat& like) const;
  void remove(const std::string& name) const;

 private:
  Folder(Descriptor fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}
  [[nodiscard]] Result<Folder> enter(const std::string& name) const;

  Descriptor fd_;
  std::string path_;  // for messages; empty for the root
};

/// `/a` of `/a/b`, and `/` of `/a`.
std::string folder_of(const std::string& path);
/// `b` of `/a/b`.
std::string name_in_folder(const std::string& path);

}  // namespace fettle::io
