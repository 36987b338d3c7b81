// One event of a stream, read in one pass: what it is, and where its parts lie.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/formats/answer.h"

namespace fettle::gateway {

/// The views are JSON values within `data`, and empty if the event has none.
struct EventParts {
  EventIs is = EventIs::Idle;
  std::string_view data;
  std::string_view id;
  std::string_view created;
  std::string_view model;
  std::string_view usage;
  std::string_view choice;
  std::string_view delta;  // for Ollama, the message
  std::string_view text;   // a string, perhaps an empty one
  std::string_view reasoning;
  std::string_view reasoning_key;  // a constant
  std::uint8_t index = 0;          // of the choice
  std::uint8_t finishes = 0;       // choices with a finish reason
  bool has_role = false;
  bool malformed = false;  // its data is no JSON object
  bool opens = false;      // the opening event of an API that cannot hide a second one
  bool opaque = false;     // it has a tool call, or other output that no request can continue
};

/// Whether its events are read for their text.
constexpr bool is_continuable(Api api) {
  return api == Api::Chat || api == Api::Completions || api == Api::OllamaChat;
}

/// `data` lies in `event`, or in `joined` if the event has several lines of data.
EventParts read_event(Api api, Framing framing, std::string_view event, std::string& joined);

/// An event with this data.
std::string framed(Framing framing, std::string_view data);

}  // namespace fettle::gateway
