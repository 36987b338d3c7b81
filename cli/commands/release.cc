// Happy path: lock the data directory → read the list → for each director: look, set, look again →
// write the rest of the list. A director that fails does not stop the others, and its servers stay
// on the list for another try.
#include "cli/commands/release.h"

#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "core/model/declared.h"
#include "directors/held.h"
#include "io/loop/files.h"
#include "io/loop/service.h"
#include "spec/member_file.h"

namespace fettle::cli {
namespace releasing {
namespace {

using directors::DirectorKey;
using directors::HeldServers;
using directors::ServerAdmin;

constexpr core::Duration kDirectorTimeout = std::chrono::seconds(15);
constexpr core::Duration kWithdrawTimeout = std::chrono::seconds(60);
constexpr std::size_t kMemberBytesMax = std::size_t{1024} * 1024;

/// False also if this user may not look there: the read that follows reports that.
bool is_missing(const std::string& path) {
  std::error_code unknown;
  return !std::filesystem::exists(path, unknown) && !unknown;
}

Result<std::string> data_dir_of(const ReleaseOptions& options) {
  if (!options.data_dir.empty()) return options.data_dir;
  const std::string advice = "\nCorrect that, or name the data directory: --data-dir DIR";
  const auto text = io::read_file(options.config, kMemberBytesMax);
  if (!text) return fail(Code::Invalid, text.error().what + advice);
  const spec::ParsedMember parsed = spec::parse_member({options.config, *text}, io::host_name());
  if (!parsed.member) return fail(Code::Invalid, to_string(parsed.diagnostics.front()) + advice);
  return parsed.member->data_dir;
}

/// For its sockets. It has the defaults if the host configuration cannot be read.
spec::MemberFile host_configuration_of(const ReleaseOptions& options) {
  const std::string text = io::read_file(options.config, kMemberBytesMax).value_or("");
  const spec::ParsedMember parsed = spec::parse_member({options.config, text}, io::host_name());
  return parsed.member.value_or(spec::MemberFile{});
}

using Lock = std::unique_ptr<FILE, int (*)(FILE*)>;

/// Takes the lock of the host's store, which a running daemon holds. No daemon starts meanwhile.
/// The file is named in lib/store/database.cc; tests/system/e2e/release.test.js fails if the two
/// differ.
Result<Lock> lock_out_daemon(const std::string& data_dir) {
  const std::string path = data_dir + "/host.db-superblock";
  Lock file(std::fopen(path.c_str(), "re"), std::fclose);
  if (!file && errno == ENOENT) return file;
  if (!file) return fail(Code::Io, path + ": " + std::strerror(errno) + ". Run this as root.");
  if (flock(fileno(file.get()), LOCK_EX | LOCK_NB) == 0) return file;
  return fail(Code::Conflict,
              "fettled is running, and would take servers out again. Stop it first: systemctl stop "
              "fettled\nTo see what a release would do: fettle release --dry-run");
}

Result<directors::Held> read_held(const std::string& path) {
  if (is_missing(path)) return directors::Held{};
  FETTLE_TRY(const std::string bytes, io::read_file(path, directors::kHeldBytesMax));
  auto held = directors::held_from(bytes);
  if (held) return held;
  return fail(Code::Corrupt, path + ": " + held.error().what +
                                 ". Check the states of the servers at the load balancer by hand.");
}

Status forget_kept(directors::Held& held, const std::vector<std::string>& keep) {
  for (const std::string& server : std::set(keep.begin(), keep.end())) {
    std::size_t found = 0;
    for (auto& [key, servers] : held) found += servers.erase(server);
    if (found == 1) continue;
    if (found > 1)
      return fail(Code::Invalid, "--keep: several backends have a server '" + printable(server) +
                                     "'. Nothing was changed. Mark it `disabled` or `down` in the "
                                     "load balancer's file instead");
    return fail(Code::Invalid, "--keep: this host holds no server '" + printable(server) +
                                   "'. Nothing was changed. See: fettle release --dry-run");
  }
  return {};
}

/// Speaks to one director after the other, and keeps a row for each server that people should know.
class Releaser {
 public:
  explicit Releaser(const ReleaseOptions& options)
      : dry_run_(options.dry_run),
        logs_(options.logs),
        keep_(options.keep),
        host_(host_configuration_of(options)) {}

