// What `fettle up -- COMMAND` prints about its one engine. It has one name, and one fault has one
// line, although the events are of a node, a service and an incident of each. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

namespace fettle::cli::up {

class EngineEvents {
 public:
  explicit EngineEvents(std::string name) : name_(std::move(name)) {}

  /// As event_sentence().
  std::string sentence(nlohmann::ordered_json event);

 private:
  std::string name_;
  std::string verdict_;
  std::string last_;
  nlohmann::ordered_json printed_incident_;
};

/// The event may change what users experience, or what Fettle does next.
bool changes_outlook(const nlohmann::ordered_json& event);
/// From a service's `summary`: users, the next step and the task. Empty unless it has a fault.
std::string outlook_sentences(const nlohmann::ordered_json& summary);

}  // namespace fettle::cli::up
