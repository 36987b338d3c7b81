#include "api/server/own_users.h"

#include <unistd.h>

#include <memory>

#include "io/host/accounts.h"

namespace fettle::api {
namespace {

std::set<uid_t> read_own_group() {
  return geteuid() == 0 ? io::members_of_group("fettle") : std::set<uid_t>{};
}

}  // namespace

OwnUsers::OwnUsers(io::Loop& loop)
    : group_(read_own_group()), reading_(loop, io::BlockingCall::unique_key()) {}

bool OwnUsers::include(uid_t user) {
  if (user == 0 || user == geteuid()) return true;
  if (io::Loop::now() >= read_at_ + kReadEvery) {
    read_at_ = io::Loop::now();
    const auto found = std::make_shared<std::set<uid_t>>();
    reading_.start([found] { *found = read_own_group(); }, [this, found] { group_ = *found; });
  }
  return group_.contains(user);
}

}  // namespace fettle::api
