#include "directors/traefik/responses.h"

#include "directors/json_fields.h"
#include "directors/request_lines.h"
#include "directors/traefik/service_file.h"

namespace fettle::directors::traefik {

Result<std::map<std::string, LoadedServer>> read_service(std::string_view body,
                                                         const std::string& url) {
  FETTLE_TRY(const nlohmann::json service, parse_json(body, url));
  const nlohmann::json& servers = field_of(field_of(service, "loadBalancer"), "servers");
  if (!servers.is_array()) return fail(Code::Invalid, url + ": the response lists no servers");
  std::map<std::string, LoadedServer> loaded;
  for (const nlohmann::json& server : servers) {
    LoadedServer& one = loaded[address_in(text_of(server, "url"))];
    if (server.contains("weight")) {
      one.weight = static_cast<std::uint32_t>(number_of(server, "weight", kFileWeightMax));
    }
    one.check_fails = text_of(field_of(service, "serverStatus"), text_of(server, "url")) == "DOWN";
  }
  return loaded;
}

bool is_traefik_2(std::string_view body) {
  const std::string version = text_of(parse_json(body, "").value_or(nlohmann::json{}), "Version");
  return version.starts_with("2.") || version.starts_with("v2.");
}

std::optional<core::EndedRequest> read_access_line(std::string_view line, std::uint64_t salt) {
  constexpr std::string_view kProvider = "@file";
  constexpr double kStatusMax = 999, kClientLeft = 499, kNumberMax = 1e17;
  const auto entry = parse_json(line, "");
  if (!entry) return std::nullopt;
  const std::string service = text_of(*entry, "ServiceName");
  core::EndedRequest request;
  request.server = address_in(text_of(*entry, "ServiceURL"));
  if (!service.ends_with(kProvider) || request.server.empty()) return std::nullopt;
  request.backend = service.substr(0, service.size() - kProvider.size());
  request.took =
      core::Duration(static_cast<std::int64_t>(number_of(*entry, "Duration", kNumberMax)));
  request.bytes =
      static_cast<std::uint64_t>(number_of(*entry, "DownstreamContentSize", kNumberMax));
  if (const double size = number_of(*entry, "RequestContentSize", kNumberMax); size > 0) {
    request.origin.bytes = static_cast<std::uint64_t>(size);
  }
  const double status = number_of(*entry, "OriginStatus", kStatusMax);
  // A stream that did not end has no such status, whichever side broke it off.
  if (status == kClientLeft) {
    request.ending = core::Ending::Left;
  } else if (status > 0) {
    request.status = static_cast<std::uint16_t>(status);
    request.ending = ending_by_status(request.status);
  }
  describe_request(request, text_of(*entry, "ClientHost"),
                   text_of(*entry, "RequestMethod") + " " + text_of(*entry, "RequestPath"), salt);
  return request;
}

}  // namespace fettle::directors::traefik
