#include "io/host/start_record.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "core/model/diagnosis.h"

namespace fettle::io {
namespace start_record {
namespace {

using nlohmann::json;
using Words = std::vector<std::string>;

struct Subject {
  const char* key;
  const char* words;
  bool is_plural = false;
};
constexpr std::array kSubjects{Subject{StartRecord::kImage, "the image"},
                               Subject{StartRecord::kProgram, "the program"},
                               Subject{StartRecord::kScript, "the start script"},
                               Subject{StartRecord::kPackages, "the Python packages", true},
                               Subject{StartRecord::kModel, "the model's file"},
                               Subject{StartRecord::kDriver, "the GPU driver"},
                               Subject{StartRecord::kKernel, "the kernel"},
                               Subject{StartRecord::kGpus, "the GPUs", true}};

/// `--max-model-len`, `-ngl` or `-O`. A longer word with one dash may have its value attached.
bool is_flag_name(std::string_view name) {
  constexpr std::size_t kLongMax = 48, kShortMax = 6;
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz";
  constexpr std::string_view kOfLong = "abcdefghijklmnopqrstuvwxyz0123456789-_.";
  if (name.size() < 2 || name[0] != '-') return false;
  if (name[1] == '-') {
    return name.size() > 2 && name.size() <= kLongMax && kLetters.contains(name[2]) &&
           name.find_first_not_of(kOfLong) == std::string_view::npos;
  }
  return name.size() <= kShortMax && std::isalpha(static_cast<unsigned char>(name[1])) != 0 &&
         name.find_first_not_of(kLetters, 2) == std::string_view::npos;
}

bool precedes_secret(std::string_view word) {
  return word.starts_with('-') && (word.ends_with("key") || word.ends_with("token") ||
                                   word.ends_with("password") || word.ends_with("secret"));
}

bool has_changed(const StartRecord& good, const StartRecord& now, const std::string& key) {
  if (good.facts.contains(key) && now.facts.contains(key) &&
      good.facts.at(key) != now.facts.at(key))
    return true;
  return std::ranges::any_of(good.files, [&](const StartRecord::File& before) {
    if (std::ranges::find(now.files, before) != now.files.end()) return false;
    const auto after = std::ranges::find(now.files, before.path, &StartRecord::File::path);
    return before.role == key && after != now.files.end() && !before.stamp.empty() &&
           !after->stamp.empty() && before.stamp != after->stamp;
  });
}

/// `a, b and c`.
std::string listed(Words words, const char* before_last = " and ") {
  if (words.size() < 2) return joined(words);
  const std::string last = words.back();
  words.pop_back();
  return joined(words) + before_last + last;
}

/// Of the flags that only `one` has. Empty: there is none.
std::string only_in(const std::set<std::string>& one, const std::set<std::string>& other,
                    const std::string& state) {
  Words names;
  for (const std::string& name : one) {
    if (!other.contains(name)) names.push_back("`" + name + "`");
  }
  if (names.empty()) return "";
  return names.size() == 1 ? "the flag " + names.front() + " is " + state
                           : "the flags " + listed(names) + " are " + state;
}

std::string clause_of(const Words& subjects, bool is_plural) {
  if (subjects.empty()) return "";
  return listed(subjects) + (is_plural || subjects.size() > 1 ? " have changed" : " has changed");
}

StartRecord record_of(const json& entry) {
  StartRecord record{.node = entry.at("node").get<std::string>(),
                     .unit = entry.at("unit").get<std::string>(),
                     .life = entry.at("life").get<std::string>(),
                     .at = {entry.at("at_ms").get<std::int64_t>()},
                     .facts = entry.at("facts").get<std::map<std::string, std::string>>()};
  // An alert may show them.
  if (entry.contains("flags")) {
    auto& flags = record.flags.emplace(entry.at("flags").get<std::set<std::string>>());
    std::erase_if(flags, [](const std::string& name) { return !is_flag_name(name); });
  }
  for (const json& file : entry.at("files")) {
    if (record.files.size() == StartRecord::kFilesMax) break;
    record.files.push_back({file.at("role").get<std::string>(), file.at("path").get<std::string>(),
                            file.at("stamp").get<std::string>()});
  }
  return record;
}

}  // namespace
}  // namespace start_record

std::optional<std::set<std::string>> flag_names(const std::vector<std::string>& command) {
  std::set<std::string> names;
  for (std::size_t i = 1; i < command.size(); ++i) {
    const std::string name = command[i].substr(0, command[i].find('='));
    if (start_record::is_flag_name(name) && !start_record::precedes_secret(command[i - 1]))
      names.insert(name);
  }
  if (command.empty() || names.size() > StartRecord::kFlagsMax) return std::nullopt;
  return names;
}

std::string changes_between(const StartRecord& good, const StartRecord& now) {
  using namespace start_record;
  const bool lost_driver = now.facts.contains(StartRecord::kDriver) &&
                           now.facts.at(StartRecord::kDriver) == StartRecord::kNone;
  Words subjects;
  Words others;
  bool is_plural = false;
  for (const Subject& subject : kSubjects) {
    if (!has_changed(good, now, subject.key)) continue;
    if (lost_driver && std::string_view(subject.key) == StartRecord::kDriver) {
      others.emplace_back("the GPU driver is no longer loaded");
      continue;
    }
    subjects.emplace_back(subject.words);
    is_plural = subject.is_plural;
  }
  const auto sentence = [&](Words clauses) {
    clauses.insert(clauses.begin(), clause_of(subjects, is_plural));
    clauses.insert(clauses.end(), others.begin(), others.end());
    std::erase(clauses, "");
    return listed(clauses, ", and ");
  };
  if (!good.flags || !now.flags) return sentence({});
  std::string whole =
      sentence({only_in(*now.flags, *good.flags, "new"), only_in(*good.flags, *now.flags, "gone")});
  if (whole.size() <= core::Diagnosis::kTextBytesMax) return whole;
  subjects.emplace_back("the flags");
  is_plural = true;
  return sentence({});
}

Result<GoodStarts> GoodStarts::parse(std::string_view text) try {
  const auto whole = nlohmann::json::parse(text);
  if (whole.at("format") != kFormat) return fail(Code::Invalid, "it has a newer format");
  GoodStarts starts;
  for (const nlohmann::json& entry : whole.at("starts")) {
    if (!entry.at("at_ms").is_number_integer()) return fail(Code::Corrupt, "it is damaged");
    starts.add(start_record::record_of(entry));
  }
  return starts;
} catch (const nlohmann::json::exception&) {
  return fail(Code::Corrupt, "it is damaged");
}

std::string GoodStarts::text() const {
  using nlohmann::json;
  json starts = json::array();
  for (const StartRecord& record : records) {
    json entry{{"node", record.node},   {"unit", record.unit},   {"life", record.life},
               {"at_ms", record.at.ms}, {"facts", record.facts}, {"files", json::array()}};
    if (record.flags) entry["flags"] = *record.flags;
    for (const StartRecord::File& file : record.files)
      entry["files"].push_back({{"role", file.role}, {"path", file.path}, {"stamp", file.stamp}});
    starts.push_back(std::move(entry));
  }
  const json whole{{"format", kFormat}, {"starts", std::move(starts)}};
  return whole.dump(1, ' ', false, json::error_handler_t::replace) + "\n";
}

const StartRecord* GoodStarts::find(const std::string& node, const std::string& unit) const {
  const auto found = std::ranges::find_if(
      records, [&](const StartRecord& one) { return one.node == node && one.unit == unit; });
  return found == records.end() ? nullptr : &*found;
}

void GoodStarts::add(StartRecord record) {
  std::erase_if(records, [&](const StartRecord& one) {
    return one.node == record.node && one.unit == record.unit;
  });
  if (records.size() == kRecordsMax) records.erase(records.begin());
  records.push_back(std::move(record));
}

}  // namespace fettle::io
