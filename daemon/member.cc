#include "daemon/member.h"

#include <openssl/rand.h>

#include <algorithm>
#include <filesystem>

#include "base/text.h"
#include "daemon/common/log.h"
#include "group/loaded_log.h"
#include "io/loop/files.h"
#include "io/loop/secrets.h"
#include "io/loop/service.h"
#include "spec/founding.h"
#include "spec/takeover_files.h"

namespace fettle::daemon {
namespace {

Result<std::uint64_t> random_number() {
  std::uint64_t number = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number) != 1) {
    return fail(Code::Io, "the system gives no random numbers");
  }
  return number;
}

Status make_folder(const std::filesystem::path& folder) {
  if (folder.empty()) return {};
  std::error_code failed;
  std::filesystem::create_directories(folder, failed);
  if (failed) return fail(Code::Io, folder.string() + ": " + failed.message());
  return {};
}

/// Why the spec files are not in force, for people. In a group they need not be: `apply` decides.
std::string problem_of(const MemberFiles& files) {
  const std::vector<std::string>& errors = files.spec_errors;
  if (!files.member.files_are_spec()) return "";
  if (errors.empty()) {
    if (files.unresolved.errors.empty()) return "";
    return "a part of the spec cannot work: " + to_string(files.unresolved.errors.front()) +
           "; correct it, then run `systemctl reload fettled`";
  }
  const std::string others =
      errors.size() == 1 ? "" : " (and " + std::to_string(errors.size() - 1) + " more)";
  return "the spec files of " + files.member.name +
         " are wrong, the last good revision goes on: " + errors.front() + others +
         "; correct them, then run `systemctl reload fettled`";
}

core::MemberFacts facts_of(const MemberFiles& files, const std::string& incarnation) {
  const spec::MemberFile& file = files.member;
  const auto& tls = files.certificates.tls;
  const io::PeerNames own = tls == nullptr ? io::PeerNames{} : tls->own();
  return {.name = file.name,
          .zone = file.zone,
          .incarnation = incarnation,
          .version = FETTLE_VERSION,
          .level = core::kEngineLevel,
          .role = file.role,
          .allow = file.allow,
          .files = files.texts.spec,
          .files_in = files.spec_folder(),
          .problem = problem_of(files),
          .key = own.key,
          .certified_until = own.until};
}

std::string fresh_incarnation() { return io::random_hex(16); }

AgentConfig agent_config(const MemberFiles& files, const std::string& incarnation,
                         std::uint64_t generation, std::uint64_t seed) {
  const spec::MemberFile& file = files.member;
  AgentConfig config{.facts = facts_of(files, incarnation),
                     .cluster = file.cluster,
                     .voters = voters_heard_of(file),
                     .generation = generation,
                     .seed = seed};
  for (const spec::MemberAddress& one : file.members) {
    config.configured.push_back({one.name, one.address});
    if (std::ranges::count(config.voters, one.name, &wire::Voter::name) == 0) {
      config.voters.push_back(config.configured.back());
    }
  }
  return config;
}

bool has_no_links(const MemberFiles& files) {
  return files.certificates.tls == nullptr || own_address(files.member).port == 0;
}

group::Config group_config(const MemberFiles& files, const std::string& incarnation,
                           std::uint64_t seed) {
  const spec::MemberFile& file = files.member;
  group::Config config;
  config.facts = facts_of(files, incarnation);
  config.cluster = file.cluster;
  config.address = own_address(file);
  config.alone = has_no_links(files);
  for (const spec::MemberAddress& one : file.members) {
    config.members.push_back({one.name, one.address});
  }
  if (file.election_timeout.count() > 0) {
    config.timing = {.election_timeout = file.election_timeout, .heartbeat = file.heartbeat};
  }
  config.spec = files.spec;
  config.files_are_spec = file.files_are_spec();
  config.agent_rights = group::AgentRights(file.agents_may_write);
  config.seed = seed;
  return config;
}

