#include "spec/member_file.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "core/model/allow.h"
#include "core/model/ip_range.h"
#include "core/model/ports.h"
#include "core/model/unit_name.h"
#include "spec/key_places.h"
#include "spec/parse.h"
#include "spec/text.h"

namespace fettle::spec {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// `fettled.yaml:2:7: allow.units`.
std::string place_of(Reader& reader, const Value& value, const std::string& key) {
  return reader.report().file + ":" + std::to_string(value.place.line) + ":" +
         std::to_string(value.place.column) + ": " + reader.path_of(key);
}

/// Keeps what is accepted without effect, with its place, for the log.
void note_idle(Reader& reader, MemberFile& member, const std::vector<std::string>& keys) {
  for (const std::string& key : keys) {
    const Value* value = reader.take(key);
    if (value != nullptr) member.without_effect.push_back(place_of(reader, *value, key));
  }
}

void parse_spec_files(Reader& reader, MemberFile& member) {
  const std::vector<std::string> patterns = reader.texts("spec");
  for (std::size_t i = 0; i < patterns.size(); ++i) {
    const Value& spec = *reader.take("spec");
    const bool list = spec.kind == Value::Kind::List;
    const std::string place = place_of(reader, list ? spec.list[i] : spec,
                                       list ? "spec[" + std::to_string(i) + "]" : "spec");
    std::vector<std::string> each = read_paths(patterns[i]);
    if (each.size() < 2) each = {patterns[i]};
    for (std::string& pattern : each) member.spec_files.push_back({std::move(pattern), place});
  }
}

std::optional<core::Address> take_address(Reader& reader, const std::string& key,
                                          std::uint16_t usual_port,
                                          Scheme scheme = Scheme::Either) {
  reader.set_scheme(scheme);
  reader.set_usual_port(usual_port);
  const auto text = reader.key({.name = key, .type = core::OptionType::Address});
  return text ? parse_address(std::get<std::string>(*text)) : std::nullopt;
}

/// The API uses TLS beyond loopback, and only there.
Scheme scheme_of_api(Reader& listen) {
  const Value* api = listen.take("api");
  const auto address = read_address(api == nullptr ? "" : api->text, Scheme::Either);
  if (!address) return Scheme::Either;
  return core::is_loopback(address->host) ? Scheme::Http : Scheme::Https;
}

std::optional<core::Address> take_listener(Reader& reader, const std::string& key,
                                           std::uint16_t usual_port, Scheme scheme) {
  const Value* value = reader.take(key);
  if (value == nullptr) return std::nullopt;
  if (auto plain = read_listener(value->text, usual_port); plain && !value->text.contains('/')) {
    return *std::move(plain);
  }
  return take_address(reader, key, usual_port, scheme);
}

/// fettled binds its ports before it could look a name up.
void check_numeric(Reader& reader, const std::string& key, const core::Address& address) {
  if (is_numeric(address.host) || address.host == "localhost") return;
  reader.wrong(*reader.take(key), key, "'" + to_string(address) + "' has a name for its host",
               "an IP address of this host, and a port");
}

/// After `tls` and `cluster`: a founder's own address stands there.
void parse_listen(Report& report, const Value& value, MemberFile& member) {
  Reader reader(report, value, "listen");
  member.listen_cluster = take_listener(reader, "cluster", core::kClusterPort, Scheme::Either);
  if (member.listen_cluster && !member.tls_ca.empty() && !member.is_agent()) {
    check_numeric(reader, "cluster", *member.listen_cluster);
  }
  const bool founder =
      std::ranges::find(member.members, member.name, &MemberAddress::name) != member.members.end();
  const bool told = !member.is_agent() && !founder && member.listen_cluster.has_value();
  if (told && is_wildcard(member.listen_cluster->host)) {
    reader.wrong(*reader.take("cluster"), "cluster",
                 "'" + to_string(*member.listen_cluster) + "' is every address of this host",
                 "an address of this host, which others can reach");
  }
  if (const auto api = take_listener(reader, "api", core::kApiPort, scheme_of_api(reader))) {
    member.listen_api = *api;
    member.api_beyond_loopback = !core::is_loopback(api->host);
    if (member.api_beyond_loopback && member.tls_ca.empty()) {
      reader.wrong(*reader.take("api"), "api", "an api address beyond loopback needs `tls`",
                   "127.0.0.1:PORT, or the files of `fettle init tls`");
    } else {
      check_numeric(reader, "api", *api);
    }
  }
  member.listen_socket = reader.text_or("socket", member.listen_socket);
  if (const Value* socket = reader.take("socket");
      socket != nullptr &&
      !(member.listen_socket.starts_with('/') && is_socket(member.listen_socket))) {
    reader.wrong(*socket, "socket", socket->describe() + " does not fit",
                 "an absolute path of at most 107 bytes");
  }
}

/// Of election_timeout and heartbeat, one that stands alone takes the other with it.
void parse_pace(Reader& reader, MemberFile& member) {
  constexpr int kHeartbeatsPerTimeout = 5;
  constexpr milliseconds kTimeoutMin(20);
  core::Duration& timeout = member.election_timeout;
  core::Duration& heartbeat = member.heartbeat;
  timeout = reader.duration_or("election_timeout", core::Duration{0}, kTimeoutMin, seconds(60));
  heartbeat = reader.duration_or("heartbeat", core::Duration{0}, milliseconds(2), seconds(30));
  if (timeout.count() == 0 && heartbeat.count() > 0) {
    timeout = std::max<core::Duration>(heartbeat * kHeartbeatsPerTimeout, kTimeoutMin);
  }
  if (heartbeat.count() == 0) heartbeat = timeout / kHeartbeatsPerTimeout;
  if (heartbeat * 2 > timeout) {
    reader.wrong(*reader.take("heartbeat"), "heartbeat", "is more than half the election timeout");
  }
}

void parse_cluster(Report& report, const Value& value, MemberFile& member) {
  Reader reader(report, value, "cluster");
  member.cluster = reader.text_or("name", member.cluster);
  if (!is_name(member.cluster)) {
    reader.wrong(*reader.take("name"), "name",
                 "'" + shown(member.cluster) + "' is not a valid name");
  }
  const bool agent = reader.word_or("role", "voter", {"voter", "agent"}) == "agent";
  member.role = agent ? core::MemberRole::Agent : core::MemberRole::Voter;
  std::set<std::string> names;
  reader.each("members", [&](const Value& item, const std::string& path) {
    Reader one(report, item, path);
    MemberAddress peer;
    peer.name = one.need_text("name", "a member's name");
    if (const auto address = take_address(one, "address", core::kClusterPort)) {
      peer.address = *address;
      if (is_wildcard(address->host)) {
        one.wrong(*one.take("address"), "address",
                  "'" + to_string(*address) + "' is every address of a host",
                  "an address of that host, which others can reach");
      }
    } else if (!one.has("address")) {
      one.need("address", "host:port");
    }
    if (!is_name(peer.name) && !peer.name.empty())
      one.wrong(item, "name", "'" + shown(peer.name) + "' is not a valid name");
    if (!names.insert(peer.name).second) {
      one.wrong(item, "name", "a second member '" + shown(peer.name) + "'");
    }
    member.members.push_back(std::move(peer));
  });
  constexpr std::size_t kVotersMax = 7;
  if (member.members.size() > kVotersMax) {
    reader.wrong(*reader.take("members"), "members", "more than 7 voters", "1, 3, 5 or 7");
  }
  parse_pace(reader, member);
  member.repair_without_leader =
      reader.word_or("repair_without_leader", "true", {"true", "false"}) == "true";
  for (std::string& writer :
       reader.texts_that("agents_may_write", is_name, "names of agents, such as [lb1]")) {
    member.agents_may_write.insert(std::move(writer));
  }
}

void parse_tls(Report& report, const Value& value, MemberFile& member) {
  Reader reader(report, value, "tls");
  member.tls_ca = reader.need_text("ca", "a PEM file");
  member.tls_cert = reader.need_text("cert", "a PEM file");
  member.tls_key = reader.need_text("key", "a PEM file");
  member.tls_ca_key = reader.text_or("ca_key", "");
}

/// What reads like a regular expression would allow nothing here, silently.
bool is_socket_pattern(std::string_view text) {
  std::string plain(text);
  std::ranges::replace(plain, '*', 'x');
  std::ranges::replace(plain, '?', 'x');
  const bool regular = text.find_first_of("^$()[]{}|\\+") != std::string_view::npos;
  if (text.starts_with('[')) return parse_address(text).has_value();
  if (text.starts_with('/')) return !regular && is_one_line(text);
  return !regular && text.rfind(':') != std::string_view::npos &&
         plain.find('/') == std::string::npos;
}

bool is_path_pattern(std::string_view text) { return core::is_plain_path(text); }

bool is_container_pattern(std::string_view text) {
  std::string plain(text);
  std::ranges::replace_if(plain, [](char c) { return c == '*' || c == '?'; }, 'x');
  return core::is_container_name(plain);
}

/// Also in the form of DOCKER_HOST.
void parse_container_socket(Reader& reader, MemberFile& member) {
  constexpr std::string_view kScheme = "unix://";
  const Value* value = reader.take("container_socket");
  if (value == nullptr) return;
  std::string& path = member.container_socket;
  path = reader.text_or("container_socket", "");
  if (path.starts_with(kScheme)) path.erase(0, kScheme.size());
  if (path.starts_with('/') && is_socket(path)) return;
  reader.wrong(*value, "container_socket", value->describe() + " does not fit",
               "the absolute path of Docker's or Podman's socket, of at most 107 bytes");
}

void parse_gateway_socket(Reader& reader, MemberFile& member) {
  const Value* value = reader.take("gateway_socket");
  if (value == nullptr) return;
  member.gateway_socket = reader.text_or("gateway_socket", "");
  if (member.gateway_socket.starts_with('/') && is_socket(member.gateway_socket)) return;
  reader.wrong(*value, "gateway_socket", value->describe() + " does not fit",
               "the absolute path of the gateway's control socket, of at most 107 bytes");
}

bool is_listener_pattern(std::string_view text) {
  const bool varies = text.find_first_of("*?") != std::string_view::npos;
  if (!varies) return read_listener(text).has_value();
  return text.find_first_not_of("0123456789abcdef.:[]*?") == std::string_view::npos;
}

/// In the form that the spec's `listen` has once it is parsed.
std::vector<std::string> listener_patterns(Reader& reader, const std::string& word) {
  std::vector<std::string> patterns = reader.texts_that(
      word, is_listener_pattern, "IP:PORT, or a port on loopback; * and ? stand for what varies");
  for (std::string& pattern : patterns) {
    if (pattern.contains('*')) continue;  // here `*:8080` is any address with that port
    if (const auto address = read_listener(pattern)) pattern = to_string(*address);
  }
  return patterns;
}

/// What the kinds of this version use on a host, by the word that allows it.
std::map<std::string, core::OptionType> allow_words() {
  std::map<std::string, core::OptionType> words;
  for (const auto* kinds : {&action_kinds(), &director_kinds()}) {
    for (const core::KindSpec& kind : *kinds) {
      for (const core::OptionSpec& option : kind.options) {
        if (option.on_host) words[kind.allow] = option.type;
      }
    }
  }
  return words;
}

std::vector<std::string> patterns_of(Reader& reader, const std::string& word,
                                     core::OptionType type) {
  if (type == core::OptionType::Listen) return listener_patterns(reader, word);
  if (type == core::OptionType::Socket) {
    return reader.texts_that(word, is_socket_pattern,
                             "an absolute path, or host:port; * and ? stand for what varies");
  }
  if (type == core::OptionType::Argv || type == core::OptionType::File) {
    return reader.texts_that(word, is_path_pattern,
                             "absolute paths without '..', * and ? for parts of a name");
  }
  if (type == core::OptionType::Template) {
    return reader.texts_that(word, core::is_ip_range, "ranges of IP addresses such as 10.0.0.0/24");
  }
  return reader.texts_that(word, is_one_line, "texts; * and ? stand for what varies");
}

void parse_allow(Report& report, const Value& value, MemberFile& member) {
  Reader reader(report, value, "allow");
  for (const auto& [word, type] : allow_words()) {
    std::vector<std::string> patterns = patterns_of(reader, word, type);
    if (!patterns.empty()) member.allow[word] = std::move(patterns);
  }
  std::vector<std::string> containers = reader.texts_that(
      "containers", is_container_pattern,
      "names of containers, or Compose's PROJECT/SERVICE; * and ? stand for what varies");
  if (!containers.empty()) member.allow["containers"] = std::move(containers);
  std::vector<std::string> users = reader.texts_that(
      "users", core::is_user_name, "login names or user IDs, as in `restart_user`");
  if (!users.empty()) member.allow["users"] = std::move(users);
  for (const auto& [word, type] :
       {std::pair("env", core::OptionType::Text), std::pair("logs", core::OptionType::File),
        std::pair("uploads", core::OptionType::File)}) {
    if (auto patterns = patterns_of(reader, word, type); !patterns.empty())
      member.allow[word] = std::move(patterns);
  }
  if (reader.word_or("nftables", "false", {"true", "false"}) == "true") {
    member.allow["nftables"] = {"*"};
  }
  note_idle(reader, member, {"addresses"});
}

/// What a voter needs and an agent does not stands without effect in its file.
void check_agent(Report& report, const Value& root, MemberFile& member) {
  if (member.members.empty()) {
    report.add(root.place, "cluster.members", "an agent needs the voters' addresses",
               "the name and address of each voter");
  }
  if (std::ranges::find(member.members, member.name, &MemberAddress::name) !=
      member.members.end()) {
    report.add(root.place, "cluster.members",
               "'" + shown(member.name) + "' is an agent, and cluster.members are the voters",
               "role: voter, or a name of its own");
  }
  if (member.tls_ca.empty()) {
    report.add(root.place, "tls", "'tls' is missing",
               "ca, cert and key: a cluster talks over mutual TLS only");
  }
  const std::string where = report.file + ":" + std::to_string(root.place.line) + ":" +
                            std::to_string(root.place.column) + ": ";
  if (member.listen_cluster) member.without_effect.push_back(where + "listen.cluster of an agent");
  if (!member.spec_files.empty()) member.without_effect.push_back(where + "spec of an agent");
  member.listen_cluster.reset();
  member.spec_files.clear();
}

void check_group(Report& report, const Value& root, MemberFile& member) {
  if (member.is_agent()) return check_agent(report, root, member);
  if (member.members.empty()) {
    member.members.push_back({member.name, member.listen_cluster.value_or(core::Address{})});
    return;
  }
  const auto self = std::ranges::find(member.members, member.name, &MemberAddress::name);
  const bool founder = self != member.members.end();
  if (!founder && !member.listen_cluster) {
    std::vector<std::string> names;
    for (const MemberAddress& one : member.members) names.push_back(one.name);
    report.add(root.place, "cluster.members",
               "this member, '" + shown(member.name) + "', is not among them",
               "its name there, or listen.cluster for one that is added to a cluster later",
               nearest(member.name, names));
    return;
  }
  if (founder && member.alone() && member.tls_ca.empty()) return;
  if (member.tls_ca.empty()) {
    return report.add(root.place, "tls", "'tls' is missing",
                      "ca, cert and key: a cluster talks over mutual TLS only");
  }
  if (member.listen_cluster) return;
  member.listen_cluster = self->address;
  const std::string& host = self->address.host;
  if (host.empty() || is_numeric(host) || host == "localhost") return;
  report.add(
      root.place, "listen.cluster",
      "it is needed, because this member's address '" + to_string(self->address) +
          "' has a name for its host",
      "an IP address of this host and that port, or 0.0.0.0:" + std::to_string(self->address.port));
}

/// A vote has the name, and is stored in a slot of fixed size.
std::string take_own_name(Reader& reader, const std::string& host_name) {
  constexpr std::size_t kNameBytesMax = 253;  // that of a host in DNS
  if (reader.has("node_name")) {
    reader.wrong(*reader.take("node_name"), "node_name", "this key was removed",
                 "`name`; a member that stands alone then applies its `spec` files at every start");
  }
  std::string name = reader.text_or("name", host_name);
  if (name.size() > kNameBytesMax && reader.has("name")) {
    reader.wrong(*reader.take("name"), "name", "it is too long", "at most 253 bytes");
  } else if (!is_name(name) && !host_name.starts_with(name)) {  // setup writes the host's own
    reader.wrong(*reader.take("name"), "name", "'" + shown(name) + "' is not a valid name",
                 "at most 63 ASCII letters, digits, `.`, `_` and `-`");
  }
  return name;
}

void check_ports(Report& report, const Value& root, const MemberFile& member) {
  if (member.tls_ca.empty() || !member.listen_cluster) return;
  const core::Address& cluster = *member.listen_cluster;
  const core::Address& api = member.listen_api;
  const bool meet = cluster.host == api.host || is_wildcard(cluster.host) || is_wildcard(api.host);
  if (!meet || cluster.port != api.port || cluster.host.contains(':') != api.host.contains(':')) {
    return;
  }
  report.add(root.place, "listen",
             "the API and the other members both have port " + std::to_string(api.port),
             "another port in `listen.api`, or in this member's address");
}

/// The keys of all documents of the file, as one map.
Value read_merged(const core::SourceFile& file, std::vector<Diagnostic>& diagnostics) {
  AliasBudget budget;
  Report report{file.name, Strictness::Apply, diagnostics};
  Value root;
  std::map<std::string, int> lines;
  for (Value& document : read_documents(file.name, file.text, diagnostics, budget)) {
    if (document.kind != Value::Kind::Map) return std::move(document);  // the reader reports it
    if (root.kind == Value::Kind::Null) root = {.kind = Value::Kind::Map, .place = document.place};
    for (Value::Entry& entry : document.map) {
      const auto [first, fresh] = lines.emplace(entry.key, entry.place.line);
      if (!fresh && !entry.key.starts_with("x-")) {
        report.add(entry.place, "",
                   "the key '" + shown(entry.key) + "' is given twice; first at line " +
                       std::to_string(first->second));
      }
      root.map.push_back(std::move(entry));
    }
  }
  return root;
}

}  // namespace

