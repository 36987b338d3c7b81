#include "spec/keys.h"

#include "core/model/expression.h"
#include "core/model/line_pattern.h"
#include "spec/forms.h"
#include "spec/list_items.h"
#include "spec/slips.h"

namespace fettle::spec {
namespace {

using core::OptionType;

void note_use(Section& section, OptionType type, const Value& text, const std::string& path,
              const Known& known) {
  for (const Value::Entry& entry : text.map)
    note_use(section, type, entry.value, path + "." + entry.key, known);
  for (const Value& word : text.list) note_use(section, type, word, path, known);
  if (text.kind != Value::Kind::Scalar) return;
  References& uses = section.references;
  const Reference use{section.report.file, text.place, path, text.text};
  switch (type) {
    case OptionType::Service:
      return uses.services.push_back(use);
    case OptionType::Node:
      return uses.nodes.push_back(use);
    case OptionType::Receiver:
      return uses.receivers.push_back(use);
    case OptionType::Condition:
      if (const auto read = core::Expression::read(CanonicalCondition(text.text).text())) {
        read->each([&](const core::Expression::Node& node) {
          if (node.is_size || node.op == core::Expression::Op::Has)
            section.spec.gates[text.text] = core::kGateTriggers;
        });
      }
      return check_condition(section.report, path, text, known);
    case OptionType::Template:
    case OptionType::Argv:
      return check_template(section.report, path, text, known);
    default:
      return;
  }
}

}  // namespace

void note_uses(Section& section, Reader& reader, const core::OptionSpec& spec, const Known& known) {
  const Value* value = reader.take(spec.name);
  const std::string path = reader.path_of(spec.name);
  if (spec.gate != 0) section.spec.gates[spec.name] = spec.gate;
  for (const Value::Entry& entry : value->map) {
    if (spec.map_of == core::MapOf::Patterns && core::is_line_pattern(entry.key))
      section.report.warn(entry.place, path, slip_in_pattern(entry.key));
  }
  if (spec.checked_later) return;
  if (spec.list && spec.type != OptionType::Argv) {
    for (const ListItem& item : items_of(spec, *value)) {
      note_use(section, spec.type, item.value, reader.path_of(item.name), known);
    }
    return;
  }
  note_use(section, spec.type, *value, path, known);
}

const char* unit_key(Reader& reader) {
  if (!reader.has("container")) return "unit";
  if (reader.has("unit")) {
    reader.wrong(*reader.take("container"), "container", "there is a `unit` too",
                 "either `unit` or `container`; `unit` if that starts the container");
  }
  return "container";
}

core::Options take_options(Section& section, Reader& reader, const core::KindSpec& kind,
                           const Known& known) {
  core::Options options = reader.options(kind);
  if (kind.gate != 0) section.spec.gates[kind.name] = kind.gate;
  for (const core::OptionSpec& spec : kind.options) {
    const bool plain = spec.name.find('.') == std::string::npos;
    if (plain && reader.has(spec.name) && options.contains(spec.name)) {
      note_uses(section, reader, spec, known);
    }
  }
  return options;
}

}  // namespace fettle::spec
