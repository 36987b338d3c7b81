#include "daemon/look_around.h"

#include <set>

#include "core/engine/engine.h"
#include "core/health/director_hosts.h"
#include "core/repair/preflight.h"
#include "core/repair/runs.h"
#include "core/state/report_codec.h"
#include "daemon/common/group_side.h"
#include "daemon/work/at_hand.h"
#include "daemon/work/container_check.h"
#include "daemon/work/director_watcher.h"

namespace fettle::daemon {
namespace {

constexpr core::Duration kPatience = std::chrono::seconds(5);

/// A group of this member alone, in memory.
class Rehearsal {
 public:
  explicit Rehearsal(const MemberFiles& files)
      : engine_(),
        facts_{.name = files.member.name, .incarnation = "check", .allow = files.member.allow} {
    facts_.level = core::kEngineLevel;
    tell(core::command::Found{files.member.cluster, {facts_}});
    tell(core::command::RaiseLevel{core::kEngineLevel});
    tell(core::command::ApplySpec{.spec = *files.spec, .by = "check"});
    if (!files.member.files_are_spec()) leave_directors_of_others(*files.spec);
  }

  void tell(core::Command command) {
    const core::LogEntry entry{
        .level = state().level, .stamp = now_, .command = std::move(command)};
    engine_.apply(Index{++index_}, entry);
  }
  void report(core::HostProblems problems) {
    facts_.report.problems.merge(problems);
    tell(core::command::UpdateMembers{.facts = {facts_}});
  }
  /// Until a director that could not be asked counts as away.
  void wait() {
    now_ = now_ + core::kAwayAfter;
    tell(core::command::Wake{});
  }
  const core::State& state() const { return engine_.state(); }
  const std::string& self() const { return facts_.name; }
  std::vector<core::Watch> watches() const { return engine_.watches(facts_.name); }
  std::vector<core::DirectorWatch> director_watches() const {
    return engine_.director_watches(facts_.name);
  }

 private:
  void leave_directors_of_others(core::Spec spec) {
    for (core::ServiceSpec& service : spec.services) {
      if (core::director_hosts(state(), service).empty()) service.traffic = {};
    }
    tell(core::command::ApplySpec{.spec = std::move(spec), .any_base = true, .by = "check"});
  }

  core::Engine engine_;
  core::MemberFacts facts_;
  core::Time now_{1};
  std::uint64_t index_ = 0;
};

/// Looks once at everything, or for kPatience.
class Looks {
 public:
  Looks(Rehearsal& rehearsal, const MemberFiles& files)
      : rehearsal_(rehearsal),
        sender_(loop_, {poster_, mail_, load_secrets(files.member)}),
        directors_(
            {.loop = loop_,
             .resolver = resolver_,
             .files = worker_,
             .allow = &files.member.allow,
             .container_socket = &files.member.container_socket,
             .gateway_socket = &files.member.gateway_socket},
            [this](const GroupSide::DirectorWatches& done) {
              done(Index{1}, rehearsal_.director_watches());
            },
            [this](std::map<std::string, core::DirectorView> views) { take(std::move(views)); }),
        at_hand_(
            loop_, worker_, sender_,
            [this](const std::function<void(const core::NeededThings&)>& done) {
              done(core::needed_at(rehearsal_.state(), rehearsal_.self()));
            },
            [this](core::HostProblems lacks) {
              rehearsal_.report(std::move(lacks));
              looked_at_hand_ = true;
              end_if_done();
            }),
        containers_(loop_, rehearsal_.self(),
                    [this](core::HostProblems problems) {
                      rehearsal_.report(std::move(problems));
                      inspected_ = true;
                      end_if_done();
                    }),
        patience_(loop_) {
    for (const auto& watch : rehearsal_.director_watches()) {
      if (!watch.kind.empty()) unseen_.insert(watch.service);
    }
    patience_.start(kPatience, [this] { loop_.stop(); });
    directors_.only_look();
    directors_.look();
    at_hand_.look(files.member.allow, load_secrets(files.member));
    containers_.configure(files.member.allow, files.member.container_socket);
    containers_.watch(rehearsal_.watches());
    loop_.run();
  }
  /// Why the requests of a service, or the container runtime, could not be heard.
  std::vector<std::string> unheard() const {
    std::vector<std::string> all;
    if (!inspected_) {
      all.push_back("the container runtime did not respond within " + core::to_string(kPatience));
    }
    for (const auto& [service, heard] : directors_.requests_heard()) {
      if (!heard.problem.empty() && seen_.contains(service)) {
        all.push_back("could not hear the requests of " + service + ": " + heard.problem);
      }
    }
    return all;
  }
  bool is_absent(const core::Concern& about) const {
    const auto problem = core::problem_of(about);
    return problem && containers_.is_absent(*problem);
  }

 private:
  void take(std::map<std::string, core::DirectorView> views) {
    for (const auto& [service, view] : views) {
      if (view.problem.empty()) seen_.insert(service);
      unseen_.erase(service);
    }
    rehearsal_.tell(core::command::Heard({rehearsal_.self(), std::move(views)}));
    end_if_done();
  }
  void end_if_done() {
    if (unseen_.empty() && looked_at_hand_ && inspected_) loop_.stop();
  }

  Rehearsal& rehearsal_;
  io::Loop loop_;
  io::Worker worker_{"fettle-files"};
  io::HttpPoster poster_{loop_};
  io::MailPoster mail_{loop_};
  alerts::Sender sender_;
  io::Resolver resolver_{loop_};
  DirectorWatcher directors_;
  AtHand at_hand_;
  ContainerCheck containers_;
  io::Timer patience_;
  std::set<std::string> unseen_;  // services whose director has not answered
  std::set<std::string> seen_;    // those whose director could be read
  bool looked_at_hand_ = false;
  bool inspected_ = false;
};

}  // namespace

Findings look_around(const MemberFiles& files) {
  if (files.member.is_agent() || !files.spec) return {};
  Rehearsal rehearsal(files);
  const Looks looks(rehearsal, files);
  rehearsal.wait();
  Findings found{.failures = looks.unheard(), .warnings = {}};
  for (const auto& [about, id] : rehearsal.state().troubles) {
    if (about.trouble == core::Trouble::Discovery) continue;  // the rehearsal has one member
    auto& sentences = looks.is_absent(about) ? found.warnings : found.failures;
    sentences.push_back(rehearsal.state().incidents.at(id).reason);
  }
  return found;
}

}  // namespace fettle::daemon
