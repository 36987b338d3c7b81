#include "cli/setup/membership/rejoin.h"

#include "cli/setup/membership/own_member.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"
#include "io/net/certificates.h"
#include "spec/founding.h"
#include "spec/takeover_files.h"

namespace fettle::cli::setup {
namespace {

Status check_invited_name(const spec::MemberFile& member, const std::string& invited) {
  if (invited == member.name) return {};
  return fail(Code::Conflict,
              "This host is " + member.name + ". The token is for " + printable(invited) + ".");
}

/// Finds what can be found before the invitation is used up.
Status check_can_rejoin(const Common& common, const JoinOptions& options,
                        const HostConfig& config) {
  FETTLE_CHECK(check_join_options(common, options));
  FETTLE_CHECK(with_membership(
      config, {.cluster = "any", .voters = {{"any", {"any", 1}}}, .spec_pattern = ""}));
  const auto proposal =
      Client(inviting_voter(common, options)).post("/v1/join/nodes", {{"dry_run", true}});
  return proposal ? check_invited_name(config.member, proposal->value("member", "")) : Status{};
}

Membership membership_in(const ordered_json& welcome) {
  Membership membership{.cluster = welcome.value("cluster", ""),
                        .address = core::parse_address(welcome.value("address", "")),
                        .spec_pattern = ""};
  for (const ordered_json& voter : welcome.at("voters")) {
    const auto address = core::parse_address(cell(voter.at("address")));
    if (address) membership.voters.push_back({cell(voter.at("name")), *address});
  }
  return membership;
}

/// A voter that the cluster counts on keeps its log. The journal stays within a cluster, so that no
/// action runs twice. In another cluster its fencing token would refuse all orders.
Status set_old_data_aside(const spec::MemberFile& member, const ordered_json& welcome) {
  FETTLE_TRY(const io::PeerNames ca, io::names_in(welcome.value("ca", "")));
  const auto own = io::TlsContext::load(member.tls_ca, member.tls_cert, member.tls_key);
  const bool same_ca = own && (*own)->ca().key == ca.key;
  if (same_ca && !member.is_agent() && welcome.value("has_log", true)) return {};
  Words names{"group.db*",
              "voters",
              "watches",
              io::name_in_folder(spec::founding_mark(member)),
              io::name_in_folder(spec::takeover_copy_path(member.data_dir)),
              io::name_in_folder(spec::FormerClusterFiles(member.data_dir).folder)};
  if (!same_ca) {
    names.insert(names.end(), {"host.db*", "own-repair"});
    const std::string key = ca_key_path(member);
    FETTLE_CHECK(set_aside(io::folder_of(key), {io::name_in_folder(key)}));
  }
  return set_aside(member.data_dir, names);
}

Status take_welcome(const HostConfig& old, const ordered_json& welcome,
                    const ChangeOptions& change) {
  const spec::MemberFile& member = old.member;
  FETTLE_CHECK(check_invited_name(member, welcome.value("name", "")));
  FETTLE_TRY(const HostConfig config, with_membership(old, membership_in(welcome)));
  FETTLE_CHECK(stop_member(member, change));
  FETTLE_CHECK(set_old_data_aside(member, welcome));
  FETTLE_CHECK(io::write_file_atomic(member.tls_ca, welcome.value("ca", ""), kReadableMode));
  FETTLE_CHECK(
      io::write_file_atomic(member.tls_cert, welcome.value("certificate", ""), kReadableMode));
  FETTLE_CHECK(io::rewrite_file(change.config, config.source.text));
  return start_member(config.member, change);
}

}  // namespace

Result<ordered_json> rejoin(const Common& common, const JoinOptions& options) {
  const ChangeOptions change{.config = options.config, .no_start = options.no_start};
  FETTLE_TRY(const HostConfig old, read_cluster_member(common, change));
  FETTLE_CHECK(check_can_rejoin(common, options, old));
  if (!change.uses_systemd()) FETTLE_CHECK(stop_member(old.member, change));
  FETTLE_TRY(const std::string key, io::read_file(old.member.tls_key, io::kPemBytesMax));
  FETTLE_TRY(const ordered_json welcome, accept_invitation(common, options, key));
  FETTLE_CHECK(take_welcome(old, welcome, change));
  const bool votes = welcome.at("role") == "voter";
  if (votes && change.uses_systemd()) {
    Client local({.socket = old.member.listen_socket});
    FETTLE_CHECK(await_vote(local, old.member.name));
  }
  const std::string text = old.member.name +
                           (change.uses_systemd() ? " has joined " : " will join ") +
                           cell(welcome.at("cluster")) + " as " + cell(welcome.at("role")) + "." +
                           (change.uses_systemd() ? "" : " To do: start fettled.") +
                           two_voters_warning(welcome) + " Next: fettle doctor";
  return ordered_json{{"message", text},
                      {"name", old.member.name},
                      {"role", welcome.at("role")},
                      {"config", options.config}};
}

}  // namespace fettle::cli::setup
