// docs/reference/spec.md has a table for each part of the language. They are made here of what the
// parser goes by, so they cannot drift: `./dev reference` writes them anew.
#include <gtest/gtest.h>

#include <fstream>

#include "base/text.h"
#include "core/drill_keys.h"
#include "core/playbook_values.h"
#include "core/rollout_keys.h"
#include "spec/parse.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec {
namespace {

using core::OptionSpec;
using core::OptionType;

// NOLINTNEXTLINE: tests may write another one
std::string kPage = FETTLE_SOURCE_DIR "/docs/reference/spec.md";

std::string quoted(const std::string& text) { return text.empty() ? "" : "`" + text + "`"; }

std::string quoted(const std::vector<std::string>& words) {
  std::vector<std::string> marked;
  for (const std::string& word : words) marked.push_back(quoted(word));
  return joined(marked);
}

std::string bounds(const OptionSpec& key) {
  if (key.min == key.max) return "";
  if (key.type == OptionType::Span) {
    return ", " + core::to_string(core::Duration(key.min)) + " to " +
           core::to_string(core::Duration(key.max));
  }
  const auto text = [&](std::int64_t bound) {
    if (key.type == OptionType::Share) return std::to_string(bound) + "%";
    if (key.type != OptionType::Factor) return std::to_string(bound);
    const std::int64_t tenths = bound % 1000 / 100;
    return std::to_string(bound / 1000) + (tenths == 0 ? "" : "." + std::to_string(tenths));
  };
  return ", " + text(key.min) + " to " + text(key.max);
}

std::string word_for(OptionType type) {
  switch (type) {
    case OptionType::Integer:
      return "a number";
    case OptionType::Boolean:
      return "`true`, `false`";
    case OptionType::Span:
      return "a duration";
    case OptionType::Factor:
      return "a factor";
    case OptionType::Share:
      return "a share";
    case OptionType::Path:
      return "a path";
    case OptionType::Header:
      return "a header's name";
    case OptionType::Pointer:
      return "a [place in JSON](https://www.rfc-editor.org/rfc/rfc6901)";
    case OptionType::Metric:
      return "a metric";
    case OptionType::File:
      return "a file's path";
    case OptionType::Url:
      return "a URL";
    case OptionType::Socket:
      return "a socket's path, or host:port";
    case OptionType::Address:
      return "host:port";
    case OptionType::Secret:
      return "a secret's name";
    case OptionType::Member:
      return "a member's name";
    case OptionType::Unit:
      return "a unit of systemd";
    case OptionType::ServerName:
      return "a server's name";
    case OptionType::Service:
      return "a service's name";
    case OptionType::Node:
      return "a node's name";
    case OptionType::Receiver:
      return "a receiver's name";
    case OptionType::Condition:
      return "an [expression](#expressions)";
    case OptionType::Template:
      return "a text with `${…}`";
    case OptionType::Argv:
      return "a program's path and its words";
    case OptionType::Text:
      break;
  }
  return "a text";
}

std::string takes(const OptionSpec& key) {
  if (!key.words.empty()) return quoted(key.words);
  if (key.map_of != core::MapOf::Nothing) {
    const bool headers = key.map_of == core::MapOf::Headers;
    return std::string("a map: ") +
           (headers ? "headers" : "a name for each, and " + word_for(key.type));
  }
  return word_for(key.type) + (key.list ? ", or a list" : "") + bounds(key);
}

std::string shown(const OptionSpec& key, const core::Option& option) {
  if (const auto* text = std::get_if<std::string>(&option)) return *text;
  if (const auto* flag = std::get_if<bool>(&option)) return *flag ? "true" : "";
  if (const auto* span = std::get_if<core::Duration>(&option)) {
    return span->count() < key.min ? "" : core::to_string(*span);
  }
  if (const auto* number = std::get_if<std::int64_t>(&option)) {
    if (*number < key.min) return "";
    if (key.type == OptionType::Share) return std::to_string(*number) + "%";
    if (key.type != OptionType::Factor) return std::to_string(*number);
    return std::to_string(*number / 1000) + "." + std::to_string(*number % 1000 / 100);
  }
  const auto* list = std::get_if<std::vector<std::string>>(&option);
  if (list != nullptr && !list->empty()) return "[" + joined(*list) + "]";
  return "";
}

std::string row(const std::vector<std::string>& cells) {
  std::string text = "|";
  for (const std::string& cell : cells) text += " " + (cell.empty() ? "–" : cell) + " |";
  return text + "\n";
}

/// A row for each key of a part.
class Rows {
 public:
  /// `part`: the map whose keys these are, which need not be there; empty: there is none.
  explicit Rows(std::string& text, std::string prefix = "", const std::string& part = "")
      : text_(text),
        prefix_(std::move(prefix)),
        needed_(part.empty() ? "needed" : "needed in " + quoted(part)) {}

