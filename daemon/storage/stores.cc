#include "daemon/storage/stores.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <format>

#include "core/engine/members.h"
#include "daemon/common/log.h"
#include "group/loaded_log.h"
#include "io/loop/files.h"
#include "io/loop/loop.h"

namespace fettle::daemon {
namespace {

std::string memory_folder_of(const spec::MemberFile& file) {
  const char* named = std::getenv(kMemoryFolderVariable);
  return named != nullptr && *named == '/' ? named : file.listen_socket + ".data";
}

bool is_for_operator(const Error& error) {
  return error.code == Code::Conflict || error.code == Code::Invalid;
}

/// The superblock goes last, so that a crash in between leaves what counts as damaged again.
Status set_database_aside(const std::string& folder, const std::string& database,
                          const std::string& why) {
  const std::string aside =
      std::format("{}/{}{}-{}", folder, kDamagedPrefix, io::Loop::wall_now().ms, database);
  log::error("data.set_aside " + aside + ": " + why);
  const std::string path = folder + "/" + database;
  for (const char* ending : {"", "-wal", "-superblock"}) {
    if (std::rename((path + ending).c_str(), (aside + ending).c_str()) != 0 && errno != ENOENT)
      return io::system_error("rename " + path + ending);
  }
  return store::host_disk().sync_folder_of(path);
}

/// The databases that are set aside, as in `group.db and host.db`. Empty: there is none.
std::string damaged_databases(const std::string& data_dir, const std::string& folder_in_use) {
  std::string names;
  for (const std::string name : {"group.db", "host.db"}) {
    const std::string pattern = std::format("/{}*-{}*", kDamagedPrefix, name);
    if (!io::glob(data_dir + pattern).empty() || !io::glob(folder_in_use + pattern).empty())
      names += (names.empty() ? "" : " and ") + name;
  }
  return names;
}

/// More starts than a member can have counted so far: the minutes since 2026.
std::uint64_t starts_beyond_any_count() {
  constexpr std::int64_t kYear2026Ms = 1'767'225'600'000, kMinuteMs = 60'000;
  const std::int64_t minutes = (io::Loop::wall_now().ms - kYear2026Ms) / kMinuteMs;
  return static_cast<std::uint64_t>(std::max<std::int64_t>(minutes, 0));
}

}  // namespace

Stores::Stores(const spec::MemberFile& file, bool is_alone)
    : file_(file),
      is_alone_(is_alone),
      copy_(file.data_dir, memory_folder_of(file)),
      reserve_(std::make_shared<store::Reserve>(file.data_dir + "/reserve")),
      disk_(store::host_disk_with(*reserve_)),
      place_{.data_dir = file.data_dir, .folder = file.data_dir} {}

Result<std::unique_ptr<Stores>> Stores::open(const spec::MemberFile& file, bool is_alone) {
  auto stores = std::make_unique<Stores>(file, is_alone);
  Status opened = stores->return_copy();
  if (opened) opened = stores->open_on_disk();
  if (!opened && !is_for_operator(opened.error())) {
    const Error on_disk = opened.error();
    opened = stores->open_in_memory(on_disk.what);
    if (!opened && !is_for_operator(opened.error()))
      opened = fail(Code::Io, file.data_dir + ": " + on_disk.what + "; " + opened.error().what);
  }
  FETTLE_CHECK(opened);
  DataPlace& place = stores->place_;
  place.damaged = std::bind_front(damaged_databases, place.data_dir, place.folder);
  const bool is_unread = !place.unwritable.empty() && !stores->copy_.is_complete();
  place.begins_log = !file.is_agent() && stores->loaded_group_.snapshot == nullptr;
  stores->has_lost_log_ = place.begins_log && (is_unread || place.damaged().contains("group.db"));
  return stores;
}

/// Deals with the copy that an earlier process has left. An error: it stays in use.
Status Stores::return_copy() {
  if (access(copy_.folder().c_str(), F_OK) != 0) return {};
  if (Status locked = copy_.lock(); !locked)
    return locked.error().code == Code::Conflict ? locked : Status{};
  if (copy_.is_current()) {
    FETTLE_CHECK(copy_.check_disk());
    if (copy_.is_complete()) {
      FETTLE_CHECK(copy_.begin_return());
      FETTLE_CHECK(copy_.finish_return());
      log::info("data.returned: " + file_.data_dir + " has what was kept in memory");
    }
  }
  copy_.remove();
  return {};
}

Status Stores::open_on_disk() {
  FETTLE_CHECK(copy_.finish_return());
  if (reserve_->is_empty()) FETTLE_CHECK(copy_.check_disk());
  return open_in(file_.data_dir, {.disk = disk_.get()});
}

Status Stores::open_in_memory(const std::string& why) {
  group_.reset();
  host_.reset();
  FETTLE_CHECK(copy_.lock());
  const bool is_new = !copy_.is_current();
  if (is_new) FETTLE_CHECK(copy_.make(true));
  const Status room = copy_.check_disk();
  place_.folder = copy_.folder();
  place_.unwritable = room ? why : room.error().what;
  // A disk that has room and fails nevertheless would fail after each return too.
  if (!room) {
    place_.has_room = [data_dir = place_.data_dir, folder = place_.folder] {
      return MemoryCopy(data_dir, folder).check_disk().has_value();
    };
  }
  log::error("data.in_memory " + file_.data_dir + " cannot be written: " + place_.unwritable);
  Status opened = open_in(place_.folder, {});
  if (opened && is_new && is_alone_) opened = end_open_programs();
  if (opened || is_for_operator(opened.error())) return opened;
  log::warn("data.not_copied: " + opened.error().what);
  group_.reset();
  host_.reset();
  FETTLE_CHECK(copy_.make(false));
  return open_in(place_.folder, {});
}

Status Stores::open_group(const std::string& folder, const store::Options& options) {
  FETTLE_TRY(auto opened, store::GroupStore::open(folder + "/group.db", options));
  FETTLE_TRY(loaded_group_, opened->load());
  group_ = std::move(opened);
  return {};
}

Status Stores::open_host(const std::string& folder, const store::Options& options) {
  FETTLE_TRY(auto opened, store::HostStore::open(folder + "/host.db", options));
  FETTLE_TRY(loaded_host_, opened->load());
  host_ = std::move(opened);
  return {};
}

Status Stores::open_in(const std::string& folder, const store::Options& options) {
  const auto is_damage = [](const Status& opened) {
    return !opened && opened.error().code == Code::Corrupt;
  };
  Status opened = file_.is_agent() ? Status{} : open_group(folder, options);
  if (is_damage(opened)) {
    // A new log numbers its terms and runs anew, which the old journal would take for known ones.
    if (is_alone_) FETTLE_CHECK(set_database_aside(folder, "host.db", "it belongs to group.db"));
    FETTLE_CHECK(set_database_aside(folder, "group.db", opened.error().what));
    opened = open_group(folder, options);
  }
  FETTLE_CHECK(opened);
  opened = open_host(folder, options);
  if (is_damage(opened)) {
    FETTLE_CHECK(set_database_aside(folder, "host.db", opened.error().what));
    opened = open_host(folder, options);
  }
  FETTLE_CHECK(opened);
  const bool lacks_journal = host_->is_unused() && loaded_group_.snapshot != nullptr;
  if (lacks_journal) FETTLE_CHECK(doubt_open_tasks());
  // The log ignores opinions that are numbered below those of the lost starts.
  FETTLE_TRY(starts_, host_->count_start(lacks_journal ? starts_beyond_any_count() : 0));
  return {};
}

/// Journals this host's open tasks as begun, so that each is inspected and not simply repeated.
Status Stores::doubt_open_tasks() {
  core::Engine engine;
  if (!group::replay(engine, loaded_group_)) return {};  // the voter will halt, and say why
  const core::State& state = engine.state();
  std::vector<core::executor::Journal> writes;
  for (const RunId id : state.open) {
    for (const core::StepProgress& step : state.runs.at(id).steps) {
      for (const core::TaskProgress& one : step.tasks) {
        if (one.state != core::TaskState::Open || one.host != file_.name) continue;
        const core::Task& task = one.task;
        writes.push_back(
            {.entry =
                 core::JournalEntry{
                     task.key, task.fence, task.action, task.resource, task.input, {}, state.now},
             .generation = loaded_host_.generation,
             .term = loaded_host_.term});
      }
    }
  }
  if (writes.empty()) return {};
  FETTLE_CHECK(host_->save(writes));
  FETTLE_TRY(loaded_host_, host_->load());
  return {};
}

/// A reboot loses the copy, and the data on the disk then goes on with its open runs. So the copy
/// ends them, as a restored snapshot does, if one has a step that must not be repeated.
Status Stores::end_open_programs() {
  if (loaded_group_.snapshot == nullptr) return {};
  core::Engine engine;
  const auto last = group::replay(engine, loaded_group_);
  const auto has_program = [&engine](RunId id) {
    return std::ranges::any_of(engine.state().runs.at(id).steps, [](const auto& step) {
      return !step.means.idempotent && step.means.does != core::Does::Tell;
    });
  };
  if (!last || std::ranges::none_of(engine.state().open, has_program)) return {};
  const core::Survival said{.survivor = file_.name,
                            .generation_seen = loaded_host_.generation,
                            .from_copy = true,
                            .wall = io::Loop::wall_now()};
  const Term term = next(loaded_group_.hard.term);
  FETTLE_CHECK(group_->save({group::go_on_alone(engine, *last, term, said, {})}));
  FETTLE_TRY(loaded_group_, group_->load());
  return {};
}

std::string Stores::why_absent() const {
  const std::string outlook =
      " So it takes no part in its cluster. Its gateway serves on, and it restarts at most its own "
      "nodes. To do: ";
  if (is_cut_off()) {
    return std::format("{} cannot write to {}: {}.{}{}", file_.name, file_.data_dir,
                       place_.unwritable, outlook, place_.advice());
  }
  const bool is_unknown = file_.is_agent() ? starts_ == 1 : has_lost_log_;
  const std::string damaged = place_.damaged();
  if (is_alone_ || !is_unknown || damaged.empty()) return "";
  return std::format(
      "{} has set {} in {} aside as damaged.{}check that disk, and replace the member or restore "
      "a snapshot",
      file_.name, damaged, file_.data_dir, outlook);
}

}  // namespace fettle::daemon
