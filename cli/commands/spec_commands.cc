// apply, diff, validate, spec: the spec's files.
#include <algorithm>
#include <cstdio>

#include "cli/client/tables.h"
#include "cli/commands/commands.h"
#include "cli/commands/spec_files.h"
#include "io/loop/service.h"
#include "spec/member_file.h"
#include "spec/parse.h"
#include "spec/text.h"

namespace fettle::cli {
namespace {

/// What is no text cannot be sent; the daemon would see other bytes than the file has.
Status check_texts(const std::vector<core::SourceFile>& files) {
  std::string wrong;
  for (const core::SourceFile& file : files) {
    const auto bad = spec::bad_text(file.text);
    if (!bad) continue;
    wrong += wrong.empty() ? "" : "\n";
    wrong += to_string(spec::Diagnostic{file.name, bad->place.line, bad->place.column, "",
                                        bad->what, "plain text", ""});
  }
  if (wrong.empty()) return {};
  return fail(Code::Invalid, wrong);
}

Result<ordered_json> send(Client& client, const std::vector<core::SourceFile>& files,
                          const std::string& query) {
  ordered_json list = ordered_json::array();
  for (const core::SourceFile& file : files) {
    list.push_back({{"name", file.name}, {"text", file.text}});
  }
  return client.post("/v1/spec" + query, {{"files", std::move(list)}});
}

/// A member's file is judged by itself, as `fettled --check` does; the others together are a spec.
spec::Parsed judge(const std::vector<core::SourceFile>& files, spec::Strictness strictness) {
  std::vector<core::SourceFile> of_spec;
  spec::Parsed found;
  const auto add = [&found](const auto& parsed) {
    std::ranges::copy(parsed.diagnostics, std::back_inserter(found.diagnostics));
    std::ranges::copy(parsed.warnings, std::back_inserter(found.warnings));
  };
  for (const core::SourceFile& file : files) {
    if (!spec::is_member_file(file)) {
      of_spec.push_back(file);
      continue;
    }
    add(spec::parse_member(file, io::host_name()));
  }
  add_receiver_of_up(of_spec);
  add(spec::parse(of_spec, strictness));
  if (strictness == spec::Strictness::Syntax) return found;
  // A daemon loads such a step from its files, so that an upgrade leaves no node unwatched.
  std::erase_if(found.warnings, [&found](const spec::Diagnostic& one) {
    if (one.kind == spec::Diagnostic::Kind::ImpossibleStep) found.diagnostics.push_back(one);
    return one.kind == spec::Diagnostic::Kind::ImpossibleStep;
  });
  return found;
}

void print_spec(const ordered_json& answer) {
  std::printf("# revision %s\n", answer["revision"].dump().c_str());
  for (const ordered_json& file : answer["files"]) {
    const auto& text = file["text"].get_ref<const std::string&>();
    std::printf("# %s\n%s%s", file["name"].get_ref<const std::string&>().c_str(), text.c_str(),
                text.ends_with('\n') ? "" : "\n");
  }
}

void print_changes(const ordered_json& answer) {
  for (const ordered_json& line : answer["changes"]) {
    std::printf("%s\n", line.get_ref<const std::string&>().c_str());
  }
}

}  // namespace

int apply(const Common& common, const SpecOptions& options) {
  const auto files = read_spec_files(options.files);
  if (!files) return say(files.error());
  if (const Status texts = check_texts(*files); !texts) return say(texts.error());
  Client client(common);
  const auto planned = send(client, *files, "?dry_run=true");
  if (!planned) return say(planned.error());
  const bool people = common.format == Format::Table;
  if (people) {
    for (const auto& line : planned->value("warnings", std::vector<std::string>())) {
      std::fprintf(stderr, "%s\n", line.c_str());
    }
    print_changes(*planned);
  }
  if (options.dry_run) {
    if (!people) print_document(common.format, *planned);
    return 0;
  }
  const std::string base = (*planned)["revision"].dump();
  const std::string force = options.force.empty() ? "" : "&force=" + options.force;
  const auto applied =
      send(client, *files, "?base=" + base + (options.prune ? "&prune=true" : "") + force);
  if (!applied) return say(applied.error());
  if (people) {
    std::printf("%s\n", applied->value("message", "").c_str());
  } else {
    print_document(common.format, *applied);
  }
  return 0;
}

int diff(const Common& common, const SpecOptions& options) {
  SpecOptions only = options;
  only.dry_run = true;
  return apply(common, only);
}

int show_spec(const Common& common, const SpecOptions& options) {
  if (options.history) return show(common, "/v1/spec/history", print_revisions);
  const std::string one = options.revision.empty() ? "" : "/" + url_part(options.revision);
  return show(common, "/v1/spec" + one, print_spec);
}

int rollback(const Common& common, const SpecOptions& options) {
  Client client(common);
  const auto planned = client.get("/v1/spec/" + url_part(options.revision));
  if (!planned) return say(planned.error());
  if (common.format == Format::Table) print_changes(*planned);
  if (options.dry_run) {
    if (common.format != Format::Table) print_document(common.format, *planned);
    return 0;
  }
  ordered_json body{{"revision", (*planned)["revision"]}, {"base", (*planned)["now"]}};
  if (options.prune) body["prune"] = true;
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (!options.force.empty()) body["force"] = options.force;
  return tell(common, client.post("/v1/spec/rollback", body));
}

int validate(const Common& common, const SpecOptions& options) {
  const auto files = read_spec_files(options.files);
  if (!files) return say(files.error());
  const auto strictness = options.syntax ? spec::Strictness::Syntax : spec::Strictness::Apply;
  const spec::Parsed found = judge(*files, strictness);
  const bool people = common.format == Format::Table;
  if (people && found.diagnostics.empty()) {
    const auto member = std::ranges::find_if(*files, spec::is_member_file);
    const std::string config = member == files->end() ? "" : " --config " + member->name;
    std::printf(
        "%zu file%s good. Not asked: load balancers, secrets, programs and receivers. To check "
        "those too: "
        "fettled --check%s\n",
        files->size(), files->size() == 1 ? " is" : "s are", config.c_str());
  }
  return tell_diagnostics(common.format, found.diagnostics, found.warnings);
}

}  // namespace fettle::cli
