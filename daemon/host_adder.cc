#include "daemon/host_adder.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "core/model/urls.h"
#include "core/repair/spec_files.h"
#include "daemon/common/log.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"
#include "spec/document.h"
#include "spec/edit/joining_host.h"
#include "spec/text.h"

namespace fettle::daemon {
namespace host_adding {

using nlohmann::ordered_json;
using spec::edit::Admission;
using spec::edit::Files;
using spec::edit::HostOffer;

Result<HostOffer> offer_in(const api::HostRequest& request) {
  constexpr std::size_t kTextBytesMax = 1024;
  HostOffer offer{.member = request.member};
  try {
    const ordered_json body = ordered_json::parse(request.offer);
    offer.service = body.value("service", "");
    offer.gateway = body.value("gateway", false);
    offer.ports_in_use = body.value("ports_in_use", std::set<std::uint16_t>());
    for (const ordered_json& one : body.value("servers", std::vector<ordered_json>())) {
      const auto address = core::parse_address(one.value("address", ""));
      if (!address || one.dump().size() > kTextBytesMax) {
        return fail(Code::Invalid, "a server needs an `address` as HOST:PORT, in at most 1 KiB");
      }
      offer.servers.push_back({.address = *address,
                               .engine = one.value("engine", ""),
                               .model = one.value("model", ""),
                               .unit = one.value("unit", ""),
                               .container = one.value("container", ""),
                               .tls = one.value("tls", false)});
    }
  } catch (const ordered_json::exception& wrong) {
    return fail(Code::Invalid, "the body is not valid: " + printable(wrong.what()));
  }
  return offer;
}

Result<Files> read_own_files(const spec::MemberFile& member) {
  Files files;
  for (const spec::SpecPattern& named : member.spec_files) {
    for (const std::string& path : io::glob(named.pattern)) {
      FETTLE_TRY(std::string text, io::read_file(path, spec::kFileBytesMax));
      files.push_back({path, spec::as_utf8(std::move(text))});
    }
  }
  return files;
}

/// `view`: of /v1/spec, which hides secrets in URLs.
bool are_in_force(const Files& files, const ordered_json& view) {
  std::multiset<std::string> own;
  std::multiset<std::string> applied;
  for (const core::SourceFile& file : files) own.insert(core::without_secrets(file.text));
  for (const ordered_json& file : view.at("files")) applied.insert(file.value("text", ""));
  return !own.empty() && own == applied;
}

/// A link stays a link, and the file keeps its mode and owner.
Status replace_text(const core::SourceFile& file) {
  std::error_code failed;
  const std::string path = std::filesystem::canonical(file.name, failed);
  struct stat old{};
  if (failed || stat(path.c_str(), &old) != 0) return io::system_error("stat " + file.name);
  FETTLE_CHECK(io::write_file_atomic(path, file.text, old.st_mode & ALLPERMS));
  if (chown(path.c_str(), old.st_uid, old.st_gid) != 0) return io::system_error("chown " + path);
  return {};
}

Status write_changes(const Files& from, const Files& to) {
  for (std::size_t i = 0; i < to.size(); ++i) {
    if (from[i].text != to[i].text) FETTLE_CHECK(replace_text(to[i]));
  }
  return {};
}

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

ordered_json reply_of(const Admission& admission, const Files& before) {
  ordered_json reply{{"nodes", ordered_json::array()},
                     {"other_nodes", ordered_json::array()},
                     {"listeners", admission.listeners},
                     {"files", ordered_json::array()},
                     {"notes", admission.notes}};
  std::set<std::string> placed;
  for (const auto& [service, name, server] : admission.nodes) {
    placed.insert(name);
    reply["nodes"].push_back({{"service", service},
                              {"name", name},
                              {"address", to_string(server.address)},
                              {"engine", server.engine},
                              {"model", server.model},
                              {"unit", server.unit},
                              {"container", server.container}});
  }
  for (const core::ServiceSpec& service : admission.spec.services) {
    for (const core::NodeSpec& node : service.nodes) {
      if (placed.contains(node.name) || node.follows_container) continue;
      reply["other_nodes"].push_back({{"name", node.name}, {"address", to_string(node.address)}});
    }
  }
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (before[i].text != admission.files[i].text) reply["files"].push_back(before[i].name);
  }
  add_secret_names(admission.spec, reply);
  return reply;
}

}  // namespace host_adding

struct HostAdder::Job {
  api::HostRequest request;
  Done done;
  spec::MemberFile voter;
  spec::edit::HostOffer offer;
  std::string spec_view;
  std::string members_view;

