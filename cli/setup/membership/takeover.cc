#include "cli/setup/membership/takeover.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "cli/commands/access.h"
#include "cli/commands/service.h"
#include "cli/setup/cluster.h"
#include "cli/setup/steps.h"
#include "core/engine/engine.h"
#include "core/state/codec.h"
#include "core/state/snapshot_file.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"
#include "io/net/certificates.h"
#include "spec/takeover_files.h"

namespace fettle::cli::setup {
namespace {

/// The fettled beside this program, or else the system's.
std::string fettled_program() {
  std::error_code failed;
  const auto beside =
      std::filesystem::read_symlink("/proc/self/exe", failed).replace_filename("fettled");
  return std::filesystem::exists(beside, failed) ? beside.string() : "fettled";
}

Status ensure_folder(const std::string& path) {
  std::error_code failed;
  std::filesystem::create_directories(path, failed);
  return failed ? fail(Code::Io, path + ": " + failed.message()) : Status{};
}

/// The other voters in the host configuration, and those that an agent has been told since.
std::set<std::string> known_voter_hosts(const spec::MemberFile& member) {
  constexpr std::size_t kListBytesMax = 65'536;
  using Told = std::vector<std::pair<std::string, core::Address>>;
  const auto bytes = io::read_file(spec::known_voters_path(member.data_dir), kListBytesMax);
  std::set<std::string> hosts;
  for (const auto& [name, address] : decode<Told>(bytes.value_or("")).value_or(Told()))
    hosts.insert(address.host);
  for (const auto& [name, address] : member.members) {
    if (name != member.name) hosts.insert(address.host);
  }
  return hosts;
}

/// Names that `*.yaml` finds in the order of `sources`, which breaks ties between playbooks.
Words spec_file_names(const std::vector<core::SourceFile>& sources) {
  Words names;
  for (const core::SourceFile& file : sources) {
    names.push_back(name_from(std::filesystem::path(file.name).stem().string()) + ".yaml");
  }
  if (std::ranges::adjacent_find(names, std::greater_equal()) == names.end()) return names;
  const std::size_t digits = std::to_string(names.size()).size();
  for (std::size_t i = 0; i < names.size(); ++i) {
    const std::string number = std::to_string(i + 1);
    names[i].insert(0, std::string(digits - number.size(), '0') + number + "-");
  }
  return names;
}

class Survivor {
 public:
  Survivor(const TakeoverOptions& options, HostConfig config)
      : options_(options), old_(std::move(config)) {}

  /// Changes nothing.
  Status prepare() {
    FETTLE_CHECK(check_no_leader());
    FETTLE_CHECK(member().is_agent() ? read_copy() : check_log());
    FETTLE_TRY(address_, choose_address());
    Membership alone{
        .cluster = member().cluster, .voters = {{member().name, address_}}, .address = address_};
    if (member().is_agent()) alone.spec_pattern = spec_folder() + "/*.yaml";
    FETTLE_TRY(new_, with_membership(old_, alone));
    ca_ = {io::read_file(ca_key_path(member()), io::kPemBytesMax).value_or(""),
           io::read_file(member().tls_ca, io::kPemBytesMax).value_or("")};
    has_ca_key_ = io::check_ca(ca_).has_value();
    return {};
  }

  Words kept() const {
    if (!member().is_agent())
      return {"All that this voter's log holds. The gateway goes on serving."};
    const core::Spec& spec = copy_.state().spec;
    Words services;
    for (const core::ServiceSpec& service : spec.services) services.push_back(service.name);
    return {"The spec, with its playbooks, receivers and services (" + few(services) +
                "). It is written to " + spec_folder() + ".",
            "Incidents, freezes, silences, and which nodes are out of traffic.",
            "The gateway, which goes on serving."};
  }

  Words lost() const {
    Words lost{"Writes that had not reached this voter."};
    if (member().is_agent()) {
      lost = {"All that the voter recorded after " + core::to_string(copied_at_) + ".",
              "API tokens, the audit log, the key-value store, earlier revisions of the spec, and "
              "secrets that only the voter had."};
    }
    lost.emplace_back(
        "Running repairs and drills. Rollouts pause, and no lease is granted for about an hour.");
    lost.emplace_back("A freeze that was set at this host without a leader. Set it again.");
    lost.emplace_back(has_ca_key_ ? "The other voters, which must join again."
                                  : "The CA's key. A new CA is made, so all other hosts must join "
                                    "again, and clients need new tokens.");
    return lost;
  }

