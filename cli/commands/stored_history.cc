#include "cli/commands/stored_history.h"

#include <unistd.h>

#include <sstream>

#include "cli/commands/service.h"

namespace fettle::cli {

Result<StoredRead> read_history(const std::string& data_dir, const std::string& target) {
  if (access((data_dir + "/group.db").c_str(), R_OK) != 0) {
    return fail(Code::NotFound, errno == ENOENT ? "No history is stored here."
                                                : "To read its stored history, use sudo.");
  }
  std::vector<std::string> environment;
  for (char** entry = environ; *entry != nullptr; ++entry) environment.emplace_back(*entry);
  FETTLE_TRY(const std::string fettled, find_own_program("fettled"));
  const auto output = run_system_program({fettled, "--read-stored", data_dir, target}, environment,
                                         Client::kAnswerBytesMax);
  if (!output) return fail(Code::Io, "Its history cannot be read: " + output.error().what);
  const std::size_t end = std::min(output->find('\n'), output->size());
  StoredRead read;
  if (!(std::istringstream(output->substr(0, end)) >> read.response.status >> read.as_of.ms))
    return fail(Code::Io, "Its history cannot be read: " + printable(output->substr(0, end)));
  read.response.body = output->substr(std::min(end + 1, output->size()));
  return read;
}

std::string time_and_age(core::WallTime time, core::WallTime now) {
  std::string text = time_cell(core::to_string(time)) + " UTC";
  if (now < time) return text;
  return text + ", " + rough_time(static_cast<double>(now.ms - time.ms)) + " ago";
}

}  // namespace fettle::cli