  // Set on the worker.
  std::uint64_t revision = 0;
  spec::edit::Files before;
  spec::edit::Admission admission;
  std::string reply;
  bool written = false;

  Status edit() {
    using namespace host_adding;
    const ordered_json in_force = ordered_json::parse(spec_view);
    revision = in_force.at("revision");
    FETTLE_TRY(before, read_own_files(voter));
    if (!are_in_force(before, in_force)) {
      return fail(Code::Conflict, "the spec files on " + voter.name +
                                      " are not the spec in force. There, apply them (`fettle "
                                      "apply -f DIR`), or take them from `fettle spec`");
    }
    const ordered_json members = ordered_json::parse(members_view);
    std::vector<std::string> voters;
    for (const ordered_json& one : members.at("members")) {
      if (one.at("role") != "agent" && one.at("name") != offer.member) {
        voters.push_back(one.at("name"));
      }
    }
    FETTLE_TRY(admission, spec::edit::admit_host(before, offer, voters));
    ordered_json body = reply_of(admission, before);
    body.update(ordered_json{
        {"member", offer.member}, {"voter", voter.name}, {"from", request.caller.from}});
    reply = body.dump(-1, ' ', false, ordered_json::error_handler_t::replace);
    if (request.dry_run || body.at("files").empty()) return {};
    written = true;
    return write_changes(before, admission.files);
  }
};

void HostAdder::add(api::HostRequest request, Done done) {
  auto offer = host_adding::offer_in(request);
  if (!running_.expired()) offer = fail(Code::Busy, "another host is being added. Try again");
  if (!offer) {
    loop_.post([done = std::move(done), why = offer.error()] { done(std::unexpected(why)); });
    return;
  }
  const auto job = std::make_shared<Job>(Job{
      .request = std::move(request), .done = std::move(done), .voter = member_, .offer = *offer});
  running_ = job;
  read_views(job);
}

void HostAdder::read_views(const std::shared_ptr<Job>& job) {
  const auto take_members = [this, job](const Result<api::Rendered>& members) {
    if (!members) return job->done(std::unexpected(members.error()));
    job->members_view = members->bytes;
    edit_files(job);
  };
  backend_.read({.path = "/v1/spec", .whole = true}, true,
                [this, job, take_members](const Result<api::Rendered>& spec) {
                  if (!spec) return job->done(std::unexpected(spec.error()));
                  job->spec_view = spec->bytes;
                  backend_.read({.path = "/v1/members"}, true, take_members);
                });
}

void HostAdder::edit_files(const std::shared_ptr<Job>& job) {
  const auto edited = std::make_shared<Status>();
  const bool queued = worker_.submit(
      loop_, [job, edited] { *edited = job->edit(); },
      [this, job, edited] {
        if (job->written) return *edited ? apply(job) : undo(job, edited->error());
        job->done(*edited ? Result<std::string>(job->reply) : std::unexpected(edited->error()));
      });
  if (!queued) job->done(fail(Code::Busy, "this member is overloaded"));
}

/// If the outcome is in doubt the files stay, because the spec in force may have the nodes.
void HostAdder::apply(const std::shared_ptr<Job>& job) {
  core::command::ApplySpec command{.spec = job->admission.spec,
                                   .base = job->revision,
                                   .any_base = false,
                                   .by = "the join of " + job->offer.member};
  backend_.write(std::move(command), "", job->request.caller,
                 [this, job](const Result<core::ClientAnswer>& answer) {
                   if (answer && answer->ok) {
                     log::info("spec.host_added member=" + job->offer.member);
                     return job->done(job->reply);
                   }
                   const Error why = answer ? Error{answer->code, answer->text} : answer.error();
                   if (why.code == Code::InDoubt) return job->done(std::unexpected(why));
                   undo(job, why);
                 });
}

void HostAdder::undo(const std::shared_ptr<Job>& job, const Error& why) {
  const auto tell = [job, why] { job->done(std::unexpected(why)); };
  const auto undone = std::make_shared<Status>();
  const bool queued = worker_.submit(
      loop_,
      [job, undone] { *undone = host_adding::write_changes(job->admission.files, job->before); },
      [this, job, undone, tell] {
        if (!*undone) log::warn("spec.not_restored: " + undone->error().what);
        take_files_(core::digest_of(job->before), tell);
      });
  if (!queued) tell();
}

}  // namespace fettle::daemon
