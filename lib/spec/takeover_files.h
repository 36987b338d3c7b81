// The files of a takeover, which both `fettle takeover` and fettled use.
#pragma once

#include <string>

namespace fettle::spec {

/// An agent's copy of the cluster's state, as a snapshot file.
inline std::string takeover_copy_path(const std::string& data_dir) {
  return data_dir + "/takeover-copy";
}

/// The voters that an agent was last told of: an encoded list of names, each with its address.
inline std::string known_voters_path(const std::string& data_dir) { return data_dir + "/voters"; }

/// The next host configuration, while a takeover is unfinished.
inline std::string takeover_draft_path(const std::string& config) { return config + ".takeover"; }

/// What the survivor keeps of the cluster that it has left, to notify a voter of it that returns.
/// The command writes them `staged`. The recovery puts them in place if it has left a voter behind.
struct FormerClusterFiles {
  explicit FormerClusterFiles(const std::string& data_dir, bool staged = false)
      : folder(data_dir + "/former-cluster" + (staged ? ".new" : "")) {}

  std::string folder;
  std::string ca = folder + "/ca.pem";
  std::string cert = folder + "/member.pem";
  std::string key = folder + "/member.key";
  std::string voters = folder + "/voters";
};

}  // namespace fettle::spec
