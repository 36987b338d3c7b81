#include "api/routes/reads.h"

#include <nlohmann/json.hpp>

#include "api/questions.h"
#include "api/request_text.h"
#include "api/routes/spec_routes.h"
#include "api/views/access_views.h"
#include "api/views/diagnosis_view.h"
#include "api/views/discovery.h"
#include "api/views/doctor.h"
#include "api/views/doctor_results.h"
#include "api/views/drill_views.h"
#include "api/views/explanations.h"
#include "api/views/foreseen_view.h"
#include "api/views/host_views.h"
#include "api/views/incident_story.h"
#include "api/views/node_details.h"
#include "api/views/overview.h"
#include "api/views/report_view.h"
#include "api/views/rollout_views.h"
#include "api/views/slo_views.h"
#include "api/views/views.h"
#include "core/driver/lessons.h"
#include "core/health/users_text.h"
#include "core/paging/situation/cause_text.h"

namespace fettle::api {

using nlohmann::ordered_json;

namespace {

constexpr std::string_view kDoctor = "/v1/doctor";

/// `/v1/KIND`, `/v1/KIND/ID` or `/v1/KIND/ID/VERB`; of any other path `kind` is empty.
struct Target {
  std::string kind;
  std::optional<std::string> id;
  std::string verb;
};

Target target_of(const std::string& path) {
  const auto parts = parts_of(path);
  if (parts.size() < 2 || parts.size() > 4 || parts[0] != "v1") return {};
  if (parts.size() == 2) return {parts[1], std::nullopt, ""};
  if (parts.size() == 3) return {parts[1], parts[2], ""};
  const bool known =
      (parts[1] == "nodes" && parts[3] == "why") || (parts[1] == "playbooks" && parts[3] == "run");
  return known ? Target{parts[1], parts[2], parts[3]} : Target{};
}

ordered_json with_term(ordered_json run, const Reading& reading) {
  if (!reading.term_at) return run;
  ordered_json& fence = run["fence"];
  fence["term"] = reading.term_at(Index{fence["index"].get<std::uint64_t>()}).value;
  return run;
}

Status check_shows_files(const Reading& reading) {
  if (reading.secrets || reading.snapshot.state->revision == 0) return {};
  return fail(Code::Refused, "this host's member is an agent: the files are shown by voters");
}

Result<ordered_json> one_thing(const Reading& reading, const std::string& kind,
                               const std::string& id, bool whole) {
  const core::State& state = *reading.snapshot.state;
  if (kind == "nodes") {
    if (!state.nodes.contains(id)) return fail(Code::NotFound, "no node named " + id);
    ordered_json view = node_view(state, id);
    add_details(view, reading.snapshot, id);
    return view;
  }
  if (kind == "spec") {
    FETTLE_CHECK(check_shows_files(reading));
    return revision_view(state, id);
  }
  if (kind != "incidents" && kind != "runs") return fail(Code::NotFound, "no such path");
  const std::string one = kind.substr(0, kind.size() - 1);
  const auto number = to_number(id);
  if (!number) return fail(Code::Invalid, id + " is no " + one + "'s number");
  if (kind == "incidents") {
    const auto found = state.incidents.find(IncidentId{*number});
    if (found != state.incidents.end()) {
      ordered_json view = incident_view(found->second);
      view["cause"] = core::cause_text(state, found->second);
      view["diagnosis"] = diagnosis_view(state, found->second);
      view["part_of"] = part_of_view(state, found->second);
      view["summary"] = summary_view(state, found->second);
      view["playbooks"] = found->second.trace;
      view["lessons"] = core::lessons(state, found->second);
      view["users"] = users_around(state, found->second);
      add_explanations(view, state, found->second);
      view["quote_logs"] = core::quotes_logs(state.spec);
      if (whole) view["evidence"] = reading.secrets ? found->second.evidence : core::Texts();
      return view;
    }
  } else {
    const auto found = state.runs.find(RunId{*number});
    if (found != state.runs.end()) return with_term(run_view(found->second), reading);
  }
  return fail(Code::NotFound, "no " + one + " " + id);
}

Result<ordered_json> all_things(const Reading& reading, const std::string& kind) {
  const Snapshot& snapshot = reading.snapshot;
  const core::State& state = *snapshot.state;
  if (kind == "status") return status_view(snapshot);
  if (kind == "overview") return overview_view(snapshot);
  if (kind == "members") return group_view(snapshot);
  if (kind == "services") return ordered_json{{"services", services_view(state)}};
  if (kind == "nodes") return ordered_json{{"nodes", nodes_view(state)}};
  if (kind == "runs") return ordered_json{{"runs", runs_view(state)}};
  if (kind == "spec") {
    FETTLE_CHECK(check_shows_files(reading));
    return spec_view(state);
  }
  if (kind == "silences") return ordered_json{{"silences", silences_view(state)}};
  if (kind == "maintenance") return ordered_json{{"maintenance", maintenance_view(state)}};
  if (kind == "rollouts") return ordered_json{{"rollouts", rollouts_view(state)}};
  if (kind == "drills") return ordered_json{{"drills", drills_view(state)}};
  if (kind == "certificates") return certificates_view(state);
  if (kind == "tokens" || kind == "audit") {
    if (!reading.secrets) return fail(Code::Refused, "this agent may only read: ask a voter");
    return kind == "audit" ? audit_view(state) : tokens_view(state);
  }
  if (kind == "leases") {
    return ordered_json{{"leases", reading.secrets ? leases_view(state) : ordered_json::array()}};
  }
  return fail(Code::NotFound, "no such path");
}

Result<ordered_json> why(const Reading& reading, const std::string& node) {
  const core::State& state = *reading.snapshot.state;
  if (!state.nodes.contains(node)) return fail(Code::NotFound, "no node named " + node);
  ordered_json view = why_view(state, node);
  for (ordered_json& run : view["runs"]) run = with_term(std::move(run), reading);
  return view;
}

void hide_options(core::Spec& spec) {
  for (core::ReceiverSpec& receiver : spec.receivers) receiver.options.clear();
}

Result<ordered_json> foreseen(const Reading& reading, const std::string& playbook,
                              const std::string& node) {
  if (reading.secrets) return foreseen_view(*reading.snapshot.state, playbook, node);
  core::State shown = *reading.snapshot.state;
  hide_options(shown.spec);
  return foreseen_view(shown, playbook, node);
}

Result<ordered_json> view_of(const Question& question, const Reading& reading) {
  const core::State& state = *reading.snapshot.state;
  if (is_discovery(question.path)) return discovered(state, question);
  if (is_slo(question.path)) return slo_view(state, question);
  if (question.path == kDoctor) {
    return doctor_view(reading.snapshot, question.heard,
                       [&](const std::string& node) { return unpack_results(question, node); });
  }
  const auto [kind, id, verb] = target_of(question.path);
  if (!id && kind == "incidents") return incidents_view(state, question);
  if (kind == "report") return report_view(state, question, id.value_or(""));
  if (!id) return all_things(reading, kind);
  if (verb.empty()) return one_thing(reading, kind, *id, question.whole);
  if (verb == "why") return why(reading, *id);
  const auto node = question.query.find("node");
  return foreseen(reading, *id, node == question.query.end() ? "" : node->second);
}

Result<std::string> bytes_of(const Question& question, const Reading& reading) {
  const core::State& state = *reading.snapshot.state;
  if (question.wants == Question::Wants::View) {
    FETTLE_TRY(const ordered_json view, view_of(question, reading));
    return dump(view);
  }
  if (!reading.secrets) return fail(Code::Refused, "this agent may only read: ask a voter");
  if (question.wants == Question::Wants::Needs) {
    return to_bytes(core::needed_at(state, reading.snapshot.group.self));
  }
  AppliedSpec applied{state.cluster, state.revision, state.spec};
  applied.spec.sources.clear();
  const auto asker = state.members.find(reading.snapshot.group.self);
  const std::uint32_t supported =
      asker == state.members.end() ? core::kOldestMemberLevel : asker->second.level;
  return to_bytes(applied, std::min(supported, state.level));
}

Question question_of(const Request& request, const Backend& backend) {
  Question question{.path = request.path, .query = request.query};
  question.query.erase("consistency");
  // Elsewhere all roles ask the same, and share what an agent has read last.
  const Target target = target_of(request.path);
  question.whole =
      request.visitor.role >= core::ApiRole::Operator && target.kind == "incidents" && target.id;
  if (request.path != kDoctor) return question;
  question.heard = backend.requests_heard();
  question.misses = pack_results(backend);
  return question;
}

/// Adds a last key without parsing the text, which may be long. A list stays as it is.
void append(std::string& json, const std::string& key, const ordered_json& value) {
  if (json.ends_with('}')) json.insert(json.size() - 1, ",\"" + key + "\":" + dump(value));
}

}  // namespace

void get_view(const Request& request, Backend& backend, Done done) {
  const Target target = target_of(request.path);
  if (target.kind.empty()) return done(error({Code::NotFound, "no such path"}, request.path));
  const auto stale = wants_stale(request);
  if (!stale) return done(error(stale.error(), request.path));
  auto answer = [&backend, target, path = request.path, stale = *stale,
                 done = std::move(done)](Result<Rendered> read) {
    if (!read) return done(error(read.error(), path));
    if (target.kind == "nodes" && target.id && target.verb.empty()) {
      const std::vector<core::ProbeLooks> probes = backend.looks(*target.id);
      read->bytes = with_gpu_readings(std::move(read->bytes), probes);
      append(read->bytes, "probes", looks_view(probes));
    }
    if (path == kDoctor) {
      read->bytes = with_balancer_checks(std::move(read->bytes), backend.requests_heard());
      read->bytes = with_host_limits(std::move(read->bytes), backend);
    }
    if (stale) append(read->bytes, "stale_ms", read->stale_ms);
    done({200, "application/json", std::move(read->bytes) + "\n"});
  };
  backend.read(question_of(request, backend), !*stale, std::move(answer));
}

std::optional<StateParts> parts_for(const Question& question) {
  if (question.wants == Question::Wants::Needs) return std::nullopt;
  if (question.wants == Question::Wants::Spec) return StateParts::Spec;
  if (is_discovery(question.path)) return StateParts::Nodes;
  const auto [kind, id, verb] = target_of(question.path);
  if (verb == "run") return StateParts::Decisions;
  if (kind == "spec") return id ? StateParts::Revisions : StateParts::Spec;
  if (id) return std::nullopt;
  if (kind == "members") return StateParts::Members;
  if (kind == "incidents") return StateParts::Incidents;
  if (kind == "runs") return StateParts::Runs;
  if (kind == "audit" || kind == "tokens" || kind == "certificates") return StateParts::Access;
  if (kind == "leases") return StateParts::Leases;
  for (const char* of_nodes : {"status", "overview", "services", "nodes", "rollouts", "doctor"}) {
    if (kind == of_nodes) return StateParts::Nodes;
  }
  return std::nullopt;
}

Result<Rendered> render(const Question& question, const Reading& reading) {
  FETTLE_TRY(std::string bytes, bytes_of(question, reading));
  return Rendered{std::move(bytes), reading.snapshot.stale_ms};
}

std::string as_read_last(const Question& question, std::string answer, const std::string& self) {
  const std::string kind = target_of(question.path).kind;
  if (kind != "status" && kind != "members") return answer;
  ordered_json view = ordered_json::parse(answer, nullptr, false);
  const ordered_json::json_pointer members(kind == "status" ? "/cluster/members" : "/members");
  if (!view.contains(members)) return answer;
  for (ordered_json& member : view[members]) {
    if (!member.is_object() || !member["name"].is_string()) continue;
    const auto now = question.rtt_ms.find(member["name"].get<std::string>());
    member["rtt_ms"] = now == question.rtt_ms.end() ? ordered_json() : ordered_json(now->second);
  }
  if (view.contains("notes") && view["notes"].is_array()) {
    view["notes"].push_back("no voter responds now: this is what " + self + " has read last");
  }
  return dump(view);
}

}  // namespace fettle::api
