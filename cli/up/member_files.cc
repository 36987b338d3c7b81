#include "cli/up/member_files.h"

#include <unistd.h>

#include <filesystem>

#include "base/text.h"
#include "io/loop/files.h"
#include "io/net/certificates.h"
#include "spec/document.h"
#include "spec/text.h"

namespace fettle::cli::up {
namespace {

/// The CA's key is never written, so no other certificate can be made.
Status write_certificates(const Settings& settings) {
  const std::string& host = settings.web_ui.host;
  FETTLE_TRY(const auto ca, io::make_ca(settings.cluster()));
  FETTLE_TRY(const auto own, io::make_member_certificate(
                                 ca, settings.cluster(), kMemberName, core::MemberRole::Voter,
                                 spec::is_wildcard(host) ? "127.0.0.1" : host));
  FETTLE_CHECK(io::write_file_atomic(settings.paths.ca(), ca.cert_pem, kPrivateFile));
  FETTLE_CHECK(io::write_file_atomic(settings.paths.certificate(), own.cert_pem, kPrivateFile));
  return io::write_file_atomic(settings.paths.key(), own.key_pem, kPrivateFile);
}

}  // namespace

Status read_own_file(const std::string& path, Settings& settings) {
  constexpr std::size_t kSecretBytesMax = 65536;
  const auto text = io::read_file(path, spec::kFileBytesMax);
  if (!text) return fail(Code::Invalid, "--file: " + printable(text.error().what));
  settings.file = {path, spec::as_utf8(*text)};
  const auto folder = std::filesystem::path(path).parent_path() / "secrets";
  for (const std::filesystem::path file : io::glob(folder / "*")) {
    const std::string name = file.filename();
    if (!settings.file->text.contains(name)) continue;
    // fettled reports one that it needs and lacks.
    if (auto secret = io::read_file(file, kSecretBytesMax)) settings.file_secrets[name] = *secret;
  }
  return {};
}

Status write_member_files(const Settings& settings, const core::Spec& spec) {
  const Paths& paths = settings.paths;
  if (settings.web_ui_has_tls() && access(paths.key().c_str(), F_OK) != 0)
    FETTLE_CHECK(write_certificates(settings));
  for (const auto& [name, secret] : settings.secrets())
    FETTLE_CHECK(io::write_file_atomic(paths.secrets() + "/" + name, secret, kPrivateFile));
  if (settings.file)
    FETTLE_CHECK(io::write_file_atomic(paths.own_spec(), settings.file->text, kPrivateFile));
  FETTLE_CHECK(io::write_file_atomic(paths.member(), member_text(settings, spec), kPrivateFile));
  return io::write_file_atomic(paths.spec(), spec.sources.front().text, kPrivateFile);
}

}  // namespace fettle::cli::up
