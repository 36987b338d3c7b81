#include "directors/nginx/upstream_file.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/text.h"
#include "directors/nginx/advice.h"
#include "directors/nginx/config.h"

namespace fettle::directors::nginx {
namespace {

constexpr std::string_view kWeightIs = "weight=";
constexpr std::string_view kReadBackMark = " # fettle: read-back\n";
/// nginx resolves even the name of a server that is `down`. This turns the name into the path of a
/// Unix socket, which need not exist.
constexpr std::string_view kUnresolved = "unix:/fettle-unresolved/";
/// The same for an operator's line while its replicas have lines of their own, which end so.
constexpr std::string_view kExpanded = "unix:/fettle-replicas/";
constexpr std::string_view kReplicaMark = " # fettle: replica of ";
constexpr std::string_view kLogOffMark = "# fettle was removed: ";

Result<Directive> upstream_of(const std::string& text, const std::string& file) {
  FETTLE_TRY(Directives directives, parse_config(text, file));
  std::erase_if(directives, [](const Directive& one) { return one.name != "upstream"; });
  if (directives.size() > 1) {
    return fail(Code::Invalid, directives.at(1).place() +
                                   ": a second `upstream` block; give each a file of its own");
  }
  if (directives.empty() || !directives.front().is_block || directives.front().first().empty()) {
    return fail(Code::Invalid, file + ":1: there is no `upstream NAME { … }` block");
  }
  if (has_control(directives.front().first())) {
    return fail(Code::Invalid, directives.front().place() + ": the name has a control character");
  }
  return std::move(directives.front());
}

std::string with_port(const std::string& text) {
  return text.ends_with(']') || !text.contains(':') ? text + ":80" : text;
}

/// kUnresolved, kExpanded, or empty.
std::string_view prefix_of(const Directive& server) {
  for (const std::string_view prefix : {kUnresolved, kExpanded}) {
    if (server.first().starts_with(prefix)) return prefix;
  }
  return "";
}

/// nginx sends no new request to a server with `drain`.
bool takes_out(const std::string& word) { return word == "down" || word == "drain"; }

/// Empty: Fettle has not added this line.
std::string group_of(std::string_view text, const Directive& server) {
  if (!text.substr(server.end).starts_with(kReplicaMark)) return "";
  text.remove_prefix(server.end + kReplicaMark.size());
  return std::string(text.substr(0, text.find_first_of(" \t\r\n")));
}

/// Empty for a Unix socket, which is no node.
std::string address_of(const Directive& server) {
  const std::string text = server.first().substr(prefix_of(server).size());
  return server.name != "server" || text.starts_with("unix:") ? "" : with_port(text);
}

Result<Listed> listed_of(const Directive& server) {
  Listed listed{.address = address_of(server), .unresolved = prefix_of(server) == kUnresolved};
  if (!is_plain_address(listed.address)) {
    return fail(Code::Invalid,
                server.place() + ": '" + printable(server.first()) + "' is no address");
  }
  for (const Word& word : server.arguments | std::views::drop(1)) {
    listed.down = listed.down || takes_out(word.text);
    listed.backup = listed.backup || word.text == "backup";
    if (!word.text.starts_with(kWeightIs)) continue;
    listed.weight = weight_in(word.text.substr(kWeightIs.size())).value_or(0);
    if (listed.weight > 0) continue;
    return fail(Code::Invalid,
                server.place() + ": a weight must be 1 to " + std::to_string(kFileWeightMax));
  }
  return listed;
}

/// Edits from the end of the directive, so that the earlier offsets stay right.
void edit_server(std::string& text, const Directive& server, const Listed& wanted,
                 std::string_view prefix) {
  const auto has = [&](auto matches) {
    return std::ranges::any_of(server.arguments, matches, &Word::text);
  };
  const std::string weight = std::string(kWeightIs) + std::to_string(wanted.weight);
  std::string added;
  if (wanted.weight != 1 &&
      !has([](const std::string& word) { return word.starts_with(kWeightIs); })) {
    added += " " + weight;
  }
  if (wanted.down && !has(takes_out)) added += " down";
  text.insert(server.arguments.back().end, added);
  for (const Word& word : server.arguments | std::views::drop(1) | std::views::reverse) {
    if (word.text.starts_with(kWeightIs) && word.text != weight) {
      text.replace(word.begin, word.end - word.begin, weight);
    } else if (takes_out(word.text) && !wanted.down) {
      const std::size_t begin = text.find_last_not_of(" \t", word.begin - 1) + 1;
      text.erase(begin, word.end - begin);
    }
  }
  const std::size_t name = text.find_first_not_of("\"'", server.arguments.front().begin);
  text.replace(name, prefix_of(server).size(), prefix);
}

/// With the group's parameters, on one line.
std::string replica_line(std::string_view text, const Directive& group, const Listed& replica) {
  std::string line =
      "server " + std::string(replica.unresolved ? kUnresolved : "") + replica.address;
  for (const Word& word : group.arguments | std::views::drop(1)) {
    if (takes_out(word.text) || word.text.starts_with(kWeightIs)) continue;
    line.append(" ").append(text.substr(word.begin, word.end - word.begin));
  }
  if (replica.weight != 1)
    line.append(" ").append(kWeightIs).append(std::to_string(replica.weight));
  return line.append(replica.down ? " down;" : ";").append(kReplicaMark).append(replica.replica_of);
}

/// They stand before the group's line, and each ends with that line's indentation.
std::string replica_lines(std::string_view text, const Directive& group, const Listing& listing) {
  const std::size_t indent = text.find_last_not_of(" \t", group.begin - 1) + 1;
  std::string lines;
  for (const Listed& server : listing.servers) {
    if (server.replica_of != address_of(group)) continue;
    lines.append(replica_line(text, group, server)).append(text.contains("\r\n") ? "\r\n" : "\n");
    lines.append(text.substr(indent, group.begin - indent));
  }
  return lines;
}

/// `next` is still as `text` up to the end of this directive.
void edit_line(std::string& next, std::string_view text, const Directive& one,
               const Listing& listing) {
  const std::string address = address_of(one);
  const auto group = std::ranges::find(listing.expanded, address, &Listed::address);
  const auto wanted = std::ranges::find(listing.servers, address, &Listed::address);
  const bool is_replica = wanted == listing.servers.end() || !wanted->replica_of.empty();
  if (group != listing.expanded.end()) {
    edit_server(next, one, {.down = true, .weight = group->weight}, kExpanded);
    next.insert(one.begin, replica_lines(text, one, listing));
  } else if (!is_replica) {
    edit_server(next, one, *wanted, wanted->unresolved ? kUnresolved : "");
  } else if (!address.empty() && !group_of(text, one).empty()) {
    const std::size_t after = next.find_first_not_of(" \t", next.find('\n', one.end) + 1);
    next.erase(one.begin, after - one.begin);
  }
}

/// nginx must resolve it.
bool has_host_name(const Listed& server) {
  return !server.unresolved && !server.address.starts_with('[') &&
         server.address.find_first_not_of("0123456789.:") != std::string::npos;
}

/// A replica whose group's line is gone is an ordinary server.
void drop_lost_groups(Listing& listing) {
  for (Listed& server : listing.servers) {
    if (std::ranges::count(listing.expanded, server.replica_of, &Listed::address) == 0) {
      server.replica_of.clear();
    }
  }
}

}  // namespace

Result<Listing> parse_upstream(const std::string& text, const std::string& file) {
  FETTLE_TRY(const Directive upstream, upstream_of(text, file));
  Listing listing;
  listing.scope = upstream.first();
  listing.notes = notes_in(text, listing.scope);
  std::set<std::string> seen;
  for (const Directive& one : upstream.block) {
    if (one.name == "include") {
      return fail(Code::Invalid,
                  one.place() + ": the servers must stand in this file, not in an `include`");
    }
    listing.sticky = listing.sticky || one.name.ends_with("hash") || one.name == "sticky";
    listing.keeps_connections = listing.keeps_connections || one.name == "keepalive";
    if (address_of(one).empty()) continue;
    FETTLE_TRY(Listed server, listed_of(one));
    if (!seen.insert(server.address).second) {
      return fail(Code::Invalid,
                  one.place() + ": " + server.address + " is listed twice; use `weight=`");
    }
    server.replica_of = group_of(text, one);
    if (prefix_of(one) == kExpanded) server.down = false;
    (prefix_of(one) == kExpanded ? listing.expanded : listing.servers).push_back(std::move(server));
  }
  drop_lost_groups(listing);
  if (seen.empty()) {
    return fail(Code::Invalid, upstream.place() + ": the block has no `server` with an address");
  }
  return listing;
}

Result<std::string> render_upstream(const std::string& text, const std::string& file,
                                    const Listing& listing, std::uint16_t read_back) {
  FETTLE_TRY(const Directive upstream, upstream_of(text, file));
  std::string next = text;
  for (const Directive& one : std::views::reverse(upstream.block))
    edit_line(next, text, one, listing);
  if (const std::size_t mark = next.find(kReadBackMark); mark != std::string::npos) {
    const std::size_t begin = next.rfind('\n', mark) + 1;
    next.erase(begin, mark + kReadBackMark.size() - begin);
  }
  next = with_notes(next, listing);
  if (read_back == 0) return next;
  return next + "server { listen " + std::to_string(read_back) + "; access_log off; return 200 " +
         listing.generation() + "; }" + std::string(kReadBackMark);
}

std::string with_request_log(std::string_view text, bool on) {
  std::string result;
  while (!text.empty()) {
    std::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    text.remove_prefix(line.size());
    const auto parsed = parse_config(line, "");
    if (!on && parsed && parsed->size() == 1 && parsed->front().first().starts_with(kLogSocket)) {
      result += kLogOffMark;
    }
    if (on && line.starts_with(kLogOffMark)) line.remove_prefix(kLogOffMark.size());
    result += line;
  }
  return result;
}

bool names_a_host(const Listing& listing) {
  return std::ranges::any_of(listing.servers, has_host_name);
}

std::string unresolved_server(const Error& error, const Listing& listing) {
  constexpr std::string_view kNotFound = "host not found in upstream \"";
  if (const std::size_t at = error.what.find(kNotFound); at != std::string::npos) {
    const std::size_t name = at + kNotFound.size();
    return with_port(error.what.substr(name, error.what.find('"', name) - name));
  }
  // A name server may not respond at all to the name of a stopped container.
  const auto suspect = std::ranges::find_if(
      listing.servers, [](const Listed& server) { return server.down && has_host_name(server); });
  return error.code == Code::Timeout && suspect != listing.servers.end() ? suspect->address : "";
}

}  // namespace fettle::directors::nginx
