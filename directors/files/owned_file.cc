#include "directors/files/owned_file.h"

#include <unistd.h>

#include <algorithm>
#include <random>
#include <sstream>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "directors/files/side_files.h"

namespace fettle::directors {
namespace {

std::string new_generation() {
  std::random_device random;
  std::ostringstream text;
  constexpr unsigned kFullWidth = 1U << 31U;
  text << std::hex << (random() | kFullWidth) << (random() | kFullWidth);
  return text.str();
}

std::string backup_of(const std::string& path) {
  return path.contains("/.fettle/") ? path + ".old" : side_file(path, ".old");
}

bool has_backup(const std::string& path) { return access(backup_of(path).c_str(), F_OK) == 0; }

std::vector<std::string> hidden_in(const Listing& listing) {
  std::vector<std::string> hidden;
  for (const Listed& server : listing.servers) {
    if (server.unresolved) hidden.push_back(server.address);
  }
  return hidden;
}

}  // namespace

Status OwnedFile::Backoff::note(Status result) {
  const bool costs_nothing = result || result.error().code == Code::Unreachable;
  pause = costs_nothing ? core::Duration{0} : std::clamp(pause * 2, kRetryAfter, kRetryMax);
  until = io::Loop::now() + pause;
  failure = std::move(result);
  return failure;
}

void OwnedFile::follow(const ServerContainers& containers) {
  const std::scoped_lock lock(containers_mutex_);
  if (containers_ != nullptr && *containers_ == containers) return;
  containers_ = std::make_shared<const ServerContainers>(containers);
}

std::shared_ptr<const ServerContainers> OwnedFile::containers() const {
  const std::scoped_lock lock(containers_mutex_);
  return containers_;
}

Roster OwnedFile::roster_of(const Listing& listing) const {
  Roster roster(listing);
  if (const auto known = containers()) roster.take(*known);
  return roster;
}

Status OwnedFile::activate(FileBalancer& balancer, const Listing& listing) {
  const core::Time until = io::Loop::now() + kActivationMax;
  bool stopped = false;
  if (tolerates_stopped_) {
    Observation unused;
    const Status runs = balancer.observe(listing, false, unused, until);
    stopped = !runs && runs.error().code == Code::Unreachable;
  }
  auto addresses = roster_of(listing).addresses_in_traffic();
  const Obsolete obsolete = [&] { return roster_of(listing).names_stopped(); };
  // A gateway's own file is written by activate(), so that is called all the same.
  Status done = balancer.activate_unless(obsolete, listing, stopped ? io::Loop::now() : until);
  if (done) {
    loaded_ = std::move(addresses);
    needs_activation_ = false;
  }
  return stopped && (done || done.error().code != Code::Refused) ? Status{} : done;
}

Result<OwnedFile::Contents> OwnedFile::read(const FileBalancer& balancer, bool may_be_missing) {
  auto text = read_owned(balancer.path());
  if (!text && text.error().code == Code::NotFound && may_be_missing) return Contents{};
  if (!text) return std::unexpected(text.error());
  FETTLE_TRY(Listing listing, balancer.parse(*text));
  return Contents{.text = std::move(*text), .listing = std::move(listing)};
}

Result<OwnedFile::Contents> OwnedFile::rendered(const FileBalancer& balancer,
                                                const Contents& contents, const Roster& roster) {
  const Listing wanted = roster.listing(new_generation());
  FETTLE_TRY(std::string text, balancer.render(contents.text.value_or(""), wanted));
  auto written = balancer.parse(text);
  if (!written || wanted.servers.empty() ||
      !std::ranges::is_permutation(Roster(*written).listing("").servers,
                                   Roster(wanted).listing("").servers)) {
    return fail(Code::Refused,
                balancer.path() + ": Fettle cannot edit this layout, and has left it alone");
  }
  return Contents{.text = std::move(text), .listing = std::move(*written)};
}

Status OwnedFile::settle(FileBalancer& balancer, Contents& contents, bool is_stale) {
  if (!contents.text) return {};
  const bool is_due = is_stale || needs_activation_ || has_backup(balancer.path());
  if (!is_due && in_force_.value_or(*contents.text) == *contents.text) {
    in_force_ = contents.text;
    return {};
  }
  if (std::exchange(settled_text_, *contents.text) != *contents.text) settling_ = {};
  if (settling_.holds()) return settling_.failure;
  Status done = make_side_folder(balancer.path());
  if (done) done = activate(balancer, contents.listing);
  if (!done && (roster_of(contents.listing).names_stopped() ||
                !balancer.unresolved_by(done.error(), contents.listing).empty())) {
    done = commit(balancer, contents, roster_of(contents.listing));
  }
  if (!done) done.error().what = balancer.path() + " is not in force: " + done.error().what;
  FETTLE_CHECK(settling_.note(std::move(done)));
  remove_side_file(backup_of(balancer.path()));
  in_force_ = contents.text;
  return {};
}

/// Of servers that are no containers, only the load balancer can tell which names it resolves, and
/// it tells one at a time.
Status OwnedFile::commit(FileBalancer& balancer, Contents& contents, Roster roster) {
  const bool in_force =
      in_force_ == contents.text && !needs_activation_ && !has_backup(balancer.path());
  if (!tolerates_stopped_) roster.retry_unresolved();
  for (std::size_t tries = 0;; ++tries) {
    if (roster.names_stopped() && !roster.follow(true))
      return only_write(balancer, contents, roster);
    Status done = replace(balancer, contents, roster);
    if (done || tries == kUnresolvedMax) return done;
    if (const auto known = containers()) roster.take(*known);
    if (roster.names_stopped()) continue;
    const std::string server = balancer.unresolved_by(done.error(), roster.listing(""));
    if (!roster.mark_unresolved(server)) return done;
    if (in_force && roster.says_the_same(Roster(contents.listing))) {
      remove_side_file(backup_of(balancer.path()));
      return {};
    }
  }
}

void OwnedFile::retry_unresolved(FileBalancer& balancer, Contents& contents) {
  if (io::Loop::now() < unresolved_due_ || !roster_of(contents.listing).retry_unresolved()) return;
  // A failure leaves the side file, so the next survey reports it if it lasts.
  std::ignore = commit(balancer, contents, roster_of(contents.listing));
  unresolved_due_ = io::Loop::now() + kUnresolvedEvery;
}

Status OwnedFile::replace(FileBalancer& balancer, Contents& contents, const Roster& roster) {
  const std::string path = balancer.path();
  const std::string old = contents.text.value_or("");
  FETTLE_TRY(Contents next, rendered(balancer, contents, roster));
  FETTLE_CHECK(replace_file(backup_of(path), old));
  if (read_owned(path).value_or("") != old) {
    return fail(Code::Refused, path + " was edited during the change");
  }
  Status done = replace_file(path, *next.text);
  if (done) done = activate(balancer, next.listing);
  // A file that only got its generation stays, so that it is confirmed once it is included.
  const bool is_first_generation = !done && done.error().code == Code::InDoubt &&
                                   contents.listing.generation().empty() &&
                                   roster.says_the_same(Roster(contents.listing));
  if (done || is_first_generation) {
    remove_side_file(backup_of(path));
    contents = std::move(next);
    in_force_ = contents.text;
    needs_activation_ = false;
    return {};
  }
  // The backup stays, so that surveys fail until settle() can activate the old text: until then no
  // change would succeed. A new file stays too, since its gateway may need it to start.
  if (!contents.text || read_owned(path).value_or("") != next.text) return done;
  FETTLE_CHECK(replace_file(path, old));
  if (done.error().code != Code::Refused) return done;
  return fail(Code::Refused, done.error().what + "; " + path + " is as before");
}

Status OwnedFile::only_write(const FileBalancer& balancer, Contents& contents,
                             const Roster& roster) {
  const std::string path = balancer.path();
  if (!roster.says_the_same(Roster(contents.listing))) {
    FETTLE_TRY(Contents next, rendered(balancer, contents, roster));
    if (read_owned(path).value_or("") != contents.text) {
      return fail(Code::Refused, path + " was edited during the change");
    }
    FETTLE_CHECK(replace_file(path, *next.text));
    contents = std::move(next);
    needs_activation_ = true;
  }
  loaded_.clear();
  settling_ = following_ = {};
  return {};
}

Status OwnedFile::follow_spec(FileBalancer& balancer, Contents& contents, const Expected& expected,
                              bool only_reads) {
  if (contents.text && contents.listing.scope != expected.service) {
    return fail(Code::Conflict, balancer.path() + " belongs to the service '" +
                                    printable(contents.listing.scope) +
                                    "'. Give each service a file of its own, or remove the file");
  }
  Listing listing = contents.listing;
  listing.scope = expected.service;
  listing.requests = expected.requests;
  const Listing before = Roster(contents.listing).listing("");
  Roster roster(std::move(listing));
  roster.replace_servers(expected.servers);
  if (roster.listing("") == before) return {};
  if (following_.holds()) return following_.failure;
  if (!only_reads) return following_.note(commit(balancer, contents, roster));
  contents = {.text = std::nullopt, .listing = roster.listing("")};
  return {};
}

Status OwnedFile::follow_containers(FileBalancer& balancer, Contents& contents,
                                    const Roster& wanted) {
  const bool same_lines = wanted.says_the_same(Roster(contents.listing));
  if (same_lines && wanted.addresses_in_traffic() == loaded_) return {};
  const auto known = containers();
  const bool is_news = known != followed_;
  if (!is_news && following_.holds()) return following_.failure;
  const core::Duration gap = followed_in_vain_ && !is_news ? kUnresolvedEvery : kFollowGap;
  if (io::Loop::now() < followed_at_ + gap) return following_.failure;
  followed_ = known;
  const std::optional<std::string> before = contents.text;
  needs_activation_ = needs_activation_ || same_lines;
  if (is_news) settling_ = {};
  const Status done =
      same_lines ? settle(balancer, contents, false) : commit(balancer, contents, wanted);
  followed_in_vain_ = !same_lines && contents.text == before;
  followed_at_ = io::Loop::now();
  return following_.note(done);
}

/// In observe mode the file has the operator's own lines, unless an order needs others.
Status OwnedFile::stand_back(FileBalancer& balancer, Contents& contents) {
  Roster plain = roster_of(contents.listing);
  plain.withdraw(false);
  if (plain.says_the_same(Roster(contents.listing)) || plain.names_stopped()) return {};
  if (following_.holds()) return following_.failure;
  return following_.note(commit(balancer, contents, plain));
}

Status OwnedFile::keep_current(FileBalancer& balancer, Contents& contents, bool is_watch,
                               core::Time until) {
  if (tolerates_stopped_) return settle(balancer, contents, false);
  if (is_watch && !log_switched_on_) {
    const Result<bool> switched = balancer.switch_log(true);
    log_switched_on_ = switched.has_value();
    needs_activation_ = needs_activation_ || switched.value_or(false);
  }
  const bool runs = !balancer.is_stopped(until);
  const auto known = containers();
  const bool observes = known && !known->empty() && known->begin()->second.observes;
  Roster wanted = roster_of(contents.listing);
  if (observes || (!known && !runs)) wanted.withdraw(false);
  // Once the last replica is removed, nothing shows any more that its group's line is a
  // container's.
  const bool is_idle =
      known && !observes &&
      (!wanted.follow(runs) || (known->empty() && idle_text_ == contents.text && contents.text));
  if (is_idle || !runs) {
    FETTLE_CHECK(only_write(balancer, contents, wanted));
    idle_text_ = is_idle ? contents.text : std::nullopt;
    return {};
  }
  idle_text_.reset();
  if (observes) {
    FETTLE_CHECK(stand_back(balancer, contents));
  } else if (known) {
    FETTLE_CHECK(follow_containers(balancer, contents, wanted));
  }
  if (is_watch && balancer.needs_generation() && contents.listing.generation().empty()) {
    if (settling_.holds()) return settling_.failure;
    FETTLE_CHECK(settling_.note(commit(balancer, contents, roster_of(contents.listing))));
  }
  const bool stale = is_watch && balancer.is_stale(contents.listing, !in_force_);
  FETTLE_CHECK(settle(balancer, contents, stale));
  retry_unresolved(balancer, contents);
  return {};
}

void OwnedFile::check_writing(const std::string& path, Survey& survey) {
  if (io::Loop::now() >= writing_due_) {
    writable_ = try_writing(path);
    writing_due_ = io::Loop::now() + (writable_ ? kTryWritingEvery : kRetryAfter);
  }
  if (writable_) return;
  survey.faults.push_back("no change can be written: " + writable_.error().what);
  survey.confirmed = false;
}

Result<Observation> OwnedFile::observe(FileBalancer& balancer, const Expected& expected,
                                       bool requests, bool only_reads, core::Time until) {
  const bool follows = balancer.is_generated() && !expected.servers.empty();
  const bool is_watch = !only_reads && !expected.service.empty();
  FETTLE_TRY(Contents contents, read(balancer, follows));
  if (follows) FETTLE_CHECK(follow_spec(balancer, contents, expected, only_reads));
  if (!only_reads) FETTLE_CHECK(keep_current(balancer, contents, is_watch, until));
  Observation seen{.survey = roster_of(contents.listing).survey(),
                   .scope = contents.listing.scope,
                   .is_watch = is_watch};
  if (balancer.resolves_names()) {
    const auto known = containers();
    const ServerContainers all = known == nullptr ? ServerContainers{} : *known;
    seen.servers_at = addresses_.of(seen.survey, all, io::Loop::now());
    for (const auto& [name, container] : all) seen.containers.insert(name);
  }
  if (is_watch) check_writing(balancer.path(), seen.survey);
  const Status runs =
      contents.text ? balancer.observe(contents.listing, requests, seen, until) : Status{};
  if (runs || (tolerates_stopped_ && runs.error().code == Code::Unreachable)) return seen;
  return std::unexpected(runs.error());
}

Status OwnedFile::change(FileBalancer& balancer, const std::vector<ServerEdit>& edits) {
  auto contents = read(balancer, false);
  if (!contents) return fail(Code::Refused, contents.error().what);
  const bool follows = containers() != nullptr;
  Roster roster = roster_of(contents->listing);
  for (const ServerEdit& edit : edits) {
    if (!roster.apply(edit)) {
      return fail(Code::Refused, balancer.path() + " has no server " + printable(edit.server));
    }
  }
  if (follows && !roster.follow(true)) return only_write(balancer, *contents, roster);
  if (roster.says_the_same(Roster(contents->listing))) return settle(balancer, *contents, false);
  return commit(balancer, *contents, roster);
}

/// The load balancer goes on with what it has loaded.
Status OwnedFile::leave(const FileBalancer& balancer) {
  FETTLE_TRY(Contents contents, read(balancer, false));
  if (contents.listing.expanded.empty()) return {};
  Roster plain = roster_of(contents.listing);
  plain.withdraw(false);
  return only_write(balancer, contents, plain);
}

/// What resolves is put into force. The other names are only written back: the load balancer goes
/// on with what it has loaded, and its next reload is as it would be without Fettle.
Result<std::vector<std::string>> OwnedFile::withdraw(FileBalancer& balancer, bool logs,
                                                     bool only_reads) {
  const std::string path = balancer.path();
  FETTLE_TRY(Contents contents, read(balancer, false));
  Roster plain(contents.listing);
  plain.withdraw(true);
  const bool differs = !plain.says_the_same(Roster(contents.listing));
  std::vector<std::string> notes;
  if (logs) notes = balancer.other_log_lines(contents.listing, io::Loop::now() + kActivationMax);
  if (only_reads) {
    if (differs) notes.push_back(path + " would get its own `server` lines and names back");
    return notes;
  }
  FETTLE_TRY(needs_activation_, logs ? balancer.switch_log(false) : Result<bool>(false));
  // First by itself, since the file below may be rejected.
  Status loaded = settle(balancer, contents, false);
  if (differs) loaded = commit(balancer, contents, plain);
  const std::vector<std::string> hidden = hidden_in(contents.listing);
  FETTLE_CHECK(only_write(balancer, contents, plain));
  remove_side_file(backup_of(path));
  if (!hidden.empty()) {
    notes.push_back(path + " names " + few(hidden) +
                    " again, which the load balancer could not resolve. Start that server or "
                    "remove its line, and then reload: until then a reload or a restart fails");
  } else if (!loaded) {
    notes.push_back(path + " is restored, but not in force. Reload the load balancer after you " +
                    "have corrected this: " + loaded.error().what);
  }
  for (const Listed& group : contents.listing.expanded) {
    notes.push_back(path + " keeps a line for each replica of " + group.address +
                    ", because one of them is to stay out of traffic");
  }
  return notes;
}

}  // namespace fettle::directors
