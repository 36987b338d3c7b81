#include "core/model/losses.h"

namespace fettle::core {

Losses Losses::one(Loss what) {
  Losses losses;
  ++(what == Loss::Failed ? losses.failed : what == Loss::Cut ? losses.cut : losses.late);
  return losses;
}

Losses& Losses::operator+=(const Losses& more) {
  failed += more.failed;
  cut += more.cut;
  late += more.late;
  return *this;
}

Losses more_than(const Losses& before, const Losses& now) {
  const bool anew = now.failed < before.failed || now.cut < before.cut || now.late < before.late;
  if (anew) return now;
  return {now.failed - before.failed, now.cut - before.cut, now.late - before.late};
}

Saves& Saves::operator+=(const Saves& more) {
  moved += more.moved;
  continued += more.continued;
  waited += more.waited;
  return *this;
}

Saves more_than(const Saves& before, const Saves& now) {
  if (now.moved < before.moved || now.continued < before.continued || now.waited < before.waited)
    return now;
  return {.moved = now.moved - before.moved,
          .continued = now.continued - before.continued,
          .waited = now.waited - before.waited};
}

std::string saved_text(const Saves& saves) {
  std::string how;
  if (saves.continued > 0) how = std::to_string(saves.continued) + " continued";
  if (saves.waited > 0) how += (how.empty() ? "" : ", ") + std::to_string(saves.waited) + " waited";
  return "saved " + std::to_string(saves.all()) + (saves.all() == 1 ? " request" : " requests") +
         (how.empty() ? "" : " (" + how + ")");
}

}  // namespace fettle::core
