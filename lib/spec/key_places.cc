#include "spec/key_places.h"

#include <algorithm>
#include <map>
#include <vector>

#include "base/text.h"
#include "core/model/drill_keys.h"
#include "core/model/rollout_keys.h"
#include "core/model/spec_keys.h"
#include "spec/parse.h"

namespace fettle::spec {
namespace {

/// By key and then by the path of its map: the kinds that take it there. None: all do.
using KeyPlaces = std::map<std::string, std::map<std::string, std::vector<std::string>>>;

class PlaceCollector {
 public:
  PlaceCollector(KeyPlaces& places, std::string path) : places_(places), path_(std::move(path)) {}

  template <typename T>
  void collect(T member) {
    describe(*this, member);
  }
  template <typename T>
  void key(const core::OptionSpec& spec, const T&) {
    places_[spec.name].try_emplace(path_);
  }
  template <typename T>
  void part(const std::string& name, const char*, const T& member, bool) {
    places_[name].try_emplace(path_);
    PlaceCollector(places_, path_ + "." + name).collect(member);
  }
  template <typename T>
  void list(const std::string& name, const char*, const std::vector<T>&, bool) {
    places_[name].try_emplace(path_);
    PlaceCollector(places_, path_ + "." + name + "[]").collect(T{});
  }
  void kind(const std::string&, core::KindTable table, const std::string&, const core::Options&) {
    const bool action = table == core::KindTable::Action;
    const auto& kinds = action                               ? step_kinds()
                        : table == core::KindTable::Probe    ? probe_kinds()
                        : table == core::KindTable::Director ? director_kinds()
                                                             : receiver_kinds();
    for (const core::KindSpec& kind : kinds) {
      for (const core::OptionSpec& option : kind.options) {
        const std::string key = option.name.substr(0, option.name.find('.'));
        std::vector<std::string>& takers = places_[key][path_ + (action ? ".input" : "")];
        if (takers.empty() || takers.back() != kind.name) takers.push_back(kind.name);
      }
    }
  }
  void later(const std::vector<std::string>&) {}

 private:
  KeyPlaces& places_;
  std::string path_;
};

const KeyPlaces& key_places() {
  static const KeyPlaces places = [] {
    KeyPlaces all;
    PlaceCollector(all, "services[]").collect(core::ServiceSpec{});
    PlaceCollector(all, "playbooks[]").collect(core::PlaybookSpec{});
    PlaceCollector(all, "rollouts[]").collect(core::RolloutSpec{});
    PlaceCollector(all, "drills[]").collect(core::DrillSpec{});
    PlaceCollector(all, "receivers[]").collect(core::ReceiverSpec{});
    PlaceCollector(all, "route").collect(core::RouteSpec{});
    return all;
  }();
  return places;
}

std::string first_key_of(const std::string& path) {
  return path.substr(0, path.find_first_of(".["));
}

}  // namespace

std::string where_key_belongs(const std::string& key, const std::string& path) {
  constexpr std::size_t kPlacesMax = 3;
  if (path.empty() && std::ranges::count(kMemberKeys, key) > 0) {
    return "in the host configuration, fettled.yaml";
  }
  std::vector<std::string> near;
  if (const auto found = key_places().find(key); found != key_places().end()) {
    for (const auto& [place, kinds] : found->second) {
      if (!path.empty() && first_key_of(place) != first_key_of(path)) continue;
      near.push_back("in " + place + (kinds.empty() ? "" : " of kind " + few(kinds)));
    }
  }
  if (!near.empty() && near.size() <= kPlacesMax) return joined(near, ", or ");
  const bool at_top = std::ranges::count(kSpecKeys, key) > 0 && key != "version";
  return at_top ? "at the top of a spec file" : "";
}

}  // namespace fettle::spec
