#include "cli/up/up.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/un.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/named_servers.h"
#include "cli/up/folder.h"
#include "cli/up/session.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"
#include "io/net/address.h"
#include "io/net/certificates.h"

namespace fettle::cli::up {
namespace {

using setup::kKeyVariable;

/// The errno of a bind there, or 0.
int try_to_bind(const core::Address& at) {
  const auto address = io::parse_numeric(at.host, at.port);
  if (!address) return EINVAL;
  const io::Descriptor probe(socket(address->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  const bool bound = probe.get() >= 0 &&
                     setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                     bind(probe.get(), address->raw(), sizeof address->storage) == 0;
  return bound ? 0 : errno;
}

/// The programs bind their ports only once a server is up. Until then, only this tells the `fettle
/// up` of any user that a port is taken. It is a name in the abstract socket namespace, which needs
/// no file and ends with the process.
class PortClaims {
 public:
  /// The errno of a bind there, or 0: then the address is claimed.
  int claim(const core::Address& at) {
    if (const int code = try_to_bind(at); code != 0) return code;
    const std::string name = "fettle-up/" + to_string(at);
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
    io::Descriptor held(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const auto* raw = reinterpret_cast<const sockaddr*>(&address);
    if (bind(held.get(), raw, sizeof address) != 0 && errno == EADDRINUSE) return EADDRINUSE;
    held_.push_back(std::move(held));
    return 0;
  }

 private:
  std::vector<io::Descriptor> held_;
};

Status claim_port(PortClaims& claims, const core::Address& at, const std::string& option) {
  const int code = claims.claim(at);
  if (code == 0) return {};
  std::string why = std::strerror(code);
  if (code == EADDRINUSE) why = "the port is in use";
  if (code == EADDRNOTAVAIL) why = "it is no address of this host";
  if (code == EACCES) why = "only root may use that port";
  return fail(
      code == EADDRINUSE ? Code::Conflict : Code::Invalid,
      "Cannot listen on " + to_string(at) + ": " + why + ". Choose another with " + option + ".");
}

Result<core::Address> choose_web_ui(PortClaims& claims, const Options& options,
                                    const core::Address& listen) {
  constexpr int kPortsTried = 80;
  if (!options.ui_listen.empty()) {
    FETTLE_TRY(core::Address named,
               spec::read_listen_option("--ui-listen", options.ui_listen, kFirstUiPort));
    if (named.port == listen.port)
      return fail(Code::Invalid, "--ui-listen has the port of --listen.");
    FETTLE_CHECK(claim_port(claims, named, "--ui-listen"));
    return named;
  }
  const std::uint16_t wanted = options.ui_port;
  core::Address at{"127.0.0.1", wanted == 0 ? kFirstUiPort : wanted};
  for (int i = 0; wanted == 0 && i < kPortsTried; ++i, ++at.port) {
    if (at.port != listen.port && claims.claim(at) == 0) return at;
  }
  if (at.port == listen.port) return fail(Code::Invalid, "--ui-port is the port of --listen.");
  FETTLE_CHECK(claim_port(claims, at, "--ui-port"));
  return at;
}

/// Only beside this program, as a build and an installation have them: one from PATH could be of
/// another release.
Result<std::string> find_program(const std::string& name) {
  std::error_code failed;
  const auto bin = std::filesystem::read_symlink("/proc/self/exe", failed).parent_path();
  const auto sbin = bin.parent_path() / "sbin";
  for (const auto& folder : {bin, sbin}) {
    if (!failed && access((folder / name).c_str(), X_OK) == 0) return (folder / name).string();
  }
  return fail(Code::Io, name + " is neither in " + bin.string() + " nor in " + sbin.string() +
                            ". Install Fettle's three programs together.");
}

/// Ours, without the key, and without what a service manager meant for this process.
std::vector<std::string> environment_for_children() {
  const setup::Words withheld{kKeyVariable,    "CREDENTIALS_DIRECTORY", "JOURNAL_STREAM",
                              "NOTIFY_SOCKET", "WATCHDOG_PID",          "WATCHDOG_USEC"};
  std::vector<std::string> all;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    if (!setup::has(withheld, text.substr(0, text.find('=')))) all.emplace_back(text);
  }
  return all;
}

constexpr mode_t kMode = 0600;

/// The CA's key is never written, so no other certificate can be made.
Status write_certificates(const Settings& settings) {
  const std::string cluster = spec::MemberFile{}.cluster;
  const std::string& host = settings.web_ui.host;
  FETTLE_TRY(const auto ca, io::make_ca(cluster));
  FETTLE_TRY(const auto own,
             io::make_member_certificate(ca, cluster, kMemberName, core::MemberRole::Voter,
                                         spec::is_wildcard(host) ? "127.0.0.1" : host));
  FETTLE_CHECK(io::write_file_atomic(settings.paths.ca(), ca.cert_pem, kMode));
  FETTLE_CHECK(io::write_file_atomic(settings.paths.certificate(), own.cert_pem, kMode));
  return io::write_file_atomic(settings.paths.key(), own.key_pem, kMode);
}

Status write_first_files(const Settings& settings) {
  const Paths& paths = settings.paths;
  if (settings.web_ui_has_tls()) FETTLE_CHECK(write_certificates(settings));
  FETTLE_CHECK(io::write_file_atomic(paths.member(), member_text(settings), kMode));
  if (settings.api_key.empty()) return {};
  return io::write_file_atomic(paths.secrets() + "/" + kKeySecret, settings.api_key, kMode);
}

/// The gateway would only log that it cannot write there.
Result<std::string> open_access_log(const std::string& path) {
  if (path.empty()) return path;
  const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK;
  const io::Descriptor file(open(path.c_str(), flags, kMode));
  if (file.get() < 0) {
    return fail(Code::Invalid, io::system_error("--access-log " + printable(path)).error().what);
  }
  std::error_code ignored;
  return std::filesystem::absolute(path, ignored).string();
}

Status serve(const Common& common, const Options& options) {
  if (common.format != Format::Table) {
    return fail(Code::Invalid,
                "`fettle up` prints text. Beside it, run: fettle events --follow --output json");
  }
  Settings settings{.paths = paths_of_user(),
                    .more_paths = options.paths,
                    .gateway_memory = options.gateway_memory};
  FETTLE_TRY(settings.listen, spec::read_listen_option("--listen", options.listen));
  FETTLE_TRY(auto urls, spec::read_server_urls(options.urls));
  FETTLE_TRY(settings.api_key, setup::read_api_key(options.api_key_file));
  FETTLE_TRY(settings.tls_ca, setup::absolute_ca(options.tls_ca));
  FETTLE_TRY(urls, setup::resolve_servers(urls, settings.listen));
  std::error_code ignored;
  if (!options.api_key_file.empty()) {
    settings.api_key_file = std::filesystem::absolute(options.api_key_file, ignored);
  }
  FETTLE_TRY(settings.access_log, open_access_log(options.access_log));
  settings.urls = urls;
  Programs programs{.environment = environment_for_children(), .print_logs = options.verbose};
  FETTLE_TRY(programs.fettled, find_program("fettled"));
  FETTLE_TRY(programs.gateway, find_program("fettle-gateway"));
  FETTLE_TRY(const auto folder, Folder::take(settings.paths));
  PortClaims claims;
  FETTLE_CHECK(claim_port(claims, settings.listen, "--listen"));
  FETTLE_TRY(settings.web_ui, choose_web_ui(claims, options, settings.listen));
  FETTLE_CHECK(write_first_files(settings));
  return run_session(settings, programs, named_servers(urls));
}

}  // namespace

void run(const Common& common, const Options& options) {
  std::signal(SIGPIPE, SIG_IGN);
  const rlimit no_core{0, 0};  // the children inherit it, and a core would hold users' text
  setrlimit(RLIMIT_CORE, &no_core);
  const Status served = serve(common, options);
  const int code = served ? 0 : say(served.error());
  std::fflush(nullptr);
  std::_Exit(code);  // a thread that still asks a server must not see static objects destroyed
}

}  // namespace fettle::cli::up
