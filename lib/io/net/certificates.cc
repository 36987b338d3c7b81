#include "io/net/certificates.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>

#include "core/model/model.h"
#include "io/net/address.h"
#include "io/net/tls.h"

namespace fettle::io {
namespace {

template <auto Free>
struct FreeWith {
  template <typename T>
  void operator()(T* pointer) const {
    Free(pointer);
  }
};
using Key = std::unique_ptr<EVP_PKEY, FreeWith<EVP_PKEY_free>>;
using Cert = std::unique_ptr<X509, FreeWith<X509_free>>;
using Memory = std::unique_ptr<BIO, FreeWith<BIO_free>>;

constexpr long kDay = 24 * 60 * 60;

std::string text_of(BIO* memory) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(memory, &data);
  return {data, static_cast<std::size_t>(size)};
}

bool add_extension(X509* cert, X509* issuer, int nid, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx_nodb(&context);
  X509V3_set_ctx(&context, issuer, cert, nullptr, nullptr, 0);
  const std::unique_ptr<X509_EXTENSION, FreeWith<X509_EXTENSION_free>> extension(
      X509V3_EXT_conf_nid(nullptr, &context, nid, value.c_str()));
  return extension != nullptr && X509_add_ext(cert, extension.get(), -1) == 1;
}

bool set_name(X509* cert, const std::string& cluster, const std::string& common) {
  X509_NAME* name = X509_get_subject_name(cert);
  const auto add = [name](const char* field, const std::string& value) {
    const auto* bytes = reinterpret_cast<const unsigned char*>(value.c_str());
    return X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, bytes, -1, -1, 0) == 1;
  };
  return add("O", cluster) && add("CN", common);
}

Cert blank(EVP_PKEY* key, long days) {
  Cert cert(X509_new());
  std::array<unsigned char, 16> serial{};
  if (cert == nullptr || RAND_bytes(serial.data(), static_cast<int>(serial.size())) != 1) return {};
  serial[0] &= 0x7fU;
  const std::unique_ptr<BIGNUM, FreeWith<BN_free>> number(
      BN_bin2bn(serial.data(), static_cast<int>(serial.size()), nullptr));
  X509_set_version(cert.get(), 2);
  BN_to_ASN1_INTEGER(number.get(), X509_get_serialNumber(cert.get()));
  X509_gmtime_adj(X509_getm_notBefore(cert.get()), -kDay);
  X509_gmtime_adj(X509_getm_notAfter(cert.get()), days * kDay);
  if (X509_set_pubkey(cert.get(), key) != 1) return {};
  return cert;
}

template <typename Write>
Result<std::string> as_pem(Write write) {
  const Memory out(BIO_new(BIO_s_mem()));
  if (write(out.get()) != 1) return fail(Code::Io, tls_error());
  return text_of(out.get());
}

/// A text from outside may claim to be encrypted, and OpenSSL would ask at the terminal.
int no_password(char*, int, int, void*) { return -1; }

template <typename Read>
auto from_pem(const std::string& pem, Read read) {
  const Memory in(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  return read(in.get(), nullptr, no_password, nullptr);
}

Cert read_certificate(const std::string& pem) { return Cert(from_pem(pem, PEM_read_bio_X509)); }

Status check_pair(const Key& key, const Cert& cert) {
  const bool read = key != nullptr && cert != nullptr;
  if (read && X509_check_private_key(cert.get(), key.get()) == 1) return {};
  ERR_clear_error();  // or the next TLS call of this thread would take the error for its own
  return fail(Code::Invalid, read ? "the CA's key and certificate do not belong together"
                                  : "the CA is not readable");
}

}  // namespace

std::string identity_uri(const std::string& cluster, core::MemberRole role,
                         const std::string& member) {
  return "fettle://" + cluster + "/" + std::string(to_string(role)) + "/" + member;
}

Result<std::string> cluster_of_ca(const std::string& cert_pem) {
  const Cert cert = read_certificate(cert_pem);
  if (cert == nullptr) return fail(Code::Invalid, "not a certificate: " + tls_error());
  std::array<char, 256> text{};
  const int size =
      X509_NAME_get_text_by_NID(X509_get_subject_name(cert.get()), NID_organizationName,
                                text.data(), static_cast<int>(text.size()));
  if (size <= 0) return fail(Code::Invalid, "not a CA of Fettle: its subject has no O (cluster)");
  return std::string(text.data(), static_cast<std::size_t>(size));
}

Status check_ca(const KeyAndCertificate& ca) {
  return check_pair(Key(from_pem(ca.key_pem, PEM_read_bio_PrivateKey)),
                    read_certificate(ca.cert_pem));
}

