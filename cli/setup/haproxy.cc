#include "cli/setup/haproxy.h"

#include <charconv>
#include <map>
#include <utility>

#include "core/model/allow.h"
#include "core/model/ip_range.h"
#include "spec/reader.h"

namespace fettle::cli::setup {
namespace {

/// The words of a line, with quotes, backslashes and comments as in HAProxy's manual, 2.2.
Words words_of(std::string_view line) {
  Words words(1);
  char quote = 0;
  for (std::size_t i = 0; i < line.size(); ++i) {
    const char c = line[i];
    if (quote == 0 && c == '#') break;
    if (c == '\\' && quote != '\'' && i + 1 < line.size()) {
      words.back() += line[++i];
    } else if ((c == '"' || c == '\'') && (quote == 0 || quote == c)) {
      quote = quote == 0 ? c : '\0';
    } else if (quote == 0 && (c == ' ' || c == '\t')) {
      if (!words.back().empty()) words.emplace_back();
    } else {
      words.back() += c;
    }
  }
  if (words.back().empty()) words.pop_back();
  return words;
}

std::string word_at(const Words& words, std::size_t i) { return i < words.size() ? words[i] : ""; }

std::string word_after(const Words& words, std::string_view key) {
  return word_at(words,
                 static_cast<std::size_t>(std::ranges::find(words, key) - words.begin()) + 1);
}

std::string without_family(const std::string& address) {
  for (const std::string_view family : {"unix@", "ipv4@", "ipv6@", "tcp@", "tcp4@", "tcp6@"}) {
    if (address.starts_with(family)) return address.substr(family.size());
  }
  return address;
}

/// HAProxy also takes an IPv6 address without brackets.
std::optional<core::Address> address_of(std::string text) {
  const std::size_t colon = text.rfind(':');
  if (colon != text.find(':') && !text.starts_with('[')) {
    text = "[" + text.substr(0, colon) + "]" + text.substr(colon);
  }
  return core::parse_address(text);
}

/// No variable, and nothing that an allow-list would take for a pattern.
bool is_literal_path(const std::string& path) {
  return core::is_plain_path(path) && spec::is_socket(path) && scalar(path) == path;
}

void read_global(Haproxy& haproxy, const Words& words) {
  std::string place = without_family(word_at(words, words[0] == "stats" ? 2 : 1));
  if (place.ends_with('/')) place.pop_back();
  if (words[0] == "chroot" && is_literal_path(place)) haproxy.chroot = place;
  if (words[0] == "log" && is_literal_path(place) && place.contains("fettle")) {
    haproxy.request_log = place;
  }
  if (word_after(words, "stats") != "socket" || word_after(words, "level") != "admin") return;
  if (place.starts_with(':') || place.starts_with("*:") || place.starts_with("0.0.0.0:")) {
    place = "127.0.0.1" + place.substr(place.rfind(':'));
  }
  if (is_literal_path(place) || core::parse_address(place)) haproxy.admin_sockets.push_back(place);
}

/// The name in the server's certificate after this option. An `sni` that is computed tells none.
std::string name_in(const std::string& option, std::string value, const ServerOptions& before) {
  if (option == "sni") {
    if (!value.starts_with("str(") || !value.ends_with(')')) return before.server_name;
    value = value.substr(value.find('(') + 1);
    value.pop_back();
  }
  return core::is_host(value, false) ? value : before.server_name;
}

ServerOptions with_options(ServerOptions options, const Words& words, std::size_t from) {
  for (std::size_t i = from; i < words.size(); ++i) {
    const bool on = !words[i].starts_with("no-");
    const std::string word = words[i].substr(on ? 0 : 3);
    if (word == "check") options.check = on;
    if (word == "ssl") options.tls = on;
    if (word == "backup") options.backup = on;
    if (word == "shutdown-sessions") options.cuts_sessions = on;
    const std::string value = word_at(words, i + 1);
    if (word == "weight") options.weight = value;
    if (word == "maxconn") options.limited = value != "0";
    if (word == "observe") options.observes = value != "none";
    if (word == "on-error") options.marks_down = value == "mark-down";
    if (word == "ca-file") options.ca_file = is_literal_path(value) ? value : "";
    if (word == "verifyhost" || word == "sni") options.server_name = name_in(word, value, options);
  }
  return options;
}

void read_option(Proxy& proxy, const Words& words, bool on) {
  const std::string option = word_at(words, 1);
  if (option == "httplog" || option == "httpslog") proxy.http_log = on && !has(words, "clf");
  if (option == "tcplog") proxy.http_log = false;
  if (option == "dontlog-normal") proxy.errors_only = on;
  if (option == "redispatch") proxy.redispatch = on && !has(words, "0");
  if (option == "http-no-delay") proxy.no_delay = on;
  if (option == "abortonclose") proxy.aborts = on;
  if (option == "httpchk") proxy.http_check = on;
}

void read_setting(Proxy& proxy, Words words) {
  const bool on = words[0] != "no";
  if (!on) words.erase(words.begin());
  const std::string key = word_at(words, 0);
  const std::string value = word_at(words, 1);
  if (key == "option") read_option(proxy, words, on);
  if (key == "mode") proxy.http = value == "http";
  if (key == "log") proxy.logs = on && (proxy.logs || value == "global");
  if (key == "log-format") proxy.http_log = false;
  if (key == "balance") proxy.leastconn = value == "leastconn";
  if (key == "default-server") proxy.default_server = with_options(proxy.default_server, words, 1);
  if (key == "retry-on") {
    proxy.repeats_requests = words.size() > 2 || !has({"conn-failure", "none"}, value);
  }
}

/// `server-template PREFIX COUNT NAME:PORT OPTIONS`; in place of COUNT may stand `FIRST-LAST`.
void read_template(Proxy& proxy, const Words& words) {
  std::vector<std::uint32_t> range{1};
  for (const std::string& digits : split(word_at(words, 2), "-")) {
    std::from_chars(digits.data(), digits.data() + digits.size(), range.emplace_back());
  }
  if (range.size() < 2) return;
  const ServerOptions options = with_options(proxy.default_server, words, 4);
  for (std::uint64_t i = range[range.size() - 2]; i <= range.back(); ++i) {
    const std::string name = words[1] + std::to_string(i);
    if (!spec::is_server_name(name) || proxy.servers.size() >= kServersMax) return;
    proxy.servers.push_back({.name = name, .options = options, .slot = true});
  }
}

void read_proxy(Proxy& proxy, const Words& words) {
  const std::string name = word_at(words, 1);
  if (words[0] == "default_backend" || words[0] == "use_backend") proxy.backends.push_back(name);
  if (words[0] == "server-template") return read_template(proxy, words);
  if (words[0] != "server") return read_setting(proxy, words);
  if (!spec::is_server_name(name) || proxy.servers.size() >= kServersMax) return;
  proxy.servers.push_back({name, address_of(without_family(word_at(words, 2))),
                           with_options(proxy.default_server, words, 3)});
}

/// Reads a configuration line by line, and knows the section that it is in.
class ConfigReader {
 public:
  explicit ConfigReader(Haproxy& into) : haproxy_(into) {}

