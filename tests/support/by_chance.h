// ByChance: an archive (base/bytes.h) that changes what it goes through, as somebody would who
// holds a member's key and our sources: well formed, and wrong. One field in so many gets another
// value: a name that means something elsewhere, an empty text, a long one, a number at its edge;
// lists grow, shrink and repeat themselves.
#pragma once

#include <bit>
#include <chrono>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/rng.h"

namespace fettle {

class ByChance {
 public:
  static constexpr bool kReading = true;
  std::uint32_t level = std::numeric_limits<std::uint32_t>::max();

  /// `percent` of the fields are changed, with `names` among the new values.
  ByChance(Rng& rng, std::uint64_t percent, const std::vector<std::string>& names)
      : rng_(rng), percent_(percent), names_(names) {}

  template <typename... T>
  void operator()(T&... values) {
    (change(values), ...);
  }

 private:
  bool now() { return rng_.chance(percent_); }

  template <typename T>
    requires std::is_integral_v<T>
  void change(T& value) {
    if (!now()) return;
    using Edge = std::numeric_limits<T>;
    const std::uint64_t dice = rng_.between(0, 9);
    if (dice == 0)
      value = Edge::max();
    else if (dice == 1)
      value = Edge::min();
    else if (dice < 4)
      value = static_cast<T>(rng_.next());
    else
      value = static_cast<T>(rng_.between(0, 12));
  }
  void change(bool& value) {
    if (now()) value = !value;
  }
  void change(double& value) {
    if (now()) value = std::bit_cast<double>(rng_.next());
  }
  template <typename T>
    requires std::is_enum_v<T>
  void change(T& value) {
    if (now()) value = static_cast<T>(rng_.between(0, static_cast<std::uint64_t>(enum_last(T{}))));
  }
  void change(std::string& value) {
    if (!now()) return;
    const std::uint64_t dice = rng_.between(0, 19);
    if (dice == 0)
      value = std::string(rng_.between(1, 70'000), 'x');
    else if (dice == 1)
      value.assign("a\nb\0${node.name}\x1b]0;", 20);
    else if (dice < 4)
      value.clear();
    else
      value = names_[rng_.between(0, names_.size() - 1)];
  }
  template <typename Rep, typename Period>
  void change(std::chrono::duration<Rep, Period>& value) {
    auto ticks = static_cast<std::int64_t>(value.count());
    change(ticks);
    value = std::chrono::duration<Rep, Period>{static_cast<Rep>(ticks)};
  }
  template <typename Tag>
  void change(Id<Tag>& value) {
    change(value.value);
  }
  template <typename T>
  void change(std::vector<T>& values) {
    if (now() && !values.empty()) values.pop_back();
    if (now() && !values.empty()) values.push_back(values.front());
    if (now()) values.emplace_back();
    for (T& value : values) change(value);
  }
  template <typename T>
  void change(std::set<T>& values) {
    std::set<T> changed;
    for (T value : values) {
      change(value);
      changed.insert(std::move(value));
    }
    values = std::move(changed);
  }
  template <typename K, typename V>
  void change(std::map<K, V>& values) {
    std::map<K, V> changed;
    for (auto& [key, value] : values) {
      K other = key;
      change(other);
      change(value);
      changed.insert_or_assign(std::move(other), std::move(value));
    }
    if (now()) {
      K key{};
      change(key);
      changed.try_emplace(std::move(key));
    }
    values = std::move(changed);
  }
  template <typename A, typename B>
  void change(std::pair<A, B>& value) {
    change(value.first);
    change(value.second);
  }
  template <typename T>
  void change(std::optional<T>& value) {
    if (now()) value = value ? std::optional<T>{} : std::optional<T>{T{}};
    if (value) change(*value);
  }
  template <typename... T>
  void change(std::variant<T...>& value) {
    if (now())
      take_other(value, rng_.between(0, sizeof...(T) - 1), std::index_sequence_for<T...>{});
    std::visit([this](auto& held) { this->change(held); }, value);
  }
  template <typename... T, std::size_t... I>
  void take_other(std::variant<T...>& value, std::uint64_t index, std::index_sequence<I...>) {
    ((index == I ? void(value.template emplace<I>()) : void()), ...);
  }
  template <typename T>
    requires std::is_class_v<T>
  void change(T& value) {
    fields(*this, value);
  }

  Rng& rng_;
  std::uint64_t percent_;
  const std::vector<std::string>& names_;
};

}  // namespace fettle
