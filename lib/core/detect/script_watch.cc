#include "core/detect/script_watch.h"

#include <algorithm>

#include "core/detect/host_readings.h"
#include "core/model/expression.h"
#include "core/model/playbook_traits.h"
#include "core/model/urls.h"

namespace fettle::core {
namespace {

/// `70 91` or `70 % 91 %`, as from one line for each GPU, but not `70 of 100`.
bool is_list_of_numbers(const std::string& output) {
  constexpr const char* kDigits = "0123456789.-";
  const std::string text = output + " ";
  const std::size_t end = text.find_first_not_of(kDigits);
  const std::size_t second = text.find_first_of(kDigits, end);
  return end > 0 && second != std::string::npos && !text.contains('|') &&
         text.substr(end, second - end) == text.substr(text.find_last_of(kDigits) + 1);
}

bool is_value_used(const Watch& watch, const ProbeSpec& probe) {
  std::set<std::string> names;
  const auto add = [&](const std::string& condition) {
    if (const auto read = Expression::read(condition)) read->names(names);
  };
  add(probe.pass);
  add(probe.warn);
  for (const auto& [playbook, one] : watch.triggers) add(one.trigger.when);
  return names.contains("value") || names.contains(as_identifier(probe.name) + ".value");
}

std::string problem_of_script(const Watch& watch, const ProbeSpec& probe, const Sample& sample) {
  const bool only_reads = probe.affects == Affects::None;
  if (!only_reads && sample.outcome == Outcome::Nothing) {
    return "may be broken, so it restarts nothing. If this is its way to report a fault, give it "
           "`pass: code == 0`. It wrote only to stderr";
  }
  if (sample.outcome == Outcome::CannotProbe && (!only_reads || sample.readings.empty()))
    return "has no result";
  if (is_list_of_numbers(text_reading(sample.readings, "text")) && is_value_used(watch, probe))
    return "prints several numbers, and `value` is only the first";
  return "";
}

}  // namespace

void ScriptWatch::watch(const Watch& watch) {
  const auto is_gone = [&](const auto& one) {
    const auto probe = std::ranges::find(watch.probes, one.first, &ProbeSpec::name);
    return probe == watch.probes.end() || probe->kind != "exec";
  };
  std::erase_if(in_a_row_, is_gone);
  std::erase_if(problems_, is_gone);
}

void ScriptWatch::probed(const Watch& watch, const ProbeSpec& probe, const Sample& sample) {
  const std::string problem = problem_of_script(watch, probe, sample);
  if (problem.empty()) problems_.erase(probe.name);
  std::uint32_t& count = in_a_row_[probe.name];
  // A sound script may fail in any way at a node that is down, which has an alert of its own.
  count = problem.empty() || watch.hints.must_prove ? 0 : std::min(count + 1, probe.fall);
  if (count < probe.fall) return;
  problems_.emplace(probe.name, "the probe `" + probe.name + "` of " + watch.node + " " + problem +
                                    ": " + without_secrets(sample.detail));
}

}  // namespace fettle::core
