// Document: a YAML file as a tree in which every value knows its place. yaml-cpp and its exceptions
// stay in document.cc. Aliases and merge keys are expanded. Size, depth and count are bounded, and
// duplicate keys are refused.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "spec/diagnostic.h"

namespace fettle::spec {

inline constexpr std::size_t kFileBytesMax = 1024U * 1024;
inline constexpr std::size_t kAllFilesBytesMax = 8U * 1024 * 1024;
inline constexpr std::size_t kDepthMax = 32;
inline constexpr std::size_t kValuesMax = 200'000;
inline constexpr std::size_t kDocumentsMax = 1000;  // in one file

/// What aliases may still add. All files of a spec share one budget, which is that of one file.
struct AliasBudget {
  std::size_t values = kValuesMax;
  std::size_t bytes = kFileBytesMax;
};

struct Place {
  int line = 1;    // from 1
  int column = 1;  // from 1
};

struct Value {
  enum class Kind : std::uint8_t { Null, Scalar, List, Map };
  Kind kind = Kind::Null;
  Place place;
  std::string text;  // of a scalar
  bool quoted = false;
  bool verbatim = false;  // it stands in the file just as it is here
  bool anchored = false;  // it has an anchor, or is an alias; its place is the anchor's
  std::vector<Value> list;
  struct Entry;
  std::vector<Entry> map;  // in the file's order

  /// `a list`, `a map`, `the text "x"`: for messages.
  std::string describe() const;
  /// Where the byte `at` of its text stands, as far as that is known.
  Place place_of(std::size_t at) const;
};
struct Value::Entry {
  std::string key;
  Place place;
  Value value;
};

/// What is said of a file beyond kFileBytesMax, which nobody reads to its end.
Diagnostic too_large(const std::string& file);

/// Reads the documents of one file. Empty ones are left out, unless all are. On bad YAML the
/// diagnostics say where, and there is none.
std::vector<Value> read_documents(const std::string& file, std::string_view bytes,
                                  std::vector<Diagnostic>& diagnostics, AliasBudget& budget);
/// Reads a file that must have one document. On bad YAML the value is Null.
Value read_document(const std::string& file, std::string_view text,
                    std::vector<Diagnostic>& diagnostics);

}  // namespace fettle::spec
