#include "gateway/relay/saved_list.h"

#include <sys/stat.h>

#include <sstream>
#include <utility>

#include "gateway/protocol/json_lines.h"
#include "gateway/relay/log.h"
#include "io/loop/files.h"

namespace fettle::gateway {
namespace {

constexpr mode_t kListMode = S_IRUSR | S_IWUSR;
constexpr std::size_t kListBytesMax = 64 * kMiB;

}  // namespace

SavedList::SavedList(io::Loop& loop, Background& background, const Services& services,
                     std::string path)
    : background_(background), services_(services), path_(std::move(path)), impatient_(loop) {}

std::vector<Order> SavedList::load() {
  const Result<std::string> file = io::read_file(path_, kListBytesMax);
  if (!file && file.error().code != Code::NotFound) log_line(file.error().what);
  saved_ = file.value_or("");
  std::vector<Order> orders;
  std::istringstream lines(saved_);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    if (Result<Order> order = parse_order(line)) {
      orders.push_back(*std::move(order));
    } else {
      log_line(path_ + ":" + std::to_string(number) + " is skipped: " + order.error().what);
    }
  }
  return orders;
}

std::string SavedList::text() const {
  std::string text;
  for (const Order& order : services_.saved()) text += to_line(order);
  return text;
}

void SavedList::save(std::function<void()> done) {
  waiting_.push_back(std::move(done));
  if (!impatient_.active()) impatient_.start(kDoneWithin, [this] { call_waiting(); });
  write();
}

void SavedList::retry() {
  if (!failure_.empty()) write();
}

void SavedList::write() {
  if (busy_) return;
  const std::string wanted = text();
  if (wanted == saved_) {
    failure_.clear();
    return call_waiting();
  }
  busy_ = true;
  const auto result = std::make_shared<Status>();
  background_.run(
      [result, wanted, path = path_] { *result = io::write_file_atomic(path, wanted, kListMode); },
      [this, result, wanted] {
        busy_ = false;
        if (*result) {
          saved_ = wanted;
          return write();  // it may have changed meanwhile
        }
        if (failure_.empty()) log_line("the list is not saved: " + result->error().what);
        failure_ = result->error().what;
        call_waiting();
      });
}

Status SavedList::save_now() {
  const std::string wanted = text();
  // The next process starts from this file, which somebody may have removed since the last save.
  saved_ = io::read_file(path_, kListBytesMax).value_or("");
  if (wanted != saved_) FETTLE_CHECK(io::write_file_atomic(path_, wanted, kListMode));
  saved_ = wanted;
  return {};
}

void SavedList::call_waiting() {
  impatient_.stop();
  for (const auto& done : std::exchange(waiting_, {})) done();
}

}  // namespace fettle::gateway
