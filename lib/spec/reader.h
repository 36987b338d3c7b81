// Reader: takes the keys of one map, typed, and reports what is wrong, missing, unknown or not
// supported yet. A reader that goes out of scope has reported every key nobody took.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/kind.h"
#include "core/model/model.h"
#include "spec/document.h"
#include "spec/forms.h"

namespace fettle::spec {

/// What a file is checked for: the language alone, or what this version can apply.
enum class Strictness : std::uint8_t { Syntax, Apply };

/// Where diagnostics of one file go.
struct Report {
  std::string file;
  Strictness strictness = Strictness::Apply;
  std::vector<Diagnostic>& diagnostics;
  std::vector<Diagnostic>* warnings = nullptr;  // null: nobody reads them

  bool full() const { return diagnostics.size() >= kDiagnosticsMax; }
  void add(Place at, std::string path, std::string message, std::string expected = "",
           std::string did_you_mean = "");
  /// Something that is accepted, but should be changed. An empty message, or one that this place
  /// has already, is dropped.
  void warn(Place at, std::string path, const std::string& message) const;
  /// A key or word of a later version: an error under Apply, nothing under Syntax.
  void later(Place at, std::string path);
};

class Reader {
 public:
  /// `value` should be a map; anything else is reported and reads as empty. With a
  /// `main_key`, a text stands for a map with that one key.
  Reader(Report& report, const Value& value, std::string path, const std::string& main_key = "");
  ~Reader();
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;

  const Value* take(const std::string& key);
  /// Of `request.path`: whether the map `request` has it.
  bool has(const std::string& key) const;
  /// The same as take, and missing is reported.
  const Value* need(const std::string& key, const std::string& expected);

  std::optional<std::string> text(const std::string& key);
  std::string text_or(const std::string& key, std::string otherwise);
  std::string need_text(const std::string& key, const std::string& expected);
  core::Duration duration_or(const std::string& key, core::Duration otherwise, core::Duration min,
                             core::Duration max);
  /// A list of texts, or one text.
  std::vector<std::string> texts(const std::string& key);
  /// The same, also with commas, each one checked; `expected` says what would fit.
  std::vector<std::string> texts_that(const std::string& key, bool (*fits)(std::string_view),
                                      const std::string& expected);
  /// One of the words.
  std::string word_or(const std::string& key, std::string otherwise,
                      const std::vector<std::string>& words);
  /// Calls `item` for each member of the list.
  void each(const std::string& key,
            const std::function<void(const Value& item, const std::string& path)>& item);
  /// Keys that exist in the language and come later.
  void later(const std::vector<std::string>& keys);
  /// Takes one key as it is described; nothing if it is not there, or wrong.
  std::optional<core::Option> key(const core::OptionSpec& spec);
  /// Takes the options of a kind, checked, defaults filled in.
  core::Options options(const core::KindSpec& kind);
  /// Accepts every key that is left (a kind that this version does not know yet).
  void take_rest() { whole_ = true; }
  /// At the top of a file: accepts the keys `x-…`, which hold anchors.
  void take_extensions();
  /// The scheme of the addresses that are read from now on; at first it is http.
  void set_scheme(Scheme scheme) { scheme_ = scheme; }
  /// The port of the addresses without one that are read from now on; at first they need one.
  void set_usual_port(std::uint16_t port) { usual_port_ = port; }

  std::string path_of(const std::string& key) const;
  void wrong(const Value& value, const std::string& key, const std::string& message,
             const std::string& expected = "", const std::string& did_you_mean = "");
  const Value& value() const { return value_; }
  Report& report() { return report_; }

 private:
  void warn_if_doubtful(const Value& value, const std::string& key);
  std::optional<core::Option> option_or_default(const core::OptionSpec& spec);
  std::optional<core::Option> option(const core::OptionSpec& spec, const Value& value);
  std::optional<core::Option> named_texts(const core::OptionSpec& spec, const Value& value);
  std::optional<core::Option> one(const core::OptionSpec& spec, const Value& value,
                                  const std::string& name);
  std::optional<core::Option> number(const core::OptionSpec& spec, const Value& value,
                                     const std::string& name);
  std::optional<core::Option> word(const core::OptionSpec& spec, const Value& value,
                                   const std::string& name);
  std::optional<core::Option> address(const Value& value, const std::string& name);
  std::optional<core::Option> listener(const Value& value, const std::string& name);
  std::optional<core::Option> url(const Value& value, const std::string& name);
  std::optional<core::Option> command(const core::OptionSpec& spec, const Value& value);

  Report& report_;
  Value long_form_;  // of a text that stands for a map
  const Value& value_;
  std::string path_;
  std::vector<std::string> known_;
  std::vector<std::string> later_;
  std::set<std::string> taken_;
  bool whole_ = false;
  bool has_url_secret_ = false;  // among the options of its kind
  Scheme scheme_ = Scheme::Http;
  std::uint16_t usual_port_ = 0;
};

/// The key that a text stands for where the map `name` is expected: `model: NAME` is
/// `model: {id: NAME}`. Empty: the map has no short form.
std::string main_key_of(std::string_view name);

/// An http:// or https:// address with a host, and a port from 1 to 65535 if one stands there.
bool is_url(std::string_view text);
/// An absolute path that fits a unix socket's address, or host:port.
bool is_socket(std::string_view text);
/// A server's or backend's name at a director: letters, digits, `.`, `_`, `-`, `:`; anything else
/// could end its command line and begin another one.
bool is_server_name(std::string_view text);
using core::is_name;
using core::parse_address;

}  // namespace fettle::spec
