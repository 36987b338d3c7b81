// The bytes of requests and responses, in the forms of the real APIs. One event carries many
// tokens, as one word that names their range: ` ~w8x20` is the text's tokens 8 to 19.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/rules/http.h"
#include "tests/sim/fleets/scenario.h"

namespace fettle::sim::fleets::wire {

enum class Part : char { Reasoning = 'r', Text = 'w', Call = 'c' };

struct Tokens {
  Part part = Part::Text;
  std::uint32_t from = 0;
  std::uint32_t to = 0;
};

inline constexpr std::array kModels{"m", "rare"};
/// Each error of a node has it, and none of the gateway's own.
inline constexpr std::string_view kOfNode = R"("of_node":1)";

/// A turn repeats the messages of the one before it byte for byte.
std::string body_of(const Scenario& scenario, const Request& request);
gateway::RequestHead head_of(const Request& request, std::size_t body_bytes);
/// Request::id; nothing for a health check.
std::optional<std::uint32_t> id_in(const gateway::RequestHead& head);
/// The tokens of text that a request for a continuation has already.
std::uint32_t text_in(std::string_view body);

gateway::ResponseHead stream_head(const Request& request);
gateway::ResponseHead json_head(std::uint16_t status, std::size_t body_bytes);
std::string opening_event(const Request& request);
std::string token_event(const Request& request, const Tokens& tokens);
std::string closing_events(const Request& request);
std::string whole_body(const Request& request);
std::string error_body(const Request& request, std::uint16_t status, std::string_view message);
std::string error_event(const Request& request, std::string_view message);

/// Takes the next tokens off `bytes`.
std::optional<Tokens> next_tokens(std::string_view& bytes);
bool has_final_event(const Request& request, std::string_view bytes);

}  // namespace fettle::sim::fleets::wire
