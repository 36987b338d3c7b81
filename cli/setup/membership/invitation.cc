#include "cli/setup/membership/invitation.h"

#include <cstdio>

#include "cli/commands/access.h"
#include "cli/setup/steps.h"

namespace fettle::cli::setup {
namespace {

/// The agent that makes three voters with the new host. Empty: the new host alone does. Nullopt:
/// there are three already, or too few hosts.
std::optional<std::string> missing_voter(const ordered_json& members) {
  const auto voters = std::ranges::count_if(
      members, [](const ordered_json& one) { return one.at("role") != "agent"; });
  if (voters == 2) return "";
  for (const ordered_json& one : members) {
    if (voters == 1 && one.at("role") == "agent" && one.at("state") == "live")
      return cell(one.at("name"));
  }
  return std::nullopt;
}

}  // namespace

Result<Invitation> invite_host(const Common& common, const Options& options,
                               const std::string& socket) {
  Client client({.socket = socket});
  FETTLE_TRY(const ordered_json view, client.get("/v1/members"));
  if (const auto needless =
          needless_invitation(view, options.invite, options.three_voters ? "voter" : ""))
    return Invitation{.join = kNothingToRun, .needless = cell(needless->at("message"))};
  const bool is_new = !client.find("member", options.invite);
  const auto agent = is_new ? missing_voter(view.at("members")) : std::nullopt;
  if (options.three_voters && !agent) {
    return fail(Code::Conflict,
                "--three-voters needs a new host, and a cluster of two voters, or of one voter and "
                "a live agent. See: fettle members");
  }
  Invitation invitation;
  bool votes = options.three_voters;
  if (agent && !votes && !options.yes) {
    const std::string who = agent->empty() ? options.invite + " a voter"
                                           : *agent + " and " + options.invite + " voters";
    votes = ask_operator(common, "Three voters survive the loss of any host. Make " + who + "?", "")
                .has_value();
  }
  invitation.could_have_three_voters = agent && !votes;
  if (votes) invitation.agent = agent.value_or("");
  if (!invitation.agent.empty()) {
    FETTLE_TRY(invitation.agent_join, invite_agent_as_voter(client, invitation.agent));
  }
  FETTLE_TRY(const ordered_json answer,
             client.post("/v1/invitations",
                         {{"name", options.invite}, {"role", votes ? "voter" : "agent"}}));
  invitation.join = join_command(answer) + (options.yes ? " --yes" : "");
  return invitation;
}

void print_invitation(const Options& options, const Invitation& invitation) {
  if (!invitation.needless.empty()) {
    std::printf("\n%s\n", invitation.needless.c_str());
    return;
  }
  std::printf("\nWithin an hour, install the package on %s, and run this there as root:\n  %s\n",
              options.invite.c_str(), invitation.join.c_str());
  std::printf(
      "Fettle sends no secrets. So that %s can alert while this host is down, add `--receiver "
      "URL`\n"
      "to that command, or first copy /etc/fettle/secrets there.\n",
      options.invite.c_str());
  if (!invitation.agent.empty()) {
    std::printf(
        "\nDirectly afterwards, run this on %s as root. Until then there are only two voters:\n  "
        "%s\n",
        invitation.agent.c_str(), invitation.agent_join.c_str());
  }
  if (invitation.could_have_three_voters) {
    std::printf(
        "\n%s joins as an agent. To survive the loss of any host, run this again with "
        "--three-voters.\n",
        options.invite.c_str());
  }
}

}  // namespace fettle::cli::setup
