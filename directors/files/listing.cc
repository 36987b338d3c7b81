#include "directors/files/listing.h"

#include <algorithm>
#include <charconv>
#include <numeric>
#include <sstream>
#include <utility>

namespace fettle::directors {
namespace {

constexpr const char* kAwaitsCanary = "it has not passed its first canary";
constexpr const char* kDoesNotRun = "its container does not run";

/// By their first word: `id`, `generation`, or an address.
std::map<std::string, std::string> notes_by_key(const std::vector<std::string>& notes) {
  std::map<std::string, std::string> by_key;
  for (const std::string& note : notes) {
    const std::size_t blank = note.find(' ');
    if (blank != std::string::npos) by_key[note.substr(0, blank)] = note.substr(blank + 1);
  }
  return by_key;
}

std::string note_prefix(const std::string& scope) { return "# fettle: " + scope + " "; }

/// Each line with its end.
std::vector<std::string_view> whole_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) {
    lines.push_back(text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1));
    text.remove_prefix(lines.back().size());
  }
  return lines;
}

}  // namespace

std::string Listing::generation() const { return notes_by_key(notes)["generation"]; }

Roster::Roster(Listing listing) : listing_(std::move(listing)) {
  auto notes = notes_by_key(listing_.notes);
  id_ = notes["id"];
  std::uint32_t usual = 1;
  for (const Listed& server : listing_.servers) usual = std::max(usual, server.weight);
  for (const Listed& server : listing_.servers) {
    states_[server.address] = state_of(server, notes[server.address], usual);
  }
  for (const auto& [address, text] : notes) {
    const std::optional<Note> note = states_.contains(address) ? std::nullopt : parse_note(text);
    if (!note || !is_plain_address(address) || !weight_of_group(note->group)) continue;
    states_[address] = note->state;
    implied_[address] = note->group;
  }
}

/// A note is `maint own 1 now 100 wrote 1`, and may go on with `waits` or `of GROUP`. One that is
/// damaged counts as none.
std::optional<Roster::Note> Roster::parse_note(const std::string& text) {
  std::istringstream words(text);
  std::string admin, label, more;
  Note note;
  State& state = note.state;
  words >> admin >> label >> state.own >> label >> state.now >> label >> note.wrote;
  if (words.fail() || state.own == 0 || state.own > kFileWeightMax ||
      state.now > state.own * kHundredths) {
    return std::nullopt;
  }
  words >> more >> note.group;
  state.waits = more == "waits";
  state.disabled = admin == "disabled";
  if (admin != "ready") state.admin = admin == "drain" ? ServerAdmin::Drain : ServerAdmin::Maint;
  return note;
}

std::string Roster::note_text(const std::string& address, const State& state, std::uint32_t wrote) {
  return address + " " + std::string(state.disabled ? "disabled" : to_string(state.admin)) +
         " own " + std::to_string(state.own) + " now " + std::to_string(state.now) + " wrote " +
         std::to_string(wrote) + (state.waits ? " waits" : "");
}

Roster::State Roster::state_of(const Listed& server, const std::string& note, std::uint32_t usual) {
  const std::uint32_t own = server.weight > 0 ? server.weight : usual;
  auto [state, wrote, group] = parse_note(note).value_or(
      Note{.state = {.own = own, .now = own * kHundredths}, .wrote = own});
  if (server.weight > 0 && server.weight != wrote) {
    state.own = server.weight;
    if (state.now > 0) state.now = state.own * kHundredths;
  }
  if (server.down == (state.is_down() || state.waits || server.unresolved)) return state;
  state.waits = false;
  state.disabled = server.down;
  state.admin = server.down ? ServerAdmin::Maint : ServerAdmin::Ready;
  if (state.now == 0) state.now = state.own * kHundredths;
  return state;
}

bool Roster::sends(const Listed& server) const {
  const State& state = states_.at(server.address);
  return !state.is_down() && !state.waits && !server.unresolved;
}

core::ServerLook Roster::look_of(const State& state) {
  core::ServerLook look;
  look.weight = state.now;
  look.view.admin = state.admin;
  look.view.sends = !state.is_down() && !state.waits;
  if (!state.is_down() && state.waits) look.view.why_not = kAwaitsCanary;
  look.out_by_weight = state.admin == ServerAdmin::Ready && state.now == 0;
  if (look.out_by_weight) look.view.why_not = kWeightIsZero;
  look.view.weight = state.own * kHundredths;
  look.view.disabled = state.disabled;
  return look;
}

core::ServerLook Roster::look_of_implied(const std::string& replica) const {
  const std::string& group = implied_.at(replica);
  const Listed* line = line_of(group);
  const bool group_is_out = line != nullptr && states_.at(group).is_down();
  core::ServerLook look = look_of(states_.at(group_is_out ? group : replica));
  look.view.backup = line != nullptr && line->backup;
  if (look.view.sends && (line == nullptr || line->unresolved || stopped_.contains(replica))) {
    look.view.sends = false;
    look.view.why_not = stopped_.contains(replica) ? kDoesNotRun : "it has no line in the file yet";
  }
  return look;
}

