// telling_commands: whom Fettle tells of what: ack, resolve, silence, maintenance list.
#include "cli/commands/commands.h"

namespace fettle::cli {
namespace {

int order(const Common& common, const IncidentOptions& options, const std::string& verb) {
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  return tell(common, Client(common).post(
                          "/v1/incidents/" + url_part(options.incident) + "/" + verb, body));
}

}  // namespace

int acknowledge(const Common& common, const IncidentOptions& options) {
  return order(common, options, "ack");
}

int resolve(const Common& common, const IncidentOptions& options) {
  return order(common, options, "resolve");
}

int silence_add(const Common& common, const SilenceOptions& options) {
  ordered_json body{{"name", options.name}, {"for", options.length}};
  if (!options.reason.empty()) body["reason"] = options.reason;
  return tell(common, Client(common).post("/v1/silences", body));
}

int silence_remove(const Common& common, const SilenceOptions& options) {
  return tell(common, Client(common).write("DELETE", "/v1/silences/" + key_part(options.name),
                                           ordered_json()));
}

}  // namespace fettle::cli
