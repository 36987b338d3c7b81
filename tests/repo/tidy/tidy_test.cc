#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tidy/rules.h"

namespace fettle::tidy {
namespace {

namespace fs = std::filesystem;

std::string read(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

/// The project's own files with one of these endings, outside of what builds and installs make.
std::vector<File> files(const std::vector<std::string>& endings) {
  static const std::array kNotOurs{"build", "node_modules", ".git", ".cache"};
  std::vector<File> all;
  const fs::path root = FETTLE_SOURCE_DIR;
  for (auto at = fs::recursive_directory_iterator(root); at != fs::recursive_directory_iterator();
       ++at) {
    const std::string name = at->path().filename().string();
    if (at->is_directory() && std::ranges::find(kNotOurs, name) != kNotOurs.end()) {
      at.disable_recursion_pending();
    }
    if (!at->is_regular_file()) continue;
    const bool wanted =
        std::ranges::any_of(endings, [&](const std::string& end) { return name.ends_with(end); });
    if (wanted) all.push_back({fs::relative(at->path(), root).string(), read(at->path())});
  }
  return all;
}

std::vector<File> sources() { return files({".h", ".cc", ".inc"}); }

bool is_test(const File& file) { return file.path.starts_with("tests/"); }

Arrows arrows() {
  return arrows_of(read(fs::path(FETTLE_SOURCE_DIR) / "docs/dev/architecture.md"));
}

void expect_none(const Findings& found) {
  for (const std::string& one : found) ADD_FAILURE() << one;
}

TEST(Tidy, EachRuleCanFail) {
  const Arrows table = arrows();
  EXPECT_EQ(check_includes({"probes/a.cc", "#include \"actions/action.h\"\n"}, table).size(), 1U);
  EXPECT_EQ(check_includes({"lib/core/act/a.h", "#include \"io/loop.h\"\n"}, table).size(), 1U);
  EXPECT_EQ(check_includes({"lib/core/a.h", ""}, table).size(), 1U);
  const auto findings = [&](const std::string& path, const std::string& header) {
    return check_includes({path, "#include \"" + header + "\"\n"}, table).size();
  };
  EXPECT_EQ(findings("lib/core/repair/a.cc", "core/health/votes.h"), 0U);
  EXPECT_EQ(findings("lib/core/health/a.cc", "core/repair/runs.h"), 1U);
  EXPECT_EQ(findings("lib/core/health/a.cc", "../repair/runs.h"), 1U);
  EXPECT_EQ(findings("lib/core/health/a.cc", "core/detect/judge.h"), 1U);
  EXPECT_EQ(findings("probes/canary/a.cc", "core/state/state.h"), 1U);
  EXPECT_EQ(findings("daemon/work/a.cc", "daemon/voter/group.h"), 1U);
  EXPECT_EQ(findings("lib/api/views/a.cc", "api/routes/answers.h"), 1U);
  EXPECT_EQ(check_includes({"util/a.cc", ""}, table).size(), 1U);
  EXPECT_EQ(check_includes({"lib/util/a.cc", ""}, table).size(), 1U);
  EXPECT_EQ(check_includes({"lib/a.cc", ""}, table).size(), 1U);
  EXPECT_EQ(check_foreign_headers({"lib/core/a.h", "#include <uv.h>\n"}).size(), 1U);
  EXPECT_EQ(check_foreign_headers({"lib/api/a.h", "#include <yaml-cpp/yaml.h>\n"}).size(), 1U);
  EXPECT_EQ(check_pure({"lib/raft/a.cc", "#include <thread>\n"}).size(), 1U);
  EXPECT_EQ(check_pure({"lib/core/a.cc", "auto t = std::chrono::steady_clock::now();\n"}).size(),
            1U);
  EXPECT_EQ(check_header({"lib/core/a.h", "#include <string>\n"}).size(), 2U);
  EXPECT_EQ(check_size({"lib/core/a.cc", std::string(101, 'x') + "\n"}).size(), 1U);
  EXPECT_EQ(check_words({"docs/a.md", std::string("TO") + "DO: later\n"}).size(), 1U);
}

TEST(Tidy, TheTableOfFoldersIsReadFromTheDocumentation) {
  const Arrows table = arrows();
  EXPECT_EQ(table.at("api"), (std::set<std::string>{"core/*", "io/*"}));
  EXPECT_TRUE(table.at("raft").contains("–") && table.at("raft").size() == 1U);
  for (const char* folder : {"base", "core/state", "raft", "spec", "io/net", "store", "directors",
                             "probes", "actions", "alerts", "api", "cli", "daemon"}) {
    EXPECT_TRUE(table.contains(folder)) << folder;
  }
}

TEST(Tidy, IncludesPointOneWay) {
  const Arrows table = arrows();
  Findings wrong;
  for (const File& file : sources()) {
    if (is_test(file)) continue;
    for (const std::string& one : check_includes(file, table)) wrong.push_back(one);
  }
  // The one exception; the architecture page says why.
  EXPECT_EQ(wrong, Findings{"lib/core/repair/runs.cc must not include core/paging/run_notices.h"});
}

TEST(Tidy, ForeignHeadersStayAtHome) {
  for (const File& file : sources()) {
    if (!is_test(file)) expect_none(check_foreign_headers(file));
  }
}

TEST(Tidy, TheCoreIsPure) {
  for (const File& file : sources()) expect_none(check_pure(file));
}

TEST(Tidy, HeadersSayWhatTheyAre) {
  for (const File& file : sources()) expect_none(check_header(file));
}

TEST(Tidy, LinesAreShort) {
  for (const File& file : sources()) expect_none(check_size(file));
}

TEST(Tidy, TheProjectSpeaksOfItselfAlone) {
  for (const File& file :
       files({".h", ".cc", ".inc", ".md", ".js", ".sh", ".txt", ".cmake", ".yaml"})) {
    expect_none(check_words(file));
  }
}

TEST(Tidy, OnlyTheStopTableReadsWaivers) {
  std::set<std::string> readers;
  for (const File& file : files({".h", ".cc"})) {
    if (file.path.starts_with("lib/") && file.text.contains("waivers.")) readers.insert(file.path);
  }
  // orders.cc repeats a forced isolation, which stops nothing.
  EXPECT_EQ(readers, (std::set<std::string>{
                         "lib/core/repair/orders.cc", "lib/core/repair/stops/drain_guards.cc",
                         "lib/core/repair/stops/may_stop.cc", "lib/core/state/codec.h"}));
}

TEST(Tidy, TheMapNamesFilesThatExist) {
  const fs::path root = FETTLE_SOURCE_DIR;
  const std::string map = read(root / "docs/dev/architecture.md");
  std::size_t named = 0;
  for (std::size_t open = map.find('`'); open != std::string::npos;) {
    const std::size_t close = map.find('`', open + 1);
    const std::string word = map.substr(open + 1, close - open - 1);
    open = map.find('`', close + 1);
    if (!word.ends_with(".cc") && !word.ends_with(".h")) continue;
    ++named;
    EXPECT_TRUE(fs::exists(root / word)) << word;
  }
  EXPECT_GT(named, 20U);
}

TEST(Tidy, EachKindIsOneFileAndOneEntry) {
  for (const char* folder : {"probes", "directors", "alerts"}) {
    const std::string table = read(fs::path(FETTLE_SOURCE_DIR) / folder / "kinds.inc");
    for (std::size_t at = table.find("FETTLE_KIND("); at != std::string::npos;
         at = table.find("FETTLE_KIND(", at + 1)) {
      const std::size_t from = at + std::string("FETTLE_KIND(").size();
      if (table.substr(from, 10).starts_with("identifier")) continue;
      const std::string kind = table.substr(from, table.find(',', from) - from);
      EXPECT_TRUE(fs::exists(fs::path(FETTLE_SOURCE_DIR) / folder / (kind + ".cc")))
          << folder << " " << kind;
    }
  }
}

}  // namespace
}  // namespace fettle::tidy
