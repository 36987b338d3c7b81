#include "api/routes/spec_routes.h"

#include <algorithm>

#include "api/questions.h"
#include "api/request_text.h"
#include "api/views/spec_diff.h"
#include "api/views/views.h"
#include "core/engine/revisions.h"
#include "core/model/impossible_steps.h"

namespace fettle::api {

using nlohmann::json;
using nlohmann::ordered_json;

namespace {

constexpr std::size_t kFilesMax = 1024;

bool query_flag(const Request& request, const char* name) {
  const auto found = request.query.find(name);
  return found != request.query.end() && (found->second == "true" || found->second.empty());
}

Result<std::vector<core::SourceFile>> files_of(const Request& request) {
  if (!request.content_type.starts_with("application/json")) {
    return std::vector<core::SourceFile>{{"spec.yaml", request.body}};
  }
  const json given = json::parse(request.body, nullptr, false);
  if (given.is_object() && given.contains("version")) {  // the spec itself: JSON is YAML
    return std::vector<core::SourceFile>{{"spec.json", request.body}};
  }
  FETTLE_TRY(const json body, body_of(request, {"files"}));
  const auto list = body.find("files");
  if (list == body.end() || !list->is_array() || list->size() > kFilesMax) {
    return fail(Code::Invalid,
                "files is a list of {name, text}, at most " + std::to_string(kFilesMax));
  }
  std::vector<core::SourceFile> files;
  for (const json& file : *list) {
    const bool whole = file.is_object() && file.size() == 2 && file.contains("name") &&
                       file.contains("text") && file["name"].is_string() &&
                       file["text"].is_string();
    if (!whole) return fail(Code::Invalid, "a file is {\"name\": text, \"text\": text}");
    files.push_back({file["name"].get<std::string>(), file["text"].get<std::string>()});
  }
  return files;
}

/// `base` of the query, if it was given.
Result<std::optional<std::uint64_t>> base_of(const Request& request) {
  const auto found = request.query.find("base");
  if (found == request.query.end()) return std::optional<std::uint64_t>();
  const auto number = to_number(found->second);
  if (!number) return fail(Code::Invalid, "base is a revision");
  return number;
}

Result<core::command::Removal> removal_by(bool prune, const std::string& force) {
  using core::command::Removal;
  if (force.empty()) return prune ? Removal::Prune : Removal::Refuse;
  const bool restore = force == "restore";
  if (!restore && force != "abandon") return fail(Code::Invalid, "force is restore or abandon");
  if (!prune) return fail(Code::Invalid, "force goes with prune=true");
  return restore ? Removal::Restore : Removal::Abandon;
}

/// `prune` and `force` of the query.
Result<core::command::Removal> removal_of(const Request& request) {
  const auto force = request.query.find("force");
  return removal_by(query_flag(request, "prune"),
                    force == request.query.end() ? "" : force->second);
}

/// A step that is in force stays, so that it blocks no other change.
Status check_new_steps(const core::Spec& present, const core::Spec& next) {
  const std::vector<core::ImpossibleStep> known = core::impossible_steps(present);
  for (const core::ImpossibleStep& one : core::impossible_steps(next)) {
    if (std::ranges::count(known, one.name, &core::ImpossibleStep::name) == 0)
      return fail(Code::Invalid, one.name + ": " + one.why);
  }
  return {};
}

void commit_spec(const Request& request, Backend& backend, ParseOutcome parsed,
                 const AppliedSpec& now, Done done) {
  const auto base = base_of(request);
  if (!base) return done(error(base.error(), request.path));
  const auto removal = removal_of(request);
  if (!removal) return done(error(removal.error(), request.path));
  if (const Status steps = check_new_steps(now.spec, *parsed.spec); !steps)
    return done(error(steps.error(), request.path));
  const auto changes = spec_diff(now.spec, *parsed.spec);
  if (query_flag(request, "dry_run")) {
    return done(
        ok({{"revision", now.revision}, {"changes", changes}, {"warnings", parsed.warnings}}));
  }
  core::command::ApplySpec command{.spec = std::move(*parsed.spec),
                                   .base = base->value_or(0),
                                   .any_base = !base->has_value(),
                                   .removal = *removal,
                                   .by = request.visitor.name};
  write(request, backend, std::move(command), std::move(done),
        [changes, warnings = std::move(parsed.warnings)](const core::ClientAnswer& answer) {
          return ok({{"message", answer.text},
                     {"revision", answer.number},
                     {"changes", changes},
                     {"warnings", warnings}});
        });
}

void apply_spec(const Request& request, Backend& backend, Done done) {
  auto files = files_of(request);
  if (!files) return done(error(files.error(), request.path));
  backend.parse(std::move(*files),
                [request, &backend, done = std::move(done)](ParseOutcome parsed) {
                  if (!parsed.spec) {
                    std::string text;
                    for (const std::string& line : parsed.errors)
                      text += (text.empty() ? "" : "\n") + line;
                    return done(error({Code::Invalid, text}, request.path));
                  }
                  backend.read({.wants = Question::Wants::Spec}, true,
                               [request, &backend, parsed = std::move(parsed),
                                done](const Result<Rendered>& read) mutable {
                                 const auto now = spec_in(read);
                                 if (!now) return done(error(now.error(), request.path));
                                 commit_spec(request, backend, std::move(parsed), *now, done);
                               });
                });
}

Result<std::uint64_t> number_in(const json& body, const char* key) {
  const auto found = body.find(key);
  if (found == body.end()) return 0;
  if (found->is_number_unsigned()) return found->get<std::uint64_t>();
  return fail(Code::Invalid,
              "'" + std::string(key) + "' must be a number from `fettle spec --history`");
}

/// `{"revision": N, "base": N, "prune": true, "force": "restore" or "abandon"}`
Result<core::Command> rollback_command(const Request& request) {
  FETTLE_TRY(const json body, body_of(request, {"revision", "base", "prune", "force", "reason"}));
  FETTLE_TRY(std::string reason, text_in(body, "reason"));
  FETTLE_TRY(const std::string force, text_in(body, "force"));
  FETTLE_TRY(const bool prune, flag_in(body, "prune"));
  FETTLE_TRY(const std::uint64_t revision, number_in(body, "revision"));
  FETTLE_TRY(const std::uint64_t base, number_in(body, "base"));
  FETTLE_TRY(const core::command::Removal removal, removal_by(prune, force));
  return core::command::Rollback{revision, base, removal, request.visitor.name, std::move(reason)};
}

ordered_json brief_of(const core::Revision& revision) {
  return {{"revision", revision.number}, {"at", core::to_string(revision.at)}, {"by", revision.by}};
}

}  // namespace

Result<ordered_json> revision_view(const core::State& state, const std::string& id) {
  if (id == "history") {
    ordered_json list = ordered_json::array();
    std::optional<core::Spec> before;  // of the oldest it is not known what it changed
    for (const core::Revision& one : state.revisions) {
      auto spec = core::spec_of(one);
      list.push_back(brief_of(one));
      list.back()["changes"] =
          before && spec ? spec_diff(*before, *spec) : std::vector<std::string>();
      before = spec ? std::optional(*std::move(spec)) : std::nullopt;
    }
    return ordered_json{{"revisions", std::move(list)}};
  }
  const auto number = to_number(id);
  const auto found =
      std::ranges::find(state.revisions, number.value_or(0), &core::Revision::number);
  if (!number || found == state.revisions.end()) {
    return fail(Code::NotFound, core::not_kept(id));
  }
  FETTLE_TRY(const core::Spec spec, core::spec_of(*found));
  ordered_json view = brief_of(*found);
  view["now"] = state.revision;
  view["files"] = files_view(spec.sources);
  view["changes"] = spec_diff(state.spec, spec);
  return view;
}

bool is_spec(std::string_view path) { return path == "/v1/spec" || path == "/v1/spec/rollback"; }

void post_spec(const Request& request, Backend& backend, Done done) {
  if (request.path == "/v1/spec") return apply_spec(request, backend, std::move(done));
  write_or_refuse(request, backend, rollback_command(request), std::move(done),
                  [](const core::ClientAnswer& answer) {
                    return ok({{"message", answer.text}, {"revision", answer.number}});
                  });
}

}  // namespace fettle::api
