#include "api/views/admission.h"

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "core/model/ip_range.h"
#include "core/model/urls.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

/// The names of the secrets that a member with a gateway needs, and the one with the URL of the
/// route's receiver.
void add_secret_names(const core::Spec& spec, ordered_json& reply) {
  std::set<std::string> names;
  reply["receiver_secret"] = "";
  for (const core::ReceiverSpec& receiver : spec.receivers) {
    for (const auto& [key, value] : receiver.options) {
      if (key.ends_with("_secret")) names.insert(core::text_option(receiver.options, key));
    }
    if (receiver.name != spec.route.receiver) continue;
    reply["receiver_secret"] = core::text_option(receiver.options, "url_secret");
  }
  names.erase("");
  reply["receiver_secrets"] = std::exchange(names, {});
  for (const core::ServiceSpec& service : spec.services) names.insert(service.access.auth.secret);
  names.erase("");
  reply["engine_secrets"] = names;
}

core::ServerTraits traits_in(const ordered_json& server) {
  return {.engine = server.value("engine", ""),
          .model = server.value("model", ""),
          .health_path = server.value("health_path", core::ServerTraits{}.health_path),
          .has_short_model_list = server.value("has_short_model_list", false),
          .has_own_api = server.value("has_own_api", false),
          .is_proxy = server.value("is_proxy", false),
          .judges_work = server.value("judges_work", false)};
}

}  // namespace

Result<core::HostOffer> offer_in(const HostRequest& request) {
  constexpr std::size_t kTextBytesMax = 1024;
  core::HostOffer offer{.member = request.member};
  try {
    const ordered_json body = ordered_json::parse(request.offer);
    offer.service = body.value("service", "");
    offer.new_service = body.value("new_service", "");
    offer.gateway = body.value("gateway", false);
    offer.listen = core::parse_address(body.value("listen", ""));
    if (body.contains("listen") && !(offer.listen && core::is_ip_range(offer.listen->host)))
      return fail(Code::Invalid, "`listen` must be IP:PORT");
    offer.ports_in_use = body.value("ports_in_use", std::set<std::uint16_t>());
    for (ordered_json& one : body.value("servers", std::vector<ordered_json>())) {
      auto same_model = one.value("same_model", std::map<std::string, bool>());
      one.erase("same_model");  // it grows with the spec, and none of it is written there
      const auto address = core::parse_address(one.value("address", ""));
      if (!address || one.dump().size() > kTextBytesMax) {
        return fail(Code::Invalid, "a server needs an `address` as HOST:PORT, in at most 1 KiB");
      }
      offer.servers.push_back(
          {.address = *address,
           .traits = traits_in(one),
           .unit = one.value("unit", ""),
           .container = one.value("container", ""),
           .tls = one.value("tls", false),
           .same_model = std::move(same_model),
           .secret = one.value("secret", ""),
           .has_parts = one.value("has_parts", false),
           .further_parts = one.value("further_parts", std::vector<std::string>())});
    }
    offer.part_of = body.value("part_of", "");
    for (const ordered_json& one : body.value("workers", std::vector<ordered_json>())) {
      offer.workers.push_back({.engine = one.value("engine", ""),
                               .unit = one.value("unit", ""),
                               .heads = one.value("heads", std::set<std::string>()),
                               .ranks = one.value("ranks", std::size_t{0})});
    }
  } catch (const ordered_json::exception& wrong) {
    return fail(Code::Invalid, "the body is not valid: " + printable(wrong.what()));
  }
  return offer;
}

std::optional<std::uint64_t> revision_with_files(const std::string& spec_view,
                                                 const std::vector<core::SourceFile>& files) {
  const ordered_json view = ordered_json::parse(spec_view);
  std::multiset<std::string> own;
  std::multiset<std::string> applied;  // the view hides secrets in URLs
  for (const core::SourceFile& file : files) own.insert(core::without_secrets(file.text));
  for (const ordered_json& file : view.at("files")) applied.insert(file.value("text", ""));
  if (own.empty() || own != applied) return std::nullopt;
  return view.at("revision").get<std::uint64_t>();
}

std::vector<std::string> voters_beside(const std::string& members_view, const std::string& member) {
  const ordered_json view = ordered_json::parse(members_view);
  std::vector<std::string> voters;
  for (const ordered_json& one : view.at("members")) {
    if (one.at("role") != "agent" && one.at("name") != member) voters.push_back(one.at("name"));
  }
  return voters;
}

std::set<std::string> member_names(const std::string& members_view) {
  const ordered_json view = ordered_json::parse(members_view);
  std::set<std::string> names;
  for (const ordered_json& one : view.at("members")) names.insert(one.value("name", ""));
  return names;
}

std::string admission_text(const HostRequest& request, const std::string& voter,
                           const core::Admission& admission,
                           const std::vector<core::SourceFile>& before) {
  ordered_json reply{{"member", request.member},         {"voter", voter},
                     {"from", request.caller.from},      {"nodes", ordered_json::array()},
                     {"parts", ordered_json::array()},   {"other_nodes", ordered_json::array()},
                     {"listeners", admission.listeners}, {"files", ordered_json::array()},
                     {"notes", admission.notes}};
  if (request.invited_as) reply["role"] = to_string(*request.invited_as);
  std::set<std::string> placed;
  for (const auto& [service, name, server] : admission.nodes) {
    placed.insert(name);
    reply["nodes"].push_back({{"service", service},
                              {"name", name},
                              {"address", to_string(server.address)},
                              {"engine", server.traits.engine},
                              {"model", server.traits.model},
                              {"unit", server.unit},
                              {"container", server.container}});
  }
  for (const auto& [service, node, unit] : admission.parts)
    reply["parts"].push_back({{"service", service}, {"node", node}, {"unit", unit}});
  for (const core::ServiceSpec& service : admission.spec.services) {
    for (const core::NodeSpec& node : service.nodes) {
      if (placed.contains(node.name) || node.follows_container) continue;
      reply["other_nodes"].push_back({{"name", node.name},
                                      {"address", to_string(node.address)},
                                      {"service", service.name},
                                      {"model", service.model.id},
                                      {"secret", service.access.auth.secret}});
    }
  }
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i].text != admission.files[i].text) reply["files"].push_back(before[i].name);
  }
  add_secret_names(admission.spec, reply);
  return reply.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
}

}  // namespace fettle::api
