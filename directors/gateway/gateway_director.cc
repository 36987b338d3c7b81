// Happy path of a survey: ask → (the list differs, or the process is new: configure → ask again).
// The first one reads the gateway's list back, so that a restart of fettled changes nothing there.
// Failures: no gateway, no reply in time, a list that the gateway refuses.
#include "directors/gateway/gateway_director.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "directors/gateway/status_reader.h"

namespace fettle::directors {
namespace {

core::Duration left_until(core::Time until) {
  return std::max(until - io::Loop::now(), core::Duration{0});
}

gateway::Admin gateway_admin_of(ServerAdmin admin) {
  if (admin == ServerAdmin::Ready) return gateway::Admin::Ready;
  return admin == ServerAdmin::Drain ? gateway::Admin::Drain : gateway::Admin::Maint;
}

}  // namespace

GatewayDirector::GatewayDirector(const core::Options& options, const DirectorContext& context)
    : context_(context), name_(core::text_option(options, "service_name")), client_(context) {
  list_.options = options;
}

std::vector<std::string> GatewayDirector::forbidden_listeners() const {
  if (context_.allow == nullptr) return {};
  std::vector<std::string> all = core::list_option(list_.options, "also_listen");
  all.push_back(core::text_option(list_.options, "listen"));
  std::erase_if(all, [this](const std::string& one) {
    return core::allows(*context_.allow, core::kGatewayKind, one);
  });
  return all;
}

bool GatewayDirector::has_news() const {
  return authority_ == Authority::Replace && !context_.only_reads && saved_ && refusal_.empty() &&
         is_allowed() && list_.config(*saved_) != *saved_;
}

void GatewayDirector::survey(bool requests, core::Duration timeout, Surveyed done) {
  const bool may_configure = authority_ && !context_.only_reads && is_allowed();
  ask_status({requests, io::Loop::now() + timeout, std::move(done)}, may_configure);
}

void GatewayDirector::ask_status(Poll poll, bool may_configure) {
  const gateway::Survey question{.service = name_,
                                 .requests = poll.requests,
                                 .config = !saved_,
                                 .traffic = authority_.has_value()};
  const core::Duration left = left_until(poll.until);
  client_.ask(
      question, left, [this, poll = std::move(poll), may_configure](Result<gateway::Reply> reply) {
        if (!reply) return poll.done(std::unexpected(reply.error()));
        if (!reply->error.empty() && !reply->not_found) {
          return poll.done(fail(Code::Refused, "the gateway: " + printable(reply->error)));
        }
        if (!saved_) saved_.emplace();
        if (reply->status && reply->status->config) saved_ = reply->status->config;
        const bool adds = authority_ != Authority::None && !reply->status;
        const bool replaces = authority_ == Authority::Replace &&
                              (reply->process != configured_ || list_.config(*saved_) != *saved_);
        if (may_configure && (adds || replaces)) return configure(poll, reply->process);
        conclude(poll, std::move(*reply));
      });
}

void GatewayDirector::configure(Poll poll, const std::string& process) {
  const gateway::ServiceConfig config = list_.config(saved_.value());
  const core::Duration left = left_until(poll.until);
  client_.command(gateway::Configure{list_.with_states(config)}, left,
                  [this, poll = std::move(poll), process, config](const Status& status) {
                    const bool refused = !status && status.error().code == Code::Refused;
                    if (!status && !refused) {
                      configured_.clear();
                      return poll.done(std::unexpected(status.error()));
                    }
                    refusal_ = refused ? status.error().what : "";
                    if (status) {
                      saved_ = config;
                      configured_ = process;
                    }
                    ask_status(poll, false);
                  });
}

void GatewayDirector::conclude(const Poll& poll, gateway::Reply reply) {
  if (authority_ && !is_allowed()) {
    return poll.done(fail(Code::Refused, "this host's allow-list (allow.gateway) does not hold " +
                                             joined(forbidden_listeners())));
  }
  Survey survey = survey_of(reply);
  if (authority_ && context_.only_reads) {
    // The daemon would add them.
    for (const auto& [node, server] : list_.servers) survey.servers.try_emplace(server);
  } else if (authority_ && !reply.status) {
    return poll.done(fail(Code::Refused, refusal_.empty()
                                             ? "the gateway has no service " + name_ + " yet"
                                             : "its list was refused by " + refusal_));
  }
  if (!refusal_.empty()) survey.faults.push_back("its list was refused by " + refusal_);
  describe_servers(survey);
  if (reply.status) reply.status->running.reset();
  last_ = std::move(reply);
  poll.done(std::move(survey));
}

void GatewayDirector::describe_servers(Survey& survey) const {
  for (const gateway::ServerConfig& server : saved_.value().servers) {
    const auto found = survey.servers.find(server.name);
    if (found == survey.servers.end()) continue;
    core::ServerLook& look = found->second;
    if (!server.host.empty()) {
      look.view.address = core::to_string(core::Address{server.host, server.port});
      continue;
    }
    look.check_fails = look.out_by_weight = look.view.sends = false;
    if (look.view.admin != ServerAdmin::Ready) continue;
    look.view.why_not = list_.withholds(server.name)
                            ? "it has not passed its first canary"
                            : "its container does not run on the gateway's host";
  }
}

void GatewayDirector::set(const std::string& server, const ServerWish& wish, core::Duration timeout,
                          std::function<void(Status)> done) {
  gateway::SetServer order{
      .service = name_, .server = server, .admin = gateway_admin_of(wish.admin)};
  if (wish.share > 0) order.weight = gateway::ServerConfig::kWeight * wish.share / 100;
  command(order, timeout, std::move(done));
}

void GatewayDirector::set_weight(const std::string& server, std::optional<std::uint32_t> weight,
                                 core::Duration timeout, std::function<void(Status)> done) {
  command(gateway::SetServer{.service = name_,
                             .server = server,
                             .weight = weight.value_or(gateway::ServerConfig::kWeight)},
          timeout, std::move(done));
}

void GatewayDirector::end_requests(const std::string& server, core::Duration timeout,
                                   const std::function<void(Status)>& done) {
  command(gateway::EndAttempts{.service = name_, .server = server}, timeout, done);
}

/// Only Refused tells the caller that nothing has changed.
void GatewayDirector::command(const gateway::Order& order, core::Duration timeout,
                              std::function<void(Status)> done) {
  client_.command(order, timeout, [done = std::move(done)](Status status) {
    if (!status && status.error().code == Code::NotFound) status.error().code = Code::Refused;
    done(std::move(status));
  });
}

Result<std::optional<RequestLog>> GatewayDirector::request_log(
    const std::string& /*process*/) const {
  return RequestLog{.path = gateway_socket_of(context_), .is_gateway = true};
}

std::string GatewayDirector::has_no(const std::string& server) const {
  return "the gateway has no server " + server + " in " + name_;
}

}  // namespace fettle::directors
