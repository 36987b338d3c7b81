// A comparison with a constant changes its result only at that constant. So it is enough to try
// each constant and its neighbours, and the name's absence.
#include "spec/satisfiable.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

namespace fettle::spec {
namespace satisfiable {
namespace {

using core::Expression;
using Op = Expression::Op;
using Candidates = std::set<std::optional<core::Value>>;

void add_around(const core::Value& constant, const Domain& domain, Candidates& into) {
  if (const auto* number = std::get_if<double>(&constant)) {
    const double above = std::nextafter(*number, HUGE_VAL);
    const double below = std::nextafter(*number, -HUGE_VAL);
    for (const double one : {std::floor(below), below, *number, above, std::ceil(above)}) {
      if (!domain.is_whole || one == std::floor(one))
        into.insert(std::clamp(one, domain.least, domain.most));
    }
  } else if (const auto* span = std::get_if<core::Duration>(&constant)) {
    const core::Duration step{1};
    into.insert({std::max(*span, step) - step, *span,
                 std::min(*span, core::Duration::max() - step) + step});
  } else if (const auto* text = std::get_if<std::string>(&constant)) {
    if (domain.words.empty()) into.insert({*text, std::string("\xff")});
  }
}

/// False: a finite number of values does not cover what `node` asks of its names.
bool add_candidates(const Expression::Node& node,
                    const std::function<Domain(const std::string&)>& domain_of_name,
                    std::map<std::string, Candidates>& into) {
  const auto named = std::ranges::find(node.of, Op::Name, &Expression::Node::op);
  if (named == node.of.end() || node.op == Op::And || node.op == Op::Or) return true;
  const Domain domain = domain_of_name(named->name);
  Candidates& candidates = into[named->name];
  candidates.insert(domain.words.begin(), domain.words.end());
  const bool searches =
      node.op == Op::Contains || node.op == Op::StartsWith || node.op == Op::EndsWith;
  if (searches && domain.words.empty()) return false;
  for (const Expression::Node& other : node.of) {
    if (&other != &*named && other.op != Op::Constant) return false;
    if (other.op == Op::Constant) add_around(other.constant, domain, candidates);
  }
  return true;
}

}  // namespace
}  // namespace satisfiable

Domain domain_of(core::Measure measure) {
  constexpr double kPercentMax = 100;
  using enum core::Measure;
  if (measure == Unknown) return {};
  if (measure == Share) return {.least = 0, .most = 1};
  if (measure == Percent) return {.least = 0, .most = kPercentMax};
  return {.least = 0, .is_whole = measure == Count};
}

bool can_hold(const std::vector<core::Expression>& conditions,
              const std::function<Domain(const std::string& name)>& domain) {
  constexpr std::size_t kCombinationsMax = 4096;
  std::map<std::string, satisfiable::Candidates> candidates;
  bool is_decidable = true;
  for (const core::Expression& condition : conditions) {
    condition.each([&](const core::Expression::Node& node) {
      if (node.op == core::Expression::Op::Name) candidates[node.name];
      is_decidable = is_decidable && satisfiable::add_candidates(node, domain, candidates);
    });
  }
  std::size_t combinations = 1;
  for (auto& [name, values] : candidates) {
    if (values.empty()) values = {true, false};
    values.insert(std::nullopt);
    combinations = std::min(combinations * values.size(), kCombinationsMax + 1);
  }
  if (!is_decidable || combinations > kCombinationsMax) return true;
  for (std::size_t combination = 0; combination < combinations; ++combination) {
    core::Values chosen;
    std::size_t rest = combination;
    for (const auto& [name, values] : candidates) {
      const auto& value = *std::next(values.begin(), std::ptrdiff_t(rest % values.size()));
      if (value) chosen[name] = *value;
      rest /= values.size();
    }
    const auto is_true = [&](const core::Expression& condition) {
      return condition.value(core::lookup_in(chosen)) == core::Value(true);
    };
    if (std::ranges::all_of(conditions, is_true)) return true;
  }
  return false;
}

}  // namespace fettle::spec
