#include "core/state/report_codec.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <format>
#include <string_view>
#include <utility>

#include "core/model/container_name.h"

namespace fettle::core {
namespace report_codec {
namespace {

using std::chrono::milliseconds;
using Kind = HostProblem::Kind;

// How keys begin. No released one may change.
constexpr std::string_view kFullDisk = "full/";
constexpr std::string_view kCaKey = "ca_key";
constexpr std::string_view kOutage = "outage/";
constexpr std::string_view kOutageAge = "outage-age/";
constexpr std::string_view kOutageAdvice = "outage-advice/";
constexpr std::string_view kOutageError = "user-error/outage/";
constexpr std::string_view kLapse = "outage-lapse/";
constexpr std::string_view kLosses = "losses/";
constexpr std::string_view kLossesError = "user-error/losses/";
constexpr std::string_view kSlow = "slow/";
constexpr std::string_view kRestart = "restart/";
constexpr std::string_view kRestartCause = "restart-cause/";
constexpr std::string_view kDroppedJobs = "dropped-jobs/";

/// The fields that are plain texts by one name.
constexpr std::array<std::pair<std::string_view, Texts MemberReport::*>, 5> kTextFields{{
    {"dead-model/", &MemberReport::dead_models},
    {"bypass/", &MemberReport::bypassed},
    {"start/", &MemberReport::start_obstacles},
    {"restarted/", &MemberReport::own_restarts},
    {"gateway-crash/", &MemberReport::gateway_crashes},
}};

/// What follows the prefix in a problem's key.
enum class Rest : std::uint8_t { Name, Member, MemberSlashName, NameAtMember };
struct ProblemKey {
  Kind kind;
  std::string_view prefix;
  Rest rest;
};
/// A container's key begins with its unit, so it is tried last.
constexpr std::array<ProblemKey, 13> kProblemKeys{{
    {Kind::Receiver, "receiver/", Rest::Name},
    {Kind::Secret, "secret/", Rest::Name},
    {Kind::Program, "program", Rest::Name},
    {Kind::File, "file", Rest::Name},
    {Kind::TimeZone, "zone/", Rest::Name},
    {Kind::Trigger, "trigger/", Rest::Name},
    {Kind::Freeze, "frozen/", Rest::MemberSlashName},
    {Kind::Unwatched, "unwatched/", Rest::MemberSlashName},
    {Kind::Behind, "time/", Rest::Member},
    {Kind::Certificate, "certificate/", Rest::Member},
    {Kind::Disk, "disk/", Rest::Member},
    {Kind::OpenPorts, "firewall/", Rest::Member},
    {Kind::Container, "", Rest::NameAtMember},
}};

/// By CaKey and by RestartCause. The default of each has no entry.
constexpr std::array<std::string_view, 3> kCaKeyWords{"", "present", "missing"};
constexpr std::array<std::string_view, 2> kCauseWords{"", "dead_model"};

std::string key_of(std::string_view prefix, const std::string& name) {
  return std::string(prefix).append(name);
}

std::string key_of(std::string_view prefix, const ServicePart& about) {
  return std::format("{}{}/{}", prefix, about.service, about.part);
}

std::string problem_key(const std::string& member, const HostProblem& problem) {
  const ProblemKey& form = *std::ranges::find(kProblemKeys, problem.kind, &ProblemKey::kind);
  if (form.rest == Rest::Name) return key_of(form.prefix, problem.name);
  if (form.rest == Rest::Member) return key_of(form.prefix, member);
  if (form.rest == Rest::NameAtMember) return std::format("{}@{}", problem.name, member);
  return std::format("{}{}/{}", form.prefix, member, problem.name);
}

/// What follows the prefix. Nothing: the key does not begin with it.
std::optional<std::string> name_after(std::string_view prefix, const std::string& key) {
  if (!key.starts_with(prefix)) return std::nullopt;
  return key.substr(prefix.size());
}

/// The same, split at its first slash. Nothing also if it has none.
std::optional<ServicePart> part_after(std::string_view prefix, const std::string& key) {
  const std::size_t slash = key.find('/', prefix.size());
  if (!key.starts_with(prefix) || slash == std::string::npos) return std::nullopt;
  return ServicePart{key.substr(prefix.size(), slash - prefix.size()), key.substr(slash + 1)};
}

/// Whichever member the key names.
std::optional<HostProblem> problem_in(const std::string& key) {
  for (const auto& [kind, prefix, form] : kProblemKeys) {
    const auto rest = name_after(prefix, key);
    if (!rest) continue;
    if (form == Rest::Name) return HostProblem{kind, *rest};
    if (form == Rest::Member) return HostProblem{kind};
    if (form == Rest::MemberSlashName) return HostProblem{kind, rest->substr(rest->find('/') + 1)};
    if (is_container(*rest)) return HostProblem{kind, rest->substr(0, rest->rfind('@'))};
  }
  return std::nullopt;
}

/// Nothing unless the text is exactly how that number is written.
template <typename Number>
std::optional<Number> number_in(const std::string& text) {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  if (std::to_string(number) != text) return std::nullopt;
  return number;
}

std::optional<milliseconds> length_in(const std::string& text) {
  return number_in<std::uint32_t>(text).transform(
      [](std::uint32_t count) { return milliseconds(count); });
}

/// Nothing for the default, and for an unknown word.
template <typename Enum, std::size_t kCount>
std::optional<Enum> word_in(const std::array<std::string_view, kCount>& words,
                            const std::string& text) {
  const auto found = std::ranges::find(words, text);
  if (text.empty() || found == words.end()) return std::nullopt;
  return static_cast<Enum>(found - words.begin());
}

bool take_dropped_jobs(MemberReport& report, const ServicePart& node_and_time,
                       const std::string& text) {
  const auto ns = number_in<std::int64_t>(node_and_time.part);
  const auto count = number_in<std::uint64_t>(text);
  return ns && count &&
         report.dropped_jobs.try_emplace(node_and_time.service, Time{*ns}, *count).second;
}

/// Reads an entry that stands by itself. False: it is none, or would not be written back the same.
bool take_entry(MemberReport& report, const std::string& member, const std::string& key,
                const std::string& text) {
  for (const auto& [prefix, field] : kTextFields) {
    if (const auto name = name_after(prefix, key))
      return (report.*field).emplace(*name, text).second;
  }
  if (const auto service = name_after(kOutage, key))
    return report.outages.emplace(*service, OutageReport{.clause = text}).second;
  if (const auto service = name_after(kLapse, key)) {
    const auto ago = length_in(text);
    return ago && report.lapses.emplace(*service, *ago).second;
  }
  if (const auto part = part_after(kLosses, key))
    return report.losses.emplace(*part, LossReport{.text = text}).second;
  if (const auto part = part_after(kSlow, key)) return report.slow.emplace(*part, text).second;
  if (const auto node = name_after(kRestart, key))
    return report.restarts.emplace(*node, RestartRequest{.text = text}).second;
  if (const auto rest = part_after(kDroppedJobs, key))
    return take_dropped_jobs(report, *rest, text);
  if (key == kCaKey) {
    report.ca_key = word_in<CaKey>(kCaKeyWords, text).value_or(CaKey::NotConfigured);
    return report.ca_key != CaKey::NotConfigured;
  }
  if (key == key_of(kFullDisk, member)) {
    report.full_disk = text;
    return !text.empty();
  }
  const auto problem = problem_in(key);
  return problem && problem_key(member, *problem) == key &&
         report.problems.emplace(*problem, text).second;
}

/// Moves an entry that adds to another one out of `entries`. An empty one stays, since an empty
/// field is not written.
void take_text(Texts& entries, const std::string& key, std::string& field) {
  const std::string* text = find_entry(entries, key);
  if (text == nullptr || text->empty()) return;
  field = *text;
  entries.erase(key);
}

/// The same for a value that `parse` reads from the text.
template <typename Field, typename Parse>
void take_value(Texts& entries, const std::string& key, Field& field, Parse parse) {
  const std::string* text = find_entry(entries, key);
  if (text == nullptr) return;
  if (const auto value = parse(*text)) {
    field = *value;
    entries.erase(key);
  }
}

/// Reads the entries that add to an outage, a loss or a request which `report` has.
void take_details(MemberReport& report, Texts& entries) {
  for (auto& [service, outage] : report.outages) {
    take_value(entries, key_of(kOutageAge, service), outage.age, length_in);
    take_text(entries, key_of(kOutageAdvice, service), outage.advice);
    take_text(entries, key_of(kOutageError, service), outage.user_error);
  }
  for (auto& [part, loss] : report.losses)
    take_text(entries, key_of(kLossesError, part), loss.user_error);
  for (auto& [node, request] : report.restarts) {
    take_value(entries, key_of(kRestartCause, node), request.cause,
               [](const std::string& text) { return word_in<RestartCause>(kCauseWords, text); });
  }
}

Texts entries_of(const MemberReport& report, const std::string& member) {
  Texts entries = report.unknown;
  const auto put_unless_empty = [&](const std::string& key, std::string_view text) {
    if (!text.empty()) entries[key] = text;
  };
  for (const auto& [problem, text] : report.problems) entries[problem_key(member, problem)] = text;
  put_unless_empty(key_of(kFullDisk, member), report.full_disk);
  put_unless_empty(std::string(kCaKey), kCaKeyWords.at(std::to_underlying(report.ca_key)));
  for (const auto& [service, outage] : report.outages) {
    entries[key_of(kOutage, service)] = outage.clause;
    if (outage.age) entries[key_of(kOutageAge, service)] = std::to_string(outage.age->count());
    put_unless_empty(key_of(kOutageAdvice, service), outage.advice);
    put_unless_empty(key_of(kOutageError, service), outage.user_error);
  }
  for (const auto& [service, ago] : report.lapses)
    entries[key_of(kLapse, service)] = std::to_string(ago.count());
  for (const auto& [part, loss] : report.losses) {
    entries[key_of(kLosses, part)] = loss.text;
    put_unless_empty(key_of(kLossesError, part), loss.user_error);
  }
  for (const auto& [part, text] : report.slow) entries[key_of(kSlow, part)] = text;
  for (const auto& [node, request] : report.restarts) {
    entries[key_of(kRestart, node)] = request.text;
    put_unless_empty(key_of(kRestartCause, node),
                     kCauseWords.at(std::to_underlying(request.cause)));
  }
  for (const auto& [node, jobs] : report.dropped_jobs) {
    entries[std::format("{}{}/{}", kDroppedJobs, node, jobs.found_at.ns)] =
        std::to_string(jobs.count);
  }
  for (const auto& [prefix, field] : kTextFields) {
    for (const auto& [name, text] : report.*field) entries[key_of(prefix, name)] = text;
  }
  return entries;
}

}  // namespace
}  // namespace report_codec

Texts encode_report(const MemberReport& report, const std::string& member) {
  return report_codec::entries_of(report, member);
}

MemberReport decode_report(Texts entries, const std::string& member) {
  MemberReport report;
  std::erase_if(entries, [&](const auto& entry) {
    return report_codec::take_entry(report, member, entry.first, entry.second);
  });
  report_codec::take_details(report, entries);
  report.unknown = std::move(entries);
  return report;
}

Concern about_problem(const std::string& member, const HostProblem& problem) {
  return {.trouble = Trouble::Lacks, .thing = report_codec::problem_key(member, problem)};
}

std::optional<HostProblem> problem_of(const Concern& about) {
  if (about.trouble != Trouble::Lacks) return std::nullopt;
  return report_codec::problem_in(about.thing);
}

Concern about_slowness(const ServicePart& slow) {
  return {.trouble = Trouble::Slow, .thing = report_codec::key_of(report_codec::kSlow, slow)};
}

Concern about_losses(const ServicePart& losing) {
  return {.trouble = Trouble::Losses,
          .service = losing.service,
          .thing = report_codec::key_of(report_codec::kLosses, losing)};
}

ServicePart service_part_of(const Concern& about) {
  const auto prefix = about.trouble == Trouble::Slow ? report_codec::kSlow : report_codec::kLosses;
  return report_codec::part_after(prefix, about.thing).value_or(ServicePart{});
}

}  // namespace fettle::core