  /// Afterwards `held` has the servers that were not given back.
  void release(const DirectorKey& key, HeldServers& held) {
    const core::KindSpec* kind = directors::find_kind(key.first);
    place_ = kind == nullptr ? key.first : core::used_on_host(*kind, key.second);
    if (kind != nullptr) by_hand_.insert(kind->by_hand);
    const auto director = directors::make(key.first, key.second,
                                          {loop_, resolver_, files_, nullptr, dry_run_, true,
                                           &host_.container_socket, &host_.gateway_socket});
    const Status done = director ? give_back(**director, held) : std::unexpected(director.error());
    for (const auto& [server, hold] : held) {
      if (!done) row(server, "failed", done.error().what);
    }
    if (director && (*director)->withdraws()) withdraw(**director);
  }
  /// What an operator should know beside the rows.
  const std::vector<std::string>& notes() const { return notes_; }
  bool withdrew_all() const { return withdrew_all_; }
  const ordered_json& rows() const { return rows_; }
  const std::set<std::string>& by_hand() const { return by_hand_; }

 private:
  void withdraw(directors::Director& director) {
    Result<std::vector<std::string>> notes;
    director.withdraw(logs_, kWithdrawTimeout, [&](Result<std::vector<std::string>> answer) {
      notes = std::move(answer);
      loop_.stop();
    });
    loop_.run();
    if (notes) {
      for (const std::string& note : *notes) notes_.push_back(printable(note));
    } else if (notes.error().code != Code::NotFound) {  // a file that is gone holds nothing
      notes_.push_back(printable(place_ + " was not restored: " + notes.error().what));
      withdrew_all_ = false;
    }
  }

  Status give_back(directors::Director& director, HeldServers& held) {
    FETTLE_TRY(const directors::Survey before, look(director));
    std::map<std::string, std::string> done;     // by server: the change, for people
    std::map<std::string, std::string> refused;  // by server: the director's words
    for (const auto& [name, now] : before.servers) {
      const auto wish =
          held.contains(name) ? directors::wish_to_release(held.at(name), now) : std::nullopt;
      if ((wish ? wish->admin : now.view.admin) != ServerAdmin::Ready) {
        row(name, "left", std::string(to_string(now.view.admin)) + ": " + why_left(name));
      }
      const std::uint32_t weight = now.weight == 0 && now.view.weight > 0 && held.contains(name)
                                       ? held.at(name).diverted_from
                                       : 0;
      if (!wish && weight == 0) continue;
      done[name] = change_text(now, wish, weight);
      const Status set = dry_run_ ? Status{} : undo(director, name, now, wish, weight);
      if (!set && set.error().code != Code::Refused) return set;
      if (!set) refused[name] = ": " + set.error().what;
    }
    FETTLE_TRY(const directors::Survey after, look(director));
    for (const auto& [name, now] : after.servers) {
      if (now.weight > 0 || now.view.weight == 0) directors::note_diversion(held, name, 0);
    }
    directors::note_look(held, after, core::kNever);
    for (const auto& [name, change] : done) {
      const char* result = held.contains(name) ? "failed" : "released";
      row(name, dry_run_ ? "would_release" : result, change + refused[name]);
    }
    return {};
  }

  const char* why_left(const std::string& server) const {
    if (std::ranges::count(keep_, server) == 0) return "this host does not hold it";
    return "kept, as you asked; later releases leave it too";
  }

  /// `weight`: from before a diversion; 0: it is not diverted.
  static std::string change_text(const core::ServerLook& now,
                                 const std::optional<directors::ServerWish>& wish,
                                 std::uint32_t weight) {
    std::vector<std::string> parts;
    if (weight > 0) parts.push_back("weight 0 to " + std::to_string(weight));
    if (wish && wish->admin != now.view.admin) {
      parts.push_back(std::string(to_string(now.view.admin)) + " to ready");
    }
    if (wish && wish->share > 0) {
      parts.push_back("weight " + std::to_string(now.weight) + " to " +
                      std::to_string(now.view.weight));
    }
    return joined(parts);
  }

  Result<directors::Survey> look(directors::Director& director) {
    Result<directors::Survey> answer;
    director.survey(false, kDirectorTimeout, [&](Result<directors::Survey> survey) {
      answer = std::move(survey);
      loop_.stop();
    });
    loop_.run();
    return answer;
  }

  Status undo(directors::Director& director, const std::string& server, const core::ServerLook& now,
              const std::optional<directors::ServerWish>& wish, std::uint32_t weight) {
    Status answer;
    const auto done = [&](Status set) {
      answer = std::move(set);
      loop_.stop();
    };
    if (weight > 0) {
      director.set_weight(server, directors::weight_to_restore(weight, now), kDirectorTimeout,
                          done);
      loop_.run();
    }
    if (!wish || !answer) return answer;
    director.set(server, *wish, kDirectorTimeout, done);
    loop_.run();
    return answer;
  }

