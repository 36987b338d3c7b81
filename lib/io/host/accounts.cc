#include "io/host/accounts.h"

#include <grp.h>
#include <pwd.h>

#include <charconv>
#include <vector>

#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::io {

Result<Account> find_account(const std::string& user) {
  constexpr std::size_t kEntryBytesMax = 16384;
  std::vector<char> bytes(kEntryBytesMax);
  passwd entry{};
  passwd* found = nullptr;
  uid_t uid = 0;
  const auto [end, error] = std::from_chars(user.data(), user.data() + user.size(), uid);
  if (error == std::errc() && *end == '\0') {
    getpwuid_r(uid, &entry, bytes.data(), bytes.size(), &found);
  } else {
    getpwnam_r(user.c_str(), &entry, bytes.data(), bytes.size(), &found);
  }
  if (found == nullptr) return fail(Code::NotFound, "there is no user " + user + " on this host");
  return Account{entry.pw_name, entry.pw_uid, entry.pw_gid, entry.pw_dir};
}

std::set<uid_t> members_of_group(const std::string& name) {
  constexpr std::size_t kEntryBytesMax = std::size_t{1} << 18U;
  std::vector<char> buffer(kEntryBytesMax);
  struct group entry{};
  struct group* found = nullptr;
  getgrnam_r(name.c_str(), &entry, buffer.data(), buffer.size(), &found);
  std::set<uid_t> members;
  if (found == nullptr) return members;
  for (char** user = found->gr_mem; *user != nullptr; ++user) {
    if (const auto account = find_account(*user)) members.insert(account->uid);
  }
  return members;
}

Result<Account> account_to_run(const core::RestartCommand& command) {
  FETTLE_TRY(Account user, find_account(command.user));
  if (geteuid() != 0 && geteuid() != user.uid) {
    return fail(Code::Refused, "only root can run a command as " + user.name);
  }
  const std::string& program = command.argv.at(0);
  if (access(program.c_str(), X_OK) != 0) return system_error(program);
  const std::string changer = who_could_change(program, user.uid);
  if (changer.empty()) return user;
  return fail(Code::Refused, "not safe to run as " + user.name + ": " + changer);
}

Identity identity_of(const Account& user) {
  int count = 1024;
  std::vector<gid_t> groups(static_cast<std::size_t>(count));
  getgrouplist(user.name.c_str(), user.gid, groups.data(), &count);
  groups.resize(std::min(groups.size(), static_cast<std::size_t>(count)));
  return {user.uid, user.gid, std::move(groups)};
}

}  // namespace fettle::io