  Words next_steps() const {
    Words steps;
    if (!options_.uses_systemd()) steps.emplace_back("Start fettled.");
    steps.push_back("The API and the web UI are at https://" +
                    with_port(address_.host, new_.member.listen_api.port) +
                    "/. For a token: fettle token create NAME --role viewer");
    steps.emplace_back(
        "For each host that returns: fettle member invite NAME --role agent. Run the printed "
        "command there, with --replace.");
    steps.push_back(
        "For each that is gone, remove its nodes and its name in `traffic.hosts` from the spec. "
        "Then: fettle apply --prune --force abandon -f " +
        (member().is_agent() ? spec_folder() : "FILES"));
    return steps;
  }

  Status carry_out() {
    if (!options_.yes)
      FETTLE_CHECK(check_no_leader());  // one may have returned during the question
    FETTLE_CHECK(stop_member(member(), options_));
    if (const Status done = convert(); !done) {
      return fail(
          done.error().code,
          done.error().what + "\nfettled is stopped. Correct that, and run this command again.");
    }
    return start_member(new_.member, options_);
  }

  const spec::MemberFile& member() const { return old_.member; }
  const core::Address& address() const { return address_; }

 private:
  std::string draft() const { return spec::takeover_draft_path(options_.config); }
  std::string copy_path() const { return spec::takeover_copy_path(member().data_dir); }
  std::string spec_folder() const {
    std::error_code ignored;
    return std::filesystem::absolute(options_.config, ignored).replace_filename("conf.d");
  }

  /// The voters are asked too, since this host's fettled may be stopped or still connecting.
  Status check_no_leader() const {
    constexpr auto kPatience = std::chrono::seconds(3);
    std::vector<Daemon> daemons{{.socket = member().listen_socket}};
    const auto tls = tls_of_member(member());
    for (const std::string& host : known_voter_hosts(member())) {
      if (!tls) break;
      daemons.push_back({.server = "https://" + with_port(host, core::kApiPort), .tls = *tls});
    }
    for (const Daemon& daemon : daemons) {
      if (!Client(daemon).write("GET", "/v1/members", nullptr, {}, kPatience)) continue;
      return fail(Code::Conflict,
                  "Nothing was changed, because the cluster has a leader. See: fettle members. "
                  "To make an agent a voter, run on a voter: fettle member promote NAME");
    }
    return {};
  }

  Status check_log() const {
    if (access((member().data_dir + "/group.db").c_str(), R_OK) == 0) return {};
    return fail(Code::Conflict, "No log of the cluster can be read in " + member().data_dir +
                                    ". Use sudo, or take over on another voter.");
  }

  Status read_copy() {
    const auto bytes = io::read_file(copy_path(), Client::kAnswerBytesMax);
    if (!bytes) {
      if (bytes.error().code != Code::NotFound) return std::unexpected(bytes.error());
      return fail(Code::Conflict,
                  "This agent has no copy of the cluster's state. Take over on a voter, or on an "
                  "agent with a gateway. Or put a file from `fettle snapshot save` at " +
                      copy_path() + ".");
    }
    const auto file = core::read_snapshot_file(*bytes);
    if (!file) return fail(file.error().code, copy_path() + ": " + file.error().what);
    if (file->cluster != member().cluster) {
      return fail(Code::Conflict, copy_path() + " is of the cluster " + printable(file->cluster));
    }
    copied_at_ = file->taken;
    return copy_.load(file->state);
  }

  Result<core::Address> choose_address() const {
    if (!options_.address.empty()) {
      FETTLE_CHECK(check_own_ip(options_.address));
      return core::Address{options_.address, core::kClusterPort};
    }
    if (const auto own = configured_address(member())) return *own;
    for (const core::ServiceSpec& service : copy_.state().spec.services) {
      for (const core::NodeSpec& node : service.nodes) {
        if (node.host == member().name && check_own_ip(node.address.host)) {
          return core::Address{node.address.host, core::kClusterPort};
        }
      }
    }
    FETTLE_TRY(const std::string ip, find_own_address());
    return core::Address{ip, core::kClusterPort};
  }

  Status convert() {
    // The draft of an interrupted run shows that the certificates may be the new ones already.
    if (access(draft().c_str(), F_OK) != 0) FETTLE_CHECK(keep_former_certificate());
    FETTLE_CHECK(io::write_file_atomic(draft(), new_.source.text, kOwnerOnlyMode));
    if (!has_ca_key_) FETTLE_CHECK(replace_ca());
    FETTLE_CHECK(certify_as_voter());
    FETTLE_CHECK(recover());
    FETTLE_CHECK(io::rewrite_file(options_.config, new_.source.text));
    unlink(draft().c_str());
    const std::string voters = io::name_in_folder(spec::known_voters_path(member().data_dir));
    return set_aside(member().data_dir, {io::name_in_folder(copy_path()), voters, "watches"});
  }