  void row(const std::string& server, const char* result, const std::string& detail) {
    rows_.push_back({{"server", printable(server)},
                     {"director", printable(place_)},
                     {"result", result},
                     {"detail", printable(detail)}});
  }

  bool dry_run_;
  bool logs_;
  std::vector<std::string> keep_;
  spec::MemberFile host_;
  std::vector<std::string> notes_;
  bool withdrew_all_ = true;
  io::Loop loop_;
  io::Resolver resolver_{loop_};
  io::Worker files_{"fettle-files"};
  std::string place_;              // of the director whose turn it is
  std::set<std::string> by_hand_;  // the advice of each kind
  ordered_json rows_ = ordered_json::array();
};

void print_rows(const Releaser& releaser) {
  const ordered_json& rows = releaser.rows();
  if (rows.empty()) return void(std::puts("this host holds no server out of traffic"));
  Table table({"SERVER", "LOAD BALANCER", "RESULT", "DETAIL"});
  for (const ordered_json& row : rows) {
    table.row(
        {cell(row["server"]), cell(row["director"]), cell(row["result"]), cell(row["detail"])});
  }
  table.print();
  const auto released = [](const ordered_json& row) { return row["result"] == "released"; };
  if (std::ranges::any_of(rows, released)) {
    std::puts(
        "If fettled starts again, it takes this for an operator's decision: a sick node keeps its "
        "traffic.\nThen check `fettle nodes`, and take such a node out: fettle isolate NODE");
  }
  if (std::ranges::none_of(rows, [](const ordered_json& row) { return row["result"] == "left"; }))
    return;
  for (const std::string& advice : releaser.by_hand()) {
    std::printf("To give a server that was left its traffic, %s\n", advice.c_str());
  }
}

void print_result(const Common& common, const Releaser& releaser) {
  if (common.format == Format::Table) {
    print_rows(releaser);
    for (const std::string& note : releaser.notes()) std::puts(note.c_str());
    return;
  }
  ordered_json document{{"servers", releaser.rows()}};
  if (!releaser.notes().empty()) document["notes"] = releaser.notes();
  print_document(common.format, document);
}

Status release_all(const Common& common, const ReleaseOptions& options) {
  if (!common.server.empty()) {
    return fail(Code::Invalid, "release does not take --server. Run it on the member's host.");
  }
  FETTLE_TRY(const std::string data_dir, data_dir_of(options));
  if (!options.data_dir.empty() && is_missing(data_dir)) {
    return fail(Code::Invalid, "--data-dir: " + data_dir + " does not exist");
  }
  const auto lock = options.dry_run ? Lock(nullptr, std::fclose) : lock_out_daemon(data_dir);
  if (!lock) return std::unexpected(lock.error());
  const std::string path = data_dir + "/" + directors::kHeldFile;
  FETTLE_TRY(directors::Held held, read_held(path));
  FETTLE_CHECK(forget_kept(held, options.keep));
  if (!options.dry_run && !options.keep.empty()) {  // it must hold also if this is cut short
    FETTLE_CHECK(io::write_file_atomic(path, directors::held_bytes(held), 0600));
  }
  Releaser releaser(options);
  for (auto& [key, servers] : held) releaser.release(key, servers);
  print_result(common, releaser);
  if (!options.dry_run && !held.empty()) {
    FETTLE_CHECK(io::write_file_atomic(path, directors::held_bytes(held), 0600));
  }
  for (const ordered_json& row : releaser.rows()) {
    if (row["result"] != "failed") continue;
    return fail(Code::Io,
                "Some servers were not given back. Check the load balancer, then try again.");
  }
  if (releaser.withdrew_all()) return {};
  return fail(Code::Io, "A load balancer's file was not restored. Correct it, then try again.");
}

}  // namespace
}  // namespace releasing

int release(const Common& common, const ReleaseOptions& options) {
  std::signal(SIGPIPE, SIG_IGN);  // a load balancer may hang up during an order
  const Status done = releasing::release_all(common, options);
  return done ? 0 : say(done.error());
}

bool holds_servers(const std::string& data_dir) {
  const auto held = releasing::read_held(data_dir + "/" + directors::kHeldFile);
  return !held || std::ranges::any_of(*held, [](const auto& one) { return !one.second.empty(); });
}

}  // namespace fettle::cli
