// The part of adoption.h that completes the proposal's files.
#include "base/text.h"
#include "cli/setup/adopt/adoption.h"
#include "cli/setup/adopt/file_rights.h"
#include "cli/setup/adopt/own_file.h"
#include "cli/setup/restart_advice.h"
#include "cli/setup/yaml.h"
#include "core/model/playbook_traits.h"
#include "spec/parse.h"

namespace fettle::cli::setup::adopt {
namespace {

std::string copy_path_of(const Adoption& one) {
  return "/etc/fettle/conf.d/up-" + one.from.name + ".yaml";
}
std::string secret_path_of(const std::string& name) { return "/etc/fettle/secrets/" + name; }

File& planned_file(Plan& plan, const std::string& path) {
  return *std::ranges::find(plan.files, path, &File::path);
}

/// Before the host configuration, which is written last.
Status add_new_file(const Found& found, File file, Plan& plan) {
  const auto planned = std::ranges::find(plan.files, file.path, &File::path);
  if (found.files.contains(file.path)) file.before = found.files.at(file.path);
  if (planned != plan.files.end() ? planned->text != file.text : file.before && file.changes())
    return fail(Code::Conflict, file.path + " is taken by something else.");
  if (planned == plan.files.end()) plan.files.insert(plan.files.end() - 1, std::move(file));
  return {};
}

std::string as_line(const std::string& text) { return text.ends_with('\n') ? text : text + "\n"; }

Result<core::Spec> parse_or_refuse(const spec::edit::Files& files) {
  spec::Parsed parsed = spec::parse(files, spec::Strictness::Apply);
  if (parsed.spec) return *std::move(parsed.spec);
  return fail(Code::Conflict, printable(to_string(parsed.diagnostics.front())));
}

Status allow_programs(const Adoption& one, const core::Spec& own, Plan& plan) {
  File& member = planned_file(plan, kMemberPath);
  spec::edit::Files files{{member.path, member.text}};
  core::AllowList needed = core::allow_list_for(own);
  for (const char* word : {"exec", "users", "env"}) {
    for (const std::string& value : std::set(needed[word].begin(), needed[word].end()))
      FETTLE_CHECK(spec::edit::append(files, {"allow"}, word, scalar(value)));
  }
  member.text = files.front().text;
  if (!needed["exec"].empty()) {
    plan.notes.push_back("fettled will run " + few(needed["exec"]) + " as " + one.from.user +
                         ", in its sandbox. There /home is read-only, unless you add "
                         "ReadWritePaths= by `systemctl edit fettled`. A host that joins " +
                         one.from.name + " needs the same programs, user and `allow` entries.");
  }
  if (needed.contains("http")) {
    plan.notes.push_back("The HTTP steps of " + one.from.name +
                         " now reach only nodes and receivers. For more, set `allow.http`.");
  }
  return {};
}

/// The file is checked beside its own service alone, so it cannot name another.
Status carry_file(const Adoption& one, const Found& found, const Options& options, Plan& plan) {
  const Description& it = one.from.description;
  core::SourceFile original{copy_path_of(one), it.file.text};
  name_user_of_programs(one.from.user, original);
  core::SourceFile alone{kSpecPath,
                         spec_yaml(plan.member.name, {.services = {one.service}}, options)};
  core::SourceFile copy = original;
  FETTLE_CHECK(combine_files(one.from.name, alone, copy));
  FETTLE_TRY(const core::Spec own, parse_or_refuse({alone, copy}));
  FileOwner owner{one.from.user, {}, options.receiver.empty() ? "" : "oncall"};
  for (const auto& [name, text] : it.secrets) {
    if (name != "oncall_url" || options.receiver == text) owner.secrets.insert(name);
  }
  if (const Words uses = uses_of_root(own, owner); !uses.empty())
    return fail(Code::Conflict, printable(joined(uses, " ")));
  const Words shared = parts_for_all_services(copy, own);
  if (plan.services.size() > 1 && !shared.empty()) {
    return fail(Code::Conflict, "This would also hold for the other services: " + few(shared) +
                                    ". Put keys under `services`, and give each playbook's trigger "
                                    "`services: [" +
                                    one.from.name + "]`.");
  }
  File& proposed = planned_file(plan, kSpecPath);
  core::SourceFile all{kSpecPath, proposed.text};
  copy = original;
  FETTLE_CHECK(combine_files(one.from.name, all, copy));
  proposed.text = all.text;
  proposed.secret |= spec::edit::has_key({original}, {}, "services");  // any key may hold a secret
  plan.notes.push_back(copy.name + " is a copy of " + printable(it.file.name) +
                       ", which is no longer read. Its keys under `services` are in " + kSpecPath +
                       ".");
  FETTLE_CHECK(add_new_file(found, {copy.name, copy.text, true}, plan));
  return allow_programs(one, own, plan);
}

Status add_engine(const Adoption& one, const Found& found, const Options& options, Plan& plan) {
  const Candidate& from = one.from;
  for (const File& file : one.files) FETTLE_CHECK(add_new_file(found, file, plan));
  for (const auto& [name, text] : from.description.secrets) {
    if (name == "oncall_url" && !options.receiver.empty()) continue;
    if (!core::is_name(name) || name.starts_with('.'))
      return fail(Code::Conflict, "'" + printable(name) + "' is no valid name of a secret.");
    FETTLE_CHECK(add_new_file(found, {secret_path_of(name), as_line(text), true}, plan));
  }
  plan.moves.push_back(one.move);
  plan.notes.push_back(from.name + " runs in " + printable(from.description.folder) + ": " +
                       printable(joined(without_keys(from.description.command), " ")));
  plan.notes.push_back(
      "The engine of " + from.name + " will restart, as " + from.user + " in the new unit " +
      one.move.unit + ", at " + to_string(one.move.move.engine) +
      ". Running requests get 30 s to end. Its clients keep " +
      addresses_text(one.move.move.listen) +
      ", which is closed for a moment. If the engine does not serve, `fettle up` gets it back.");
  if (one.move.drop_in.path.empty() && from.description.has_gateway) {
    plan.notes.push_back("Fettle cannot move the command of " + from.name +
                         ", so after `fettle uninstall` its clients must use the engine's port.");
  }
  if (const Words& lost = from.description.other_options; !lost.empty())
    plan.notes.push_back(from.name + " loses " + printable(few(lost)) +
                         ". See: man fettle-gateway");
  if (from.description.file.name.empty()) return {};
  const Status carried = carry_file(one, found, options, plan);
  if (carried) return {};
  return fail(Code::Conflict,
              printable(from.description.file.name) + " cannot be carried over. " +
                  carried.error().what +
                  "\nChange that file, which `fettle up` reloads, and run this command again. What "
                  "needs root can go into /etc/fettle/conf.d afterwards.");
}

}  // namespace

Words paths_of(const Adoption& adoption) {
  Words paths{copy_path_of(adoption)};
  for (const File& file : adoption.files) paths.push_back(file.path);
  for (const auto& [name, text] : adoption.from.description.secrets) {
    if (core::is_name(name) && !name.starts_with('.')) paths.push_back(secret_path_of(name));
  }
  return paths;
}

Status add_to_plan(const std::vector<Adoption>& all, const Found& found, const Options& options,
                   Plan& plan) {
  if (!plan.obstacle.empty()) return {};
  for (const Adoption& one : all) {
    const Status added = add_engine(one, found, options, plan);
    if (!added) return fail(Code::Conflict, one.from.name + ": " + added.error().what);
  }
  const auto lender = std::ranges::find_if(all, [&](const Adoption& one) {
    const auto& own = one.from.description.secrets;
    return own.contains("oncall_url") && own.at("oncall_url") == options.receiver;
  });
  if (lender != all.end()) {
    plan.notes.push_back("The cluster's alerts go to the receiver of " + lender->from.name +
                         ". For another, pass --receiver URL.");
  }
  std::map<std::string, std::string> texts = found.files;
  for (const File& file : plan.files) texts[file.path] = file.text;
  spec::edit::Files sources;
  for (const auto& [path, text] : texts) {
    if (path.contains("/conf.d/")) sources.push_back({path, text});
  }
  FETTLE_TRY(plan.spec, parse_or_refuse(sources));
  auto member = spec::parse_member({kMemberPath, texts.at(kMemberPath)}, found.host_name);
  if (!member.member) return fail(Code::Conflict, to_string(member.diagnostics.front()));
  plan.member = *std::move(member.member);
  std::erase_if(plan.notes, [&](const std::string& note) {
    return note.ends_with(kLeftToUp) ||
           (note.starts_with("Nobody will be notified") && !plan.spec->route.receiver.empty());
  });
  return {};
}

}  // namespace fettle::cli::setup::adopt
