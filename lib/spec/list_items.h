// List items: what the value of a key that takes a list stands for. Internal to the parsers.
#pragma once

#include <string>
#include <vector>

#include "core/model/kind.h"
#include "spec/document.h"

namespace fettle::spec {

struct ListItem {
  Value value;
  std::string name;  // for messages: `paths[1]`
};

/// A text is one item. So is each member of a list, unless it has commas between values of a type
/// that has none in it: `gpus: 0,1` names two.
std::vector<ListItem> items_of(const core::OptionSpec& key, const Value& value);

}  // namespace fettle::spec
