// The errors that the gateway itself gives a client.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "gateway/formats/request.h"
#include "gateway/rules/ports.h"

namespace fettle::gateway {

struct Refusal {
  std::uint16_t status = 0;
  std::string_view code;  // for programs
  std::string message;
  std::chrono::seconds retry_after{5};  // with a 503; zero: the header is left out
};

Refusal refusal_for(Lost why);
Refusal refusal_for_memory();
/// These two have the status and code of Lost::Shutdown.
Refusal refusal_for_evicted_request();
Refusal refusal_for_overlong_request();
/// The gateway's host is in maintenance.
Refusal refusal_for_maintenance();
/// An operator has stopped the service. `starts_in`: nothing if its end is not known.
Refusal refusal_for_stop(std::optional<Duration> starts_in);

/// Sends a whole response.
void respond(ClientPort& client, std::uint16_t status, std::string_view json, Headers headers = {});
void refuse(ClientPort& client, Api api, const Refusal& refusal);

}  // namespace fettle::gateway
