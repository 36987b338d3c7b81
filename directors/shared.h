// SharedDirectors: half of a fleet died, and hundreds of acts read and change the same director at
// once. They share its looks, and change it a few at a time, the first one first. Changes of
// state that had to wait go together in one turn. A look begins once no change waits: so all of
// them are read back by one.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "directors/director.h"

namespace fettle::directors {

class SharedDirectors {
 public:
  /// HAProxy takes ten connections at its socket, and people and other programs want some too.
  static constexpr std::size_t kChangesAtOnce = 4;
  /// So many changes at most share a turn; the director may have room for fewer.
  static constexpr std::size_t kJoinedMax = 128;
  using Seen = std::function<void(const Result<Survey>&)>;
  /// It lasts until nobody holds it any more.
  using Turn = std::shared_ptr<void>;
  using Begin = std::function<void(Turn)>;
  /// Which director: its kind, and the options of the service's `traffic`.
  using Key = std::pair<std::string, core::Options>;
  /// How a change goes together with others. Both are called on the loop, never from within.
  struct Joint {
    JointOrder order;
    /// It is about to be sent. Once nobody holds the turn, the call to the director is dropped.
    std::function<void(Turn)> sending;
    /// Never Refused: then each of them gets its `begin`, to learn alone which one was refused.
    std::function<void(const Status&)> sent;
  };

  explicit SharedDirectors(const DirectorContext& context) : context_(context) {}
  SharedDirectors(const SharedDirectors&) = delete;
  SharedDirectors& operator=(const SharedDirectors&) = delete;

  const DirectorContext& context() const { return context_; }
  /// `seen` is told once, on the loop, never from within, of a look that began after this call. It
  /// may come later than `within`.
  void look(const Key& key, core::Duration within, Seen seen);
  /// `begin` is called once, on the loop, never from within: it may change the director now.
  /// All services at one `socket` wait in one line. With `joint`, the change may be sent with
  /// others that wait for the same director instead.
  void await_turn(const Key& key, const std::string& socket, Begin begin,
                  std::optional<Joint> joint = std::nullopt);

 private:
  struct Asked {
    core::Time until;
    Seen seen;
  };
  struct Place {
    bool looking = false;
    std::unique_ptr<Director> director;  // that looks
    std::vector<Asked> now;              // share that look
    std::vector<Asked> next;             // asked since it began
    std::size_t changes = 0;             // under way, or waiting
  };
  using Places = std::map<Key, Place>;
  struct Waiting {
    Places::iterator place;  // it stays while it has changes
    Begin begin;
    std::optional<Joint> joint;
  };
  /// The changes that share a turn.
  struct Batch {
    Turn turn;
    std::vector<Waiting> changes;
    std::unique_ptr<Director> director;  // if they are several
  };
  struct Line {
    std::size_t changing = 0;
    std::deque<Waiting> waiting;
  };

  void go_on(const Key& key);
  void begin_look(const Key& key, Place& place);
  void seen(const Key& key, const Result<Survey>& survey);
  void begin_change(const std::string& socket);
  void gather(Line& line, Batch& batch);
  void send(const std::string& socket, const std::shared_ptr<Batch>& batch);
  void sent(const std::string& socket, Batch& batch, const Status& status);

  DirectorContext context_;
  Places places_;
  std::map<std::string, Line> lines_;  // by socket
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::directors
