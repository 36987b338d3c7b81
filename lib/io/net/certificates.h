// Certificates: a group's own CA and its members' certificates (EC P-256), as PEM texts. Writes no
// files.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "core/model/words.h"
#include "io/net/tls.h"

namespace fettle::io {

inline constexpr std::size_t kPemBytesMax = 64U * 1024;

struct KeyAndCertificate {
  std::string key_pem;
  std::string cert_pem;
};

/// A CA for `cluster`, valid 10 years.
Result<KeyAndCertificate> make_ca(const std::string& cluster);
/// The cluster of a CA that make_ca() made. Invalid: the text is not such a certificate.
Result<std::string> cluster_of_ca(const std::string& cert_pem);
/// Invalid: the key cannot sign for the first certificate of the text.
Status check_ca(const KeyAndCertificate& ca);
/// What a certificate says of its owner, as a URI: `fettle://llm-prod/voter/gpu1`.
std::string identity_uri(const std::string& cluster, core::MemberRole role,
                         const std::string& member);

/// The owner of a member's certificate.
struct Holder {
  std::string cluster;
  std::string member;
  core::MemberRole role = core::MemberRole::Voter;
  std::string ip{};  // for clients that ask by address; may be empty
};
/// Nullopt: the certificate is not a member's.
std::optional<Holder> holder_of(const PeerNames& names);

/// The first certificate of the text. Nothing is verified.
Result<PeerNames> names_in(const std::string& cert_pem);

Result<std::string> make_key();
Result<std::string> public_half(const std::string& key_pem);
/// As PeerNames::key. Invalid: the text is not a public key of the kind that make_key() makes.
Result<std::string> hash_of_public_key(const std::string& public_pem);

/// A certificate (SAN `DNS:<member>` and its identity_uri()), signed by the CA, valid 2 years, for
/// client and server use.
Result<std::string> certify(const KeyAndCertificate& ca, const Holder& holder,
                            const std::string& public_pem);
/// The same with a new key.
Result<KeyAndCertificate> make_member_certificate(const KeyAndCertificate& ca,
                                                  const std::string& cluster,
                                                  const std::string& member,
                                                  core::MemberRole role = core::MemberRole::Voter,
                                                  const std::string& ip = "");

}  // namespace fettle::io
