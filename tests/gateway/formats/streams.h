// For the tests of gateway/formats: events, and a client that reads them with another JSON parser.
#pragma once

#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/answer.h"

namespace fettle::gateway::streams {

using Json = nlohmann::json;
using Events = std::vector<std::string>;

inline Events events_in(Framing framing, std::string_view bytes) {
  Events events;
  while (!bytes.empty()) {
    const std::size_t length = event_length(framing, bytes);
    events.emplace_back(length == 0 ? bytes : bytes.substr(0, length));
    bytes.remove_prefix(events.back().size());
  }
  return events;
}

inline std::string sse(const Json& data) { return "data: " + data.dump() + "\n\n"; }

inline std::string chunk(const Json& delta, const Json& finish = nullptr, const char* id = "a") {
  const Json choice = {{"index", 0}, {"delta", delta}, {"finish_reason", finish}};
  return sse({{"id", id}, {"created", id[0]}, {"model", "m"}, {"choices", Json::array({choice})}});
}

inline std::string says(const std::string& text, const char* id = "a") {
  return chunk({{"content", text}}, nullptr, id);
}

/// What a client has got.
struct Seen {
  Seen(Framing framing, std::string_view bytes) {
    for (const std::string& event : events_in(framing, bytes)) {
      if (event == "data: [DONE]\n\n") {
        ++ends;
      } else {
        read(Json::parse(event.substr(event.find('{'))));
      }
    }
  }

  std::string text;
  std::string reasoning;
  std::set<std::string> identities;  // id and time
  std::vector<std::string> finishes;
  int roles = 0;
  int ends = 0;
  int completion_tokens = 0;
  int prompt_tokens = 0;

 private:
  void read(Json data) {
    if (data.contains("id")) identities.insert(data["id"].dump() + data["created"].dump());
    if (data["usage"].is_object()) {
      completion_tokens = data["usage"]["completion_tokens"];
      prompt_tokens = data["usage"]["prompt_tokens"];
    }
    if (data["done"] == true) {
      ++ends;
      finishes.push_back(data["done_reason"]);
      completion_tokens = data["eval_count"];
      prompt_tokens = data["prompt_eval_count"];
    }
    if (data.contains("message")) text += data["message"]["content"].get<std::string>();
    for (Json& choice : data["choices"]) {
      Json& delta = choice["delta"];
      if (delta.contains("role")) ++roles;
      if (delta["content"].is_string()) text += delta["content"].get<std::string>();
      reasoning += delta.value("reasoning_content", "");
      text += choice.value("text", "");
      if (choice["finish_reason"].is_string()) finishes.push_back(choice["finish_reason"]);
    }
  }
};

}  // namespace fettle::gateway::streams