/// `had_cluster`: it has lost a log that other members may hold too.
bool may_found(const spec::MemberFile& file, const store::LoadedGroup& loaded, bool had_cluster) {
  const bool has_group = loaded.snapshot != nullptr;
  const std::string mark = spec::founding_mark(file);
  std::error_code failed;
  const bool needs_mark = had_cluster || spec::founds_only_by_mark(file);
  if (has_group || !needs_mark || std::filesystem::exists(mark, failed)) return true;
  log::warn(
      "group.waiting: this member has no data, and other voters may still run. If they do, run "
      "there: fettle member remove " +
      file.name + "; fettle member add " + file.name + " --address " +
      to_string(own_address(file)) + ". For a new cluster: touch " + mark +
      ", and restart fettled");
  return false;
}

api::ServerConfig api_config(const MemberFiles& files) {
  const spec::MemberFile& file = files.member;
  return {.tcp = file.listen_api,
          .socket = file.listen_socket,
          .tls = file.api_beyond_loopback ? files.certificates.tls : nullptr,
          .takes_certificates = !file.is_agent(),
          .on_denied = [](const std::string& line) { log::of_stranger("api.denied " + line); }};
}

std::string api_for_others(const spec::MemberFile& file) {
  if (!file.api_beyond_loopback) return "";
  core::Address address = file.listen_api;
  if (address.host == "0.0.0.0" || address.host == "::") address.host = own_address(file).host;
  return to_string(address);
}

}  // namespace

std::vector<wire::Voter> voters_heard_of(const spec::MemberFile& file) {
  constexpr std::size_t kBytesMax = 64U * 1024;
  const auto bytes = io::read_file(spec::known_voters_path(file.data_dir), kBytesMax);
  if (!bytes) return {};
  return decode<std::vector<wire::Voter>>(*bytes).value_or(std::vector<wire::Voter>());
}

core::Address own_address(const spec::MemberFile& file) {
  const auto named = std::ranges::find(file.members, file.name, &spec::MemberAddress::name);
  if (named != file.members.end()) return named->address;
  return file.listen_cluster.value_or(core::Address{});
}

Status Member::open_stores(const MemberFiles& files) {
  const spec::MemberFile& file = files.member;
  FETTLE_CHECK(make_folder(std::filesystem::path(file.listen_socket).parent_path()));
  FETTLE_TRY(stores_, Stores::open(file, !file.is_agent() && has_no_links(files)));
  return open_incarnation();
}

void Member::return_to_disk() {
  if (stopping_ != nullptr || told_wrong_) return;  // a start would fail with wrong files
  log::info("data.returns: " + file_.data_dir + " can be written again");
  stop();
  wants_restart_ = true;
}

/// An agent keeps its own beside the journal: whoever lost that is another one.
Status Member::open_incarnation() {
  if (file_.is_agent()) {
    FETTLE_TRY(incarnation_, stores_->host().incarnation(fresh_incarnation()));
    return {};
  }
  FETTLE_TRY(const auto known, stores_->group().meta("incarnation"));
  if (known) {
    incarnation_ = *known;
    return {};
  }
  incarnation_ = fresh_incarnation();
  return stores_->group().set_meta("incarnation", incarnation_);
}

/// With a revision in its log a member starts with wrong spec files too: they are said, and nothing
/// of them is applied.
Status Member::open_voter(MemberFiles& files, std::uint64_t seed) {
  store::LoadedGroup& loaded = stores_->loaded_group();
  if (!files.spec_errors.empty() && !group::holds_spec(loaded)) {
    return fail(Code::Invalid, joined(files.spec_errors, "\n"));
  }
  for (const std::string& wrong : files.spec_errors) log::error("spec: " + wrong);
  const spec::MemberFile& file = files.member;
  std::optional<io::SockAddress> listen;
  if (files.certificates.tls != nullptr && file.listen_cluster) {
    listen = io::parse_numeric(file.listen_cluster->host, file.listen_cluster->port);
    if (!listen) {
      return fail(Code::Invalid, "listen.cluster: " + to_string(*file.listen_cluster) +
                                     " is a name; an address of this host is expected");
    }
  }
  group::Config config = group_config(files, incarnation_, seed);
  config.facts.report = work_->first_report();
  config.stores = !stores_->is_cut_off();
  config.why_absent = stores_->why_absent();
  if (!config.stores || !may_found(file, loaded, !config.alone && stores_->has_lost_log()))
    config.members.clear();
  auto group =
      std::make_unique<Group>(group_loop_, work_loop_, *disk_, stores_->group(), std::move(config),
                              std::exchange(loaded, {}), files.certificates.tls, work_->events());
  Group& opened = *group;
  group_ = std::move(group);
  FETTLE_CHECK(work_->start(opened, api_config(files)));
  return opened.start(listen);
}

