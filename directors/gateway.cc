// Fettle's own gateway, by its control socket.
#include "directors/gateway/gateway_director.h"

namespace fettle::directors {

Result<std::unique_ptr<Director>> make_gateway(const core::Options& options,
                                               const DirectorContext& context) {
  if (core::text_option(options, "listen").empty()) {
    return fail(Code::Invalid, "gateway needs listen");
  }
  return std::make_unique<GatewayDirector>(options, context);
}

}  // namespace fettle::directors
