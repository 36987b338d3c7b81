#include "core/model/time_zone.h"

#include <algorithm>
#include <charconv>
#include <string>

namespace fettle::core {
namespace {

using std::chrono::seconds;

constexpr std::size_t kHeaderBytes = 44;

/// The range of offsets from UTC that RFC 9636 names.
bool is_offset(seconds offset) {
  return offset > -std::chrono::hours(25) && offset < std::chrono::hours(26);
}

std::int64_t big_endian(std::string_view bytes) {
  std::uint64_t value = (static_cast<unsigned char>(bytes[0]) & 0x80U) != 0 ? ~std::uint64_t{0} : 0;
  for (const char byte : bytes) value = value << 8U | static_cast<unsigned char>(byte);
  return static_cast<std::int64_t>(value);
}

/// How many there are of everything in a block of the file.
struct Counts {
  std::size_t utc, standard, leaps, changes, types, names;
  std::size_t bytes(std::size_t time_bytes) const {
    return changes * (time_bytes + 1) + types * 6 + names + leaps * (time_bytes + 4) + standard +
           utc;
  }
};

std::optional<Counts> counts_at(std::string_view bytes, std::size_t at) {
  if (bytes.size() < at + kHeaderBytes || bytes.substr(at, 4) != "TZif") return std::nullopt;
  constexpr std::int64_t kMost = 100'000;
  const auto count = [&](std::size_t place) {
    return big_endian(bytes.substr(at + 20 + 4 * place, 4));
  };
  for (std::size_t i = 0; i < 6; ++i) {
    if (count(i) < 0 || count(i) > kMost) return std::nullopt;
  }
  const auto size = [&](std::size_t place) { return static_cast<std::size_t>(count(place)); };
  return Counts{size(0), size(1), size(2), size(3), size(4), size(5)};
}

/// Reads the rule at the end of the file: `CET-1CEST,M3.5.0,M10.5.0/3`.
class RuleReader {
 public:
  explicit RuleReader(std::string_view text) : rest_(text) {}

  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool at_end() const { return rest_.empty(); }
  bool at(char c) const { return rest_.starts_with(c); }
  /// `CET`, `<+03>`
  void skip_name() {
    const std::size_t end = at('<') ? rest_.find('>') + 1 : rest_.find_first_of("+-0123456789,");
    rest_.remove_prefix(std::min(end, rest_.size()));
  }
  std::int64_t number() {
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
    constexpr std::int64_t kLargest = 167;  // the hour of a change; all other numbers are smaller
    good_ = good_ && error == std::errc() && value >= 0 && value <= kLargest;
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    return good_ ? value : 0;
  }
  /// `2`, `-5:30`
  seconds time() {
    const bool negative = take('-');
    if (!negative) take('+');
    seconds value{number() * 3600};
    if (take(':')) value += seconds{number() * 60};
    if (take(':')) value += seconds{number()};
    return negative ? -value : value;
  }
  /// `,M10.5.0/3`
  TimeZone::Yearly yearly() {
    TimeZone::Yearly change;
    good_ = good_ && take(',') && take('M');
    change.month = static_cast<unsigned>(number());
    good_ = good_ && take('.');
    change.week = static_cast<unsigned>(number());
    good_ = good_ && take('.');
    change.weekday = static_cast<unsigned>(number());
    change.time = take('/') ? time() : seconds{7200};
    good_ = good_ && change.month >= 1 && change.month <= 12 && change.week >= 1 &&
            change.week <= 5 && change.weekday <= 6;
    return change;
  }
  bool good() const { return good_; }

 private:
  std::string_view rest_;
  bool good_ = true;
};

/// When it comes in that year, by clocks that are `offset` from UTC.
std::int64_t moment_of(const TimeZone::Yearly& change, std::chrono::year year, seconds offset) {
  using namespace std::chrono;
  const month_weekday_last last{month{change.month}, weekday_last{weekday{change.weekday}}};
  const sys_days day =
      change.week == 5
          ? sys_days{year_month_weekday_last{year, last.month(), last.weekday_last()}}
          : sys_days{year / month{change.month} / weekday{change.weekday}[change.week]};
  return (day.time_since_epoch() + change.time - offset) / seconds{1};
}

}  // namespace

Result<TimeZone> TimeZone::read(std::string_view bytes) {
  const auto wrong = fail(Code::Corrupt, "this is not a TZif file of version 2 or later");
  const auto old = counts_at(bytes, 0);
  if (!old || bytes[4] < '2') return wrong;
  const std::size_t second = kHeaderBytes + old->bytes(4);  // the first block has 32-bit times
  const auto counts = counts_at(bytes, second);
  if (!counts) return wrong;
  const std::size_t times = second + kHeaderBytes;
  const std::size_t kinds = times + counts->changes * 8;
  const std::size_t types = kinds + counts->changes;
  const std::size_t rule = times + counts->bytes(8);
  if (counts->types == 0 || bytes.size() < rule + 2 || bytes[rule] != '\n') return wrong;
  const auto offset_of = [&](std::size_t type) {
    return seconds{big_endian(bytes.substr(types + type * 6, 4))};
  };
  TimeZone zone;
  zone.changes_.push_back({std::numeric_limits<std::int64_t>::min(), offset_of(0)});
  for (std::size_t i = 0; i < counts->changes; ++i) {
    const auto type = static_cast<unsigned char>(bytes[kinds + i]);
    if (type >= counts->types) return wrong;
    zone.changes_.push_back({big_endian(bytes.substr(times + i * 8, 8)), offset_of(type)});
  }
  if (!std::ranges::all_of(zone.changes_, is_offset, &Change::offset)) return wrong;
  if (!std::ranges::is_sorted(zone.changes_, {}, &Change::at)) return wrong;
  const std::size_t end = bytes.find('\n', rule + 1);
  if (end == std::string_view::npos) return wrong;
  const std::string_view text = bytes.substr(rule + 1, end - rule - 1);
  if (text.empty()) {
    zone.standard_ = zone.changes_.back().offset;
    return zone;
  }
  RuleReader reader(text);
  reader.skip_name();
  zone.standard_ = -reader.time();  // the rule counts to the west
  if (!reader.at_end()) {
    reader.skip_name();
    zone.summer_ = reader.at(',') ? zone.standard_ + seconds{3600} : -reader.time();
    zone.summer_begins_ = reader.yearly();
    zone.summer_ends_ = reader.yearly();
  }
  if (!reader.good() || !is_offset(zone.standard_) || !is_offset(zone.summer_)) return wrong;
  return zone;
}

std::chrono::seconds TimeZone::by_rule(std::int64_t at) const {
  if (summer_begins_.month == 0) return standard_;
  const auto day = std::chrono::floor<std::chrono::days>(
      std::chrono::sys_seconds{std::chrono::seconds{at} + standard_});
  const std::chrono::year year = std::chrono::year_month_day{day}.year();
  const std::int64_t begins = moment_of(summer_begins_, year, standard_);
  const std::int64_t ends = moment_of(summer_ends_, year, summer_);
  const bool summer = begins < ends ? at >= begins && at < ends : at >= begins || at < ends;
  return summer ? summer_ : standard_;
}

std::chrono::seconds TimeZone::offset_at(WallTime time) const {
  const std::int64_t at = time.ms / 1000;
  const auto next = std::ranges::upper_bound(changes_, at, {}, &Change::at);
  if (next == changes_.end()) return by_rule(at);
  return std::prev(next)->offset;
}

}  // namespace fettle::core