  void read(const Words& words) {
    static const Words kSections{"global",  "defaults", "frontend",    "backend",
                                 "listen",  "peers",    "resolvers",   "userlist",
                                 "mailers", "program",  "http-errors", "ring",
                                 "cache",   "fcgi-app", "log-forward", "crt-store",
                                 "traces",  "acme",     "log-profile", "healthcheck"};
    if (words[0] == ".if") haproxy_.conditional = true;
    if (has(kSections, words[0])) return begin(words);
    if (section_ == "global") read_global(haproxy_, words);
    if (section_ == "defaults") read_setting(defaults_[last_defaults_], words);
    if (section_ == "proxy") read_proxy(haproxy_.proxies.back(), words);
  }

 private:
  void begin(const Words& words) {
    section_ = words[0];
    const std::string name = word_at(words, 1);
    const std::string from = word_after(words, "from");
    if (section_ == "defaults") {
      last_defaults_ = name;
      defaults_[name] = from.empty() ? Proxy{} : defaults_[from];
    }
    if (!has({"frontend", "backend", "listen"}, section_)) return;
    if (!spec::is_server_name(name) || haproxy_.proxies.size() >= kProxiesMax) return;
    Proxy& proxy = haproxy_.proxies.emplace_back(defaults_[from.empty() ? last_defaults_ : from]);
    proxy.name = name;
    proxy.frontend = section_ == "frontend";
    if (section_ == "listen") proxy.backends.push_back(name);
    section_ = "proxy";
  }

