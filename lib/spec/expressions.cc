#include "spec/expressions.h"

#include <algorithm>

#include "core/model/expression.h"
#include "core/model/template.h"
#include "spec/causes.h"
#include "spec/slips.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

void tell(Report& report, const std::string& path, const Value& text, const core::Misread& wrong,
          const Known& known) {
  const Place at = text.place_of(wrong.at);
  const auto odd = find_lookalike(text.text);
  if (odd && odd->offset == wrong.at) {
    return report.add(at, path, odd->name + " does not fit here", odd->expected);
  }
  if (wrong.unknown.empty()) return report.add(at, path, shown(wrong.what), wrong.expected);
  if (is_variable_name(wrong.unknown) && has_variable(text.text)) {
    return report.add(at, path, shown(wrong.what) + ": " + kNoVariables,
                      "the value itself, or `$$` for a `$` that is passed on");
  }
  std::vector<std::string> names;
  for (const core::ValueSpec& spec : known) names.push_back(spec.name);
  add_unknown(report.diagnostics,
              {report.file, at.line, at.column, path, shown(wrong.what), "", ""}, wrong.unknown,
              names);
}

}  // namespace

void warn_of_units(Report& report, const std::string& path, const Value& text, const Known& known) {
  const CanonicalCondition condition(text.text);
  const auto read = core::Expression::read(condition.text());
  if (!read) return;
  for (const core::Misread& slip : slips_in_units(*read, known))
    report.warn(text.place_of(condition.written_offset(slip.at)), path, slip.what);
}

void check_condition(Report& report, const std::string& path, const Value& text,
                     const Known& known) {
  const CanonicalCondition condition(text.text);
  const auto read = core::Expression::read(condition.text());
  const auto type = read ? read->check(known) : std::unexpected(read.error());
  if (!type) {
    core::Misread wrong = type.error();
    wrong.at = condition.written_offset(wrong.at);
    return tell(report, path, text, wrong, known);
  }
  warn_of_units(report, path, text, known);
  if (*type == core::ValueType::Flag) return;
  const std::string what = "this is " + std::string(to_string(*type)) + ", not a condition";
  tell(report, path, text, {0, what, "such as a == b", ""}, known);
}

void check_template(Report& report, const std::string& path, const Value& text,
                    const Known& known) {
  if (const auto wrong = core::misread_in(text.text, known))
    tell(report, path, text, *wrong, known);
  report.warn(text.place, path, slip_in_template(text.text, known));
}

}  // namespace fettle::spec
