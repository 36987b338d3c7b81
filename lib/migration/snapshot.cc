#include "migration/snapshot.h"

#include "core/state/codec.h"
#include "migration/upgrade.h"

namespace fettle::migration {
namespace {

/// The file does not name the format of its state. A decoder accepts only bytes that it reads to
/// their exact end, and the two layouts differ from the first table on.
Result<core::SnapshotFile> read_and_upgrade(std::string_view bytes) {
  FETTLE_TRY(core::SnapshotFile file, core::read_snapshot_file(bytes));
  const auto old = decode<format2::State>(file.state);
  if (old) {
    FETTLE_TRY(const core::State state, upgrade_state(*old));
    file.level = state.level;
    file.state = encode(state);
    return file;
  }
  // The engine refuses a level that it lacks, and says so.
  if (file.level > core::kEngineLevel || decode<core::State>(file.state)) return file;
  return fail(Code::Corrupt, "the state in this snapshot is damaged, or no release wrote it");
}

}  // namespace

Result<core::SnapshotFile> read_snapshot(const std::string& path, std::string_view bytes) {
  auto file = read_and_upgrade(bytes);
  if (file) return file;
  return fail(file.error().code, path + ": " + file.error().what);
}

}  // namespace fettle::migration