Status Member::open_group(MemberFiles& files) {
  FETTLE_TRY(const std::uint64_t seed, random_number());
  const spec::MemberFile& file = files.member;
  if (!file.is_agent()) return open_voter(files, seed);
  AgentConfig config = agent_config(files, incarnation_, host_generation_, seed);
  config.facts.report = work_->first_report();
  config.data_dir = stores_->place().folder;
  config.stores = !stores_->is_cut_off();
  config.keep_voters = [this, alive = alive_](const std::vector<wire::Voter>& voters) {
    if (*alive) keep_voters(voters);
  };
  auto agent = std::make_unique<Agent>(group_loop_, work_loop_, std::move(config),
                                       files.certificates.tls, work_->events());
  Agent& opened = *agent;
  group_ = std::move(agent);
  FETTLE_CHECK(work_->start(opened, api_config(files)));
  opened.start();
  return {};
}

void Member::keep_voters(const std::vector<wire::Voter>& voters) {
  auto written = std::make_shared<Status>();
  disk_->submit(
      work_loop_,
      [written, path = spec::known_voters_path(file_.data_dir), bytes = encode(voters)] {
        *written = io::write_file_atomic(path, bytes, 0600);
      },
      [written] {
        if (!*written) log::warn("agent.voters_not_kept: " + written->error().what);
      });
}

Result<std::unique_ptr<Member>> Member::start(MemberFiles files) {
  auto member = std::unique_ptr<Member>(new Member());
  const spec::MemberFile& file = files.member;
  member->path_ = files.path;
  member->file_ = file;
  member->texts_ = files.texts;
  member->newest_ = file;
  member->certificates_ = files.certificates.digest;
  member->problem_ = problem_of(files);
  FETTLE_CHECK(member->open_stores(files));
  Stores& stores = *member->stores_;
  member->disk_ = std::make_unique<io::Worker>("fettle-disk");
  member->parser_ = std::make_unique<io::Worker>("fettle-parser");
  member->host_generation_ = stores.loaded_host().generation;
  WorkConfig config{.self = file.name,
                    .data_dir = stores.place().folder,
                    .allow = file.allow,
                    .container_socket = file.container_socket,
                    .gateway_socket = file.gateway_socket,
                    .starts = stores.starts(),
                    .loaded = std::move(stores.loaded_host()),
                    .secrets = load_secrets(file),
                    .votes = !file.is_agent(),
                    .certificates = files.certificates,
                    .api_address = api_for_others(file),
                    .before_apply = {}};
  if (file.files_are_spec()) {
    config.before_apply = [raw = member.get()](std::uint64_t digest, std::function<void()> then) {
      raw->look_for(digest, std::move(then));
    };
  }
  config.reserve = stores.reserve();
  config.place = stores.place();
  config.on_room = std::bind_front(&Member::return_to_disk, member.get());
  config.why_absent = stores.why_absent();
  config.has_lost_log = stores.has_lost_log() && has_no_links(files);
  config.keeps_firewall = files.path == "/etc/fettle/fettled.yaml";
  config.add_host = std::bind_front(&Member::add_host, member.get());
  member->work_ = std::make_unique<Work>(member->work_loop_, *member->disk_, *member->parser_,
                                         stores.host(), std::move(config));
  member->work_->set_repair_without_leader(file.repair_without_leader);
  FETTLE_CHECK(member->open_group(files));
  member->announcer_ =
      TakeoverAnnouncer::open(member->work_loop_, *member->work_, file, own_address(file));
  member->watchdog_ =
      std::make_unique<Watchdog>(member->group_loop_, member->work_loop_,
                                 [group = member->group_.get()] { return group->summary(); });
  member->group_thread_ = std::thread([raw = member.get()] {
    io::name_thread("fettle-group");
    raw->group_loop_.run();
  });
  return member;
}

