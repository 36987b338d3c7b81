#include "io/net/tls_files.h"

#include <filesystem>
#include <utility>

#include "base/bytes.h"
#include "io/loop/files.h"
#include "io/net/system_ca.h"

namespace fettle::io {
namespace {

constexpr std::size_t kFileBytesMax = std::size_t{4} << 20U;

/// Of what they hold. A spec names them: one that is no file could keep its reader for ever.
Result<std::uint64_t> digest_of(const ClientFiles& files) {
  std::string all;
  for (const std::string& path : {local_ca_path(files.ca), files.cert, files.key}) {
    if (path.empty()) continue;
    std::error_code error;
    const auto found = std::filesystem::status(path, error);
    if (std::filesystem::exists(found) && !std::filesystem::is_regular_file(found)) {
      return fail(Code::Invalid, path + " is not a file");
    }
    FETTLE_TRY(const std::string text, read_file(path, kFileBytesMax));
    all += text;
  }
  return stable_hash(all);
}

}  // namespace

Result<std::shared_ptr<TlsContext>> TlsFiles::context(const ClientFiles& files) {
  const core::Time now = Loop::now();
  std::erase_if(held_, [&](const auto& entry) {
    return !entry.second.reading && now - entry.second.asked_at > kKeptFor;
  });
  const auto [found, fresh] = held_.try_emplace(files);
  Held& held = found->second;
  held.asked_at = now;
  if (!held.reading && (fresh || now - held.read_at > kFreshFor)) read(files, held);
  return held.context;
}

void TlsFiles::read(const ClientFiles& files, Held& held) {
  if (worker_ == nullptr) worker_ = std::make_unique<Worker>("fettle-certs");
  const auto next = std::make_shared<Held>(held);
  const auto work = [next, files] {
    const auto digest = digest_of(files);
    if (digest && *digest == next->digest) return;
    next->digest = digest.value_or(0);
    next->context = digest ? TlsContext::load_client(files) : std::unexpected(digest.error());
  };
  held.reading = worker_->submit(loop_, work, [this, alive = alive_, next, files] {
    if (!*alive) return;
    next->read_at = next->asked_at = Loop::now();
    held_[files] = *next;
  });
}

}  // namespace fettle::io
