#include "cli/up/engine_events.h"

#include <utility>

#include "base/text.h"
#include "cli/up/sentences.h"

namespace fettle::cli::up {

std::string EngineEvents::sentence(nlohmann::ordered_json event) {
  const std::string kind = event.value("kind", "");
  const std::string value = event.value("value", "");
  const std::string node = event.value("node", "");
  const nlohmann::ordered_json incident = event.value("incident", nlohmann::ordered_json());
  if (kind == "node.requests_ended" || (kind == "run.started" && value.starts_with("operator-")))
    return "";
  if (kind == "incident.opened" && node.empty()) {
    if (verdict_ == "down" && event.value("service", "") == name_) return "";
    printed_incident_ = incident;
  }
  if (kind == "incident.resolved" && incident != printed_incident_) return "";
  if (kind == "verdict.changed") {
    if (std::exchange(verdict_, value) == "down" && value == "degraded")
      return name_ + " responds again, and is not healthy yet";
    if (value == "healthy") event.erase("reason");
  }
  if (!node.empty()) {
    if (event.value("reason", "").starts_with(node + " is ")) event.erase("reason");
    event["node"] = name_;
  }
  std::string line = event_sentence(event);
  if (line.empty() || (std::exchange(last_, line) == line && kind == "node.admin_changed"))
    return "";
  return line;
}

bool changes_outlook(const nlohmann::ordered_json& event) {
  const std::string kind = event.value("kind", "");
  return kind == "verdict.changed" || kind == "incident.opened" || kind == "run.finished";
}

std::string outlook_sentences(const nlohmann::ordered_json& summary) {
  const std::string condition = summary.value("condition", "");
  if (condition != "down" && condition != "impaired") return "";
  std::vector<std::string> sentences{summary.value("users", ""), summary.value("next", ""),
                                     summary.value("to_do", "")};
  std::erase(sentences, "");
  return printable(joined(sentences, " "));
}

}  // namespace fettle::cli::up
