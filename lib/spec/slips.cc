#include "spec/slips.h"

#include <algorithm>
#include <cmath>
#include <regex>

#include "spec/satisfiable.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

/// What follows the reading's name in a warning. Empty: the number fits.
std::string slip_in_number(core::Measure measure, double number, bool is_size) {
  constexpr double kBareBytesMin = 0x1p28;  // 256 GiB in KiB, as `ps` prints it
  constexpr double kCelsiusMax = 125, kCoresMax = 48;
  const auto text = [](double value) { return core::to_string(std::round(value * 1e6) / 1e6); };
  using enum core::Measure;
  if (measure == Unknown) return "";
  if (is_size && measure != Bytes) return "is not in bytes";
  if (number < 0) return "is never negative";
  if (measure == Bytes && !is_size && number > 0 && number < kBareBytesMin) {
    return "is in bytes, so this is " + text(number) + " bytes: write a unit, such as " +
           text(number) +
           (number < 256   ? "GiB"
            : number < 1e6 ? "MiB"
                           : "KiB");
  }
  if (measure == Share && number > 1) return "ranges from 0 to 1: write 0.9 for 90%";
  if (measure == Percent && (number > 100 || (number > 0 && number < 1)))
    return "ranges from 0 to 100: write 90 for 90%";
  if (measure == Celsius && (number > kCelsiusMax || (number > 0 && number < 1)))
    return "is in degrees Celsius, and no working GPU has " + text(number);
  if (measure == Cores && number > kCoresMax)
    return "counts cores: write " + text(number / 100) + " if you mean " + text(number) +
           "% of one";
  return "";
}

}  // namespace

std::vector<core::Misread> slips_in_units(const core::Expression& condition,
                                          const std::vector<core::ValueSpec>& known) {
  using Node = core::Expression::Node;
  std::vector<core::Misread> slips;
  condition.each([&](const Node& comparison) {
    const auto named = std::ranges::find(comparison.of, core::Expression::Op::Name, &Node::op);
    if (named == comparison.of.end()) return;
    const auto reading = std::ranges::find(known, named->name, &core::ValueSpec::name);
    for (const Node& other : comparison.of) {
      const auto* number = std::get_if<double>(&other.constant);
      if (number == nullptr || reading == known.end()) continue;
      const std::string slip = slip_in_number(reading->measure, *number, other.is_size);
      if (!slip.empty()) slips.push_back({.at = other.at, .what = "`" + named->name + "` " + slip});
    }
  });
  const auto domain = [&](const std::string& name) {
    const auto reading = std::ranges::find(known, name, &core::ValueSpec::name);
    return reading == known.end() ? Domain{} : domain_of(reading->measure);
  };
  if (slips.empty() && !can_hold({condition}, domain))
    slips.push_back({.what = "this condition can never hold: check its limits, and `&&` for `||`"});
  return slips;
}

std::string slip_in_pattern(std::string_view pattern) {
  // A class, a count, `/…/i`, an optional part, or an anchor. `[ERROR]` and `/v1/` are plain text.
  static const std::regex kOfRegex(
      R"(\[(\^[^\]]*|\[:\w+:\]|([a-zA-Z0-9]-[a-zA-Z0-9]|[_. ]){1,9}|[A-Z][a-z]|[a-z][A-Z])\])"
      R"(|\{\d+(,\d*)?\}|^/.+/[gim]{1,2}$|^/.*[ |].*/$|[.*)\]]\?|\w\?\w+(?=[ |]|$)|\|\^|\$\|)");
  if (std::cmatch found; std::regex_search(pattern.begin(), pattern.end(), found, kOfRegex)) {
    return "a pattern is no regular expression, so '" + shown(found.str()) +
           "' matches only that very text: write `*` for any text; case is ignored anyway";
  }
  return pattern.contains(" | ") ? "the spaces around `|` must be in the line too: write `a|b`"
                                 : "";
}

std::string slip_in_template(std::string_view text, const std::vector<core::ValueSpec>& known) {
  constexpr std::size_t kNameBytesMax = 200;
  for (auto at = text.find("{{"); at != std::string_view::npos; at = text.find("{{", at + 2)) {
    std::string_view name = text.substr(at, kNameBytesMax);
    name.remove_prefix(std::min(name.find_first_not_of("{ .$"), name.size()));
    name = name.substr(0, name.find_first_of(" |}"));
    auto meant = std::ranges::find(known, name, &core::ValueSpec::name);
    if (meant == known.end()) {
      const std::string group = std::string(name.substr(0, name.find('.'))) + ".";
      meant =
          std::ranges::find_if(known, [&](const auto& one) { return one.name.starts_with(group); });
    }
    if (meant != known.end()) return "`{{ … }}` stays as it is: write `${" + meant->name + "}`";
  }
  return "";
}

}  // namespace fettle::spec
