#include "cli/setup/write.h"

#include <sys/stat.h>

#include <filesystem>

#include "cli/commands/service.h"
#include "cli/setup/edit/connect.h"
#include "cli/setup/look.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"
#include "io/net/certificates.h"
#include "spec/founding.h"

namespace fettle::cli::setup {
namespace {

constexpr mode_t kSecretMode = 0600, kPublicMode = 0644, kFolderMode = 0755;
constexpr int kCopiesMax = 1000;

bool has_data(const Plan& plan) {
  return access((plan.member.data_dir + "/group.db").c_str(), F_OK) == 0;
}

Result<io::KeyAndCertificate> find_or_make_ca(const std::string& cluster) {
  const std::string path = std::string(kTlsFolder) + "ca";
  FETTLE_TRY(const auto key, read_if_there(path + ".key"));
  FETTLE_TRY(const auto cert, read_if_there(path + ".pem"));
  if (!key && !cert) return io::make_ca(cluster);
  if (key && cert && io::cluster_of_ca(*cert).value_or("") == cluster) {
    return io::KeyAndCertificate{*key, *cert};
  }
  return fail(Code::Conflict, path + ".pem and ca.key are not a complete CA of '" + cluster +
                                  "'. Setup never replaces a CA. Move " + kTlsFolder + " away.");
}

/// The copy's name does not end in .yaml, so the daemon does not read it.
Result<std::string> keep_copy(const std::string& path, const std::string& text) {
  for (int i = 1; i <= kCopiesMax; ++i) {
    const std::string copy = path + ".old-" + std::to_string(i);
    if (access(copy.c_str(), F_OK) == 0) continue;
    FETTLE_CHECK(io::write_file_atomic(copy, text, kSecretMode));
    return copy;
  }
  return fail(Code::Io, "There are too many copies " + path + ".old-*. Delete some.");
}

Status make_folders_for(const std::string& path) {
  std::filesystem::path folder;
  for (const auto& part : std::filesystem::path(path).parent_path()) {
    folder /= part;
    if (mkdir(folder.c_str(), kFolderMode) == 0 || errno == EEXIST) continue;
    return io::system_error("mkdir " + folder.string());
  }
  return {};
}

/// A file that exists never becomes more readable, since its owner may have put a secret there.
mode_t mode_of(const File& file) {
  if (file.secret) return kSecretMode;
  struct stat old{};
  return stat(file.path.c_str(), &old) == 0 ? old.st_mode & kPublicMode : kPublicMode;
}

Status write_one(const File& file, Words& written) {
  FETTLE_CHECK(make_folders_for(file.path));
  if (file.before) {
    FETTLE_TRY(const std::string copy, keep_copy(file.path, *file.before));
    written.push_back(copy);
  }
  FETTLE_CHECK(io::write_file_atomic(file.path, file.text, mode_of(file)));
  written.push_back(file.path);
  return {};
}

bool is_read_by_nginx(const Plan& plan, const File& file) {
  return plan.connection && has(plan.connection->includes, file.path);
}

/// The folder and the file belong to whoever owns the folder above, as the rest of a project does.
/// That user could put a link there, so none is followed.
Status write_beside_nginx(const File& file, Words& written) {
  const std::string path = io::folder_of(file.path);
  FETTLE_CHECK(make_folders_for(path));
  FETTLE_TRY(const io::Folder above, io::Folder::open(io::folder_of(path)));
  FETTLE_TRY(const io::Folder folder, above.make(io::name_in_folder(path)));
  FETTLE_TRY(struct stat like, folder.status_of("."));
  like.st_mode = kPublicMode;
  FETTLE_CHECK(folder.create(io::name_in_folder(file.path), file.text, like));
  written.push_back(file.path);
  return {};
}

Status keep_original(const std::string& path, const std::string& text, Words& written) {
  FETTLE_CHECK(make_folders_for(kOriginalsFolder + path));
  FETTLE_TRY(const std::string copy, keep_copy(kOriginalsFolder + path, text));
  written.push_back(copy);
  return {};
}

/// The copies do not lie beside the files, where an `include` with a wildcard would read them.
Status prepare_nginx(const Plan& plan, Words& written) {
  for (const EditedFile& file : plan.connection->files) {
    FETTLE_CHECK(keep_original(file.path, file.before, written));
  }
  for (const File& file : plan.files) {
    if (!is_read_by_nginx(plan, file) || !file.changes()) continue;
    if (file.before) FETTLE_CHECK(keep_original(file.path, *file.before, written));
    FETTLE_CHECK(write_beside_nginx(file, written));
  }
  return {};
}

/// Removes the new files for an nginx that does not read them, and their folder if it is empty.
void withdraw_from_nginx(const Plan& plan, Words& written) {
  for (const File& file : plan.files) {
    if (!is_read_by_nginx(plan, file) || file.before) continue;
    unlink(file.path.c_str());
    rmdir(std::filesystem::path(file.path).parent_path().c_str());
    std::erase(written, file.path);
  }
}

Status write_for_nginx(const Plan& plan, const Options& options, Words& written) {
  const Connection& connection = *plan.connection;
  if (const Status passes = test_nginx(connection.nginx); !passes) {
    return fail(Code::Conflict, "Nothing was written. nginx's files must pass its test before " +
                                    ("setup edits them, but " + passes.error().what));
  }
  for (const EditedFile& file : connection.files) {
    if (io::read_file(file.path, file.before.size()).value_or("") == file.before) continue;
    return fail(Code::Conflict, file.path + " changed while setup waited. Run setup again.");
  }
  Status done = prepare_nginx(plan, written);
  if (done) done = connect_nginx(connection, options);
  if (!done && done.error().code != Code::Corrupt) withdraw_from_nginx(plan, written);
  if (!done) return fail(Code::Io, done.error().what);
  for (const EditedFile& file : connection.files) written.push_back(file.path);
  return {};
}

/// A stand-alone member's log has no address for it, so nobody could join. Recovery writes address
/// and group name into the log, and keeps the state. It runs before the member file changes: if it
/// is interrupted, the member still starts alone, and setup can be run again.
Status convert_data(const Plan& plan, const File& member) {
  const std::string draft = member.path + ".draft";
  FETTLE_CHECK(io::write_file_atomic(draft, member.text, kPublicMode));
  auto done = run_system_program({"systemctl", "stop", "fettled"});
  if (done) {
    done =
        run_system_program({"fettled", "--config", draft, "--recover-alone", plan.member.cluster});
  }
  unlink(draft.c_str());
  if (done) return {};
  return fail(Code::Io, done.error().what +
                            "\nThe member still stands alone. Start it: systemctl start fettled");
}

}  // namespace

Status add_certificates(Plan& plan) {
  const spec::MemberFile& member = plan.member;
  FETTLE_TRY(const auto ca, find_or_make_ca(member.cluster));
  FETTLE_TRY(const auto own, io::make_member_certificate(ca, member.cluster, member.name,
                                                         member.role, member.listen_api.host));
  std::vector<File> files{{std::string(kTlsFolder) + "ca.key", ca.key_pem, true},
                          {member.tls_ca, ca.cert_pem},
                          {member.tls_key, own.key_pem, true},
                          {member.tls_cert, own.cert_pem}};
  for (File& file : files) {
    FETTLE_TRY(file.before, read_if_there(file.path));
  }
  plan.files.insert(plan.files.begin(), files.begin(), files.end());
  return {};
}

void check_data(Plan& plan) {
  if (!has_data(plan) || !plan.obstacle.empty()) return;
  if (!plan.files.back().before) {  // the data may belong to a group that still runs elsewhere
    plan.obstacle = plan.member.data_dir + " holds the data of an earlier member, but " +
                    kMemberPath +
                    " is missing. Put that file back, or stop fettled and move the data away.";
  } else if (plan.founds_group) {
    plan.notes.emplace_back(
        "fettled stops for a moment. Its spec, history and isolated nodes are kept, and new IDs "
        "jump by 1,000,000. If you use `fettle kv lock`, its locks end, and no new one is "
        "granted for about an hour.");
    plan.notes.emplace_back(
        "The API and the web UI move from localhost to https at --address. Change what scrapes "
        "them, and make new tokens. The old tokens stay valid until you revoke them: fettle token "
        "revoke NAME");
  }
}

Status put_file(const File& file, const std::optional<std::string>& text) {
  const std::string folder = io::folder_of(file.path);
  if (!text) {
    if (unlink(file.path.c_str()) != 0) return io::system_error("remove " + file.path);
    if (folder.starts_with(kUnitFolder)) rmdir(folder.c_str());
    return {};
  }
  if (mkdir(folder.c_str(), kFolderMode) == 0) chmod(folder.c_str(), kFolderMode);  // any umask
  return io::write_file_atomic(file.path, *text, mode_of(file));
}

Status write_plan(const Plan& plan, const Options& options, Words& written) {
  for (const File& file : plan.files) {
    FETTLE_TRY(const auto now, read_if_there(file.path));
    if (now == file.before) continue;
    return fail(Code::Conflict, file.path + " changed while setup waited. Run setup again.");
  }
  if (plan.connection) FETTLE_CHECK(write_for_nginx(plan, options, written));
  for (const File& file : plan.files) {
    if (is_read_by_nginx(plan, file)) continue;
    if (file.path == kMemberPath && plan.founds_group && has_data(plan)) {
      FETTLE_CHECK(convert_data(plan, file));
    } else if (file.path == kMemberPath && plan.founds_group) {
      FETTLE_CHECK(write_one({spec::founding_mark(plan.member), ""}, written));
    }
    if (file.changes()) FETTLE_CHECK(write_one(file, written));
  }
  if (has(written, kDropInPath) && access("/run/systemd/system", F_OK) == 0) {
    FETTLE_CHECK(run_system_program({"systemctl", "daemon-reload"}));
  }
  return {};
}

}  // namespace fettle::cli::setup
