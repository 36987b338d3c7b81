#include "directors/files/listing.h"

#include <algorithm>
#include <charconv>
#include <numeric>
#include <sstream>
#include <utility>

namespace fettle::directors {
namespace {

constexpr std::uint32_t kHundredths = 100;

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
}

/// A note is `maint own 1 now 100 wrote 1`. One that is damaged counts as none.
Roster::State Roster::state_of(const Listed& server, const std::string& note, std::uint32_t usual) {
  std::istringstream words(note);
  std::string admin, label;
  State state;
  std::uint32_t wrote = 0;
  words >> admin >> label >> state.own >> label >> state.now >> label >> wrote;
  if (words.fail() || state.own == 0 || state.own > kFileWeightMax ||
      state.now > state.own * kHundredths) {
    admin = "ready";
    wrote = state.own = server.weight > 0 ? server.weight : usual;
    state.now = state.own * kHundredths;
  }
  state.disabled = admin == "disabled";
  if (admin != "ready") state.admin = admin == "drain" ? ServerAdmin::Drain : ServerAdmin::Maint;
  if (server.weight > 0 && server.weight != wrote) {
    state.own = server.weight;
    if (state.now > 0) state.now = state.own * kHundredths;
  }
  if (server.down == (state.is_down() || server.unresolved)) return state;
  state.disabled = server.down;
  state.admin = server.down ? ServerAdmin::Maint : ServerAdmin::Ready;
  if (state.now == 0) state.now = state.own * kHundredths;
  return state;
}

Survey Roster::survey() const {
  Survey survey;
  survey.process = id_.empty() ? "unedited" : id_;
  survey.sticky = listing_.sticky;
  survey.counts_running = false;
  survey.marks_diversions = true;
  for (const Listed& server : listing_.servers) {
    const State& state = states_.at(server.address);
    core::ServerLook& look = survey.servers[server.address];
    look.weight = state.now;
    look.view.admin = state.admin;
    look.view.sends = !state.is_down() && !server.unresolved;
    if (!state.is_down() && server.unresolved) look.view.why_not = "its name does not resolve";
    look.out_by_weight = state.admin == ServerAdmin::Ready && state.now == 0;
    if (look.out_by_weight) look.view.why_not = kWeightIsZero;
    look.view.weight = state.own * kHundredths;
    look.view.backup = server.backup;
    look.view.disabled = state.disabled;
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
  const bool other_serves = std::ranges::any_of(listing_.servers, [&](const Listed& one) {
    return one.address != address && !one.unresolved && !states_.at(one.address).is_down();
  });
  server->unresolved = other_serves || states_.at(address).is_down();
  return server->unresolved;
}

bool Roster::retry_unresolved() {
  bool any = false;
  for (Listed& server : listing_.servers) {
    if (!server.unresolved || states_.at(server.address).is_down()) continue;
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
  for (const auto& [address, state] : states_) unit = std::gcd(unit, wanted(state));
  Listing next = listing_;
  next.notes = {"id " + (id_.empty() ? generation : id_), "generation " + generation};
  for (Listed& server : next.servers) {
    const State& state = states_.at(server.address);
    server.down = state.is_down() || server.unresolved;
    server.weight = std::min(wanted(state) / unit, kFileWeightMax);
    const bool plain = server.weight == state.own && state.now == state.own * kHundredths;
    if (plain && !server.unresolved && (state.disabled || !server.down)) continue;
    next.notes.push_back(server.address + " " +
                         std::string(state.disabled ? "disabled" : to_string(state.admin)) +
                         " own " + std::to_string(state.own) + " now " + std::to_string(state.now) +
                         " wrote " + std::to_string(server.weight));
  }
  return next;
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
