// Fuzz targets for what members write: frames, log entries and snapshot files.
#include <algorithm>
#include <charconv>
#include <filesystem>
#include <ranges>
#include <sstream>

#include "base/check.h"
#include "core/engine/engine.h"
#include "core/repair/weigh.h"
#include "core/state/snapshot_file.h"
#include "group/wire.h"
#include "io/net/frame.h"
#include "migration/snapshot.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace {

using core::Engine;
using core::kEngineLevel;
using core::LogEntry;

/// The recorded log of one level, which has every kind of command.
struct Recording {
  std::vector<LogEntry> entries;
  std::vector<Engine> engines;  // before each entry, and after the last
};

std::string bytes_of_hex(std::string_view hex) {
  std::string bytes;
  for (std::size_t at = 0; at + 1 < hex.size(); at += 2) {
    unsigned char byte = 0;
    std::from_chars(hex.data() + at, hex.data() + at + 2, byte, 16);
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

const Recording& recording(std::uint32_t level) {
  static std::map<std::uint32_t, Recording> by_level;
  Recording& log = by_level[level];
  if (!log.engines.empty()) return log;
  std::istringstream lines(
      read_file("tests/core/data/level" + std::to_string(level) + "/engine.log"));
  Engine engine(kEngineLevel, {.proves = true});
  log.engines.push_back(engine);
  Index index;
  for (std::string hash, hex; lines >> index.value >> hash >> hex;) {
    log.entries.push_back(core::decode_entry(bytes_of_hex(hex)).value());
    engine.apply(index, log.entries.back());
    log.engines.push_back(engine);
  }
  return log;
}

std::string seed_name(std::uint32_t level, const std::string& kind, std::size_t number) {
  return "level" + std::to_string(level) + "-" + kind + "-" + std::to_string(number);
}

/// The payloads up to the first error, and that error. With `pause` it takes one frame a call.
std::pair<std::vector<std::string>, std::string> read_frames(
    const std::vector<std::string_view>& chunks, bool pause) {
  io::FrameReader reader(wire::kVersion, wire::kAgentHelloBytesMax);
  std::vector<std::string> payloads;
  bool paused = false;
  const auto keep = [&](std::string_view payload) {
    FETTLE_ASSERT(payload.size() <= wire::kAgentHelloBytesMax);
    payloads.emplace_back(payload);
    paused = pause;
    return !pause;
  };
  for (const std::string_view chunk : chunks) {
    Status fed = reader.feed(chunk, keep);
    while (fed && std::exchange(paused, false)) fed = reader.feed("", keep);
    if (!fed) return {payloads, fed.error().what};
  }
  return {payloads, ""};
}

/// A frame that can be read survives being sent on, to a peer of any level.
bool check_payload(std::string_view payload) {
  const auto frame = wire::frame_in(payload);
  if (!frame) return false;
  for (std::uint32_t level = 1; level <= kEngineLevel; ++level) {
    const std::string bytes = wire::to_bytes(*frame, level);
    const auto again = wire::frame_in(bytes);
    FETTLE_ASSERT(again && wire::to_bytes(*again, level) == bytes);
  }
  return true;
}

/// An empty frame of each kind, then frames with the contents of the recording.
std::vector<wire::Frame> example_frames(const Recording& log) {
  auto frames = []<std::size_t... kKind>(std::index_sequence<kKind...>) {
    return std::vector{wire::Frame(std::in_place_index<kKind>)...};
  }(std::make_index_sequence<std::variant_size_v<wire::Frame>>{});
  const Engine& engine = log.engines.back();
  frames.emplace_back(wire::Hello{.cluster = "test", .facts = engine.state().members.at("m2")});
  frames.emplace_back(wire::Watches{Index{1}, engine.watches("m1"), engine.director_watches("m1")});
  const raft::Entry entry{.data = core::encode_entry(log.entries.back())};
  frames.emplace_back(wire::Raft{{"m1", "m2", Term{1}, raft::Append{.entries = {entry}}}});
  for (const core::Effect& effect : engine.outstanding()) {
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    if (perform != nullptr) frames.emplace_back(wire::Perform{.task = perform->task});
  }
  for (const LogEntry& one : log.entries) {
    frames.emplace_back(wire::Forward{1, one.client, one.command, one.caller});
  }
  return frames;
}

/// The leader sets the level and the stamps, whoever proposed the command.
LogEntry as_proposed(LogEntry entry, const core::State& state) {
  constexpr auto kCentury = std::chrono::years(100);
  entry.level = state.level;
  entry.stamp = std::clamp(entry.stamp, core::Time{}, core::Time{} + kCentury);
  entry.wall.ms = std::clamp(entry.wall.ms, {}, std::chrono::milliseconds(kCentury).count());
  const std::string bytes = core::encode_entry(entry);
  auto decoded = core::decode_entry(bytes);
  FETTLE_ASSERT(decoded && core::encode_entry(*decoded) == bytes);
  return *std::move(decoded);
}

/// Applies entries as a voter does, and from the second one on also to an engine that has loaded
/// that voter's snapshot.
class Voters {
 public:
  explicit Voters(Engine engine) : running_(std::move(engine)) {}

  /// True if the command was carried out.
  bool apply(const LogEntry& proposed) {
    if (halted_) return false;
    const LogEntry entry = as_proposed(proposed, running_.state());
    const Index index = next(running_.state().applied);
    const core::Applied applied = running_.apply(index, entry);
    halted_ = applied.halt.has_value();
    if (halted_) return false;
    const bool repeated = !entry.client.empty();  // it may get the answer that was kept
    FETTLE_ASSERT(!applied.answer.ok || repeated || running_.check(entry.command, entry.client));
    if (restored_) {
      restored_->apply(index, entry);
    } else {
      restored_.emplace(kEngineLevel, core::Bounds{.proves = true});
      FETTLE_ASSERT(restored_->load(running_.save()));
    }
    return applied.answer.ok;
  }

  /// Lets the next timers expire, and makes the queries that a voter makes after an entry.
  void finish() {
    constexpr int kTimers = 2;
    for (int i = 0; i < kTimers && running_.next_wake() != core::kNever; ++i) {
      apply({.stamp = running_.next_wake(),
             .wall = running_.state().wall,
             .command = core::command::Wake{}});
    }
    running_.outstanding();
    for (const auto& [name, facts] : running_.state().members) {
      running_.watches(name);
      running_.director_watches(name);
    }
    for (const auto& [name, node] : running_.state().nodes) plan_for(running_.state(), name);
    FETTLE_ASSERT(!restored_ || restored_->save() == running_.save());
  }

 private:
  Engine running_;
  std::optional<Engine> restored_;
  bool halted_ = false;
};

/// A snapshot file is a line, a checksum and a body. No mutation would find the right checksum.
std::string with_right_checksum(std::string_view file) {
  const std::size_t checksum = file.find('\n') + 1;
  const std::string_view body =
      file.substr(std::min(checksum + sizeof(std::uint64_t), file.size()));
  return std::string(file.substr(0, checksum)) + encode(stable_hash(body)) + std::string(body);
}

}  // namespace

/// Input: the bytes of a connection.
bool run_frames(std::string_view input) {
  const auto whole = read_frames({input}, false);
  FETTLE_ASSERT(read_frames(chunks_of(input), true) == whole);
  std::string framed;
  for (const std::string& payload : whole.first) framed += io::make_frame(wire::kVersion, payload);
  FETTLE_ASSERT(input.starts_with(framed));
  // The length is ignored here, so that a mutation may change the size of the payload.
  const std::size_t header = io::make_frame(wire::kVersion, "").size();
  return input.size() > header && check_payload(input.substr(header)) && framed == input;
}

Seeds frame_seeds() {
  Seeds seeds;
  for (std::uint32_t level = 1; level <= kEngineLevel; ++level) {
    for (const wire::Frame& frame : example_frames(recording(level))) {
      seeds.emplace(seed_name(level, "frame", seeds.size()),
                    io::make_frame(wire::kVersion, wire::to_bytes(frame, level)));
    }
  }
  return seeds;
}

/// Input: a byte for the level, a byte for how many entries of that level's recording are applied
/// first, and then entries with kEntrySeparator between them.
bool run_commands(std::string_view input) {
  if (input.size() < 2) return false;
  const auto level =
      std::clamp<std::uint32_t>(static_cast<std::uint8_t>(input[0]), 1, kEngineLevel);
  const std::vector<Engine>& engines = recording(level).engines;
  std::vector<LogEntry> entries;
  for (const auto bytes : std::views::split(input.substr(2), kEntrySeparator)) {
    auto entry = core::decode_entry(std::string_view(bytes.begin(), bytes.end()));
    if (!entry) return false;
    entries.push_back(*std::move(entry));
  }
  Voters voters(engines[static_cast<std::uint8_t>(input[1]) % engines.size()]);
  bool carried_out = false;
  for (const LogEntry& entry : entries) carried_out = voters.apply(entry) || carried_out;
  voters.finish();
  return carried_out;
}

Seeds command_seeds() {
  Seeds seeds;
  for (std::uint32_t level = 1; level <= kEngineLevel; ++level) {
    const std::vector<LogEntry>& entries = recording(level).entries;
    for (std::size_t i = 0; i + 1 < entries.size(); ++i) {
      const std::string start{static_cast<char>(level), static_cast<char>(i)};
      seeds[seed_name(level, "entry", i)] = start + core::encode_entry(entries[i]) +
                                            std::string(kEntrySeparator) +
                                            core::encode_entry(entries[i + 1]);
    }
  }
  return seeds;
}

bool run_snapshots(std::string_view input) {
  const auto file = migration::read_snapshot("snapshot", with_right_checksum(input));
  Engine engine;
  if (!file || !engine.load(file->state)) return false;
  const std::string saved = engine.save();
  FETTLE_ASSERT(engine.load(saved) && engine.save() == saved);
  return true;
}

Seeds snapshot_seeds() {
  Seeds seeds;
  for (std::uint32_t level = 1; level <= kEngineLevel; ++level) {
    const std::vector<Engine>& engines = recording(level).engines;
    for (const std::size_t at : {std::size_t{1}, engines.size() / 4, engines.size() - 1}) {
      seeds[seed_name(level, "state", at)] =
          core::write_snapshot_file({.cluster = "test", .state = engines[at].save()});
    }
  }
  for (const auto& release : std::filesystem::directory_iterator("tests/releases")) {
    if (!release.is_directory()) continue;
    for (const auto& file : std::filesystem::directory_iterator(release)) {
      const std::string name = file.path().filename();
      if (!name.ends_with("snapshot")) continue;
      seeds[release.path().filename().string() + "-" + name] = read_file(file.path());
    }
  }
  return seeds;
}

}  // namespace fettle::fuzz