void Member::add_host(api::HostRequest request, HostAdder::Done done) {
  if (host_adder_ == nullptr) {
    host_adder_ = std::make_unique<HostAdder>(work_loop_, *parser_, *work_, newest_,
                                              std::bind_front(&Member::look_for, this));
  }
  host_adder_->add(std::move(request), std::move(done));
}

/// Once an entry is applied, the group is on disk. A mark that stayed would found a second group
/// after a loss of group.db.
void Member::use_up_founding_mark() {
  const std::string mark = spec::founding_mark(file_);
  std::error_code failed;
  if (file_.is_agent() || !std::filesystem::exists(mark, failed)) return;
  const auto remove = [this, mark, alive = alive_](Index applied, core::Time) {
    if (!*alive || applied.value == 0) return;
    founding_->stop();
    auto why = std::make_shared<std::error_code>();
    disk_->submit(
        work_loop_, [mark, why] { std::filesystem::remove(mark, *why); },
        [mark, why] {
          if (*why) log::warn("group.mark_stays: " + why->message() + "; remove " + mark);
        });
  };
  constexpr core::Duration kAskEvery = std::chrono::milliseconds(100);
  founding_ = std::make_unique<io::Timer>(work_loop_);
  founding_->start_repeating(kAskEvery, [this, remove] { group_->applied(remove); });
}

void Member::run() {
  use_up_founding_mark();
  look_at_files();
  work_loop_.run();
}

void Member::stop() {
  wants_restart_ = false;
  if (stopping_ != nullptr) return work_loop_.stop();  // asked twice: at once
  stopping_ = std::make_unique<io::Timer>(work_loop_);
  stopping_->start(kHandOverMax, [this] { work_loop_.stop(); });
  group_->hand_over([this] { work_loop_.stop(); });
}

/// Reads the files off the loop; `take` gets them on it, unless the member ends before.
void Member::read_again(std::function<void(Result<MemberFiles>, alerts::Secrets)> take) {
  struct Read {
    Result<MemberFiles> files = fail(Code::Busy, "not read yet");
    alerts::Secrets secrets;
  };
  auto read = std::make_shared<Read>();
  const bool queued = parser_->submit(
      work_loop_,
      [read, path = path_] {
        read->files = read_member_files(path);
        if (read->files) read->secrets = load_secrets(read->files->member);
      },
      [read, take, alive = alive_] {
        if (*alive) take(std::move(read->files), std::move(read->secrets));
      });
  if (!queued) take(fail(Code::Busy, "this member is overloaded"), {});
}

void Member::reload() {
  read_again([this](Result<MemberFiles> files, alerts::Secrets secrets) {
    if (files) return use(*files, std::move(secrets), true);
    log::error("files.refused: " + files.error().what);
    tell_wrong(files.error().what);
  });
}

/// A start would fail with them, and nobody would watch then.
void Member::tell_wrong(const std::string& what) {
  told_wrong_ = true;
  const std::string problem =
      "the files of " + file_.name +
      " are wrong, the former ones go on until its next start: " + what.substr(0, what.find('\n')) +
      "; correct them, then run `systemctl reload fettled`";
  group_->change_facts([problem](core::MemberFacts& facts) { facts.problem = problem; });
}

/// Before a person's spec is judged: files that were edited since they were read may be just that.
void Member::look_for(std::uint64_t digest, std::function<void()> then) {
  read_again([this, digest, then = std::move(then)](const Result<MemberFiles>& files,
                                                    alerts::Secrets secrets) {
    if (files && files->texts.spec == digest) use(*files, std::move(secrets), false);
    then();
  });
}

/// In a group `fettle apply` takes the spec files: there a reload would change nothing.
void Member::look_at_files() {
  if (next_look_ == nullptr) next_look_ = std::make_unique<io::Timer>(work_loop_);
  next_look_->start_ticking(kLookEvery, [this] {
    look_at_certificates();
    struct Look {
      Texts now;
      std::string wrong;
    };
    auto look = std::make_shared<Look>();
    parser_->submit(
        work_loop_,
        [look, path = path_, files = newest_.spec_files, in_use = texts_.member] {
          look->now = look_at(path, files);
          if (look->now.member == in_use) return;
          if (const auto read = read_member_files(path); !read) look->wrong = read.error().what;
        },
        [this, look, alive = alive_] {
          if (*alive) tell_edited(look->now, look->wrong);
        });
  });
}

