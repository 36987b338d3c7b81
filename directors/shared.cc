#include "directors/shared.h"

#include <algorithm>

namespace fettle::directors {

void SharedDirectors::look(const Key& key, core::Duration within, Seen seen) {
  places_[key].next.push_back({io::Loop::now() + within, std::move(seen)});
  go_on(key);
}

void SharedDirectors::await_turn(const Key& key, const std::string& socket, Begin begin) {
  ++places_[key].changes;
  lines_[socket].waiting.emplace_back(key, std::move(begin));
  begin_change(socket);
}

void SharedDirectors::go_on(const Key& key) {
  Place& place = places_.at(key);
  if (place.changes > 0 || place.looking) return;
  place.next.empty() ? void(places_.erase(key)) : begin_look(key, place);
}

void SharedDirectors::begin_look(const Key& key, Place& place) {
  place.looking = true;
  place.now = std::exchange(place.next, {});
  auto made = make(key.first, key.second, context_);
  if (!made) {
    context_.loop.post_always([this, key, why = made.error(), alive = std::weak_ptr(alive_)] {
      if (!alive.expired()) seen(key, std::unexpected(why));
    });
    return;
  }
  place.director = std::move(*made);
  const Asked& last = *std::ranges::max_element(place.now, {}, &Asked::until);
  const core::Duration left = std::max(last.until - io::Loop::now(), core::Duration{0});
  place.director->survey(false, left,
                         [this, key](const Result<Survey>& survey) { this->seen(key, survey); });
}

void SharedDirectors::seen(const Key& key, const Result<Survey>& survey) {
  Place& place = places_.at(key);
  // The director is the caller: it goes on the loop's next turn.
  const std::shared_ptr<Director> old = std::move(place.director);
  context_.loop.post_always([old] {});
  for (const Asked& one : std::exchange(place.now, {})) one.seen(survey);
  place.looking = false;
  go_on(key);
}

/// The first one that waits, if there is room.
void SharedDirectors::begin_change(const std::string& socket) {
  Line& line = lines_.at(socket);
  if (line.waiting.empty() && line.changing == 0) return void(lines_.erase(socket));
  if (line.waiting.empty() || line.changing >= kChangesAtOnce) return;
  ++line.changing;
  auto first = std::move(line.waiting.front());
  line.waiting.pop_front();
  const Turn turn(nullptr, [this, socket, key = first.first, alive = std::weak_ptr(alive_)](void*) {
    if (alive.expired()) return;
    --lines_.at(socket).changing;
    --places_.at(key).changes;
    begin_change(socket);
    go_on(key);
  });
  context_.loop.post_always([turn, begin = std::move(first.second)] { begin(turn); });
}

}  // namespace fettle::directors
