#include "cli/setup/adopt/adopt.h"

#include <unistd.h>

#include "base/text.h"
#include "cli/setup/ask.h"
#include "cli/setup/cluster.h"
#include "cli/setup/look.h"
#include "cli/setup/unit/find_units.h"
#include "spec/forms.h"

namespace fettle::cli::setup::adopt {
namespace {

std::unexpected<Error> cannot_adopt(const RunningUp& up, const std::string& why) {
  const std::string which = up.name.empty()
                                ? "`fettle up` (PID " + std::to_string(up.pid) + " is a part)"
                                : "`fettle up --name " + up.name + "`";
  return fail(Code::Conflict, "Nothing was written. Setup cannot take over the engine of " +
                                  up.user.name + "'s " + which + ". " + why +
                                  "\nOr stop that `fettle up`, run its engine as a systemd unit, "
                                  "and run this command again.");
}

bool wants_adoption(const Options& options) {
  if (options.invite.empty() || options.only_nodes || !options.backends.empty()) return false;
  return options.replace || access(kMemberPath, F_OK) != 0;
}

Identity ask_engine(const Candidate& candidate, const Found& found) {
  const Listener* listener = engine_listener(candidate, found);
  if (listener == nullptr) return {};
  const Description& it = candidate.description;
  core::Address at = listener->address;
  if (spec::is_wildcard(at.host)) at.host = "127.0.0.1";
  const std::string key = it.secrets.contains("api_key") ? it.secrets.at("api_key") : "";
  if (has_control(key)) return {};
  Identity identity = ask_servers({{at, {}}}, key, spec::engines_with(it.file)).at(at).identity;
  identify_by_command(listener->command, identity);
  return identity;
}

}  // namespace

Result<std::vector<Candidate>> Adopter::describe(Options& options) const {
  const bool has_receiver = !options.receiver.empty();
  std::vector<Candidate> all;
  for (const RunningUp& up : ups_) {
    if (up.name.empty()) {
      return cannot_adopt(up,
                          "It is not installed. As that user, stop it, and start it again with "
                          "`--name NAME --install`. Then run this command again.");
    }
    if (std::ranges::count(ups_, up.name, &RunningUp::name) > 1)
      return cannot_adopt(up, "Another has that name too. Install one of them with a new --name.");
    const auto json = hand_over(up, kDescribe);
    if (!json) return cannot_adopt(up, json.error().what);
    const auto it = read_description(*json);
    if (!it) return cannot_adopt(up, it.error().what);
    all.push_back({up.name, up.user.name, up.unit, *it});
    if (has_receiver || it->receiver_kind.empty() || !it->secrets.contains("oncall_url")) continue;
    if (!has({"", it->secrets.at("oncall_url")}, options.receiver))
      return cannot_adopt(up, "Another engine has another receiver. Choose with --receiver URL.");
    options.receiver = it->secrets.at("oncall_url");
    options.receiver_kind = it->receiver_kind;
    if (const Status valid = check_options(options); !valid)
      return cannot_adopt(up, valid.error().what);
  }
  return all;
}

Status Adopter::plan_each(std::vector<Candidate> candidates, const Options& options,
                          const std::string& listen, Found& found) {
  const auto wanted = spec::read_listen_option("--listen", listen);
  if (found.units.program.empty()) found.units = read_moved_units();
  for (std::size_t i = 0; i < ups_.size(); ++i) {
    Candidate& candidate = candidates[i];
    candidate.identity = ask_engine(candidate, found);
    const Description& it = candidate.description;
    const bool is_opened = wanted && it.has_gateway && wanted->port == it.listen_port;
    auto adoption =
        plan_adoption(candidate, options, is_opened ? std::optional(*wanted) : std::nullopt, found);
    if (!adoption) return cannot_adopt(ups_[i], adoption.error().what);
    const std::string& unit = adoption->move.unit;
    if (!show_unit(unit, "FragmentPath")["FragmentPath"].empty())
      return cannot_adopt(ups_[i], "Its unit would be " + unit + ", which exists. Remove that.");
    for (const std::string& path : paths_of(*adoption)) {
      FETTLE_TRY(const auto text, read_if_there(path));
      if (text) found.files[path] = *text;
    }
    adoptions_.push_back(*std::move(adoption));
  }
  return {};
}

Result<Plan> Adopter::propose(Options& options, Found& found) {
  if (wants_adoption(options)) ups_ = find_running_ups();
  if (!ups_.empty() && geteuid() != 0)
    return fail(Code::Invalid, "Only root can plan to take over a `fettle up`. Use sudo.");
  FETTLE_TRY(std::vector<Candidate> candidates, describe(options));
  // A --listen with the port of an engine's clients is for that engine alone.
  const std::string listen = options.gateway.value_or("");
  const auto wanted = spec::read_listen_option("--listen", listen);
  for (const Candidate& one : candidates) {
    if (wanted && one.description.listen_port == wanted->port) options.gateway.reset();
  }
  FETTLE_TRY(found, look(options));
  if (ups_.empty()) return make_plan(found, options);
  FETTLE_CHECK(plan_each(std::move(candidates), options, listen, found));
  std::vector<Service> services;
  services.reserve(adoptions_.size());
  for (const Adoption& one : adoptions_) services.push_back(one.service);
  FETTLE_TRY(Plan plan, make_plan(found, options, services));
  const Status added = add_to_plan(adoptions_, found, options, plan);
  if (added) return plan;
  return fail(Code::Conflict, "Nothing was written. Setup cannot take over from `fettle up`. " +
                                  added.error().what);
}

Status Adopter::stop() {
  while (stopped_ < ups_.size()) {
    std::fprintf(stderr, "Stopping `fettle up --name %s`.\n", ups_[stopped_].name.c_str());
    FETTLE_CHECK(hand_over(ups_[stopped_++], kStop));
  }
  return {};
}

bool Adopter::have_left_addresses() const {
  std::set<std::uint16_t> ports;
  for (const auto& [inode, address] : read_listening("/proc/self")) ports.insert(address.port);
  return std::ranges::none_of(adoptions_, [&](const Adoption& one) {
    const Move& move = one.move.move;
    return ports.contains(move.listen.front().port) || ports.contains(move.engine.port);
  });
}

bool Adopter::have_ended() const { return std::ranges::all_of(ups_, has_ended); }

Status Adopter::resume() {
  Status result;
  for (std::size_t i = 0; i < stopped_; ++i) {
    if (const auto done = hand_over(ups_[i], kResume); !done)
      result = std::unexpected(done.error());
  }
  return result;
}

Words Adopter::finish() const {
  Words lines;
  for (const RunningUp& up : ups_) {
    if (const auto done = hand_over(up, kFinish); !done)
      lines.push_back("The disabled unit " + up.unit + " is left: " + done.error().what);
    lines.push_back("For the earlier history of " + up.name + ", run as " + up.user.name +
                    ": fettle --name " + up.name + " incidents");
  }
  return lines;
}

}  // namespace fettle::cli::setup::adopt