bool is_member_file(const core::SourceFile& file) {
  std::vector<Diagnostic> ignored;
  const Value root = read_merged(file, ignored);
  const auto has_one_of = [&root](const auto& keys) {
    return std::ranges::any_of(root.map, [&keys](const Value::Entry& entry) {
      return std::ranges::find(keys, entry.key) != keys.end();
    });
  };
  return has_one_of(kMemberKeys) && !has_one_of(kSpecKeys);
}

ParsedMember parse_member(const core::SourceFile& file, const std::string& host_name) {
  ParsedMember parsed;
  MemberFile member;
  const Value root = read_merged(file, parsed.diagnostics);
  if (!parsed.diagnostics.empty()) return parsed;
  Report report{file.name, Strictness::Apply, parsed.diagnostics, &parsed.warnings};
  {
    Reader reader(report, root, "");
    reader.take_extensions();
    member.name = take_own_name(reader, host_name);
    member.zone = reader.text_or("zone", "");
    member.data_dir = reader.text_or("data_dir", member.data_dir);
    if (const Value* log = reader.take("log"); log != nullptr) {
      Reader inner(report, *log, "log", main_key_of("log"));
      member.log_level =
          inner.word_or("level", "info", {"trace", "debug", "info", "warn", "error"});
    }
    if (const Value* cluster = reader.take("cluster"); cluster != nullptr)
      parse_cluster(report, *cluster, member);
    if (const Value* tls = reader.take("tls"); tls != nullptr) parse_tls(report, *tls, member);
    if (const Value* listen = reader.take("listen"); listen != nullptr)
      parse_listen(report, *listen, member);
    parse_spec_files(reader, member);
    if (const Value* allow = reader.take("allow"); allow != nullptr)
      parse_allow(report, *allow, member);
    parse_container_socket(reader, member);
    parse_gateway_socket(reader, member);
    member.secrets = reader.text_or("secrets", member.secrets);
    check_group(report, root, member);
    if (member.listen_cluster && member.listen_cluster->host == "localhost") {
      member.listen_cluster->host = "127.0.0.1";
    }
    check_ports(report, root, member);
  }
  sort_by_place({file.name}, parsed.diagnostics);
  if (parsed.diagnostics.empty()) parsed.member = std::move(member);
  return parsed;
}

}  // namespace fettle::spec
