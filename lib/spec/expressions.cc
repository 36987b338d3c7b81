#include "spec/expressions.h"

#include <algorithm>

#include "core/model/expression.h"
#include "core/model/template.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

void tell(Report& report, const std::string& path, const Value& text, const core::Misread& wrong,
          const Known& known) {
  const Place at = text.place_of(wrong.at);
  if (wrong.unknown.empty()) return report.add(at, path, shown(wrong.what), wrong.expected);
  std::vector<std::string> names;
  for (const core::ValueSpec& spec : known) names.push_back(spec.name);
  add_unknown(report.diagnostics,
              {report.file, at.line, at.column, path, shown(wrong.what), "", ""}, wrong.unknown,
              names);
}

}  // namespace

void check_condition(Report& report, const std::string& path, const Value& text,
                     const Known& known) {
  const auto read = core::Expression::read(text.text);
  const auto type = read ? read->check(known) : std::unexpected(read.error());
  if (!type) return tell(report, path, text, type.error(), known);
  if (*type == core::ValueType::Flag) return;
  const std::string what = "this is " + std::string(to_string(*type)) + ", not a condition";
  tell(report, path, text, {0, what, "such as a == b", ""}, known);
}

void check_template(Report& report, const std::string& path, const Value& text,
                    const Known& known) {
  if (const auto wrong = core::misread_in(text.text, known))
    tell(report, path, text, *wrong, known);
}

}  // namespace fettle::spec
