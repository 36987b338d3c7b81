// docs/reference/ has a table or list for each part of the language. They are made of what the
// parser goes by, so they cannot drift: `./dev reference` writes them anew.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

#include "base/text.h"
#include "core/model/drill_keys.h"
#include "core/model/rollout_keys.h"
#include "core/repair/playbook_values.h"
#include "core/repair/stops/stop_table.h"
#include "spec/parse.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec {
namespace {

using core::OptionSpec;
using core::OptionType;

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
      return "integer";
    case OptionType::Boolean:
      return "`true`, `false`";
    case OptionType::Span:
      return "duration";
    case OptionType::Factor:
      return "factor";
    case OptionType::Share:
      return "percentage";
    case OptionType::Path:
      return "URL path";
    case OptionType::Header:
      return "header name";
    case OptionType::Pointer:
      return "[JSON pointer](https://www.rfc-editor.org/rfc/rfc6901)";
    case OptionType::Metric:
      return "metric";
    case OptionType::File:
      return "file";
    case OptionType::Url:
      return "URL";
    case OptionType::Socket:
      return "socket path or host:port";
    case OptionType::Address:
      return "host:port";
    case OptionType::Listen:
      return "port, or IP:port";
    case OptionType::Secret:
      return "secret name";
    case OptionType::Member:
      return "member name";
    case OptionType::Unit:
      return "systemd unit";
    case OptionType::User:
      return "user name";
    case OptionType::Container:
      return "container name";
    case OptionType::ServerName:
      return "name";
    case OptionType::Service:
      return "service name";
    case OptionType::Node:
      return "node name";
    case OptionType::Receiver:
      return "receiver name";
    case OptionType::Condition:
      return "[expression](expressions.md)";
    case OptionType::Template:
      return "[template](expressions.md)";
    case OptionType::Argv:
      return "list of strings";
    case OptionType::Text:
      break;
  }
  return "string";
}

std::string takes(const OptionSpec& key) {
  if (key.map_of == core::MapOf::Patterns) return "map from pattern to text";
  if (key.map_of == core::MapOf::Codes) return "map from code to " + quoted(key.words);
  if (!key.words.empty()) return quoted(key.words);
  if (key.map_of != core::MapOf::Nothing) {
    const bool headers = key.map_of == core::MapOf::Headers;
    return headers ? "map of headers" : "map from name to " + word_for(key.type);
  }
  return word_for(key.type) + (key.list ? " or list" : "") + bounds(key);
}

std::string shown(const OptionSpec& key, const core::Option& option) {
  if (!key.default_text.empty() || key.type == OptionType::Address) return key.default_text;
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
  for (const std::string& cell : cells) text += " " + cell + " |";
  return text + "\n";
}

/// A fixed default stands where the descriptions have a computed one: at the end.
std::string meaning(const OptionSpec& key, const std::string& standard, const std::string& needed) {
  if (key.required) return key.doc + "; " + needed;
  return standard.empty() ? key.doc : key.doc + "; default: " + quoted(standard);
}

/// A row for each key of a part.
class Rows {
 public:
  /// `part`: the map whose keys these are, which need not be there; empty: there is none.
  explicit Rows(std::string& text, std::string prefix = "", const std::string& part = "")
      : text_(text),
        prefix_(std::move(prefix)),
        needed_(part.empty() ? "required" : "required in " + quoted(part)) {}

  template <typename T>
  void key(const OptionSpec& spec, const T& member) {
    const OptionSpec key = core::typed(spec, member);
    const std::string standard = shown(key, core::option_of(member));
    text_ += row({quoted(prefix_ + key.name), takes(key), meaning(key, standard, needed_)});
  }
  template <typename T>
  void part(const std::string& name, const std::string& doc, T& member, bool needed) {
    if constexpr (std::is_same_v<T, core::TrafficSpec>) {
      text_ += row({quoted(name), "[map](#traffic)", doc});
    } else if constexpr (std::is_same_v<T, core::UndoSpec>) {
      text_ += row({quoted(prefix_ + name), "`{action, input}`", doc});
    } else {
      Rows inner(text_, prefix_ + name + ".", needed ? "" : name);
      describe(inner, member);
    }
  }
  template <typename T>
  void list(const std::string& name, const std::string& doc, std::vector<T>&, bool needed) {
    text_ += row({quoted(name), "list, below", needed ? doc + "; required" : doc});
  }
  void kind(const std::string& name, core::KindTable, std::string&, core::Options&) {
    text_ += row({quoted(prefix_ + name), "kind name", "required"});
  }
  void later(const std::vector<std::string>&) {}

 private:
  std::string& text_;
  std::string prefix_;
  std::string needed_;
};

template <typename T>
std::string keys_of(T member = {}) {
  std::string text = "| key | type | meaning |\n|---|---|---|\n";
  Rows rows(text);
  describe(rows, member);
  return text;
}

/// An item of a list, wrapped as the manual's prose is.
std::string item(const std::string& indent, const std::string& words) {
  constexpr std::size_t kColumns = 150;
  std::string text;
  std::string line = indent + "-";
  std::istringstream in(words);
  for (std::string word; in >> word;) {
    if (line.size() + 1 + word.size() > kColumns) {
      text += line + "\n";
      line = indent + " ";
    }
    line += " " + word;
  }
  return text + line + "\n";
}

/// `above`: by an option's name, what the list last said of it. That is not repeated.
std::string options_of(const core::KindSpec& kind, std::map<std::string, std::string>& above) {
  std::string text;
  std::vector<std::string> repeated;
  for (const OptionSpec& option : kind.options) {
    const std::string entry = quoted(option.name) + " (" + takes(option) +
                              "): " + meaning(option, option.default_text, "required");
    if (above[option.name] == entry) {
      repeated.push_back(quoted(option.name));
    } else {
      text += item("  ", entry);
      above[option.name] = entry;
    }
  }
  return repeated.empty() ? text : text + item("  ", joined(repeated) + ": as above");
}