  Status keep_former_certificate() const {
    const spec::FormerClusterFiles former(member().data_dir, true);
    FETTLE_CHECK(ensure_folder(former.folder));
    for (const auto& [from, to] :
         {std::pair(member().tls_ca, former.ca), std::pair(member().tls_cert, former.cert),
          std::pair(member().tls_key, former.key)}) {
      FETTLE_TRY(const std::string pem, io::read_file(from, io::kPemBytesMax));
      FETTLE_CHECK(io::write_file_atomic(to, pem, kOwnerOnlyMode));
    }
    return {};
  }

  Status replace_ca() {
    const std::string key = ca_key_path(member());
    FETTLE_CHECK(set_aside(io::folder_of(key), {io::name_in_folder(key)}));
    FETTLE_TRY(ca_, io::make_ca(member().cluster));
    FETTLE_CHECK(io::write_file_atomic(key, ca_.key_pem, kOwnerOnlyMode));
    return io::write_file_atomic(member().tls_ca, ca_.cert_pem, kReadableMode);
  }

  Status certify_as_voter() const {
    FETTLE_TRY(const std::string key, io::read_file(member().tls_key, io::kPemBytesMax));
    FETTLE_TRY(const std::string half, io::public_half(key));
    const io::Holder holder{member().cluster, member().name, core::MemberRole::Voter,
                            address_.host};
    FETTLE_TRY(const std::string certificate, io::certify(ca_, holder, half));
    return io::write_file_atomic(member().tls_cert, certificate, kReadableMode);
  }

  Status recover() const {
    Words command{fettled_program(), "--config", draft(), "--recover-alone", member().cluster};
    if (member().is_agent()) {
      FETTLE_CHECK(write_spec_files());
      FETTLE_CHECK(set_aside(member().data_dir, {"group.db*"}));
      command.insert(command.end(), {"--from", copy_path()});
    }
    FETTLE_CHECK(run_system_program(command));
    return {};
  }

  /// Only root may read the files, since they may have secret URLs.
  Status write_spec_files() const {
    FETTLE_CHECK(ensure_folder(spec_folder()));
    FETTLE_CHECK(set_aside(spec_folder(), {"*.yaml", "*.yml"}));
    const std::vector<core::SourceFile>& sources = copy_.state().spec.sources;
    const Words names = spec_file_names(sources);
    for (std::size_t i = 0; i < names.size(); ++i) {
      FETTLE_CHECK(
          io::write_file_atomic(spec_folder() + "/" + names[i], sources[i].text, kOwnerOnlyMode));
    }
    return {};
  }

  const TakeoverOptions& options_;
  HostConfig old_;
  HostConfig new_;
  core::Address address_;
  core::Engine copy_;  // empty at a voter
  core::WallTime copied_at_;
  io::KeyAndCertificate ca_;
  bool has_ca_key_ = false;
};

Status propose_and_take_over(const Common& common, const TakeoverOptions& options) {
  FETTLE_TRY(HostConfig config, read_cluster_member(common, options));
  Survivor survivor(options, std::move(config));
  FETTLE_CHECK(survivor.prepare());
  const std::string& name = survivor.member().name;
  const std::string role = " the only voter of " + survivor.member().cluster + ", at " +
                           to_string(survivor.address()) + ".";
  const bool table = common.format == Format::Table;
  if (table) {
    std::printf("%s becomes%s\n", name.c_str(), role.c_str());
    print_items("Kept", survivor.kept());
    print_items("Lost", survivor.lost());
    std::puts(
        "\nDo this on one host only. If a voter is merely off or cut off, bring it back instead.");
    if (!Client({.socket = survivor.member().listen_socket}).get_text("/healthz")) {
      std::puts(
          "fettled is stopped here, so a leader may have been missed. Check the other hosts.");
    }
    std::fflush(stdout);
  }
  if (!options.dry_run) {
    if (!options.yes) FETTLE_CHECK(ask_operator(common, "Take over?", "--yes"));
    FETTLE_CHECK(survivor.carry_out());
  }
  tell(common, ordered_json{{"message", options.dry_run ? "Dry run: nothing was changed."
                                                        : name + " is" + role},
                            {"kept", survivor.kept()},
                            {"lost", survivor.lost()},
                            {"next", survivor.next_steps()}});
  if (table && !options.dry_run) print_items("Next", survivor.next_steps());
  return {};
}

}  // namespace

int take_over(const Common& common, const TakeoverOptions& options) {
  const Status done = propose_and_take_over(common, options);
  return done ? 0 : say(done.error());
}

}  // namespace fettle::cli::setup
