// GatewayDirector: one service at Fettle's own gateway. Without a list it only reads and sets
// servers, as actions and `fettle release` do. With one, each survey first makes the gateway's list
// equal to it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "directors/director.h"
#include "directors/gateway/control_client.h"
#include "directors/gateway/service_list.h"

namespace fettle::directors {

class GatewayDirector final : public Director {
 public:
  /// What may be done with a list.
  enum class Authority : std::uint8_t {
    None,    // it may be older than the gateway's
    Add,     // the same, but it is better than none
    Replace  // it is current
  };

  GatewayDirector(const core::Options& options, const DirectorContext& context);

  void survey(bool requests, core::Duration timeout,
              std::function<void(Result<Survey>)> done) override;
  void set(const std::string& server, const ServerWish& wish, core::Duration timeout,
           std::function<void(Status)> done) override;
  void set_weight(const std::string& server, std::optional<std::uint32_t> weight,
                  core::Duration timeout, std::function<void(Status)> done) override;
  void end_requests(const std::string& server, core::Duration timeout,
                    const std::function<void(Status)>& done) override;
  void follow(const ServerContainers& containers) override { list_.containers = containers; }
  [[nodiscard]] Result<std::optional<RequestLog>> request_log(
      const std::string& process) const override;

  /// The service's name at the gateway.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// A change takes effect with the next survey.
  [[nodiscard]] ServiceList& list() { return list_; }
  void use_list(Authority authority) { authority_ = authority; }
  /// The list differs from the gateway's, and the next survey would send it.
  [[nodiscard]] bool has_news() const;
  /// What the gateway has. Nothing: no survey has ended yet. It is empty if the gateway has never
  /// shown the service.
  [[nodiscard]] const std::optional<gateway::ServiceConfig>& saved() const { return saved_; }
  /// To the newest survey that succeeded, without the running attempts.
  [[nodiscard]] const gateway::Reply& last_reply() const { return last_; }
  /// `allow` of this host lists the listeners.
  [[nodiscard]] bool is_allowed() const { return forbidden_listeners().empty(); }

 private:
  using Surveyed = std::function<void(Result<Survey>)>;
  struct Poll {
    bool requests = false;
    core::Time until;
    Surveyed done;
  };

  [[nodiscard]] std::string has_no(const std::string& server) const override;
  [[nodiscard]] std::vector<std::string> forbidden_listeners() const;
  void ask_status(Poll poll, bool may_configure);
  void configure(Poll poll, const std::string& process);
  void conclude(const Poll& poll, gateway::Reply reply);
  void describe_servers(Survey& survey) const;
  void command(const gateway::Order& order, core::Duration timeout,
               std::function<void(Status)> done);

  DirectorContext context_;
  std::string name_;
  ControlClient client_;
  ServiceList list_;
  std::optional<Authority> authority_;  // nothing: it has no list
  std::optional<gateway::ServiceConfig> saved_;
  std::string configured_;  // the process that has got `saved_` from here
  std::string refusal_;     // of the newest Configure
  gateway::Reply last_;
};

}  // namespace fettle::directors