/// A renewed certificate needs no reload, which would also apply a half-edited spec. Files that do
/// not fit together are passed over with one warning: somebody may be copying them just now.
void Member::look_at_certificates() {
  struct Look {
    std::uint64_t digest = 0;
    Result<Certificates> found = Certificates{};
  };
  auto look = std::make_shared<Look>();
  parser_->submit(
      work_loop_,
      [look, file = newest_, in_use = certificates_] {
        look->digest = digest_of_certificates(file);
        if (look->digest != in_use) look->found = read_certificates(file);
      },
      [this, look, in_use = certificates_, alive = alive_] {
        if (!*alive || in_use != certificates_) return;
        const bool is_new = std::exchange(certificates_seen_, look->digest) != look->digest;
        const Result<Certificates>& found = look->found;
        if (found && found->tls == nullptr) return;
        const Status good =
            found ? check_own(*found->tls, file_) : Status(std::unexpected(found.error()));
        if (!good) {
          if (is_new) log::warn("certificate.ignored " + good.error().what);
          return;
        }
        log::info("certificate.loaded until=" + core::to_string(found->tls->own().until));
        if (!found->cannot_sign.empty()) log::warn(found->cannot_sign);
        use(*found);
      });
}

void Member::use(const Certificates& certificates) {
  certificates_ = certificates.digest;
  if (certificates.tls == nullptr) return;
  work_->use(certificates);
  group_->use(certificates.tls);
  group_->change_facts([own = certificates.tls->own()](core::MemberFacts& facts) {
    facts.key = own.key;
    facts.certified_until = own.until;
  });
}

void Member::tell_edited(const Texts& now, const std::string& wrong) {
  const bool alone = file_.files_are_spec();
  const bool edited = now.member != texts_.member || (alone && now.spec != texts_.spec);
  group_->change_facts([=](core::MemberFacts& facts) {
    facts.edited = edited;
    if (!alone) facts.files = now.spec;
  });
  if (!wrong.empty()) return tell_wrong(wrong);
  if (!std::exchange(told_wrong_, false)) return;
  group_->change_facts([was = problem_](core::MemberFacts& facts) { facts.problem = was; });
}

/// What cannot change while the daemon runs stays as it was at the start.
void Member::use(const MemberFiles& files, alerts::Secrets secrets, bool apply) {
  for (const std::string& wrong : files.spec_errors) log::error("spec: " + wrong);
  for (const auto& one : files.unresolved.errors) log::warn("spec: " + to_string(one));
  log::set_level(files.member.log_level);
  texts_ = files.texts;
  newest_ = files.member;
  use(files.certificates);
  work_->use(files.member.allow, files.member.container_socket, files.member.gateway_socket,
             std::move(secrets));
  work_->set_repair_without_leader(files.member.repair_without_leader);
  OwnFiles own{.facts = facts_of(files, incarnation_), .spec = files.spec};
  own.facts.name = file_.name;
  own.facts.role = file_.role;
  problem_ = own.facts.problem;
  own.apply = apply;
  own.agent_rights = group::AgentRights(files.member.agents_may_write);
  group_->take_files(std::move(own));
  log::info("files.reloaded: zone, log level, allow-list, secrets and certificates" +
            std::string(file_.files_are_spec() && !file_.listen_cluster && files.spec
                            ? ", and the spec"
                            : ""));
  if (file_.listen_cluster && files.spec) {
    log::info("files.reloaded: with several voters the spec changes only by `fettle apply`");
  }
  const std::string left = needs_restart(file_, files.member);
  if (!left.empty()) log::warn("files.reloaded: restart fettled to change " + left);
}

Member::~Member() {
  *alive_ = false;
  if (group_thread_.joinable()) {
    group_loop_.stop();
    group_thread_.join();
  }
  stopping_.reset();
  next_look_.reset();
  founding_.reset();
  announcer_.reset();
  if (work_ != nullptr)
    work_->close();  // turns the work loop: what it may call must still be there
  watchdog_.reset();
  disk_.reset();  // what was queued is done, nothing new comes
  parser_.reset();
  group_.reset();
  work_.reset();
}

}  // namespace fettle::daemon
