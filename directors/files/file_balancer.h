// FileBalancer: a load balancer whose state is one file. A kind supplies the file's format, how a
// change takes effect, and its request log; make_file_director() does the rest. All calls but
// read_line() and forget_failures() run on the file's own thread, and may block.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "directors/files/listing.h"

namespace fettle::directors {

/// A survey, and what the reader of the request log needs.
struct Observation {
  Survey survey;
  std::string scope;
  std::map<std::string, std::string> servers_at;  // by numeric address
  std::optional<unsigned> log_writer;
  std::set<std::string> containers;  // the servers whose addresses their runtime shows
  bool is_watch = false;             // the daemon repeats this survey, and `fettle doctor` shows it
};

/// True once a container that the file names has stopped. It may be called often.
using Obsolete = std::function<bool()>;

class FileBalancer {
 public:
  FileBalancer() = default;
  virtual ~FileBalancer() = default;
  FileBalancer(const FileBalancer&) = delete;
  FileBalancer& operator=(const FileBalancer&) = delete;
  FileBalancer(FileBalancer&&) = delete;
  FileBalancer& operator=(FileBalancer&&) = delete;

  /// The file that holds the state.
  [[nodiscard]] virtual std::string path() const = 0;
  /// True: Fettle creates the file, and takes its servers from the spec.
  [[nodiscard]] virtual bool is_generated() const { return false; }
  /// True: it knows its servers by what their names resolve to, and follows containers.
  [[nodiscard]] virtual bool resolves_names() const { return false; }
  /// An error names the file and the line.
  [[nodiscard]] virtual Result<Listing> parse(const std::string& text) const = 0;
  /// `text` with the states, weights and notes of `listing`.
  [[nodiscard]] virtual Result<std::string> render(const std::string& text,
                                                   const Listing& listing) const = 0;
  /// Puts the file into force, and confirms that. Refused: nothing was loaded.
  virtual Status activate(const Listing& listing, core::Time until) = 0;
  /// The same for a kind that may wait long for a name. It gives up once the file is `obsolete`.
  /// InDoubt: it did all that it can, and the load balancer does not show the file.
  virtual Status activate_unless(const Obsolete& /*obsolete*/, const Listing& listing,
                                 core::Time until) {
    return activate(listing, until);
  }
  /// True: it is known not to run, and will read the file at its start.
  virtual bool is_stopped(core::Time /*until*/) { return false; }
  /// True: only a file with a generation can be confirmed.
  [[nodiscard]] virtual bool needs_generation() const { return false; }
  /// `container_socket` of the host configuration.
  virtual void use_container_socket(const std::string& /*path*/) {}
  /// Turns the request log on or off, if it is in a file of Fettle's. True: activate() is due.
  virtual Result<bool> switch_log(bool /*on*/) { return false; }
  /// Sentences that name the log lines for Fettle which an operator has to remove.
  virtual std::vector<std::string> other_log_lines(const Listing& /*listing*/,
                                                   core::Time /*until*/) {
    return {};
  }
  /// The server whose name made activate() fail with this error, because it does not resolve.
  /// Empty: none did.
  [[nodiscard]] virtual std::string unresolved_by(const Error& /*error*/,
                                                  const Listing& /*listing*/) const {
    return "";
  }
  /// True: activate() is due although no change of the file was seen. `first`: this daemon has not
  /// seen the file before.
  virtual bool is_stale(const Listing& /*listing*/, bool /*first*/) { return false; }
  /// See Director::forget_failures(). It runs on the loop.
  virtual void forget_failures() {}
  /// Adds what the running load balancer shows. It fails if the file is not in force, and with
  /// Unreachable only if the load balancer is not running.
  virtual Status observe(const Listing& listing, bool requests, Observation& seen,
                         core::Time until) = 0;

  [[nodiscard]] virtual bool logs_to_file() const { return false; }
  /// The tries of one request, the last one last. `server`: the address as the log has it;
  /// `backend`: the scope, or empty. It runs on the loop.
  virtual std::vector<core::EndedRequest> read_line(std::string_view line, std::uint64_t salt) = 0;
};

/// `options`: `file`, and if given `container`, `test`, `reload`, `requests` and `requests_user`.
std::unique_ptr<Director> make_file_director(const std::string& kind, const core::Options& options,
                                             const DirectorContext& context,
                                             std::shared_ptr<FileBalancer> balancer);

}  // namespace fettle::directors
