#include "core/driver/hearing.h"

#include <algorithm>
#include <utility>

namespace fettle::core {
namespace {

/// Counts are cheap to apply. These bound only the bytes of an entry.
constexpr std::size_t kCountsMax = 1024;
constexpr std::size_t kLossesPerWord = 1024;

/// Moves what fits from the begin of one to the other.
template <typename Map>
void move_some(Map& from, Map& to, std::size_t& room) {
  while (!from.empty() && room > 0) {
    to.insert(from.extract(from.begin()));
    --room;
  }
}

/// Some of the servers that differ; until the last of them is told the view is as old as before.
DirectorView take_part(DirectorView& view, std::size_t& room) {
  auto servers = std::exchange(view.servers, {});
  DirectorView part = view;
  move_some(servers, part.servers, room);
  if (!servers.empty()) part.seen = part.since;
  view.servers = std::move(servers);
  return part;
}

}  // namespace

void Hearing::take(const command::ReportOpinions& news) {
  for (const Opinion& opinion : news.opinions) {
    const About about{opinion.node, news.observer};
    const auto is_newer = [&](const std::map<About, Said>& known) {
      const auto found = known.find(about);
      return found == known.end() || found->second.incarnation != news.incarnation ||
             found->second.opinion.sequence < opinion.sequence;
    };
    if (on_way_ && !is_newer(on_way_->opinions)) continue;
    if (is_newer(waiting_.opinions)) {
      waiting_.opinions.insert_or_assign(about, Said{news.incarnation, opinion});
    }
  }
}

/// One view of a director at a time; the host looks again soon.
void Hearing::take(const command::ReportDirectors& news) {
  for (const auto& [service, view] : news.views) {
    const About about{news.host, service};
    if (on_way_ && on_way_->views.contains(about)) continue;
    waiting_.views.insert_or_assign(about, view);
  }
  for (const auto& [service, asked] : news.asked) {
    waiting_.asked.insert_or_assign(About{news.host, service}, asked);
  }
  for (const auto& [service, replicas] : news.replicas) {
    const About about{news.host, service};
    if (!on_way_ || !on_way_->replicas.contains(about)) waiting_.replicas[about] = replicas;
  }
}

void Hearing::take(const command::TaskFinished& answer) {
  if (on_way_ && on_way_->answers.contains(answer.key)) return;
  waiting_.answers.emplace(answer.key, answer.result);
}

std::optional<command::Heard> Hearing::next() {
  if (!is_due()) return std::nullopt;
  on_way_.emplace();
  const std::size_t kept = std::min(waiting_.opinions.size(), kWordsMax / 2);
  std::size_t words = kWordsMax - kept;
  move_some(waiting_.answers, on_way_->answers, words);
  move_views(words);
  move_some(waiting_.replicas, on_way_->replicas, words);
  for (std::size_t counts = 0; counts < kCountsMax && !waiting_.asked.empty();) {
    counts += 1 + waiting_.asked.begin()->second.spells.size();
    on_way_->asked.insert(waiting_.asked.extract(waiting_.asked.begin()));
  }
  words += kept;
  move_some(waiting_.opinions, on_way_->opinions, words);
  return told(*on_way_);
}

void Hearing::move_views(std::size_t& room) {
  while (!waiting_.views.empty() && room > 0) {
    const auto first = waiting_.views.begin();
    DirectorView& view = first->second;
    const std::size_t servers = view.servers.size();
    if (view.since.value > 0 && servers > room) {
      on_way_->views.emplace(first->first, take_part(view, room));
      return;
    }
    const std::size_t counts = view.lost.size() + view.saved_at.size();
    room -= std::min(room, std::max<std::size_t>(servers, 1) + counts / kLossesPerWord);
    on_way_->views.insert(waiting_.views.extract(first));
  }
}

/// What came since is newer.
void Hearing::refused() {
  if (!on_way_) return;
  waiting_.answers.merge(on_way_->answers);
  for (auto& [about, view] : on_way_->views) {
    const auto rest = waiting_.views.find(about);  // none is taken while a part is on its way
    if (rest == waiting_.views.end()) {
      waiting_.views.emplace(about, std::move(view));
    } else {
      rest->second.servers.merge(view.servers);
    }
  }
  waiting_.asked.merge(on_way_->asked);
  waiting_.replicas.merge(on_way_->replicas);
  waiting_.opinions.merge(on_way_->opinions);
  on_way_.reset();
}

void Hearing::clear() {
  waiting_ = {};
  on_way_.reset();
}

command::Heard Hearing::told(const Words& words) {
  command::Heard heard;
  for (const auto& [key, result] : words.answers) heard.answers.push_back({key, result});
  std::map<std::string, command::ReportDirectors> by_host;
  for (const auto& [about, view] : words.views) by_host[about.first].views[about.second] = view;
  for (const auto& [about, asked] : words.asked) by_host[about.first].asked[about.second] = asked;
  for (const auto& [about, found] : words.replicas) {
    by_host[about.first].replicas[about.second] = found;
  }
  for (auto& [host, report] : by_host) {
    report.host = host;
    heard.directors.push_back(std::move(report));
  }
  std::map<About, std::vector<Opinion>> reports;  // by observer, incarnation
  for (const auto& [about, said] : words.opinions) {
    reports[{about.second, said.incarnation}].push_back(said.opinion);
  }
  for (auto& [who, opinions] : reports) {
    heard.opinions.push_back({who.first, who.second, std::move(opinions)});
  }
  return heard;
}

}  // namespace fettle::core
