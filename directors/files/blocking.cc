#include "directors/files/blocking.h"

#include <netdb.h>
#include <pwd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <thread>

#include "base/text.h"
#include "core/model/model.h"
#include "io/clients/http_client.h"
#include "io/host/process.h"
#include "io/loop/files.h"

namespace fettle::directors {
namespace {

core::Duration time_left(core::Time until) {
  return std::max(until - io::Loop::now(), core::Duration{0});
}

std::string on_one_line(std::string text) {
  text.erase(text.find_last_not_of(" \r\n") + 1);
  std::ranges::replace(text, '\n', ' ');
  return printable(text);
}

io::HttpResult get_from(const std::string& numeric, const io::HttpRequest& request,
                        core::Time until) {
  constexpr std::size_t kBodyMax = std::size_t{4} * 1024 * 1024;
  const core::Address address = core::parse_address(numeric).value_or(core::Address{});
  io::HttpConnection::Target target;
  target.tcp = io::parse_numeric(address.host, address.port);
  io::Loop loop;
  io::HttpConnection connection(loop);
  connection.set_body_max(kBodyMax);
  connection.set_keep(false);
  io::HttpResult result;
  connection.request(target, request, time_left(until), [&](io::HttpResult got) {
    result = std::move(got);
    loop.stop();
  });
  loop.run();
  return result;
}

}  // namespace

Status run_program(const std::vector<std::string>& argv, core::Time until) {
  const std::string others = io::who_could_change(argv.front());
  if (!others.empty()) return fail(Code::Refused, "not safe to run as root: " + others);
  io::Loop loop;
  io::Processes processes(loop);
  io::Timer timer(loop);
  std::optional<io::ProcessEnd> end;
  const io::ProcessCommand command{
      .argv = argv,
      .environment = {"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}};
  const auto process = processes.start(command, [&](io::ProcessEnd how) {
    end = std::move(how);
    loop.stop();
  });
  if (!process) return std::unexpected(process.error());
  timer.start(time_left(until), [&loop] { loop.stop(); });
  loop.run();
  const std::string name = "`" + printable(joined(argv, " ")) + "`";
  if (!end) return fail(Code::Timeout, name + " did not end in time");
  using How = io::ProcessEnd::How;
  if (end->how == How::Exited && end->value == 0) return {};
  if (end->how == How::NotStarted) end->output = std::strerror(end->value);
  // Another program tells its errno only in words.
  const bool read_only = end->output.contains(std::strerror(EROFS));
  return fail(Code::Refused, name + " failed: " + on_one_line(end->output),
              read_only ? ErrorCause::ReadOnly : ErrorCause::Unspecified);
}

Result<std::string> get_body(const std::string& url, core::Time until) {
  constexpr std::string_view kScheme = "http://";
  if (!url.starts_with(kScheme)) return fail(Code::Invalid, url + ": only http:// is supported");
  const std::size_t slash = std::min(url.find('/', kScheme.size()), url.size());
  io::HttpRequest request;
  request.host = url.substr(kScheme.size(), slash - kScheme.size());
  if (slash < url.size()) request.path = url.substr(slash);
  std::string why = "its host name is not known";
  const bool has_port = core::parse_address(request.host).has_value();
  for (const std::string& numeric : numeric_addresses(request.host + (has_port ? "" : ":80"))) {
    io::HttpResult result = get_from(numeric, request, until);
    auto* answer = std::get_if<io::HttpAnswer>(&result);
    if (answer == nullptr) {
      why = std::get<io::HttpFailure>(result).text;
      continue;
    }
    constexpr int kOk = 200, kNotFound = 404;
    if (answer->status == kOk) return std::move(answer->body);
    return fail(answer->status == kNotFound ? Code::NotFound : Code::Refused,
                url + ": status " + std::to_string(answer->status));
  }
  return fail(Code::Unreachable, url + ": " + why);
}

Status wait_until(const std::function<Status()>& check, core::Time until) {
  constexpr auto kPause = std::chrono::milliseconds(10);
  for (Status last;;) {
    const Status now = check();
    if (now) return now;
    // The last try may only have run out of time.
    if (time_left(until) <= kPause) return last ? now : last;
    last = now;
    std::this_thread::sleep_for(kPause);
  }
}

std::set<std::string> numeric_addresses(const std::string& address) {
  const auto parsed = core::parse_address(address);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (!parsed || getaddrinfo(parsed->host.c_str(), nullptr, &hints, &found) != 0) return {};
  std::set<std::string> all;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> host{};
    if (getnameinfo(one->ai_addr, one->ai_addrlen, host.data(), host.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      all.insert(to_string(core::Address{.host = host.data(), .port = parsed->port}));
    }
  }
  freeaddrinfo(found);
  return all;
}

Result<unsigned> user_named(const std::string& user) {
  const std::string_view text = user;
  unsigned number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error == std::errc{} && end == text.end()) return number;
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  getpwnam_r(user.c_str(), &entry, buffer.data(), buffer.size(), &found);
  if (found == nullptr) return fail(Code::NotFound, "there is no user '" + user + "'");
  return found->pw_uid;
}

}  // namespace fettle::directors
