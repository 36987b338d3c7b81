// Group posts each call of the work loop to the group loop, and posts the answer back.
#include "daemon/common/overload.h"
#include "daemon/voter/group.h"

namespace fettle::daemon {

void Group::ask(group::WriteDone done, std::function<void(group::WriteDone)> task) {
  const auto back = [this, done](const Result<core::ClientAnswer>& answer) {
    to_work([done, answer] { done(answer); });
  };
  post_or_refuse(loop_, work_, [task = std::move(task), back] { task(back); }, std::move(done));
}

void Group::write(core::Command command, std::string key, core::Caller caller,
                  group::WriteDone done) {
  ask(std::move(done), [this, command = std::move(command), key,
                        caller = std::move(caller)](group::WriteDone back) mutable {
    voter_.write(std::move(command), key, std::move(back), std::move(caller));
  });
}

void Group::change_members(api::MemberChange change,
                           std::function<void(Result<std::string>)> done) {
  ask(as_text(std::move(done)),
      [this, change](group::WriteDone back) { voter_.change_members(change, std::move(back)); });
}

void Group::transfer(std::string to, std::function<void(Result<std::string>)> done) {
  ask(as_text(std::move(done)),
      [this, to](group::WriteDone back) { voter_.transfer(to, std::move(back)); });
}

void Group::hand_over(std::function<void()> done) {
  if (!loop_.post([this, done] { voter_.hand_over([this, done] { to_work(done); }); })) done();
}

void Group::report(std::vector<core::Opinion> opinions) {
  loop_.post([this, all = std::move(opinions)]() mutable { voter_.report(std::move(all)); });
}

void Group::report_replicas(std::map<std::string, core::Replicas> replicas) {
  loop_.post([this, replicas = std::move(replicas)] { voter_.report_replicas(replicas); });
}

void Group::report_directors(std::map<std::string, core::DirectorView> views) {
  loop_.post([this, all = std::move(views)]() mutable { voter_.report_directors(std::move(all)); });
}

void Group::answer(core::TaskKey key, core::TaskResult result) {
  loop_.post([this, key, result = std::move(result)] { voter_.answer(key, result); });
}

void Group::alert_finished(core::command::AlertFinished finished) {
  loop_.post_always([this, finished = std::move(finished)] { voter_.alert_finished(finished); });
}

void Group::take_files(OwnFiles files) {
  loop_.post([this, files = std::move(files)] {
    voter_.take_files(files.facts, files.spec, files.agent_rights);
    if (files.apply && files.spec) voter_.apply_files();
  });
}

void Group::use(std::shared_ptr<io::TlsContext> tls) {
  if (links_ != nullptr) loop_.post([this, tls = std::move(tls)] { links_->use(tls); });
}

void Group::change_facts(std::function<void(core::MemberFacts&)> change) {
  loop_.post([this, change = std::move(change)] { voter_.change_facts(change); });
}

void Group::snapshot_file(std::function<void(Result<std::string>)> done) {
  readers_.snapshot_file(std::move(done));
}

void Group::applied(std::function<void(Index, core::Time)> done) {
  loop_.post([this, done = std::move(done)] {
    to_work([done, index = voter_.applied(), now = engine_.state().now] { done(index, now); });
  });
}

void Group::directors(DirectorWatches done) {
  loop_.post([this, done = std::move(done)] {
    to_work([done, index = voter_.applied(), watches = engine_.director_watches(self())] {
      done(index, watches);
    });
  });
}

void Group::read(api::Question question, bool linearizable, api::ReadDone done) {
  readers_.read(question, linearizable, std::move(done));
}

void Group::read_kv(api::KvQuery query, bool linearizable,
                    std::function<void(Result<api::KvRead>)> done) {
  readers_.read_kv(query, linearizable, std::move(done));
}

void Group::catch_up(std::function<void(bool)> done) { readers_.catch_up(std::move(done)); }

Readers::Asks Group::readers_ask() {
  return {
      .do_read = [this](bool linearizable,
                        group::ReadReady ready) { voter_.read(linearizable, std::move(ready)); },
      .status = [this] { return status(); },
      .stale_ms = [this] { return stale_ms(); },
      .term_at = [this](Index index) { return term_at(index); },
      .send = [this](const std::string& agent,
                     const wire::Frame& frame) { links_->send_to_agent(agent, frame); },
      .may_write =
          [this](const std::string& agent) {
            return voter_.config().agent_rights.may_write(agent);
          }};
}

}  // namespace fettle::daemon
