#include "io/host/start_reader.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "base/bytes.h"
#include "base/text.h"
#include "core/model/unit_text.h"
#include "io/host/proc_files.h"
#include "io/host/process_stat.h"
#include "io/host/start_files.h"
#include "io/loop/files.h"

namespace fettle::io {
namespace start_reader {
namespace {

namespace fs = std::filesystem;
using Words = std::vector<std::string>;

constexpr std::size_t kReadBytesMax = std::size_t{4} << 20U;
/// By this word of its script, the drop-in of `setup --in-place` runs the unit's own command.
constexpr std::string_view kMovedUnitVerb = " exec-unit ";

std::string first_line_of(const std::string& path) {
  const std::string text = read_file(path, StartRecord::kTextBytesMax).value_or("");
  return text.substr(0, text.find('\n'));
}

/// Sorted. Nothing: the folder cannot be read, or is too large.
std::optional<std::set<fs::path>> entries_of(const std::string& folder) {
  constexpr std::size_t kEntriesMax = 4096;
  std::set<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator();
       at.increment(error)) {
    if (entries.size() == kEntriesMax) return std::nullopt;
    entries.insert(at->path());
  }
  return error ? std::nullopt : std::optional(entries);
}

/// An engine may keep caches beside its model, so only these files of a folder count.
bool is_of_model(const fs::path& file) {
  constexpr std::array<std::string_view, 7> kEndings{".safetensors", ".gguf", ".bin", ".pt",
                                                     ".pth",         ".onnx", ".json"};
  return std::ranges::count(kEndings, file.extension().string()) > 0;
}

/// Inodes and devices may differ after a boot, so they take no part.
std::string stamp_of_entry(const struct stat& entry) {
  return std::to_string(entry.st_size) + " " + std::to_string(entry.st_mtim.tv_sec) + "." +
         std::to_string(entry.st_mtim.tv_nsec);
}

std::string stamp_of(const std::string& role, const std::string& path) {
  struct stat entry{};
  if (stat(path.c_str(), &entry) != 0) return errno == ENOENT ? StartRecord::kNone : "";
  if (S_ISREG(entry.st_mode)) return stamp_of_entry(entry);
  const bool is_packages = role == StartRecord::kPackages;
  const auto entries = is_packages || role == StartRecord::kModel ? entries_of(path) : std::nullopt;
  if (!entries) return "";
  std::string text;
  for (const fs::path& one : *entries) {
    if (is_packages && one.extension() == ".dist-info") text += one.filename().string() + "/";
    if (is_packages || !is_of_model(one)) continue;
    if (stat(one.c_str(), &entry) == 0) {
      text += one.filename().string() + "/" + stamp_of_entry(entry);
    } else if (errno != ENOENT) {
      return "";
    }
  }
  return std::to_string(stable_hash(text));
}

bool can_be_stored(const std::string& text) {
  return !text.empty() && text.size() <= StartRecord::kTextBytesMax && valid_utf8(text) == text &&
         !has_control(text);
}

void add_fact(StartRecord& record, const char* key, const std::string& value) {
  if (can_be_stored(value)) record.facts[key] = value;
}

void add_file(StartRecord& record, const char* role, const fs::path& path) {
  if (!path.is_absolute() || !can_be_stored(path) ||
      record.files.size() == StartRecord::kFilesMax ||
      std::ranges::count(record.files, path.string(), &StartRecord::File::path) > 0)
    return;
  const std::string stamp = stamp_of(role, path);
  if (!stamp.empty() && stamp != StartRecord::kNone) record.files.push_back({role, path, stamp});
}

/// From the PCI bus, which shows a GPU also without its driver. Empty: not known.
std::string gpus_of_host(const std::string& root) {
  const auto devices = entries_of(root + "/sys/bus/pci/devices");
  if (!devices) return "";
  std::map<std::string, int> counts;
  for (const fs::path& device : *devices) {
    const std::string kind = first_line_of(device / "class");
    if (!kind.starts_with("0x03") && !kind.starts_with("0x12")) continue;  // display, accelerator
    ++counts[first_line_of(device / "vendor") + ":" + first_line_of(device / "device")];
  }
  Words all;
  for (const auto& [model, count] : counts) all.push_back(std::to_string(count) + " " + model);
  return all.empty() ? StartRecord::kNone : joined(all);
}

/// A driver that is part of the kernel has no version of its own. Empty: not known.
std::string driver_of_host(const std::string& root) {
  if (access((root + "/sys/module").c_str(), R_OK) != 0) return "";
  Words loaded;
  for (const std::string name : {"nvidia", "amdgpu", "xe", "i915", "habanalabs"}) {
    const fs::path module = fs::path(root + "/sys/module") / name;
    if (access(module.c_str(), F_OK) == 0)
      loaded.push_back(joined({name, first_line_of(module / "version")}, " "));
  }
  return loaded.empty() ? StartRecord::kNone : joined(loaded);
}

/// Splits at white space outside of quotes, and drops the quotes.
Words words_of_line(std::string_view line) {
  Words words{""};
  char quote = 0;
  for (const char c : line) {
    if (quote == 0 && (c == '"' || c == '\'')) {
      quote = c;
    } else if (c == quote) {
      quote = 0;
    } else if (quote == 0 && std::isspace(static_cast<unsigned char>(c)) != 0) {
      words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  std::erase_if(words, [](const std::string& word) { return word.empty() || word == "\\"; });
  return words;
}

/// The command that the drop-in of `setup --in-place` hides from systemd. Empty: not known.
Words owners_command(const Words& unit_files) {
  core::UnitFiles unit;
  for (const std::string& path : unit_files) {
    const auto text = read_file(path, kReadBytesMax);
    if (!text) return {};
    if (!text->contains(kMovedUnitVerb)) unit.files.push_back({.path = path, .text = *text});
  }
  const auto line = core::start_line_of(unit);
  return line ? core::unit_words(line->command) : Words{};
}

/// With the words of a shell's `-c` in its place.
Words command_of(const StartSource& source) {
  Words command = source.command;
  if (command.empty() && source.container) command = source.container->command;
  if (command.size() > 2 && command[2].contains(kMovedUnitVerb))
    command = owners_command(source.unit_files);
  const bool has_line = command.size() > 2 && is_launcher(command) && command[1].starts_with('-') &&
                        command[1].ends_with('c');
  if (!has_line) return command;
  Words words = words_of_line(command[2]);
  words.insert(words.begin(), command.front());
  words.insert(words.end(), command.begin() + 3, command.end());
  return words;
}

/// All that needs no process.
StartRecord read_facts(const StartSource& source, const Words& command) {
  StartRecord record{.flags = flag_names(command)};
  const auto add_if_literal = [&](const char* key, const std::string& value) {
    if (value.find_first_of("$%") == std::string::npos) add_fact(record, key, value);
  };
  if (!command.empty()) add_if_literal(StartRecord::kProgram, command.front());
  Words models;
  for (const fs::path& model : models_in_folder(command, "."))
    models.push_back(model.lexically_normal());
  add_if_literal(StartRecord::kModel, joined(models));
  if (source.container) add_fact(record, StartRecord::kImage, source.container->image_id);
  add_fact(record, StartRecord::kKernel, first_line_of(source.root + "/proc/sys/kernel/osrelease"));
  add_fact(record, StartRecord::kDriver, driver_of_host(source.root));
  add_fact(record, StartRecord::kGpus, gpus_of_host(source.root));
  return record;
}

/// The word by which a client's command names the image. Podman completes such a name.
std::string image_word(const Words& command, const std::string& image) {
  std::string longest;
  for (const std::string& word : command) {
    const auto fits = [&](const std::string& name) { return ("/" + image).ends_with("/" + name); };
    if (word.size() > longest.size() && (fits(word) || fits(word + ":latest"))) longest = word;
  }
  return longest;
}

/// Its other files are those of the image.
void add_mounted_models(StartRecord& record, const StartedContainer& container) {
  for (const fs::path& model : models_in_folder(command_of({.container = container}), "")) {
    fs::path on_host;
    for (const auto& [inside, outside] : container.mounts) {  // the innermost comes last
      if ((model.string() + "/").starts_with(inside + "/"))
        on_host = outside + model.string().substr(inside.size());
    }
    add_file(record, StartRecord::kModel, on_host);
  }
}

fs::path link_of_process(pid_t pid, const char* name) {
  std::error_code unreadable;
  return fs::read_symlink("/proc/" + std::to_string(pid) + "/" + name, unreadable);
}

/// The program of a command, and the script that a shell or an interpreter runs.
void add_programs(StartRecord& record, const Words& command, pid_t pid) {
  if (command.empty()) return;
  const std::string name = fs::path(command.front()).filename();
  if (name == "docker" || name == "podman") return;
  const bool launches = is_launcher(command);
  if ((launches || name.starts_with("python") || name == "node") && command.size() > 1)
    add_file(record, launches ? StartRecord::kScript : StartRecord::kProgram,
             (link_of_process(pid, "cwd") / command[1]).lexically_normal());
  if (!launches)
    add_file(record, name.ends_with(".sh") ? StartRecord::kScript : StartRecord::kProgram,
             command.front());
}

/// The driver's library, and the folders from which Python has loaded native modules.
void add_libraries(StartRecord& record, pid_t pid) {
  constexpr std::string_view kPackages = "-packages/";
  const std::string maps =
      read_file("/proc/" + std::to_string(pid) + "/maps", kReadBytesMax).value_or("");
  for (const std::string_view line : split_at(maps, '\n')) {
    const std::string_view path = line.substr(std::min(line.find('/'), line.size()));
    if (const std::size_t at = path.find(kPackages); at != std::string_view::npos) {
      add_file(record, StartRecord::kPackages, path.substr(0, at + kPackages.size() - 1));
    } else if (path.contains("/libcuda.so")) {
      add_file(record, StartRecord::kDriver, path);
    }
  }
}

/// A script may run other programs beside the engine, which is the largest.
void add_files_of_processes(StartRecord& record, pid_t main) {
  constexpr std::size_t kLaunchedMax = 16;
  std::vector<pid_t> pids{main};
  std::pair<std::uint64_t, pid_t> largest{0, 0};
  for (std::size_t i = 0; i < std::min(pids.size(), kLaunchedMax); ++i) {
    const Words words = arguments_of(pids[i]);
    if (is_launcher(words)) {
      add_programs(record, words, pids[i]);
      std::ranges::copy(children_of(pids[i]), std::back_inserter(pids));
    } else if (const auto stat = stat_of(pids[i])) {
      largest = std::max(largest, std::pair(stat->resident_bytes, pids[i]));
    }
  }
  const pid_t engine = largest.second;
  if (engine == 0) return;
  const Words words = arguments_of(engine);
  add_programs(record, words, engine);
  add_programs(record, {link_of_process(engine, "exe")}, engine);
  for (const fs::path& model : models_in(words, engine))
    add_file(record, StartRecord::kModel, model);
  add_libraries(record, engine);
}

}  // namespace
}  // namespace start_reader

std::optional<StartRecord> read_good_start(const StartSource& source, pid_t main) {
  using namespace start_reader;
  const Words command = command_of(source);
  StartRecord record = read_facts(source, command);
  if (!source.command.empty()) add_programs(record, command, main);
  if (source.container) {
    add_mounted_models(record, *source.container);
    if (!source.command.empty())
      add_fact(record, StartRecord::kImageName, image_word(command, source.container->image));
  } else {
    add_files_of_processes(record, main);
  }
  const auto stat = stat_of(main);
  return stat && !stat->dying ? std::optional(record) : std::nullopt;
}

std::string read_changes(const StartRecord& good, const StartSource& source) {
  using namespace start_reader;
  const Words command = command_of(source);
  StartRecord now = read_facts(source, command);
  if (const auto name = good.facts.find(StartRecord::kImageName);
      name != good.facts.end() && !command.empty()) {
    const bool is_named = std::ranges::count(command, name->second) > 0;
    add_fact(now, StartRecord::kImage, is_named ? source.image_id : StartRecord::kNone);
  }
  for (const StartRecord::File& file : good.files)
    now.files.push_back({file.role, file.path, stamp_of(file.role, file.path)});
  return changes_between(good, now);
}

Result<GoodStarts> read_good_starts(const std::string& data_dir) {
  const std::string path = GoodStarts::path_in(data_dir);
  if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) return GoodStarts{};
  const auto text = read_file(path, GoodStarts::kBytesMax);
  auto starts = text ? GoodStarts::parse(*text) : std::unexpected(text.error());
  if (starts) return starts;
  return fail(starts.error().code,
              path + " is ignored: " + starts.error().what +
                  ". Until a node has served again, its alerts cannot say what has changed");
}

}  // namespace fettle::io
