// Stores: a member's two databases, opened whatever the state of its disk. Damaged files are set
// aside, and a data directory that cannot be written is replaced by a copy in memory. Blocks.
#pragma once

#include <memory>
#include <string>

#include "daemon/storage/memory_copy.h"
#include "daemon/work/data_disk.h"
#include "spec/member_file.h"
#include "store/group_store.h"
#include "store/host_store.h"
#include "store/reserve.h"

namespace fettle::daemon {

/// `fettle up` names the folder of the copy in it. Otherwise that lies beside the member's socket.
inline constexpr const char* kMemoryFolderVariable = "FETTLE_MEMORY_DIR";

class Stores {
 public:
  /// `is_alone`: the member can have no peer and no agent. Conflict: another process has the data.
  /// Invalid: it has another format. Any other error: not even memory can be written.
  static Result<std::unique_ptr<Stores>> open(const spec::MemberFile& file, bool is_alone);
  Stores(const spec::MemberFile& file, bool is_alone);

  /// Only of a voter.
  [[nodiscard]] store::GroupStore& group() const { return *group_; }
  [[nodiscard]] store::HostStore& host() const { return *host_; }
  /// What they held at the start.
  [[nodiscard]] store::LoadedGroup& loaded_group() { return loaded_group_; }
  [[nodiscard]] store::LoadedHost& loaded_host() { return loaded_host_; }
  /// Grows with each start.
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  [[nodiscard]] const DataPlace& place() const { return place_; }
  [[nodiscard]] const std::shared_ptr<store::Reserve>& reserve() const { return reserve_; }

  /// It has or may have other members, and must not speak to them, since it cannot store.
  [[nodiscard]] bool is_cut_off() const { return !is_alone_ && !place_.unwritable.empty(); }
  /// The log is empty, although there was one: that was damaged, or cannot be read.
  [[nodiscard]] bool has_lost_log() const { return has_lost_log_; }
  /// An alert's text on why its data keeps this member out of its cluster. Empty: it does not.
  [[nodiscard]] std::string why_absent() const;

 private:
  Status return_copy();
  Status open_on_disk();
  Status open_in_memory(const std::string& why);
  Status open_in(const std::string& folder, const store::Options& options);
  Status open_group(const std::string& folder, const store::Options& options);
  Status open_host(const std::string& folder, const store::Options& options);
  Status doubt_open_tasks();
  Status end_open_programs();

  const spec::MemberFile file_;
  const bool is_alone_;
  MemoryCopy copy_;
  std::shared_ptr<store::Reserve> reserve_;
  std::unique_ptr<store::Disk> disk_;
  std::unique_ptr<store::GroupStore> group_;
  std::unique_ptr<store::HostStore> host_;
  store::LoadedGroup loaded_group_;
  store::LoadedHost loaded_host_;
  std::uint64_t starts_ = 0;
  DataPlace place_;
  bool has_lost_log_ = false;
};

}  // namespace fettle::daemon
