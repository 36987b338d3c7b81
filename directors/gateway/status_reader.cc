#include "directors/gateway/status_reader.h"

#include <algorithm>

#include "base/text.h"
#include "directors/request_lines.h"

namespace fettle::directors {
namespace {

using gateway::AttemptEnd;

core::ServerCounts counts_of_attempts(const gateway::ServerStatus& server) {
  const auto count = [&](AttemptEnd end) {
    const auto in = [end](const std::map<std::string, std::uint64_t>& counts) -> std::uint64_t {
      const auto found = counts.find(std::string(name_of(end)));
      return found == counts.end() ? 0 : found->second;
    };
    return in(server.ended) - std::min(in(server.ended), in(server.ended_remote));
  };
  const std::uint64_t cut = count(AttemptEnd::Cut);
  return {.not_connected = count(AttemptEnd::NotConnected),
          .not_answered = count(AttemptEnd::Failed) + cut,
          .broken_off = cut,
          .given_up = count(AttemptEnd::Left),
          .answers = count(AttemptEnd::Whole) + cut,
          .refusals = count(AttemptEnd::Refused)};
}

/// `no_listener`: why no client can connect; empty: they can.
core::ServerLook look_of_gateway_server(const gateway::ServerStatus& server,
                                        const std::string& no_listener) {
  core::ServerLook look;
  look.check_fails = !server.check_fails.empty();
  look.weight = server.weight;
  look.running = server.running;
  look.counts = counts_of_attempts(server);
  core::ServerView& view = look.view;
  view.weight = gateway::ServerConfig::kWeight;
  view.sends = false;
  if (server.admin != gateway::Admin::Ready) {
    view.admin = server.admin == gateway::Admin::Drain ? ServerAdmin::Drain : ServerAdmin::Maint;
  } else if (!no_listener.empty()) {
    view.why_not = no_listener;
  } else if (look.check_fails) {
    view.why_not = "its check fails: " + printable(server.check_fails);
  } else if (server.weight == 0) {
    view.why_not = kWeightIsZero;
    look.out_by_weight = true;
  } else {
    view.sends = true;
  }
  return look;
}

core::RequestsLook look_of_attempts(const std::vector<gateway::RunningAttempt>& attempts) {
  core::RequestsLook look;
  look.running.reserve(attempts.size());
  for (const gateway::RunningAttempt& attempt : attempts) {
    look.running.push_back({.id = attempt.id,
                            .server = attempt.server,
                            .answered = attempt.progress,
                            .speaks = attempt.inference,
                            .client_paced = attempt.client_paced,
                            .request_bytes = attempt.request_bytes,
                            .age = attempt.age,
                            .first_token = attempt.first_token,
                            .due = attempt.due,
                            .model = attempt.model,
                            .prepares = attempt.prepares,
                            .looks_wrong = attempt.looks_wrong,
                            .request = attempt.request.value_or(""),
                            .client = printable(attempt.client.value_or("")),
                            .target = attempt.target.value_or(0),
                            .load_options = attempt.load_options.value_or(""),
                            .stateful = attempt.stateful});
  }
  return look;
}

core::Ending ending_of_attempt(const gateway::AttemptReport& report) {
  if (report.remote) return core::Ending::NoWord;
  switch (report.end) {
    case AttemptEnd::Whole:
    case AttemptEnd::Refused:
      return report.status == 0 ? core::Ending::NoWord : ending_by_status(report.status);
    case AttemptEnd::NotConnected:
    case AttemptEnd::Failed:
      // Such as 501 and 529, which say nothing against the server.
      return report.status >= 500 ? ending_by_status(report.status) : core::Ending::Failed;
    case AttemptEnd::Cut:
      return core::Ending::Cut;
    case AttemptEnd::Left:
    case AttemptEnd::Overtaken:
      return core::Ending::Left;
    case AttemptEnd::Dropped:
      break;
  }
  return core::Ending::NoWord;
}

core::Rescue rescue_of(const std::variant<gateway::Saved, gateway::Lost>& result) {
  using core::Rescue;
  if (const auto* how = std::get_if<gateway::Saved>(&result)) {
    if (*how == gateway::Saved::Moved) return Rescue::Moved;
    return *how == gateway::Saved::Continued ? Rescue::Continued : Rescue::Waited;
  }
  switch (std::get<gateway::Lost>(result)) {
    case gateway::Lost::NoServer:
      return Rescue::NoServer;
    case gateway::Lost::Fatal:
      return Rescue::Fatal;
    case gateway::Lost::Refused:
      return Rescue::Refused;
    case gateway::Lost::ClientLeft:
      return Rescue::ClientLeft;
    case gateway::Lost::Unserved:
      return Rescue::Unserved;
    case gateway::Lost::Ended:
      return Rescue::Ended;
    default:
      return Rescue::Lost;
  }
}

core::EndedRequest request_from(const gateway::Origin& origin, std::uint64_t salt) {
  core::EndedRequest request;
  // Each connection of a client has another port.
  const auto address = core::parse_address(origin.client);
  describe_request(request, address ? address->host : origin.client,
                   origin.method + " " + origin.path, salt);
  request.origin.bytes = origin.bytes;
  return request;
}

}  // namespace

Survey survey_of(const gateway::Reply& reply) {
  Survey survey;
  survey.process = printable(reply.process);
  survey.older_runs = reply.older_runs;
  survey.marks_diversions = true;
  survey.rescues = true;
  if (!reply.save_fails.empty()) {
    survey.faults.push_back("the gateway cannot save its list, which it needs after a restart: " +
                            printable(reply.save_fails));
  }
  if (!reply.status) return survey;
  const gateway::ServiceStatus& status = *reply.status;
  std::string no_listener;
  if (!status.listen_fails.empty()) {
    no_listener =
        printable("the gateway cannot listen on " + status.listen + ": " + status.listen_fails);
    survey.faults.push_back(no_listener + ". Free that address, or change `listen`");
  }
  for (const gateway::ServerStatus& server : status.servers) {
    survey.servers[server.name] = look_of_gateway_server(server, no_listener);
  }
  survey.asked = status.requests;
  for (const auto& [reason, count] : status.lost) survey.unanswered += count;
  for (const auto& [how, count] : status.saved) survey.saved += count;
  survey.open = status.open;
  survey.after_crash = reply.after_crash;
  survey.spells = status.spells;
  survey.waiting = status.waiting;
  if (status.running) survey.requests = look_of_attempts(*status.running);
  return survey;
}

core::EndedRequest ended_request_of(const gateway::AttemptReport& report, std::uint64_t salt) {
  core::EndedRequest request = request_from(report.origin, salt);
  request.backend = report.service;
  request.server = report.server;
  request.ending = ending_of_attempt(report);
  request.speaks = report.inference;
  request.took = report.took;
  request.bytes = report.progress;
  request.status = report.status;
  request.streamed = report.streamed;
  request.killed = report.end == AttemptEnd::Dropped;
  request.origin.reached = report.end != AttemptEnd::NotConnected;
  request.is_attempt = true;
  request.overtaken = report.end == AttemptEnd::Overtaken && !report.remote;
  request.request_bytes = report.origin.bytes;
  request.first_token = report.first_token;
  request.due = report.due;
  request.model = report.model;
  request.looks_wrong = report.looks_wrong;
  request.tokens = report.tokens;
  request.text = report.text;
  request.load_options = report.load_options.value_or("");
  return request;
}

std::optional<core::RescuedRequest> rescued_request_of(const gateway::RescueReport& report) {
  if (report.remote) return std::nullopt;
  return core::RescuedRequest{.server = report.server,
                              .result = rescue_of(report.result),
                              .had_begun = report.had_begun,
                              .pause = report.pause,
                              .origin = request_from(report.origin, 0).origin,
                              .speaks = report.inference,
                              .model = report.model,
                              .identity = report.identity,
                              .took = report.took,
                              .status = report.status,
                              .error = printable(report.error)};
}

}  // namespace fettle::directors