std::string readings_of(const core::KindSpec& kind) {
  std::string text;
  for (const core::ValueSpec& one : kind.readings) {
    const std::string type =
        one.type == core::ValueType::Number ? "" : " (" + std::string(to_string(one.type)) + ")";
    text += item("    ", quoted(one.name) + type + ": " + one.doc);
  }
  return text.empty() ? text : item("  ", "Readings:") + text;
}

std::string class_of(const core::KindSpec& kind) {
  return std::string(to_string(kind.fault_class));
}

std::string properties_of(const core::KindSpec& kind) {
  const core::Meaning& means = kind.means;
  std::string text;
  const auto add = [&](bool is, const char* what) {
    if (is) text += (text.empty() ? "" : ", ") + std::string(what);
  };
  add(means.idempotent, "idempotent");
  add(means.reversible, "reversible");
  add(means.destructive, "destructive");
  add(means.lowers, "within the service's limits");
  add(means.whole_host, "touches every node of the host");
  add(!means.interruptible && !by_engine(means.does), "not interruptible");
  return text;
}

/// Each kind with its options and readings. `note`: what stands in brackets after its name.
std::string kinds(const std::vector<core::KindSpec>& all,
                  std::string (*note)(const core::KindSpec&) = nullptr) {
  std::string text;
  std::map<std::string, std::string> above;
  for (const core::KindSpec& kind : all) {
    const std::string noted = note == nullptr ? "" : " (" + note(kind) + ")";
    text += item("", "**" + quoted(kind.name) + "**" + noted + ": " + kind.doc);
    text += options_of(kind, above) + readings_of(kind);
  }
  return text;
}

std::string values() {
  std::string text = "| name | type | meaning |\n|---|---|---|\n";
  for (const core::ValueSpec& one : core::step_values()) {
    text += row({quoted(one.name), std::string(to_string(one.type)), one.doc});
  }
  return text;
}

std::string stops() {
  std::vector<std::string> heads{"guard", "in force if"};
  for (std::size_t i = 0; i < core::kInitiators; ++i)
    heads.emplace_back(to_string(static_cast<core::Initiator>(i)));
  heads.emplace_back("waived by");
  std::string text = row(heads) + row(std::vector<std::string>(heads.size(), "---"));
  for (const core::GuardRow& guard : core::stop_table()) {
    std::vector<std::string> cells{quoted(std::string(guard.name)), std::string(guard.condition)};
    for (const core::Response one : guard.responses)
      cells.emplace_back(one == core::Response::Go ? "" : to_string(one));
    cells.push_back(quoted(std::string(to_string(guard.waiver))));
    text += row(cells);
  }
  return text;
}

using Tables = std::map<std::string, std::string>;

Tables spec_tables() {
  return {{"services", keys_of<core::ServiceSpec>()},
          {"nodes", keys_of<core::NodeSpec>()},
          {"parts", keys_of<core::PartSpec>()},
          {"probes", keys_of<core::ProbeSpec>()},
          {"probe kinds", kinds(probe_kinds(), class_of)},
          {"traffic", keys_of<core::TrafficSpec>()},
          {"director kinds", kinds(director_kinds())},
          {"playbooks", keys_of<core::PlaybookSpec>()},
          {"steps", keys_of<core::StepSpec>()},
          {"actions", kinds(step_kinds(), properties_of)},
          {"receivers", keys_of<core::ReceiverSpec>()},
          {"receiver kinds", kinds(receiver_kinds())},
          {"route", keys_of<core::RouteSpec>()},
          {"deadman", keys_of<core::DeadmanSpec>()},
          {"maintenance", keys_of<core::WindowSpec>()},
          {"rollouts", keys_of<core::RolloutSpec>()},
          {"drills", keys_of<core::DrillSpec>()}};
}

/// By the name of the page.
std::map<std::string, Tables> pages() {
  return {{"spec.md", spec_tables()},
          {"expressions.md", {{"values", values()}}},
          {"rules.md", {{"stops", stops()}}}};
}

std::string path_of(const std::string& page) { return FETTLE_SOURCE_DIR "/docs/reference/" + page; }

/// The page with its tables as they are to be.
std::string written(const std::string& file, const Tables& tables) {
  std::string page = read_whole(path_of(file));
  for (const auto& [name, table] : tables) {
    const std::string begin = "<!-- made by ./dev reference: " + name + " -->\n";
    const std::size_t from = page.find(begin);
    if (from == std::string::npos) {
      ADD_FAILURE() << path_of(file) << " has no place for the table of " << name;
      continue;
    }
    const std::size_t to = std::min(page.find("\n\n", from), page.size() - 1);
    page.replace(from, to + 1 - from, begin + table);
  }
  return page;
}

TEST(Reference, IsWhatTheParserGoesBy) {
  for (const auto& [file, tables] : pages()) {
    EXPECT_EQ(read_whole(path_of(file)), written(file, tables))
        << "./dev reference writes the tables anew";
  }
}

}  // namespace
}  // namespace fettle::spec

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc > 1 && std::string(argv[1]) == "--rewrite") {
    for (const auto& [file, tables] : fettle::spec::pages()) {
      const std::string page = fettle::spec::written(file, tables);
      std::ofstream(fettle::spec::path_of(file)) << page;
    }
    return 0;
  }
  return RUN_ALL_TESTS();
}
