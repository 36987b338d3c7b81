// The templates that most test programs need. Clang instantiates them once, in the precompiled
// headers, which saves about 3 s for each program. Nothing calls these functions.
#pragma once

#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <utility>

#include "core/state/command.h"
#include "core/state/state.h"

namespace fettle::common_templates {

template <class Value>
void copy_and_move(Value& value) {
  Value copy = value;
  copy = value;
  Value moved = std::move(copy);
  value = std::move(moved);
}

template <class Json>
bool read_and_write(std::string& text) {
  Json json = Json::parse(text);
  json["list"].push_back({{"text", text}, {"count", 1}, {"share", 0.5}, {"flag", true}});
  text = json.at("text");
  text = json.dump();
  std::ostringstream() << json;
  return json == json[text];
}

inline bool instantiate(core::State& state, core::LogEntry& entry, std::string& text) {
  copy_and_move(state);
  copy_and_move(entry);
  copy_and_move(state.nodes[text]);
  copy_and_move(state.incidents[{}]);
  copy_and_move(state.runs[{}]);
  return read_and_write<nlohmann::json>(text) && read_and_write<nlohmann::ordered_json>(text);
}

}  // namespace fettle::common_templates
