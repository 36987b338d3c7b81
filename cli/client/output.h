// Output: how answers look: a table for people, JSON or YAML for programs; colour only on a
// terminal.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace fettle::cli {

using nlohmann::ordered_json;

enum class Format { Table, Json, Yaml, Markdown };

/// Prints `document` as JSON or YAML.
void print_document(Format format, const ordered_json& document);

/// Prints one of many, as they come: JSON on a line of its own, or a YAML document of a stream.
void print_item(Format format, const std::string& json);

/// The member of a `fettle up` has a fixed name, which no host has. This says `this host` instead.
/// Table and line() apply it.
std::string without_up_member(std::string text);

/// Prints the text and a newline.
void line(const std::string& text);

/// Columns padded to their widest cell; the first row is the heading.
class Table {
 public:
  explicit Table(std::vector<std::string> heading);
  void row(std::vector<std::string> cells);
  void print() const;

 private:
  std::vector<std::vector<std::string>> rows_;
};

/// `word` in the colour of its meaning: green for healthy, red for down, ….
std::string coloured(const std::string& word);
std::string bold(const std::string& text);

/// A value as a cell: text as it is, null as `-`.
std::string cell(const ordered_json& value);
/// The cells of an array, with commas between them.
std::string list_of(const ordered_json& names);
/// A share as `99.98%`, rounded down to so many decimals, so that 100% is all; `-` for null.
std::string percent_cell(const ordered_json& share, int decimals);
/// A cell in which nothing is a mark of Markdown's, or HTML.
std::string markdown_cell(const ordered_json& value);
/// About so long: `850ms`, `12.5s`, `34m`, `5.2h`.
std::string rough_time(double milliseconds);
/// Milliseconds as `850 ms`, `2.4 s`, `95 s`, `2 min 44 s` or `3 h 5 min`; `-` for null.
std::string duration_cell(const ordered_json& milliseconds);
/// An API time as `2026-01-01 00:00:00`, or `-`.
std::string time_cell(const ordered_json& value);

}  // namespace fettle::cli
