#include "io/host/journal.h"

#include <systemd/sd-id128.h>
#include <systemd/sd-journal.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <utility>

#include "io/host/accounts.h"

namespace fettle::io {
namespace {

constexpr std::size_t kLineBytesMax = 1024;
constexpr std::size_t kEntryBytesMax = std::size_t{1} << 20U;

std::string field_of(sd_journal* journal, const std::string& name,
                     std::size_t bytes_max = kLineBytesMax) {
  const void* bytes = nullptr;
  std::size_t size = 0;
  if (sd_journal_get_data(journal, name.c_str(), &bytes, &size) < 0 || size <= name.size())
    return "";
  return std::string(
      std::string_view(static_cast<const char*>(bytes), size).substr(name.size() + 1, bytes_max));
}

std::string message_of(sd_journal* journal) { return field_of(journal, "MESSAGE"); }

core::WallTime time_of_entry(sd_journal* journal) {
  std::uint64_t us = 0;
  sd_journal_get_realtime_usec(journal, &us);
  return {static_cast<std::int64_t>(us / 1000)};
}

/// It differs after each start. Of a process that ends at once, journald knows only the stream.
std::string run_of_entry(sd_journal* journal) {
  const std::string invocation = field_of(journal, "_SYSTEMD_INVOCATION_ID");
  return invocation.empty() ? field_of(journal, "_STREAM_ID") : invocation;
}

using Journal = std::unique_ptr<sd_journal, decltype(&sd_journal_close)>;

/// At its end, and only with entries that have all of these fields; several values of one field
/// stand for each other. Null if there is no journal.
Journal open_journal(const std::vector<std::string>& fields) {
  sd_journal* raw = nullptr;
  if (sd_journal_open(&raw, SD_JOURNAL_LOCAL_ONLY) < 0) raw = nullptr;
  Journal journal(raw, sd_journal_close);
  for (const std::string& field : fields) {
    if (journal && sd_journal_add_match(raw, field.data(), field.size()) < 0) journal.reset();
  }
  if (journal && sd_journal_seek_tail(raw) < 0) journal.reset();
  return journal;
}

/// What entries since this host started have; empty: nobody knows.
std::string this_boot() {
  sd_id128_t boot{};
  if (sd_id128_get_boot(&boot) < 0) return "";
  std::array<char, SD_ID128_STRING_MAX> number{};
  return std::string("_BOOT_ID=") + sd_id128_to_string(boot, number.data());
}

/// Of a user's unit. No entry has the ID of an unknown user.
std::string uid_in_journal(const std::string& user) {
  const auto account = find_account(user);
  return account ? std::to_string(account->uid) : "unknown";
}

std::vector<std::string> fields_of_unit(const std::string& unit) {
  const auto [user, name] = core::systemd_unit_of(unit);
  if (user.empty()) return {"_SYSTEMD_UNIT=" + unit};
  return {"_SYSTEMD_USER_UNIT=" + name, "_SYSTEMD_OWNER_UID=" + uid_in_journal(user)};
}

std::string cursor_of(sd_journal* journal) {
  char* raw = nullptr;
  if (sd_journal_get_cursor(journal, &raw) < 0) return "";
  return std::unique_ptr<char, decltype(&std::free)>(raw, std::free).get();
}

/// The cursor of the first entry of the newest run. Empty: there is none.
std::string start_of_newest_run(std::vector<std::string> fields, const std::string& boot) {
  if (!boot.empty()) fields.push_back(boot);
  const Journal newest = open_journal(fields);
  if (!newest || sd_journal_previous(newest.get()) <= 0) return "";
  const bool has_invocation = !field_of(newest.get(), "_SYSTEMD_INVOCATION_ID").empty();
  fields.push_back((has_invocation ? "_SYSTEMD_INVOCATION_ID=" : "_STREAM_ID=") +
                   run_of_entry(newest.get()));
  const Journal run = open_journal(fields);
  const bool found = run && sd_journal_seek_head(run.get()) >= 0 && sd_journal_next(run.get()) > 0;
  return cursor_of(found ? run.get() : newest.get());
}

}  // namespace

JournalStart journal_of_start(const std::string& unit, bool previous, std::size_t lines_max) {
  const std::vector<std::string> fields = fields_of_unit(unit);
  const Journal opened = open_journal(fields);
  sd_journal* journal = opened.get();
  if (journal == nullptr || sd_journal_previous(journal) <= 0) return {};
  sd_journal_set_data_threshold(journal, kEntryBytesMax);
  JournalStart start{.has_unit = true};
  if (previous && (sd_journal_seek_cursor(journal, start_of_newest_run(fields, "").c_str()) < 0 ||
                   sd_journal_next(journal) <= 0 || sd_journal_previous(journal) <= 0))
    return start;
  const std::string run = run_of_entry(journal);
  start.position = run + " " + cursor_of(journal);
  LineSplitter splitter;
  while (start.lines.size() < lines_max && run_of_entry(journal) == run) {
    std::vector<std::string> lines;
    splitter.finish(field_of(journal, "MESSAGE", kEntryBytesMax),
                    [&](const std::string& line) { lines.push_back(line); });
    start.lines.insert(start.lines.end(), lines.rbegin(), lines.rend());
    if (sd_journal_previous(journal) <= 0) break;
  }
  start.lines.resize(std::min(start.lines.size(), lines_max));
  std::ranges::reverse(start.lines);
  return start;
}

Result<LogRead> follow_journal(const std::string& unit, const std::string& position,
                               const TakeLine& take) {
  constexpr std::size_t kEntriesMax = 200'000;
  const std::string suppressed = "a596d6fe7bfa4994828e72309e95d61e";  // of journald's catalogue
  const std::vector<std::string> fields = fields_of_unit(unit);
  const Journal opened = open_journal(fields);
  sd_journal* journal = opened.get();
  if (journal == nullptr) return fail(Code::Io, "the journal cannot be opened");
  sd_journal_set_data_threshold(journal, kEntryBytesMax);
  sd_journal_add_disjunction(journal);
  sd_journal_add_match(journal, ("MESSAGE_ID=" + suppressed).c_str(), 0);
  for (const std::string& field : fields)
    sd_journal_add_match(journal, ("OBJECT" + field).c_str(), 0);

  // A position is `INVOCATION CURSOR`.
  std::string run = position.substr(0, position.find(' '));
  const std::string cursor = position.substr(position.find(' ') + 1);
  const bool resumes = !cursor.empty() && sd_journal_seek_cursor(journal, cursor.c_str()) >= 0;
  if (!resumes) {
    const std::string first = start_of_newest_run(fields, this_boot());
    if (first.empty() || sd_journal_seek_cursor(journal, first.c_str()) < 0) return LogRead{};
  }
  LogRead read{.position = position};
  LineSplitter lines;
  for (std::size_t count = 0; count < kEntriesMax && sd_journal_next(journal) > 0; ++count) {
    if (resumes && count == 0 && sd_journal_test_cursor(journal, cursor.c_str()) > 0) continue;
    const core::WallTime at = time_of_entry(journal);
    if (field_of(journal, "MESSAGE_ID") == suppressed) {
      read.skipped = true;
    } else {
      const std::string invocation = field_of(journal, "_SYSTEMD_INVOCATION_ID");
      if (!invocation.empty() && std::exchange(run, invocation) != invocation) read.started = at;
      lines.finish(field_of(journal, "MESSAGE", kEntryBytesMax),
                   [&](const std::string& line) { take(at, line); });
    }
    read.position = run + " " + cursor_of(journal);
  }
  return read;
}

std::pair<std::vector<std::string>, core::WallTime> journal_tail(const std::string& unit,
                                                                 std::size_t lines_max,
                                                                 core::WallTime since,
                                                                 core::WallTime until) {
  std::vector<std::string> lines;
  const Journal journal = open_journal(fields_of_unit(unit));
  std::string run;
  core::WallTime started;
  bool is_newest = true;
  while (journal && sd_journal_previous(journal.get()) > 0) {
    const core::WallTime at = time_of_entry(journal.get());
    if (started.ms == 0) run = run_of_entry(journal.get());
    is_newest = is_newest && run == run_of_entry(journal.get());
    const bool is_beyond = at < since || lines.size() == lines_max;
    if (is_newest) started = is_beyond ? core::WallTime{} : at;
    if (is_beyond) break;
    if (until.ms != 0 && at >= until) continue;
    std::string line = message_of(journal.get());
    if (!line.empty()) lines.push_back(std::move(line));
  }
  std::ranges::reverse(lines);
  return {std::move(lines), started};
}

std::vector<std::string> kernel_faults(std::size_t lines_max) {
  constexpr std::size_t kLooked = 5000;  // lines of the kernel, at most
  constexpr std::array<std::string_view, 4> kWords{"NVRM: Xid", "NVRM: GPU at",
                                                   "Out of memory:", "oom-kill:"};
  const auto now = std::chrono::system_clock::now() - std::chrono::hours(1);
  const auto since_us = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count());
  std::vector<std::string> lines;
  const std::string boot = this_boot();
  const Journal journal =
      boot.empty() ? Journal(nullptr, sd_journal_close) : open_journal({"_TRANSPORT=kernel", boot});
  for (std::size_t i = 0; journal && i < kLooked && lines.size() < lines_max; ++i) {
    std::uint64_t at = 0;
    if (sd_journal_previous(journal.get()) <= 0) break;
    if (sd_journal_get_realtime_usec(journal.get(), &at) < 0 || at < since_us) break;
    std::string line = message_of(journal.get());
    const auto said = [&line](std::string_view word) { return line.find(word) != line.npos; };
    if (std::ranges::any_of(kWords, said)) lines.push_back(std::move(line));
  }
  std::ranges::reverse(lines);
  return lines;
}

std::optional<bool> was_stopped(const std::string& unit) {
  // systemd's numbers for "Started" and "Stopping" (its journal's catalogue).
  const std::string started = "MESSAGE_ID=39f53479d3a045ac8e11786248231fbf";
  const std::string stopping = "MESSAGE_ID=de5b426a63be47a7b6ac3eaac82e2f6f";
  const std::string boot = this_boot();
  if (boot.empty()) return std::nullopt;
  const auto [user, name] = core::systemd_unit_of(unit);
  const Journal journal = open_journal({(user.empty() ? "UNIT=" : "USER_UNIT=") + name,
                                        user.empty() ? "_PID=1" : "_UID=" + uid_in_journal(user),
                                        boot, started, stopping});
  if (!journal || sd_journal_previous(journal.get()) <= 0) return std::nullopt;
  const void* bytes = nullptr;
  std::size_t size = 0;
  if (sd_journal_get_data(journal.get(), "MESSAGE_ID", &bytes, &size) < 0) return std::nullopt;
  return std::string_view(static_cast<const char*>(bytes), size) == stopping;
}

}  // namespace fettle::io
