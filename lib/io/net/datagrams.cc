#include "io/net/datagrams.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "io/loop/folder.h"

namespace fettle::io {
namespace {

/// Removes a socket that nobody reads; anything else there is somebody's.
Status make_room(const Folder& folder, const std::string& path, const sockaddr* address,
                 socklen_t size) {
  const std::string name = name_in_folder(path);
  const auto found = folder.status_of(name);
  if (!found) return {};
  if (!S_ISSOCK(found->st_mode)) return fail(Code::Conflict, path + " exists and is no socket");
  const Descriptor caller(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const bool dead = connect(caller.get(), address, size) != 0 && errno == ECONNREFUSED;
  if (!dead) return fail(Code::Conflict, path + " is another program's socket");
  if (unlinkat(folder.fd(), name.c_str(), 0) != 0) return system_error("remove " + path);
  return {};
}

/// The folder's owner may have put something else there since bind().
Status give_socket(const Folder& folder, const std::string& path, uid_t writer) {
  const Descriptor bound(
      openat(folder.fd(), name_in_folder(path).c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat found{};
  if (fstat(bound.get(), &found) != 0 || !S_ISSOCK(found.st_mode) || found.st_nlink != 1) {
    return fail(Code::Conflict, path + " was replaced while it was made");
  }
  const std::string self = "/proc/self/fd/" + std::to_string(bound.get());
  if (chown(self.c_str(), writer, gid_t(-1)) == 0 && chmod(self.c_str(), 0600) == 0) return {};
  return system_error("give " + path + " to the user " + std::to_string(writer));
}

}  // namespace

Result<Descriptor> Datagrams::make(const std::string& path, uid_t writer) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path)) return fail(Code::Invalid, path + " is too long");
  const auto folder = Folder::open(folder_of(path));
  if (!folder) return fail(folder.error().code, "make " + path + ": " + folder.error().what);
  const std::string pinned = folder->pinned(name_in_folder(path));
  if (pinned.size() >= sizeof(address.sun_path)) return fail(Code::Invalid, path + " is too long");
  std::memcpy(address.sun_path, pinned.c_str(), pinned.size());
  const auto* at = reinterpret_cast<const sockaddr*>(&address);
  FETTLE_CHECK(make_room(*folder, path, at, sizeof(address)));
  Descriptor made(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (made.get() < 0) return system_error("make " + path);
  if (bind(made.get(), at, sizeof(address)) != 0) return system_error("make " + path);
  FETTLE_CHECK(give_socket(*folder, path, writer));
  return made;
}

Datagrams::Datagrams(Loop& loop, Descriptor socket, Take take)
    : take_(std::move(take)), socket_(loop, std::move(socket), [this] { read(); }) {}

void Datagrams::read() {
  std::array<char, kBytesMax> bytes{};
  const auto end = std::chrono::steady_clock::now() + kLongest;
  for (int i = 0; i < kAtOnce && std::chrono::steady_clock::now() < end; ++i) {
    const ssize_t size = recv(socket_.fd(), bytes.data(), bytes.size(), 0);
    if (size < 0) return;
    take_({bytes.data(), static_cast<std::size_t>(size)});
  }
}

}  // namespace fettle::io