Survey Roster::survey() const {
  Survey survey;
  survey.process = id_.empty() ? "unedited" : id_;
  survey.sticky = listing_.sticky;
  survey.counts_running = false;
  survey.marks_diversions = true;
  for (const Listed& server : listing_.servers) {
    const State& state = states_.at(server.address);
    core::ServerLook& look = survey.servers[server.address] = look_of(state);
    look.view.backup = server.backup;
    if (state.is_down() || !server.unresolved) continue;
    look.view.sends = false;
    look.view.why_not =
        stopped_.contains(server.address) ? kDoesNotRun : "its name does not resolve";
  }
  for (const auto& [replica, group] : implied_) {
    survey.servers.erase(group);
    survey.servers[replica] = look_of_implied(replica);
  }
  return survey;
}

bool Roster::apply(const ServerEdit& edit) {
  const auto found = states_.find(edit.server);
  if (found == states_.end()) return false;
  State& state = found->second;
  if (edit.admin && std::exchange(state.admin, *edit.admin) != *edit.admin) state.disabled = false;
  if (edit.share > 0) state.now = state.own * std::min(edit.share, kHundredths);
  if (edit.weight) state.now = std::min(*edit.weight, state.own * kHundredths);
  return true;
}

void Roster::replace_servers(const std::map<std::string, std::string>& servers) {
  std::map<std::string, State> kept;
  std::map<std::string, std::string> was_at;  // by name
  for (const Listed& server : std::exchange(listing_.servers, {}))
    was_at[server.name] = server.address;
  for (const auto& [name, address] : servers) {
    const auto old = states_.find(was_at.contains(name) ? was_at.at(name) : address);
    const State state = old == states_.end() ? State{.now = kHundredths} : old->second;
    if (!kept.emplace(address, state).second) continue;
    listing_.servers.push_back({.address = address, .name = name});
  }
  states_ = std::move(kept);
}

/// If no name resolves, the name server is at fault, and the addresses in force are better.
bool Roster::mark_unresolved(const std::string& address) {
  const auto server = std::ranges::find(listing_.servers, address, &Listed::address);
  if (server == listing_.servers.end() || server->unresolved) return false;
  const bool other_serves = std::ranges::any_of(
      listing_.servers, [&](const Listed& one) { return one.address != address && sends(one); });
  server->unresolved = other_serves || states_.at(address).is_down();
  return server->unresolved;
}

bool Roster::retry_unresolved() {
  bool any = false;
  for (Listed& server : listing_.servers) {
    if (!server.unresolved || states_.at(server.address).is_down()) continue;
    if (stopped_.contains(server.address)) continue;
    server.unresolved = false;
    any = true;
  }
  return any;
}

/// While a server has only a share of its weight, all weights are scaled to the smallest whole
/// numbers. Some load balancers send a server's whole weight in a row.
Listing Roster::listing(const std::string& generation) const {
  const auto wanted = [](const State& state) {
    return state.now > 0 ? state.now : state.own * kHundredths;
  };
  std::uint32_t unit = kHundredths;
  for (const Listed& one : listing_.servers) unit = std::gcd(unit, wanted(states_.at(one.address)));
  Listing next = listing_;
  next.notes = {"id " + (id_.empty() ? generation : id_), "generation " + generation};
  for (Listed& server : next.servers) {
    const State& state = states_.at(server.address);
    server.down = !sends(server);
    server.weight = std::min(wanted(state) / unit, kFileWeightMax);
    const bool plain = server.weight == state.own && state.now == state.own * kHundredths;
    if (plain && !server.unresolved && (state.disabled || !server.down)) continue;
    next.notes.push_back(note_text(server.address, state, server.weight));
  }
  for (const auto& [replica, group] : implied_) {
    const State& state = states_.at(replica);
    if (state.is_steered()) next.notes.push_back(note_text(replica, state, 0) + " of " + group);
  }
  return next;
}

/// Lines keep their places in the file, so their order here means nothing.
bool Roster::says_the_same(const Roster& other) const {
  const Listing one = listing("");
  const Listing two = other.listing("");
  return std::ranges::is_permutation(one.servers, two.servers) &&
         std::ranges::is_permutation(one.notes, two.notes);
}

std::vector<std::string> notes_in(std::string_view text, const std::string& scope) {
  const std::string prefix = note_prefix(scope);
  std::vector<std::string> notes;
  for (std::string_view line : whole_lines(text)) {
    if (!line.starts_with(prefix)) continue;
    line.remove_prefix(prefix.size());
    notes.emplace_back(line.substr(0, line.find_first_of("\r\n")));
  }
  return notes;
}

std::string with_notes(std::string_view text, const Listing& listing) {
  const std::string prefix = note_prefix(listing.scope);
  const char* end = text.contains("\r\n") ? "\r\n" : "\n";
  std::string result;
  for (const std::string_view line : whole_lines(text)) {
    if (!line.starts_with(prefix)) result += line;
  }
  if (!result.ends_with('\n')) result += end;
  for (const std::string& note : listing.notes) result.append(prefix).append(note).append(end);
  return result;
}

bool is_plain_address(std::string_view address) {
  constexpr std::string_view kLetters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
  return address.find_first_not_of(kLetters) == std::string_view::npos &&
         address.rfind(':') != std::string_view::npos && !address.ends_with(']');
}

std::optional<std::uint32_t> weight_in(std::string_view text) {
  std::uint32_t weight = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), weight);
  if (error != std::errc{} || end != text.end() || weight > kFileWeightMax) return std::nullopt;
  return weight;
}

}  // namespace fettle::directors