  Haproxy& haproxy_;
  std::string section_;
  std::map<std::string, Proxy> defaults_;
  std::string last_defaults_;
};

/// By backend. The columns are those of format 1 (Management Guide, "show servers state").
std::map<std::string, std::vector<Server>> servers_in(std::string_view answer) {
  constexpr std::size_t kBackend = 1, kName = 3, kAddress = 4, kDnsName = 17, kPort = 18, kTls = 20;
  std::map<std::string, std::vector<Server>> backends;
  for (const std::string& line : split(answer, "\n")) {
    const Words row = split(line, " ");
    if (row.size() <= kPort || row[0] == "#" || backends.size() >= kProxiesMax) continue;
    if (!spec::is_server_name(row[kBackend]) || !spec::is_server_name(row[kName])) continue;
    Server server{.name = row[kName], .options = {.tls = word_at(row, kTls) == "1"}};
    const bool has_address = !has({"-", "0.0.0.0", "::"}, row[kAddress]);
    const bool has_name = row[kDnsName] != "-";
    if (has_name) server.address = address_of(row[kDnsName] + ":" + row[kPort]);
    if (has_name ? has_address : row[kAddress] != "-") {
      (has_name ? server.resolved : server.address) = address_of(row[kAddress] + ":" + row[kPort]);
    }
    std::vector<Server>& servers = backends[row[kBackend]];
    if (servers.size() < kServersMax) servers.push_back(std::move(server));
  }
  return backends;
}

/// A name that several servers share stands for all of its replicas, so each of these servers gets
/// the address that HAProxy has given it. Any other server keeps its name, which outlasts an
/// address.
void choose_addresses(std::vector<Server>& servers) {
  std::map<core::Address, std::size_t> sharers;
  for (const Server& server : servers) {
    if (server.address) ++sharers[*server.address];
  }
  for (Server& server : servers) {
    if (!server.address || core::is_ip_range(server.address->host)) continue;
    const bool shared = sharers[*server.address] > 1;
    if (server.resolved && !shared) continue;
    std::string& certified = server.options.server_name;
    if (certified.empty()) certified = server.address->host;
    server.slot = server.slot || shared;
    server.address = std::exchange(server.resolved, std::nullopt);
  }
}

}  // namespace

Haproxy parse_haproxy(std::string_view text) {
  Haproxy haproxy;
  ConfigReader reader(haproxy);
  for (const std::string& line : split(text, "\r\n")) {
    if (const Words words = words_of(line); !words.empty()) reader.read(words);
  }
  return haproxy;
}

void take_servers_state(Haproxy& haproxy, std::string_view answer) {
  if (!answer.starts_with("1\n")) return;
  auto running = servers_in(answer);
  for (Proxy& proxy : haproxy.proxies) {
    if (proxy.frontend) continue;  // a frontend may share a backend's name
    std::vector<Server> servers = std::move(running[proxy.name]);
    running.erase(proxy.name);
    for (Server& server : servers) {
      const auto written = std::ranges::find(proxy.servers, server.name, &Server::name);
      server.options.check = true;  // no advice about a line that was not read
      if (written == proxy.servers.end()) continue;
      server.options = written->options;
      server.slot = written->slot;
    }
    choose_addresses(servers);
    proxy.servers = std::move(servers);
  }
  for (auto& [name, servers] : running) {
    choose_addresses(servers);
    haproxy.proxies.push_back({.name = name, .in_file = false, .servers = std::move(servers)});
  }
}

}  // namespace fettle::cli::setup
