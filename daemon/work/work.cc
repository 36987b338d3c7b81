#include "daemon/work/work.h"

#include <algorithm>
#include <set>
#include <utility>

#include "api/questions.h"
#include "api/routes/own_view_reads.h"
#include "api/views/views.h"
#include "base/check.h"
#include "core/cluster/member_keys.h"
#include "core/repair/at_hand.h"
#include "core/repair/spec_files.h"
#include "daemon/common/log.h"
#include "daemon/work/test_alert.h"
#include "io/host/read_command.h"
#include "io/loop/service.h"
#include "probes/host/gpus.h"
#include "probes/slots/replace_runner.h"
#include "spec/engine_settings.h"
#include "spec/parse.h"
#include "spec/part_roles.h"

namespace fettle::daemon {

Work::Work(io::Loop& loop, io::Worker& disk, io::Worker& parser, store::HostStore& store,
           WorkConfig config)
    : loop_(loop),
      parser_(parser),
      config_(std::move(config)),
      poster_(loop),
      mail_(loop),
      sender_(loop,
              {poster_, mail_, [this](const std::string& name) { return config_.secrets(name); }}),
      resolver_(loop),
      host_(loop, {config_.self, config_.container_socket, config_.data_dir}),
      addresses_(host_,
                 [this](const std::vector<std::string>& nodes) {
                   for (const std::string& node : nodes) observer_.alarm(node);
                   directors_.look();
                 }),
      replicas_(host_, [this](auto replicas) { group_->report_replicas(std::move(replicas)); }),
      held_(loop, config_.data_dir, config_.reserve),
      diverter_(director_context(), held_, config_.allow, [this] { directors_.look(); }),
      performer_(
          loop, resolver_, disk, parser, store, config_.loaded, config_.allow,
          config_.container_socket,
          [this](core::TaskKey key, core::TaskResult result) {
            group_->answer(std::move(key), std::move(result));
          },
          [this](const std::string& name) { return config_.secrets(name); }),
      observer_(
          loop, config_.starts,
          [this](std::vector<core::Opinion> opinions) { group_->report(std::move(opinions)); },
          [this](const core::Sample& sample, const core::Judgement& judgement) {
            directors_.probed(sample, judgement.counted);
            if (sample.skipped) return;
            changes_.probed(sample, judgement);
            causes_.probed(sample, judgement);
            triggers_.probed(sample);
          },
          {[this](const std::string& node) { return directors_.users_say(node); },
           [this](const std::string& name) { return config_.secrets(name); },
           [this](const std::string& node) { directors_.doubted(node); }, &host_, records_}),
      changes_(host_, parser, *records_, std::bind_front(&Observer::diagnose, &observer_)),
      causes_(host_, parser, performer_.door(), config_.allow, *records_,
              {std::bind_front(&ChangeWatcher::complete, &changes_),
               std::bind_front(&Observer::gpu_failed, &observer_),
               [this](const std::string& node) {
                 observer_.hurry(node, core::LookTimes::kCanaryGap, core::kCanary);
               }}),
      triggers_(host_, *records_, config_.allow, std::bind_front(&Observer::fire, &observer_)),
      traffic_(director_context(), config_.self),
      directors_(director_context(), std::bind_front(&Work::ask_for_directors, this),
                 [this](std::map<std::string, core::DirectorView> views) {
                   leaderless_.repair().take_views(views);
                   group_->report_directors(std::move(views));
                 }),
      leaderless_(loop, open_alerts_, performer_,
                  {config_.self, config_.starts, config_.data_dir, config_.reserve,
                   std::bind_front(&Observer::opinions, &observer_),
                   [this] { return directors_.gateway_sights(outages_.report()); },
                   std::bind_front(&DirectorWatcher::steer_by, &directors_),
                   std::bind_front(&Work::watch, this), config_.why_absent}),
      at_hand_(loop, parser, sender_, std::bind_front(&Work::ask_for_needs, this),
               [this](core::HostProblems lacks) {
                 lacks_ = std::move(lacks);
                 send_report();
               }),
      containers_(loop, config_.self,
                  [this](core::HostProblems problems) {
                    if (std::exchange(container_problems_, problems) != problems) send_report();
                  }),
      data_disk_(loop, config_.self, config_.place, config_.reserve, config_.on_room),
      counting_(loop),
      judging_(loop),
      readying_(loop),
      telling_time_(loop) {
  host_.run_program = std::bind_front(&actions::Door::ask, &scripts_);
  host_.may_upload = [this](const std::string& path) {
    return core::allows(config_.allow, "uploads", path);
  };
  host_.find_unlisted_parts = [](const auto& pids, const auto& listed) {
    std::vector<spec::PartRole> roles;
    for (const int pid : pids) {
      if (auto role = spec::role_of(io::read_command(pid))) roles.push_back(std::move(*role));
    }
    return spec::unlisted_parts(roles, listed);
  };
  host_.is_set_to_sleep = [](int pid) {
    return spec::EngineSettings::of(io::read_command(pid)).sleeps();
  };
  performer_.ask_before_acting(std::bind_front(&UnitReports::instead_of, &units_));
  performer_.ask_before_acting([this](const core::Task& task) {
    const auto refusal = lost_history_.instead_of(task);
    return refusal ? refusal : leaderless_.repair().instead_of(task);
  });
  performer_.on_change(std::bind_front(&HeldFile::changed, &held_));
  performer_.replace_runners_by([this](core::RunnerOrder order, core::RunnerOrder::Done done) {
    causes_.ends_process_of(order.node);
    return probes::replace_runner(observer_.probe_context(), std::move(order), std::move(done));
  });
  performer_.use_kept_events(
      [this](const std::string& id) { return host_.containers()->events_of(id); });
  performer_.use_gpu_reader(
      {.release =
           [this](std::function<void(bool)> done) {
             return host_.shared<probes::Gpus>()->release(std::move(done));
           },
       .was_reset = [this](const auto& uuids) { host_.shared<probes::Gpus>()->resume(uuids); }});
  directors_.on_look(std::bind_front(&HeldFile::looked, &held_));
  directors_.on_traffic(std::bind_front(&Observer::stir, &observer_));
  directors_.write_to(records_);
  directors_.keep_uptime_in(config_.data_dir);
  directors_.inform(traffic_);
  directors_.follow(addresses_);
  directors_.prove_with(observer_.probe_context());
  performer_.use_gateway_socket(config_.gateway_socket);
  const auto local_hosts = std::bind_front(&ContainerAddresses::address_of, &addresses_);
  resolver_.use(local_hosts);
  observer_.use(local_hosts);
  observer_.keep_baselines_in({loop, parser, config_.data_dir});
  findings_ = observer_.report();
  outages_.keep_in(loop, parser, config_.data_dir);
  findings_.merge(outages_.report());
  findings_.merge(data_disk_.report());
  findings_.problems.merge(units_.problems());
  findings_.merge(leaderless_.repair().report());
  directors_.divert_by(diverter_, std::bind_front(&Observer::hurry, &observer_));
}

directors::DirectorContext Work::director_context() {
  return {.loop = loop_,
          .resolver = resolver_,
          .files = parser_,
          .allow = &config_.allow,
          .container_socket = &config_.container_socket,
          .gateway_socket = &config_.gateway_socket};
}

GroupEvents Work::events() {
  return {
      .parse =
          [this](std::vector<core::SourceFile> files, std::function<void(api::ParseOutcome)> done) {
            parse(std::move(files), std::move(done));
          },
      .watches = std::bind_front(&Leaderless::watch, &leaderless_),
      .leader_changed = [this](const std::string& leader, std::uint64_t generation,
                               Term term) { leader_changed(leader, generation, term); },
      .perform = [this](core::OrdersIn::Order order,
                        core::HostClock clock) { performer_.perform(std::move(order), clock); },
      .cancel =
          [this](core::TaskKey key, core::Fence fence, std::string reason) {
            performer_.cancel(std::move(key), fence, std::move(reason));
          },
      .happened =
          [this](const std::vector<core::Event>& events) {
            if (server_ != nullptr) server_->publish(events);
            for (const core::Event& one : events) lost_history_.take(one);
            const bool applied = std::ranges::any_of(
                events, [](const core::Event& one) { return one.kind == "spec.applied"; });
            if (applied) look_at_hand();
          },
      .kv_changed =
          [this](const std::vector<core::effect::KvChanged>& changes) {
            if (server_ != nullptr) server_->publish(changes);
          },
      .kv_restored =
          [this](std::uint64_t revision) {
            if (server_ != nullptr) server_->skip_changes_to(revision);
          },
      .deliver =
          [this](const core::ReceiverSpec& receiver, std::uint32_t attempt,
                 const alerts::Delivery& delivery) {
            open_alerts_.send(
                receiver, delivery,
                [this, key = delivery.key, attempt](const alerts::Receipt& receipt) {
                  group_->alert_finished({key, "", attempt, receipt.result, receipt.reason});
                });
          },
      .restore_alerts =
          [this](std::vector<alerts::Restore> firing) {
            sender_.restore(std::move(firing), log::warn);
          },
      .rights =
          [this](core::Rights rights) {
            if (server_ != nullptr) server_->use(std::move(rights));
          },
      .fallback = std::bind_front(&Work::take_fallback, this),
      .extract = std::bind_front(&Leaderless::take_extract, &leaderless_)};
}

void Work::watch(const std::vector<core::Watch>& watches) {
  addresses_.watch(watches);
  observer_.watch(watches);
  outages_.probes(watches);
  changes_.watch(watches);
  causes_.watch(watches);
  triggers_.watch(watches);
  containers_.watch(watches);
  directors_.watch_probes(watches);
  note_engine_secrets(watches);
  directors_.look();
}

Status Work::start(GroupSide& group, const api::ServerConfig& api) {
  group_ = &group;
  FETTLE_TRY(server_, api::Server::start(loop_, *this, api));
  directors_.look();
  containers_.configure(config_.allow, config_.container_socket);
  if (config_.keeps_firewall)
    firewall_ = std::make_unique<FirewallKeeper>(loop_, parser_, *this, config_.self);
  data_disk_.measure();
  counting_.start_repeating(core::Behind::kWindow, [this] {
    behind_.take(observer_.counts(), io::thread_worked());
    data_disk_.measure();
    send_report();
  });
  judging_.start_ticking(std::chrono::seconds(1), [this] {
    const bool outage_news = outages_.judge(io::Loop::now());
    const core::MemberReport before = std::exchange(findings_, observer_.report());
    triggers_.tick();
    findings_.problems.merge(triggers_.problems());
    if (firewall_ != nullptr) findings_.problems.merge(firewall_->problems());
    findings_.merge(data_disk_.report());
    findings_.problems.merge(units_.problems());
    units_.read();
    findings_.merge(leaderless_.repair().report());
    findings_.gateway_crashes = directors_.gateway_crashes().report(config_.self, io::Loop::now());
    if (outage_news || findings_ != before) send_report();
    if (!ready_ || !open_alerts_.take_due(io::Loop::now())) return;
    ask_for_needs(
        [this](const auto& needs) { open_alerts_.resolve(needs.receivers, config_.self); });
  });
  telling_time_.start_ticking(kLogTimeEvery, [this] {
    group_->applied([this](Index, core::Time now) { log_time_ = now; });
  });
  return {};
}

void Work::use(core::AllowList allow, std::string container_socket, std::string gateway_socket,
               alerts::Secrets secrets) {
  performer_.use_gateway_socket(gateway_socket);
  config_.gateway_socket = std::move(gateway_socket);
  host_.use_container_socket(container_socket);
  containers_.configure(allow, container_socket);
  performer_.use_container_socket(container_socket);
  config_.container_socket = std::move(container_socket);
  config_.allow = std::move(allow);
  config_.secrets = std::move(secrets);
  sender_.end_holds();
  look_at_hand();
}

void Work::use(Certificates certificates) {
  config_.certificates = std::move(certificates);
  if (server_ != nullptr) server_->use(config_.certificates.tls);
  send_report();
}

std::string Work::ca_pin() const {
  return config_.certificates.tls == nullptr ? "" : config_.certificates.tls->ca().key;
}

Result<io::KeyAndCertificate> Work::authority() const {
  const auto& ca = config_.certificates.authority;
  if (ca && config_.votes && !config_.api_address.empty()) return *ca;
  if (!config_.certificates.cannot_sign.empty())
    return fail(Code::Refused, config_.certificates.cannot_sign);
  return fail(Code::Refused,
              config_.self +
                  " signs no certificates. Ask the voter whose file has `tls.ca_key` and a "
                  "`listen.api` beyond loopback. To make a stand-alone member that voter: fettle "
                  "setup --cluster NAME --address IP");
}

void Work::ask_for_directors(GroupSide::DirectorWatches done) {
  group_->directors(
      [this, done = std::move(done)](Index applied, std::vector<core::DirectorWatch> watches) {
        replicas_.watch(watches);
        leaderless_.revise(watches);
        done(applied, std::move(watches));
      });
}

void Work::take_fallback(AgentFallback fallback) {
  const auto& before = leaderless_.fallback();
  const bool same = before && encode(before->told.receivers) == encode(fallback.told.receivers);
  leaderless_.use(std::move(fallback));
  if (!same) look_at_hand();
}

/// Without an engine's key there is no proof, so this host's gateway would continue no stream.
void Work::note_engine_secrets(const std::vector<core::Watch>& watches) {
  const auto& fallback = leaderless_.fallback();
  std::set<std::string> names;
  if (fallback && fallback->has_gateway) {
    for (const core::Watch& watch : watches) names.insert(watch.access.auth.secret);
  }
  names.erase("");
  if (std::ranges::equal(names, engine_secrets_)) return;
  engine_secrets_.assign(names.begin(), names.end());
  look_at_hand();
}

/// An agent checks only what its gateway and its own alerts need.
void Work::ask_for_needs(std::function<void(const core::NeededThings&)> done) {
  if (const auto& fallback = leaderless_.fallback()) {
    return done(
        {.receivers = fallback->told.receivers, .programs = {}, .secrets = engine_secrets_});
  }
  group_->read({.wants = api::Question::Wants::Needs}, false,
               [done = std::move(done)](const Result<api::Rendered>& read) {
                 if (const auto needs = api::needs_in(read)) done(*needs);
               });
}

void Work::look_at_hand() {
  if (config_.votes || leaderless_.fallback()) at_hand_.look(config_.allow, config_.secrets);
}

void Work::send_report() {
  using Kind = core::HostProblem::Kind;
  core::MemberReport report{.problems = lacks_};
  for (auto& [problem, why] : report.problems) {
    if (config_.votes || problem.kind != Kind::Receiver) continue;
    why.insert(0, config_.self + " could not alert if the voter were lost: ");
  }
  report.merge({.problems = container_problems_});
  report.merge(outages_.report());
  report.merge(findings_);
  const std::string why = behind_.why(config_.self);
  if (!why.empty()) report.problems[{Kind::Behind}] = why;
  if (const auto& tls = config_.certificates.tls; tls != nullptr && !tls->ca().key.empty()) {
    const std::string ends =
        core::why_renew(config_.self, tls->own().until, tls->ca().until, io::Loop::wall_now());
    if (!ends.empty()) report.problems[{Kind::Certificate}] = ends;
  }
  if (config_.votes && config_.certificates.names_ca_key) {
    report.ca_key = config_.certificates.authority ? core::CaKey::Present : core::CaKey::Missing;
  }
  group_->change_facts([report](core::MemberFacts& facts) { facts.report = report; });
}

void Work::close() {
  counting_.stop();
  judging_.stop();
  telling_time_.stop();
  leaderless_.stop();
  firewall_.reset();
  server_.reset();
  diverter_.end_all();
  directors_.leave();
}

void Work::leader_changed(const std::string& leader, std::uint64_t generation, Term term) {
  performer_.saw_fence(generation, term);
  if (leader != config_.self) sender_.cancel_restores();
  led_ = !leader.empty();
  diverter_.set_led(led_);
  leaderless_.set_led(led_);
  ready_ = ready_ && led_;
  if (!led_) return readying_.stop();
  observer_.tell_all();
  if (!ready_) get_ready();
}

/// Ready once a read of the leader's newest state was answered from ours.
void Work::get_ready() {
  static constexpr core::Duration kAgainAfter = std::chrono::milliseconds(100);
  group_->catch_up([this](bool caught_up) {
    if (!led_ || ready_) return;
    ready_ = caught_up;
    if (!ready_) return readying_.start(kAgainAfter, [this] { get_ready(); });
    was_ready_ = true;
    directors_.caught_up();
    look_at_hand();
  });
}

void Work::read(api::Question question, bool linearizable, api::ReadDone done) {
  if (api::take_own_view_wish(question) && !linearizable)
    return read_own_view(question, std::move(done));
  group_->read(std::move(question), linearizable, std::move(done));
}

void Work::read_own_view(const api::Question& question, api::ReadDone done) {
  group_->read(question, false, [this, question, done = std::move(done)](auto stale) {
    const core::OwnRepair& repair = leaderless_.repair();
    if (repair.view() == nullptr) return done(std::move(stale));
    auto own = api::render_own_view(question, *repair.view(), repair.leaderless_for().value(),
                                    stale && config_.votes ? stale->bytes : "");
    done(own ? *std::move(own) : std::move(stale));
  });
}

void Work::read_kv(api::KvQuery query, bool linearizable,
                   std::function<void(Result<api::KvRead>)> done) {
  group_->read_kv(std::move(query), linearizable, std::move(done));
}

void Work::write(core::Command command, std::string key, core::Caller caller,
                 std::function<void(Result<core::ClientAnswer>)> done) {
  caller.member = config_.self;
  // A remote client may try one member after another, and must not take this host for the cluster.
  if (caller.from == "local" && leaderless_.repair().take_order(command, done)) return;
  const auto* apply = std::get_if<core::command::ApplySpec>(&command);
  if (apply == nullptr || !config_.before_apply) {
    return group_->write(std::move(command), std::move(key), std::move(caller), std::move(done));
  }
  const std::uint64_t digest = core::digest_of(apply->spec.sources);
  config_.before_apply(digest,
                       [this, command = std::move(command), key = std::move(key), caller,
                        done = std::move(done)] { group_->write(command, key, caller, done); });
}

void Work::change_members(api::MemberChange change, std::function<void(Result<std::string>)> done) {
  group_->change_members(std::move(change), std::move(done));
}

void Work::transfer(std::string to, std::function<void(Result<std::string>)> done) {
  group_->transfer(std::move(to), std::move(done));
}

void Work::test_receiver(std::string receiver, std::string who,
                         std::function<void(Result<std::string>)> done) {
  if (const auto& fallback = leaderless_.fallback()) {
    const auto& receivers = fallback->told.receivers;
    const auto own = std::ranges::find(receivers, receiver, &core::ReceiverSpec::name);
    if (own != receivers.end())
      return send_test(*own, test_delivery(fallback->cluster, config_.self, who, {}),
                       std::move(done));
  }
  auto send = [this, receiver = std::move(receiver), who = std::move(who),
               done = std::move(done)](const Result<api::Rendered>& read) {
    const auto applied = api::spec_in(read);
    if (!applied) return done(std::unexpected(applied.error()));
    const auto& receivers = applied->spec.receivers;
    const auto spec = std::ranges::find(receivers, receiver, &core::ReceiverSpec::name);
    if (applied->spec.services.empty() && receivers.empty()) {
      return done(fail(Code::NotFound,
                       "Fettle has no spec yet, so it has no receiver. It may still wait for its "
                       "engine's first start. Try again once `fettle status` says `is healthy`."));
    }
    if (spec == receivers.end()) {
      return done(fail(Code::NotFound, "the spec has no receiver named " + receiver));
    }
    send_test(*spec, test_delivery(applied->cluster, config_.self, who, applied->spec), done);
  };
  group_->read({.wants = api::Question::Wants::Spec}, false, std::move(send));
}

void Work::send_test(const core::ReceiverSpec& receiver, const alerts::Delivery& test,
                     std::function<void(Result<std::string>)> done) {
  const core::Time began = io::Loop::now();
  sender_.send(
      receiver, test,
      [name = receiver.name, began, done = std::move(done)](const alerts::Receipt& receipt) {
        const auto took =
            std::to_string((io::Loop::now() - began) / std::chrono::milliseconds(1)) + " ms";
        if (receipt.result == core::DeliveryResult::Delivered) {
          return done(name + " took the test message after " + took +
                      (receipt.reason.empty() ? "" : "." + receipt.reason));
        }
        done(fail(Code::Io, name + " did not take it: " + receipt.reason));
      });
}

void Work::snapshot_file(std::function<void(Result<std::string>)> done) {
  group_->snapshot_file(std::move(done));
}

void Work::metrics(std::function<void(Result<api::Metrics>)> done) {
  group_->metrics([this, done = std::move(done)](Result<api::GroupMetrics> group) {
    if (!group) return done(std::unexpected(group.error()));
    const auto& tls = config_.certificates.tls;
    const auto until = tls == nullptr ? std::nullopt : std::optional(tls->own().until);
    done(api::Metrics{
        .version = FETTLE_VERSION,
        .group = std::move(*group),
        .work = {ready_, observer_.counts(), api::loop_metrics(loop_), until,
                 observer_.host_readings(), directors_.gateway_metrics(), traffic_.metrics()},
        .process = io::process_usage()});
  });
}

void Work::parse(std::vector<core::SourceFile> files, std::function<void(api::ParseOutcome)> done) {
  auto outcome = std::make_shared<api::ParseOutcome>();
  const bool queued = parser_.submit(
      loop_,
      [outcome, files = std::move(files)] {
        spec::Parsed parsed = spec::parse(files, spec::Strictness::Apply);
        outcome->spec = std::move(parsed.spec);
        for (const spec::Diagnostic& one : parsed.diagnostics) {
          outcome->errors.push_back(to_string(one));
        }
        for (const spec::Diagnostic& one : parsed.warnings) {
          outcome->warnings.push_back(to_string(one));
        }
      },
      [outcome, done] { done(std::move(*outcome)); });
  if (!queued) loop_.post([done] { done({{}, {"this member is overloaded"}}); });
}

}  // namespace fettle::daemon
