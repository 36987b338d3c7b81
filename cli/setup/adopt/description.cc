#include "cli/setup/adopt/description.h"

#include <nlohmann/json.hpp>

namespace fettle::cli::setup::adopt {
namespace {

void described_fields(Description& it, const auto& field) {
  field("command", it.command);
  field("folder", it.folder);
  field("environment", it.environment);
  field("in_place", it.in_place);
  field("has_gateway", it.has_gateway);
  field("listen_port", it.listen_port);
  field("paths", it.paths);
  field("node", it.node);
  field("engine_port", it.engine_port);
  field("https", it.https);
  field("sleeps", it.sleeps);
  field("receiver_kind", it.receiver_kind);
  field("file", it.file.name);
  field("file_text", it.file.text);
  field("secrets", it.secrets);
  field("other_options", it.other_options);
}

}  // namespace

std::string to_json(Description description) {
  nlohmann::ordered_json document;
  described_fields(description, [&](const char* key, const auto& value) { document[key] = value; });
  return document.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

Result<Description> read_description(const std::string& json) {
  Description description;
  try {
    const auto document = nlohmann::ordered_json::parse(json);
    described_fields(description,
                     [&](const char* key, auto& value) { document.at(key).get_to(value); });
  } catch (const nlohmann::ordered_json::exception&) {
    return fail(Code::Invalid, "Its files cannot be read.");
  }
  return description;
}

}  // namespace fettle::cli::setup::adopt