  template <typename T>
  void key(const OptionSpec& spec, const T& member) {
    const OptionSpec key = core::typed(spec, member);
    const std::string standard = quoted(shown(key, core::option_of(member)));
    text_ +=
        row({quoted(prefix_ + key.name), takes(key), key.required ? needed_ : standard, key.doc});
  }
  template <typename T>
  void part(const std::string& name, const std::string& doc, T& member, bool needed) {
    if constexpr (std::is_same_v<T, core::TrafficSpec>) {
      text_ += row({quoted(name), "a map, [below](#traffic)", "", doc});
    } else if constexpr (std::is_same_v<T, core::UndoSpec>) {
      text_ += row({quoted(prefix_ + name), "`{action, input}`", "", doc});
    } else {
      Rows inner(text_, prefix_ + name + ".", needed ? "" : name);
      describe(inner, member);
    }
  }
  template <typename T>
  void list(const std::string& name, const std::string& doc, std::vector<T>&, bool needed) {
    text_ += row({quoted(name), "a list, below", needed ? "needed" : "", doc});
  }
  void kind(const std::string& name, core::KindTable, std::string&, core::Options&) {
    text_ +=
        row({quoted(prefix_ + name), "a kind, below", "needed", "and the options of that kind"});
  }
  void later(const std::vector<std::string>&) {}

 private:
  std::string& text_;
  std::string prefix_;
  std::string needed_;
};

template <typename T>
std::string keys_of(T member = {}) {
  std::string text = "| key | takes | default | |\n|---|---|---|---|\n";
  Rows rows(text);
  describe(rows, member);
  return text;
}

std::string options_of(const core::KindSpec& kind) {
  std::string text;
  for (const OptionSpec& option : kind.options) {
    text += (text.empty() ? "" : "<br>") + quoted(option.name) + " (" + takes(option) +
            (option.required ? "; needed" : "") +
            (option.default_text.empty() ? "" : "; " + quoted(option.default_text)) +
            "): " + option.doc;
  }
  return text;
}

std::string probes() {
  std::string text = "| kind | does | class | options | readings |\n|---|---|---|---|---|\n";
  for (const core::KindSpec& kind : probe_kinds()) {
    std::string readings;
    for (const core::ValueSpec& one : kind.readings) {
      readings +=
          quoted(one.name) + " (" + std::string(to_string(one.type)) + "): " + one.doc + "<br>";
    }
    text += row({quoted(kind.name), kind.doc, std::string(to_string(kind.fault_class)),
                 options_of(kind), readings + "`total` (a duration): how long the look took"});
  }
  return text;
}

std::string what_it_means(const core::Meaning& means) {
  std::string text;
  const auto add = [&](bool is, const char* what) {
    if (is) text += (text.empty() ? "" : ", ") + std::string(what);
  };
  add(means.idempotent, "may be repeated");
  add(means.reversible, "can be undone");
  add(means.destructive, "not in a panic, and not on a busy node");
  add(means.lowers, "within the service's limits");
  add(means.whole_host, "touches every node of the host");
  add(!means.interruptible && !by_engine(means.does), "is not cut off");
  return text;
}

std::string actions() {
  std::string text = "| action | does | | input |\n|---|---|---|---|\n";
  for (const core::KindSpec& kind : step_kinds()) {
    text += row({quoted(kind.name), kind.doc, what_it_means(kind.means), options_of(kind)});
  }
  return text;
}

std::string kinds(const std::vector<core::KindSpec>& all) {
  std::string text = "| kind | is | options |\n|---|---|---|\n";
  for (const core::KindSpec& kind : all) {
    text += row({quoted(kind.name), kind.doc, options_of(kind)});
  }
  return text;
}

std::string values() {
  std::string text = "| name | is | |\n|---|---|---|\n";
  for (const core::ValueSpec& one : core::step_values()) {
    text += row({quoted(one.name), std::string(to_string(one.type)), one.doc});
  }
  return text;
}

std::map<std::string, std::string> tables() {
  return {{"services", keys_of<core::ServiceSpec>()},
          {"nodes", keys_of<core::NodeSpec>()},
          {"parts", keys_of<core::PartSpec>()},
          {"probes", keys_of<core::ProbeSpec>()},
          {"probe kinds", probes()},
          {"traffic", keys_of<core::TrafficSpec>()},
          {"director kinds", kinds(director_kinds())},
          {"playbooks", keys_of<core::PlaybookSpec>()},
          {"steps", keys_of<core::StepSpec>()},
          {"actions", actions()},
          {"values", values()},
          {"receivers", keys_of<core::ReceiverSpec>()},
          {"receiver kinds", kinds(receiver_kinds())},
          {"route", keys_of<core::RouteSpec>()},
          {"deadman", keys_of<core::DeadmanSpec>()},
          {"maintenance", keys_of<core::WindowSpec>()},
          {"rollouts", keys_of<core::RolloutSpec>()},
          {"drills", keys_of<core::DrillSpec>()}};
}

/// The page with its tables as they are to be.
std::string written(std::string page) {
  for (const auto& [name, table] : tables()) {
    const std::string begin = "<!-- made by ./dev reference: " + name + " -->\n";
    const std::size_t from = page.find(begin);
    const std::size_t to = page.find("\n\n", from);
    if (from == std::string::npos || to == std::string::npos) {
      ADD_FAILURE() << "docs/reference/spec.md has no place for the table of " << name;
      continue;
    }
    page.replace(from, to + 1 - from, begin + table);
  }
  return page;
}

TEST(Reference, IsWhatTheParserGoesBy) {
  const std::string page = read_whole(kPage);
  EXPECT_EQ(page, written(page)) << "./dev reference writes the tables anew";
}

}  // namespace
}  // namespace fettle::spec

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc > 1 && std::string(argv[1]) == "--rewrite") {
    const std::string page = fettle::spec::written(fettle::spec::read_whole(fettle::spec::kPage));
    std::ofstream(fettle::spec::kPage) << page;
    return 0;
  }
  return RUN_ALL_TESTS();
}
