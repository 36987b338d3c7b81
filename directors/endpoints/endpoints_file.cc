#include "directors/endpoints/endpoints_file.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/text.h"
#include "directors/json_fields.h"
#include "directors/request_lines.h"

namespace fettle::directors::endpoints {
namespace {

using Placeholders = std::map<std::string, std::string, std::less<>>;

/// Names and generations go into files of any format as they are.
bool is_plain_word(const std::string& word) {
  return word.empty() || is_plain_address(word + ":0");
}

/// The line of the first place that has `word`.
std::string line_with(const std::string& text, const std::string& word) {
  const std::size_t at = text.find('"' + word + '"');
  const std::string_view before =
      std::string_view(text).substr(0, at == std::string::npos ? 0 : at);
  return std::to_string(1 + std::ranges::count(before, '\n'));
}

std::string quoted_json(const std::string& text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

/// What replaces a placeholder is not read again.
void append_lines(std::string& text, const std::vector<std::string>& lines,
                  const Placeholders& values) {
  for (std::string_view line : lines) {
    while (!line.empty()) {
      const auto value = line.front() == '{' && line.contains('}')
                             ? values.find(line.substr(1, line.find('}') - 1))
                             : values.end();
      text += value == values.end() ? line.substr(0, 1) : std::string_view(value->second);
      line.remove_prefix(value == values.end() ? 1 : value->first.size() + 2);
    }
    text += '\n';
  }
}

}  // namespace

Result<Listing> parse_endpoints(const std::string& text, const std::string& file) {
  FETTLE_TRY(const nlohmann::json document, parse_json(text, file));
  const auto error = [&](const std::string& near, const std::string& what) {
    return fail(Code::Invalid, file + ":" + line_with(text, near) + ": " + what);
  };
  const nlohmann::json& entries = field_of(document, "endpoints");
  if (!entries.is_array()) return error("endpoints", "there is no list `endpoints`");
  Listing listing;
  listing.scope = text_of(document, "service");
  listing.requests = text_of(document, "requests");
  for (const nlohmann::json& note : field_of(document, "fettle")) {
    if (note.is_string()) listing.notes.push_back(note.get<std::string>());
  }
  if (!is_plain_word(listing.scope) || !is_plain_word(listing.generation())) {
    return error("service", "the service's name or the generation is damaged");
  }
  std::set<std::string> seen;
  for (const nlohmann::json& entry : entries) {
    const std::string state = text_of(entry, "state");
    const Listed server{
        .address = text_of(entry, "address"),
        .name = text_of(entry, "name"),
        .down = state == "out",
        .weight = static_cast<std::uint32_t>(number_of(entry, "weight", kFileWeightMax))};
    if (!is_plain_address(server.address) || !is_plain_word(server.name) ||
        !seen.insert(server.address).second) {
      return error(server.address, "an endpoint needs a plain `name`, and an `address` of its own");
    }
    if (state != "ready" && state != "out")
      return error(server.address, R"(`state` must be "ready" or "out")");
    if (server.weight == 0) {
      return error(server.address, "`weight` must be 1 to " + std::to_string(kFileWeightMax));
    }
    listing.servers.push_back(server);
  }
  return listing;
}

/// One endpoint to a line, for people who edit it.
std::string render_endpoints(const Listing& listing) {
  std::vector<std::string> entries, notes;
  entries.reserve(listing.servers.size());
  for (const Listed& server : listing.servers) {
    entries.push_back("    {\"name\": " + quoted_json(server.name) +
                      ", \"address\": " + quoted_json(server.address) +
                      ", \"state\": " + quoted_json(server.down ? "out" : "ready") +
                      ", \"weight\": " + std::to_string(server.weight) + "}");
  }
  notes.reserve(listing.notes.size());
  for (const std::string& note : listing.notes) notes.push_back("    " + quoted_json(note));
  return "{\n  \"service\": " + quoted_json(listing.scope) +
         ",\n  \"generation\": " + quoted_json(listing.generation()) +
         (listing.requests.empty() ? "" : ",\n  \"requests\": " + quoted_json(listing.requests)) +
         ",\n  \"endpoints\": [\n" + joined(entries, ",\n") + "\n  ],\n  \"fettle\": [\n" +
         joined(notes, ",\n") + "\n  ]\n}\n";
}

std::string fill_template(const Template& lines, const Listing& listing) {
  std::vector<std::string> addresses, weights;
  for (const Listed& server : listing.servers) {
    if (server.down) continue;
    addresses.push_back(server.address);
    weights.push_back(std::to_string(server.weight));
  }
  const Placeholders common{{"service", listing.scope},
                            {"generation", listing.generation()},
                            {"addresses", joined(addresses, " ")},
                            {"weights", joined(weights, " ")}};
  std::string text;
  append_lines(text, lines.before, common);
  Placeholders values = common;
  for (const Listed& server : listing.servers) {
    const std::size_t colon = server.address.rfind(':');
    values["name"] = server.name;
    values["address"] = server.address;
    values["host"] = server.address.substr(0, colon);
    values["port"] = server.address.substr(colon + 1);
    values["weight"] = std::to_string(server.weight);
    append_lines(text, server.down ? lines.out : lines.each, values);
  }
  append_lines(text, lines.after, common);
  return text;
}

std::optional<core::EndedRequest> read_report(std::string_view datagram, std::uint64_t salt) {
  constexpr double kStatusMax = 999, kSecondsMax = 1e7, kBytesMax = 1e15;
  const auto report = parse_json(datagram, "");
  if (!report || !field_of(*report, "status").is_number()) return std::nullopt;
  core::EndedRequest request;
  request.server = text_of(*report, "address");
  request.status = static_cast<std::uint16_t>(number_of(*report, "status", kStatusMax));
  request.took = std::chrono::duration_cast<core::Duration>(
      std::chrono::duration<double>(number_of(*report, "seconds", kSecondsMax)));
  request.bytes = static_cast<std::uint64_t>(number_of(*report, "bytes", kBytesMax));
  if (const double size = number_of(*report, "request_bytes", kBytesMax); size > 0) {
    request.origin.bytes = static_cast<std::uint64_t>(size);
  }
  request.streamed = field_of(*report, "streamed") == true;
  request.ending = request.status == 0 ? core::Ending::Failed : ending_by_status(request.status);
  if (field_of(*report, "cut") == true) request.ending = core::Ending::Cut;
  if (field_of(*report, "left") == true) request.ending = core::Ending::Left;
  const std::string method = text_of(*report, "method");
  describe_request(request, text_of(*report, "client"),
                   (method.empty() ? "POST" : method) + " " + text_of(*report, "path"), salt);
  return request;
}

}  // namespace fettle::directors::endpoints
