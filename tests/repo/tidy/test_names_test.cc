// Pages that name the tests behind their words: each row of such a table names one that exists.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>

namespace fettle::tidy {
namespace {

namespace fs = std::filesystem;
using Names = std::set<std::string>;

std::string text_of(const fs::path& path) {
  std::ifstream in(path, std::ios::binary);
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

/// `Suite.Name` of GoogleTest's, and `e2e_file` of the tests with real processes.
Names all_tests() {
  static const std::regex kTest(R"(TEST(?:_P|_F)?\(\s*(\w+),\s*(\w+)\s*\))");
  Names names;
  for (const auto& file : fs::recursive_directory_iterator(FETTLE_SOURCE_DIR "/tests")) {
    const std::string name = file.path().filename().string();
    if (name.ends_with(".test.js")) names.insert("e2e_" + name.substr(0, name.find('.')));
    if (!name.ends_with("_test.cc")) continue;
    const std::string text = text_of(file.path());
    for (std::sregex_iterator one(text.begin(), text.end(), kTest), end; one != end; ++one) {
      names.insert((*one)[1].str() + "." + (*one)[2].str());
    }
  }
  return names;
}

/// `Suite.*` and `Suite.Begin…` stand for all that begin so.
bool exists(const Names& tests, std::string name) {
  for (const std::string end : {"*", "…"}) {
    if (!name.ends_with(end)) continue;
    name.resize(name.size() - end.size());
    const auto first = tests.lower_bound(name);
    return !name.empty() && first != tests.end() && first->starts_with(name);
  }
  return tests.contains(name);
}

/// What a line says of tests is wrong: it names none, or one that there is not.
std::string wrong_with(const Names& tests, const std::string& words) {
  static const std::regex kCode("`([^`]+)`");
  std::sregex_iterator name(words.begin(), words.end(), kCode);
  if (name == std::sregex_iterator()) return "no test is named: " + words;
  for (; name != std::sregex_iterator(); ++name) {
    const std::string one = (*name)[1].str();
    if (!exists(tests, one)) return "there is no test " + one;
  }
  return "";
}

/// The last column of each table with the heading `test`, and what follows `Tests: `.
std::vector<std::string> check(const Names& tests, const std::string& page, std::size_t& rows) {
  std::vector<std::string> wrong;
  std::istringstream lines(page);
  bool named = false;  // this table has the column
  for (std::string line; std::getline(lines, line);) {
    const bool row = line.starts_with("|") && line.ends_with(" |");
    const std::size_t words = line.find("Tests: ");
    if (line.ends_with("| test |")) {
      named = true;
      continue;
    }
    named = named && line.starts_with("|");
    std::string told;
    if (named && row) told = line.substr(line.rfind(" | "));
    if (!line.starts_with("|") && words != std::string::npos) told = line.substr(words);
    if (told.empty()) continue;
    ++rows;
    if (const std::string why = wrong_with(tests, told); !why.empty()) wrong.push_back(why);
  }
  return wrong;
}

TEST(NamesOfTests, ThatDoNotExistAreFound) {
  const Names tests{"Busy.IsTold", "e2e_files"};
  std::size_t rows = 0;
  const std::string head = "| rule | test |\n|---|---|\n";
  EXPECT_TRUE(check(tests, head + "| a | `Busy.*`, `Busy.Is…`, `e2e_files` |\n", rows).empty());
  EXPECT_EQ(rows, 1U);
  for (const char* last : {"`Busy.WasTold`", "`Lazy.*`", "`e2e_file`", "`*`", "none"}) {
    EXPECT_EQ(check(tests, head + "| a | " + last + " |\n", rows).size(), 1U) << last;
  }
  EXPECT_EQ(check(tests, "This holds. Tests: `Lazy.*`.\n", rows).size(), 1U);
}

TEST(NamesOfTests, InTheDocumentationAreThoseOfTests) {
  const Names tests = all_tests();
  ASSERT_GT(tests.size(), 1000U);
  for (const auto& [page, least] : {std::pair{"rules.md", 50U}, {"safety.md", 20U}}) {
    std::size_t rows = 0;
    for (const std::string& wrong :
         check(tests, text_of(fs::path(FETTLE_SOURCE_DIR "/docs/dev") / page), rows)) {
      ADD_FAILURE() << page << ": " << wrong;
    }
    EXPECT_GE(rows, least) << page;
  }
}

}  // namespace
}  // namespace fettle::tidy