Result<KeyAndCertificate> make_ca(const std::string& cluster) {
  FETTLE_TRY(std::string key_pem, make_key());
  const Key key(from_pem(key_pem, PEM_read_bio_PrivateKey));
  const Cert cert = key == nullptr ? Cert() : blank(key.get(), 3650);
  if (cert == nullptr || !set_name(cert.get(), cluster, "Fettle CA of " + cluster)) {
    return fail(Code::Io, tls_error());
  }
  X509_set_issuer_name(cert.get(), X509_get_subject_name(cert.get()));
  const bool ok =
      add_extension(cert.get(), cert.get(), NID_basic_constraints, "critical,CA:TRUE,pathlen:0") &&
      add_extension(cert.get(), cert.get(), NID_key_usage, "critical,keyCertSign,cRLSign") &&
      add_extension(cert.get(), cert.get(), NID_subject_key_identifier, "hash") &&
      X509_sign(cert.get(), key.get(), EVP_sha256()) > 0;
  if (!ok) return fail(Code::Io, tls_error());
  FETTLE_TRY(std::string pem,
             as_pem([&](BIO* out) { return PEM_write_bio_X509(out, cert.get()); }));
  return KeyAndCertificate{std::move(key_pem), std::move(pem)};
}

Result<std::string> certify(const KeyAndCertificate& ca, const Holder& holder,
                            const std::string& public_pem) {
  const auto& [cluster, member, role, ip] = holder;
  const Key ca_key(from_pem(ca.key_pem, PEM_read_bio_PrivateKey));
  const Cert ca_cert = read_certificate(ca.cert_pem);
  FETTLE_CHECK(check_pair(ca_key, ca_cert));
  const Key key(from_pem(public_pem, PEM_read_bio_PUBKEY));
  const Cert cert = key == nullptr ? Cert() : blank(key.get(), 730);
  if (cert == nullptr || !set_name(cert.get(), cluster, member)) return fail(Code::Io, tls_error());
  X509_set_issuer_name(cert.get(), X509_get_subject_name(ca_cert.get()));
  const bool numeric = !ip.contains('%') && parse_numeric(ip, 1);  // any text may follow a '%'
  const std::string names = "DNS:" + member + ",URI:" + identity_uri(cluster, role, member) +
                            (numeric ? ",IP:" + ip : "");
  const bool ok =
      add_extension(cert.get(), ca_cert.get(), NID_basic_constraints, "critical,CA:FALSE") &&
      add_extension(cert.get(), ca_cert.get(), NID_key_usage, "critical,digitalSignature") &&
      add_extension(cert.get(), ca_cert.get(), NID_ext_key_usage, "serverAuth,clientAuth") &&
      add_extension(cert.get(), ca_cert.get(), NID_subject_alt_name, names) &&
      add_extension(cert.get(), ca_cert.get(), NID_authority_key_identifier, "keyid,issuer") &&
      X509_sign(cert.get(), ca_key.get(), EVP_sha256()) > 0;
  if (!ok) return fail(Code::Io, tls_error());
  return as_pem([&](BIO* out) { return PEM_write_bio_X509(out, cert.get()); });
}

Result<KeyAndCertificate> make_member_certificate(const KeyAndCertificate& ca,
                                                  const std::string& cluster,
                                                  const std::string& member, core::MemberRole role,
                                                  const std::string& ip) {
  FETTLE_TRY(std::string key, make_key());
  FETTLE_TRY(const std::string half, public_half(key));
  FETTLE_TRY(std::string cert, certify(ca, {cluster, member, role, ip}, half));
  return KeyAndCertificate{std::move(key), std::move(cert)};
}

std::optional<Holder> holder_of(const PeerNames& names) {
  constexpr std::string_view kScheme = "fettle://";
  if (!names.uri.starts_with(kScheme)) return std::nullopt;
  const std::string rest = names.uri.substr(kScheme.size());
  const std::string cluster = rest.substr(0, rest.find('/'));
  if (!core::is_name(cluster) || !core::is_name(names.dns)) return std::nullopt;
  for (const core::MemberRole role : {core::MemberRole::Voter, core::MemberRole::Agent}) {
    if (names.uri == identity_uri(cluster, role, names.dns))
      return Holder{cluster, names.dns, role, names.ip};
  }
  return std::nullopt;
}

Result<PeerNames> names_in(const std::string& cert_pem) {
  const Cert cert = read_certificate(cert_pem);
  if (cert == nullptr) return fail(Code::Invalid, "not a certificate: " + tls_error());
  return names_of(cert.get());
}

Result<std::string> make_key() {
  const Key key(EVP_EC_gen("P-256"));
  if (key == nullptr) return fail(Code::Io, tls_error());
  return as_pem([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

Result<std::string> public_half(const std::string& key_pem) {
  const Key key(from_pem(key_pem, PEM_read_bio_PrivateKey));
  if (key == nullptr) return fail(Code::Invalid, "not a private key: " + tls_error());
  return as_pem([&](BIO* out) { return PEM_write_bio_PUBKEY(out, key.get()); });
}

Result<std::string> hash_of_public_key(const std::string& public_pem) {
  // One key has several encodings. Only one is taken, or a revoked key could return as another.
  constexpr std::string_view kUncompressedP256 = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE";
  const Key key(from_pem(public_pem, PEM_read_bio_PUBKEY));
  const Cert cert = key == nullptr ? Cert() : blank(key.get(), 0);
  if (cert == nullptr) return fail(Code::Invalid, "not a public key: " + tls_error());
  const PeerNames names = names_of(cert.get());
  if (!names.public_pem.contains("KEY-----\n" + std::string(kUncompressedP256)))
    return fail(Code::Invalid, "the key must be of the kind EC P-256");
  return names.key;
}

}  // namespace fettle::io
