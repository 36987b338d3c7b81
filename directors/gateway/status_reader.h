// What the gateway says, in the words that the judge of requests knows. Pure.
#pragma once

#include <cstdint>

#include "core/detect/ended_request.h"
#include "directors/director.h"
#include "gateway/protocol/messages.h"

namespace fettle::directors {

/// Of a reply to a Survey. Without a status it has no servers.
Survey survey_of(const gateway::Reply& reply);
core::EndedRequest ended_request_of(const gateway::AttemptReport& report, std::uint64_t salt);
/// Nothing for a request that was lost at another host, to which its node had relayed it.
std::optional<core::RescuedRequest> rescued_request_of(const gateway::RescueReport& report);

}  // namespace fettle::directors
