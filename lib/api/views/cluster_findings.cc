#include "api/views/cluster_findings.h"

#include "base/text.h"

namespace fettle::api {
namespace {

std::optional<ClusterFinding> ca_key_finding(const core::State& state,
                                             const std::vector<std::string>& voters) {
  std::vector<std::string> holders;
  bool is_configured = false;
  for (const std::string& name : voters) {
    const core::CaKey key = state.members.at(name).report.ca_key;
    if (key == core::CaKey::NotConfigured) continue;
    is_configured = true;
    if (key == core::CaKey::Present) holders.push_back(name);
  }
  if (!is_configured || holders.size() > 1) return std::nullopt;
  const std::string harm = "no host can join, and no certificate can be renewed. ";
  const std::string restore =
      "Restore `tls.ca_key` from a backup, or replace the CA (docs/guide/access.md)";
  if (holders.empty())
    return ClusterFinding{"ca_key", "no voter has the CA's key: " + harm + restore};
  const std::string only = "the CA's key is only on " + holders.front();
  if (state.lost.contains(holders.front())) {
    return ClusterFinding{"ca_key", only + ", which is lost: " + harm + restore};
  }
  if (voters.size() == 1) {
    return ClusterFinding{"ca_key",
                          only +
                              ". Back up its `tls.ca_key`: without it, all other hosts must join "
                              "again after a takeover",
                          false};
  }
  return ClusterFinding{"ca_key", only + ". If that host is lost, " + harm +
                                      "Copy the file of `tls.ca_key` (/etc/fettle/tls/ca.key) to a "
                                      "second voter that has this setting"};
}

}  // namespace

std::vector<ClusterFinding> cluster_findings(const core::State& state) {
  if (state.on_its_own) return {};  // it does not have the real members
  std::vector<ClusterFinding> findings;
  if (state.members.size() < 2) return findings;
  std::vector<std::string> voters;
  std::string third = "fettle member invite NAME --role voter";
  for (const auto& [name, facts] : state.members) {
    if (facts.role == core::MemberRole::Voter && !state.learners.contains(name)) {
      voters.push_back(name);
    } else if (!state.lost.contains(name)) {
      third = "fettle member promote " + name;
    }
  }
  if (voters.size() == 2) {
    findings.push_back(
        {"two_voters", "the cluster has two voters, " + joined(voters, " and ") +
                           ", so it has no leader if either fails. Add a third: " + third});
  }
  if (auto finding = ca_key_finding(state, voters)) findings.push_back(*std::move(finding));
  return findings;
}

}  // namespace fettle::api
