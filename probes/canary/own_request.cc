#include "probes/canary/own_request.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "base/text.h"
#include "core/model/template.h"

namespace fettle::probes {
namespace {

/// Quotes and line breaks would end the header.
std::string form_name(std::string name) {
  std::erase_if(name, [](char c) { return c == '"' || c == '\r' || c == '\n'; });
  return '"' + name + '"';
}

/// `fields`: the members of a JSON object become further parts.
void write_form(io::HttpRequest& request, const core::Options& options, const std::string& fields,
                const std::string& upload) {
  std::string boundary = "fettle-canary";
  while (upload.contains(boundary) || fields.contains(boundary))
    boundary = "fettle-" + std::to_string(stable_hash(boundary));
  request.headers["Content-Type"] = "multipart/form-data; boundary=" + boundary;
  const std::string opening = "--" + boundary + "\r\nContent-Disposition: form-data; name=";
  const auto members = nlohmann::ordered_json::parse(fields, nullptr, false);
  if (members.is_object()) {
    for (const auto& [name, value] : members.items()) {
      request.body += opening + form_name(name) + "\r\n\r\n";
      request.body += (value.is_string() ? value.get<std::string>() : value.dump()) + "\r\n";
    }
  }
  const std::string field = core::text_option(options, "field");
  const std::string path = core::text_option(options, "file");
  request.body += opening + form_name(field.empty() ? "file" : field) +
                  "; filename=" + form_name(path.substr(path.rfind('/') + 1)) +
                  "\r\nContent-Type: application/octet-stream\r\n\r\n" + upload + "\r\n--" +
                  boundary + "--\r\n";
}

}  // namespace

io::HttpRequest own_request(const core::Options& options, const Target& target,
                            const std::optional<std::string>& upload) {
  io::HttpRequest request{.method = core::text_option(options, "method"),
                          .path = core::text_option(options, "path")};
  const core::Values node{{"node.name", target.node},
                          {"node.address", to_string(target.address)},
                          {"node.port", double(target.address.port)}};
  const std::string written = core::text_option(options, "body");
  std::string type = core::text_option(options, "content_type");
  const std::string body = core::fill_body(written, type, core::lookup_in(node)).value_or(written);
  if (upload && type.empty()) {
    write_form(request, options, body, *upload);
    return request;
  }
  request.body = upload.value_or(body);
  if (type.empty()) type = core::is_json_body(written, "") ? "application/json" : "text/plain";
  if (!request.body.empty()) request.headers["Content-Type"] = type;
  return request;
}

std::string why_not_finite(std::string_view body) {
  using nlohmann::json;
  const json whole = json::parse(body, nullptr, false);
  if (whole.is_discarded()) {
    const bool has_nan = body.contains("NaN") || body.contains("Infinity");
    return has_nan ? "its numbers are not finite" : "its body is not JSON";
  }
  const auto is_number_or_null = [](const json& one) { return one.is_number() || one.is_null(); };
  bool has_number = false, has_list = false, has_nonzero = false;
  for (std::vector<const json*> open{&whole}; !open.empty();) {
    const json& part = *open.back();
    open.pop_back();
    has_number = has_number || part.is_number();
    if (!part.is_structured()) continue;
    const bool is_list =
        part.is_array() && !part.empty() && std::ranges::all_of(part, is_number_or_null);
    has_list = has_list || is_list;
    for (const json& one : part) {
      if (is_list && one.is_null()) return "its numbers are not finite";  // as JSON writes NaN
      has_nonzero = has_nonzero || (is_list && one.get<double>() != 0);
      if (!is_list) open.push_back(&one);
    }
  }
  if (has_list) return has_nonzero ? "" : "its numbers are all zero";
  return has_number ? "" : "its body has no number";
}

}  // namespace fettle::probes
