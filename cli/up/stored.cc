#include "cli/up/stored.h"

#include <nlohmann/json.hpp>

#include "io/loop/files.h"

namespace fettle::cli::up {
namespace {

void stored_fields(EngineRecord& record, const auto& field) {
  Server& server = record.server;
  field("command", record.command);
  field("served", record.served);
  field("node", server.name);
  field("host", server.address.host);
  field("port", server.address.port);
  field("https", server.https);
  field("sleeps", server.sleeps);
  field("is_foreign", server.is_foreign);
  field("engine", server.identity.engine);
  field("model", server.identity.listed_model);
  field("responds", server.identity.answers);
  field("needs_key", server.identity.needs_key);
  field("health_path", server.identity.health_path);
  field("has_own_api", server.identity.has_own_api);
  field("judges_work", server.identity.judges_work);
  field("is_litellm", server.identity.is_litellm);
  field("api_key", record.api_key);
  field("other_ports", record.other_ports);
  field("listen_host", record.listen.host);
  field("listen_port", record.listen.port);
  field("ui_port", record.ui_port);
  field("file", record.file);
  field("file_secrets", record.file_secrets);
  field("takes_commands", record.takes_commands);
  field("addresses_in_place", record.addresses_in_place);
}

void stored_fields(Installation& installation, const auto& field) {
  Options& options = installation.options;
  field("command", options.after_dashes);
  field("folder", options.folder);
  field("environment", installation.environment);
  field("urls", options.urls);
  field("listen", options.listen);
  field("listen_is_given", options.listen_is_given);
  field("in_place", options.in_place);
  field("no_gateway", options.no_gateway);
  field("receiver", options.receiver);
  field("receiver_kind", options.receiver_kind);
  field("file", options.file);
  field("paths", options.paths);
  field("api_key_file", options.api_key_file);
  field("tls_ca", options.tls_ca);
  field("ui_listen", options.ui_listen);
  field("ui_port", options.ui_port);
  field("gateway_memory", options.gateway_memory);
  field("access_log", options.access_log);
  field("verbose", options.verbose);
}

void stored_fields(TrialRequest& request, const auto& field) {
  field("id", request.id);
  stored_fields(request.installation, field);
  field("moved_command", request.command);
  field("moved_variables", request.moved_variables);
}

void stored_fields(TrialReport& report, const auto& field) {
  field("id", report.id);
  field("text", report.text);
  field("run", report.run);
  field("is_over", report.is_over);
  field("has_served", report.has_served);
  field("has_error", report.has_error);
}

template <typename Stored>
Result<Stored> read_stored(const std::string& path) {
  constexpr std::size_t kBytesMax = std::size_t{8} << 20U;
  FETTLE_TRY(const std::string text, io::read_file(path, kBytesMax));
  const auto document = nlohmann::ordered_json::parse(text, nullptr, false);
  if (!document.is_object()) return fail(Code::Invalid, path + " is not a JSON object.");
  Stored stored;
  std::string key;
  try {
    stored_fields(stored, [&](const char* name, auto& value) {
      key = name;
      if (document.contains(key)) document.at(key).get_to(value);
    });
  } catch (const nlohmann::ordered_json::exception&) {
    return fail(Code::Invalid, path + ": `" + key + "` has the wrong type.");
  }
  return stored;
}

template <typename Stored>
Status write_stored(const std::string& path, Stored stored,
                    nlohmann::ordered_json::error_handler_t at_bad_text) {
  nlohmann::ordered_json document;
  stored_fields(stored, [&](const char* name, const auto& value) { document[name] = value; });
  try {
    return io::write_file_atomic(path, document.dump(2, ' ', false, at_bad_text) + "\n",
                                 kPrivateFile);
  } catch (const nlohmann::ordered_json::exception&) {
    return fail(Code::Invalid, "An argument or variable is not UTF-8, so it cannot be stored.");
  }
}

}  // namespace

std::optional<EngineRecord> read_record(const Paths& paths) {
  auto record = read_stored<EngineRecord>(paths.record());
  if (!record || record->server.address.port == 0) return std::nullopt;
  // Without it the spec would lack its canary, and fettled restarts no node whose probes are new.
  setup::Identity& identity = record->server.identity;
  if (!identity.listed_model.empty()) identity.listed_ids.insert(identity.listed_model);
  return *std::move(record);
}

Status write_record(const Paths& paths, const EngineRecord& record) {
  return write_stored(paths.record(), record, nlohmann::ordered_json::error_handler_t::replace);
}

Result<Installation> read_installation(const Paths& paths) {
  return read_stored<Installation>(paths.installation());
}

Status write_installation(const Paths& paths, const Installation& installation) {
  return write_stored(paths.installation(), installation,
                      nlohmann::ordered_json::error_handler_t::strict);
}

Result<TrialRequest> read_trial_request(const std::string& path) {
  return read_stored<TrialRequest>(path);
}

Status write_trial_request(const std::string& path, const TrialRequest& request) {
  return write_stored(path, request, nlohmann::ordered_json::error_handler_t::strict);
}

Result<TrialReport> read_trial_report(const Paths& paths) {
  return read_stored<TrialReport>(paths.trial_report());
}

Status write_trial_report(const Paths& paths, const TrialReport& report) {
  return write_stored(paths.trial_report(), report,
                      nlohmann::ordered_json::error_handler_t::replace);
}

}  // namespace fettle::cli::up
