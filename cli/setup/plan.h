// Plan: the files that setup proposes, and what happens to those that exist. Pure. The daemon's own
// parsers check each proposal.
#pragma once

#include "base/result.h"
#include "cli/setup/services.h"
#include "spec/member_file.h"

namespace fettle::cli::setup {

struct Plan {
  spec::MemberFile member;
  std::optional<core::Spec> spec;  // with the user's other files; absent if the spec is not touched
  std::vector<Service> services;
  std::vector<File> files;  // the member file is the last one: with it the service can start
  bool founds_group = false;
  Words advice;                     // for HAProxy's configuration
  std::vector<Balancer> balancers;  // with the pools that became services, and all changes
  std::vector<Change> container_changes;
  std::vector<Change> restart_changes;
  std::optional<Connection> connection;  // absent: setup leaves nginx and its files alone
  Words notes;
  std::string obstacle;          // why the plan can only be shown; empty: it can be carried out
  std::string container_socket;  // for the member file; empty: the default

  std::vector<Change> gateway_changes;  // that bring the traffic to Fettle's gateway
  std::string gateway_offer;            // empty: it is used, or there is no service

  std::vector<UnitMove> moves;  // with --in-place, one for each service

  bool observes = false;  // each of `services` gets `mode: observe`

  /// The gateway's listeners.
  Words gateway_addresses() const {
    Words all;
    for (const Service& service : services) {
      if (!service.listen || has(all, to_string(*service.listen))) continue;
      all.push_back(to_string(*service.listen));
      for (const core::Address& other : service.also_listen) all.push_back(to_string(other));
    }
    return all;
  }
};

/// The words that --receiver-kind takes: `webhook, slack or …`.
std::string choice_of_receiver_kinds();

/// By --receiver-kind, or else by the URL.
std::string kind_of_receiver(const Options& options);

/// Invalid: names the option that is wrong.
Status check_options(const Options& options);

/// True if the host is set up, and only becomes a group. Then the plan needs only `found.files`.
bool only_founds_group(const Found& found, const Options& options);

/// `adopted`: further services, which are complete (adopt/adoption.h).
Result<Plan> make_plan(const Found& found, const Options& options,
                       const std::vector<Service>& adopted = {});

}  // namespace fettle::cli::setup
