// Hearing: what members tell the leader, until an entry of the log carries it. Only one such entry
// is on its way at a time: the busier the group is, the more words share one, and one decision.
// Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/state/command.h"

namespace fettle::core {

class Hearing {
 public:
  /// So many opinions, answers and servers of directors are in one entry: to decide on them takes a
  /// voter less than a millisecond. A whole view of a director is never parted. Half of the room is
  /// kept for opinions.
  static constexpr std::size_t kWordsMax = 16;

  /// Of what is known already, or on its way, nothing is kept.
  void take(const command::ReportOpinions& news);
  void take(const command::ReportDirectors& news);
  void take(const command::TaskFinished& answer);

  /// True: next() has something to propose.
  bool is_due() const { return !on_way_ && !waiting_.empty(); }
  std::optional<command::Heard> next();
  /// The entry on its way was applied.
  void applied() { on_way_.reset(); }
  /// It was not taken, and goes once more.
  void refused();
  void clear();

 private:
  struct Said {
    std::string incarnation;
    Opinion opinion;
  };
  using About = std::pair<std::string, std::string>;
  struct Words {
    std::map<TaskKey, TaskResult> answers;
    std::map<About, DirectorView> views;  // by host, service
    std::map<About, Asked> asked;         // likewise
    std::map<About, Replicas> replicas;   // likewise
    std::map<About, Said> opinions;       // by node, observer: a quorum leaves together

    bool empty() const {
      return answers.empty() && views.empty() && asked.empty() && replicas.empty() &&
             opinions.empty();
    }
  };
  static command::Heard told(const Words& words);
  void move_views(std::size_t& room);

  Words waiting_;
  std::optional<Words> on_way_;
};

}  // namespace fettle::core
