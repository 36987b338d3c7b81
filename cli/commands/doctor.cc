// `fettle doctor`: what the member has checked, and one request to see whether the director's log
// gets here.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <random>
#include <thread>

#include "cli/client/tables.h"
#include "cli/client/unverified_tls.h"
#include "cli/commands/commands.h"
#include "cli/commands/selinux.h"
#include "core/model/doctors_mark.h"
#include "directors/files/listing.h"
#include "spec/forms.h"
#include "spec/reader.h"

namespace fettle::cli {
namespace {

constexpr const char* kPath = "/v1/doctor";

std::string why_not_heard(const ordered_json& checks) {
  for (const ordered_json& one : checks) {
    const std::string text = one.value("text", "");
    if (text.starts_with(directors::kLogNotMatched)) return "A likely cause: " + text;
  }
  return "Did it reach a node and no redirect, does the load balancer have the log line for "
         "`requests`, and is it "
         "on this host?" +
         selinux_advice();
}

/// Sends a GET there, and waits until the member has heard of this very one.
ordered_json send_through(Client& client, const std::string& url, const ordered_json& checks) {
  const auto check = [](bool well, const std::string& text) -> ordered_json {
    return {{"about", "fettle"},
            {"well", well},
            {"text", text},
            {"warning", false},
            {"pending", false}};
  };
  const std::size_t host = url.find("//") + 2;
  const std::size_t path = std::min(url.find('/', host), url.size());
  const std::size_t name = url[host] == '[' ? url.find(']', host) : host;  // IPv6 has colons too
  const bool has_port = url.find(':', name) < path;
  const bool secure = url.starts_with("https://");
  Daemon at{.server = url.substr(0, path) + (has_port ? ""
                                             : secure ? ":443"
                                                      : ":80"),
            .may_be_foreign = true};
  if (secure) {
    const auto named = spec::read_address(at.server, spec::Scheme::Either);
    const auto tls = unverified_tls(named ? named->host : "");
    if (!tls) return check(false, "no TLS to " + url + ": " + tls.error().what);
    at.tls = *tls;
  }
  Client director(at);
  const std::string mark = std::to_string(std::random_device{}());
  std::string question = path == url.size() ? "/" : url.substr(path);
  question += question.contains('?') ? "&" : "?";
  question += std::string(core::kDoctorsMark) + mark;
  // Fettle's gateway reports no query, and sends `/` to no node.
  const core::Texts headers{{"user-agent", "fettle " + std::string(core::kDoctorsMark) + mark}};
  auto said = director.get_text(question, headers);
  if (!said && path + 1 >= url.size() && said.error().cause == ErrorCause::ClosedPath) {
    said = director.get_text("/version", headers);
  }
  if (!said && said.error().code == Code::Unreachable) {
    return check(false, "no response comes from " + url);
  }
  constexpr auto kEvery = std::chrono::milliseconds(100);
  constexpr int kLooksMax = 50;
  for (int look = 0; look < kLooksMax; ++look) {
    const auto now = client.get(kPath);
    const ordered_json heard = now ? now->value("marks", ordered_json::array()) : ordered_json{};
    const bool here =
        std::ranges::any_of(heard, [&](const ordered_json& one) { return one == mark; });
    if (here) return check(true, "a request to " + url + " arrived in the request log");
    std::this_thread::sleep_for(kEvery);
  }
  return check(false, "a request to " + url +
                          " got a response, but was not in the request log within 5 s. " +
                          why_not_heard(checks));
}

/// After a start or a new spec, probes have no result for a moment. Waits for them, so that the
/// exit code tells of the nodes and not of the moment.
Result<ordered_json> settled_checks(Client& client) {
  constexpr auto kFirstResultsWithin = std::chrono::seconds(20);
  constexpr auto kAskEvery = std::chrono::milliseconds(500);
  const auto latest = std::chrono::steady_clock::now() + kFirstResultsWithin;
  const auto is_pending = [](const ordered_json& one) { return one.value("pending", false); };
  for (bool first = true;; first = false) {
    auto answer = client.get(kPath);
    const bool pending = answer && std::ranges::any_of((*answer)["checks"], is_pending);
    if (!pending || std::chrono::steady_clock::now() >= latest) return answer;
    if (first && isatty(STDERR_FILENO) == 1) {
      std::fputs("Waiting for the probes' first results...\n", stderr);
    }
    std::this_thread::sleep_for(kAskEvery);
  }
}

}  // namespace

int doctor(const Common& common, const std::string& through,
           const std::function<void(ordered_json&)>& add_local_checks) {
  if (!through.empty() && !spec::is_url(through)) {
    return say(
        {Code::Invalid, "--through: '" + through + "' is not a valid http:// or https:// address"});
  }
  Client client(common);
  auto answer = settled_checks(client);
  int failure = 1;
  if (!answer && answer.error().code == Code::NotLeader) {
    failure = exit_code(Code::NotLeader);
    auto own = client.get(std::string(kPath) + "?consistency=stale&view=own");
    if (own && own->contains("own_view")) answer = std::move(own);
  }
  if (!answer) return say(answer.error());
  if (common.server.empty()) add_local_checks(*answer);
  if (!through.empty() && !answer->contains("own_view")) {
    const ordered_json check = send_through(client, through, (*answer)["checks"]);
    (*answer)["well"] = (*answer)["well"] == true && check["well"] == true;
    (*answer)["checks"].push_back(check);
  }
  if (common.format == Format::Table) {
    print_checks(*answer, common.verbose);
  } else {
    print_document(common.format, *answer);
  }
  return (*answer)["well"] == true ? 0 : failure;
}

}  // namespace fettle::cli
