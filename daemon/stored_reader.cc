#include "daemon/stored_reader.h"

#include <cstdlib>
#include <filesystem>

#include "api/questions.h"
#include "api/routes/reads.h"
#include "api/server/events.h"
#include "base/text.h"
#include "group/loaded_log.h"
#include "io/host/proc_files.h"
#include "io/loop/descriptor.h"
#include "store/group_store.h"

namespace fettle::daemon {
namespace {

/// The superblock comes first: one that is newer than the database would count as damage.
Result<store::LoadedGroup> load_copy_in(const std::string& folder, const std::string& database) {
  const std::string copy = folder + "/group.db";
  for (const char* ending : {"-superblock", "", "-wal"}) {
    std::error_code failed;
    std::filesystem::copy_file(database + ending, copy + ending, failed);
    if (failed && failed != std::errc::no_such_file_or_directory)
      return fail(Code::Io,
                  joined({"copy", database + ending, "to", folder + ":", failed.message()}, " "));
  }
  FETTLE_TRY(const auto store, store::GroupStore::open(copy));
  return store->load();
}

/// Opening the store takes its lock and writes, hence the copy.
Result<store::LoadedGroup> load_copy(const std::string& database) {
  const char* given = std::getenv("TMPDIR");
  std::string folder = std::string(given != nullptr ? given : "/tmp") + "/fettle-history-XXXXXX";
  if (mkdtemp(folder.data()) == nullptr) return io::system_error("create " + folder);
  auto loaded = load_copy_in(folder, database);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  return loaded;
}

api::Question question_in_target(const std::string& target) {
  api::Question question{.path = target.substr(0, target.find('?')), .whole = true};
  const std::string query = target.substr(std::min(target.size(), question.path.size() + 1));
  for (const std::string_view pair : io::split_at(query, '&')) {
    const std::size_t equals = pair.find('=');
    question.query.emplace(pair.substr(0, equals), pair.substr(equals + 1));
  }
  return question;
}

Result<std::string> events_since(const api::EventRing& ring, const std::string& since) {
  const auto id = api::parse_event_id(since);
  if (!id) return fail(Code::Invalid, "since is an index, or index.n");
  const api::EventRing::Batch batch = ring.after(*id, api::EventRing::kKept);
  std::string lines = batch.gap ? api::gap_line() : "";
  for (const core::Event* event : batch.events) lines += api::event_line(*event);
  return lines;
}

}  // namespace

Result<StoredResponse> read_stored(const std::string& data_dir, const std::string& target) {
  FETTLE_TRY(const store::LoadedGroup loaded, load_copy(data_dir + "/group.db"));
  if (loaded.snapshot == nullptr) return fail(Code::NotFound, data_dir + " holds no history");
  core::Engine engine;
  api::EventRing events;
  FETTLE_CHECK(group::replay(engine, loaded, [&](const core::Event& one) { events.add(one); }));
  api::Question question = question_in_target(target);
  const api::Reading reading{{.state = std::make_shared<core::State>(engine.state())}, true};
  const auto body = question.path == "/v1/events" ? events_since(events, question.query["since"])
                                                  : api::bytes_in(api::render(question, reading));
  constexpr int kOk = 200;
  return StoredResponse{
      body ? api::Response{kOk, "", *body} : api::error(body.error(), question.path),
      engine.state().wall};
}

}  // namespace fettle::daemon
