// Keys: takes the keys of one map into a struct, as core/model/spec_keys.h describes them, and
// notes what they name. Lists and kinds are read by those who know them. Internal to the parsers.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "core/model/drill_keys.h"
#include "core/model/rollout_keys.h"
#include "core/model/spec_keys.h"
#include "spec/expressions.h"
#include "spec/sections.h"

namespace fettle::spec {

/// Notes the names in a value that was taken, to be looked up once all files are read, and checks
/// its expressions.
void note_uses(Section& section, Reader& reader, const core::OptionSpec& spec, const Known& known);
/// The options of a kind, with their uses noted.
core::Options take_options(Section& section, Reader& reader, const core::KindSpec& kind,
                           const Known& known);

/// Reports a map that has both `unit` and `container`. Returns the key that it has, else `unit`.
const char* unit_key(Reader& reader);

class KeyParser {
 public:
  /// `known`: what its expressions can name.
  KeyParser(Section& section, Reader& reader, const Known& known)
      : section_(section), reader_(reader), known_(known) {}

  template <typename T>
  void key(core::OptionSpec spec, T& member) {
    spec = core::typed(std::move(spec), member);
    const auto option = reader_.key(spec);
    if (!option) return;
    core::take_option(*option, member);
    note_uses(section_, reader_, spec, known_);
  }
  template <typename T>
  void part(const std::string& name, const char* doc, T& member, bool needed) {
    const Value* found = needed ? reader_.need(name, doc) : reader_.take(name);
    if (found == nullptr) return;
    Reader inner(section_.report, *found, reader_.path_of(name), main_key_of(name));
    KeyParser parser(section_, inner, known_);
    describe(parser, member);
  }
  void part(const std::string& name, const char*, core::TrafficSpec&, bool) { reader_.take(name); }
  void part(const std::string& name, const char*, core::UndoSpec&, bool) { reader_.take(name); }
  void part(const std::string& name, const char* doc, core::ChangeSpec&, bool) {
    reader_.need(name, doc);
  }
  template <typename T>
  void list(const std::string& name, const char* doc, std::vector<T>&, bool needed) {
    reader_.take(name);
    if (needed) need_some(reader_, name, doc);
  }
  void kind(const std::string& name, core::KindTable, std::string&, core::Options&) {
    reader_.take(name);
  }
  void later(const std::vector<std::string>& names) { reader_.later(names); }

 private:
  Section& section_;
  Reader& reader_;
  const Known& known_;
};

template <typename T>
void take_keys(Section& section, Reader& reader, T& member, const Known& known = {}) {
  KeyParser parser(section, reader, known);
  describe(parser, member);
}

}  // namespace fettle::spec
