// MemberFile: /etc/fettle/fettled.yaml, what one member is and may do. Pure; callers read the file.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "spec/diagnostic.h"

namespace fettle::spec {

struct MemberAddress {
  std::string name;
  core::Address address;
};

/// Spec files, as the member file names them.
struct SpecPattern {
  std::string pattern;
  std::string place;  // `fettled.yaml:1:8: spec[0]`, for messages
};

struct MemberFile {
  std::string name;
  std::string zone;
  std::string data_dir = "/var/lib/fettle";
  std::string log_level = "info";
  std::optional<core::Address> listen_cluster;
  core::Address listen_api{"127.0.0.1", 7700};
  bool api_beyond_loopback = false;  // then it speaks TLS
  std::string listen_socket = "/run/fettle/fettle.sock";
  std::string cluster = "fettle";
  core::MemberRole role = core::MemberRole::Voter;
  std::vector<MemberAddress> members;  // of a voter: at least itself; of an agent: the voters
  std::set<std::string> agents_may_write;
  bool repair_without_leader = true;
  core::Duration election_timeout{0};  // both 0: the defaults; never only one of them
  core::Duration heartbeat{0};
  std::string tls_ca, tls_cert, tls_key;
  std::string tls_ca_key;  // only on the voter that lets hosts join
  std::vector<SpecPattern> spec_files;
  std::map<std::string, std::vector<std::string>> allow;
  std::string container_socket;  // empty: Docker's and Podman's defaults
  std::string gateway_socket;    // empty: the default
  std::string secrets = "/etc/fettle/secrets";
  std::vector<std::string> without_effect;  // keys that are accepted but do nothing yet, with place

  bool is_agent() const { return role == core::MemberRole::Agent; }
  bool alone() const { return members.size() <= 1 && !is_agent(); }
  /// It stands alone and names files: these are the spec, and nobody else sets it.
  bool files_are_spec() const {
    return alone() && !spec_files.empty() && !members.empty() && members.front().name == name;
  }
};

struct ParsedMember {
  std::optional<MemberFile> member;
  std::vector<Diagnostic> diagnostics;
  std::vector<Diagnostic> warnings;  // they refuse nothing
};

/// True if the document has keys of a member file at its top and none of a spec's: the two are told
/// apart by what stands in them, whatever they are called.
bool is_member_file(const core::SourceFile& file);

/// `host_name` is the default of name.
ParsedMember parse_member(const core::SourceFile& file, const std::string& host_name);

}  // namespace fettle::spec
