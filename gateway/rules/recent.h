// Recent: a map that forgets its oldest entry when it is full. Pure.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <utility>

namespace fettle::gateway {

template <typename Key, typename Value>
class Recent {
 public:
  explicit Recent(std::size_t size_max) : size_max_(size_max) {}

  void put(const Key& key, Value value) {
    erase(key);
    if (entries_.size() == size_max_) erase(Key(order_.front()));
    entries_.emplace(key, std::pair(std::move(value), order_.insert(order_.end(), key)));
  }
  void erase(const Key& key) {
    const auto found = entries_.find(key);
    if (found == entries_.end()) return;
    order_.erase(found->second.second);
    entries_.erase(found);
  }
  [[nodiscard]] const Value* find(const Key& key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : &found->second.first;
  }
  [[nodiscard]] Value* find(const Key& key) {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : &found->second.first;
  }
  /// The least key that is not below `key`.
  [[nodiscard]] const Key* from(const Key& key) const {
    const auto found = entries_.lower_bound(key);
    return found == entries_.end() ? nullptr : &found->first;
  }

 private:
  std::size_t size_max_;
  std::list<Key> order_;
  std::map<Key, std::pair<Value, typename std::list<Key>::iterator>> entries_;
};

}  // namespace fettle::gateway
