// Table: an ordered map that is quick to walk. A walk over thousands of large values waits for
// memory at each of them. So each value has a row with its *brief*: the few facts that every entry
// of the log asks for. The rows lie side by side. Pure.
//
// `brief_of(value)` makes a brief from the value alone, so a brief is no part of the state's bytes.
// A value that was handed out for change is *lent*, and its brief is made anew for each reader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <ranges>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace fettle::core {

template <typename Key, typename Value>
class Table {
 public:
  using Map = std::map<Key, Value>;
  using Brief = decltype(brief_of(std::declval<const Value&>()));
  using iterator = typename Map::iterator;
  using const_iterator = typename Map::const_iterator;

  class Row : public Brief {
   public:
    Row(iterator at, std::size_t& position)
        : Brief(brief_of(at->second)), key(at->first), at_(at), position_(&position) {}
    const Value& value() const { return at_->second; }
    Key key;

   private:
    friend Table;
    iterator at_;
    std::size_t* position_;  // in Table::positions_
    bool lent_ = false;
  };

  Table() = default;
  explicit Table(Map values) : values_(std::move(values)) {
    rows_.reserve(values_.size());
    positions_.reserve(values_.size());
    for (auto at = values_.begin(); at != values_.end(); ++at) {
      rows_.emplace_back(at, positions_[at->first] = rows_.size());
    }
  }
  Table(const Table& other) : Table(other.values_) {}
  Table(Table&&) noexcept = default;
  Table& operator=(const Table& other) { return *this = Table(other); }
  Table& operator=(Table&&) noexcept = default;
  ~Table() = default;

  /// In the order of the keys. Valid until a value is added or erased.
  std::span<const Row> rows() const {
    for (const std::size_t* position : lent_) renew(rows_[*position]);
    return rows_;
  }
  const Row& row(const Key& key) const { return renew(rows_[positions_.at(key)]); }

  /// The caller promises that nobody holds a reference for change any more.
  void take_back() {
    for (const std::size_t* position : std::exchange(lent_, {})) {
      renew(rows_[*position]).lent_ = false;
    }
  }
  /// False: somebody changed a value that was not lent.
  bool briefs_are_true() const {
    return std::ranges::all_of(rows(), [](const Row& one) {
      return static_cast<const Brief&>(one) == brief_of(one.value());
    });
  }

  // As std::map has them. A walk only reads, unless it goes over to_change().
  const Map& values() const { return values_; }
  std::size_t size() const { return rows_.size(); }
  bool empty() const { return rows_.empty(); }
  const_iterator begin() const { return values_.begin(); }
  const_iterator end() const { return values_.end(); }
  auto rbegin() const { return values_.rbegin(); }
  auto rend() const { return values_.rend(); }
  bool contains(const Key& key) const { return positions_.contains(key); }
  const Value& at(const Key& key) const { return rows_[positions_.at(key)].value(); }
  Value& at(const Key& key) { return lend(rows_[positions_.at(key)])->second; }
  const_iterator find(const Key& key) const {
    const auto found = positions_.find(key);
    return found == positions_.end() ? end() : rows_[found->second].at_;
  }
  iterator find(const Key& key) {
    const auto found = positions_.find(key);
    return found == positions_.end() ? values_.end() : lend(rows_[found->second]);
  }
  std::ranges::subrange<iterator> to_change() {
    for (Row& one : rows_) lend(one);
    return {values_.begin(), values_.end()};
  }
  Value& operator[](const Key& key) {
    if (const auto [added, is_new] = values_.try_emplace(key); is_new) {
      const auto before = std::ranges::lower_bound(rows_, key, {}, &Row::key);
      number_from(rows_.emplace(before, added, positions_[key]));
    }
    return at(key);
  }
  const_iterator erase(const_iterator gone) {
    const auto position = positions_.find(gone->first);
    std::erase(lent_, &position->second);
    number_from(rows_.erase(rows_.begin() + static_cast<std::ptrdiff_t>(position->second)));
    positions_.erase(position);
    return values_.erase(gone);
  }
  void erase(const Key& key) {
    if (contains(key)) erase(std::as_const(*this).find(key));
  }

 private:
  struct Hash {
    std::size_t operator()(const std::string& name) const { return stable_hash(name); }
    template <typename Tag>
    std::size_t operator()(Id<Tag> id) const {
      return id.value;
    }
  };

  static Row& renew(Row& one) {
    if (one.lent_) static_cast<Brief&>(one) = brief_of(one.value());
    return one;
  }
  iterator lend(Row& one) {
    if (!std::exchange(one.lent_, true)) lent_.push_back(one.position_);
    return one.at_;
  }
  void number_from(typename std::vector<Row>::iterator first) {
    for (; first != rows_.end(); ++first) {
      *first->position_ = static_cast<std::size_t>(first - rows_.begin());
    }
  }

  Map values_;
  mutable std::vector<Row> rows_;
  std::unordered_map<Key, std::size_t, Hash> positions_;  // in rows_; nobody walks it
  std::vector<const std::size_t*> lent_;
};

/// Its bytes are those of the map.
template <typename Archive, typename Key, typename Value>
void fields(Archive& ar, Table<Key, Value>& table) {
  if constexpr (Archive::kReading) {
    std::map<Key, Value> values;
    ar(values);
    table = Table<Key, Value>(std::move(values));
  } else {
    ar(table.values());
  }
}

}  // namespace fettle::core
