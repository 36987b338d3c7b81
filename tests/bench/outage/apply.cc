// What an entry costs the engine while a third of a large service dies: for `./dev bench outage`
// to be explained by, without a network and without a disk. Usage: fettle-outage-apply NODES DOWN
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <vector>

#include "core/driver/hearing.h"
#include "core/engine/settle.h"
#include "core/repair/drift.h"
#include "tests/support/engine_story.h"

namespace {

using namespace fettle;
using namespace fettle::core;
using Clock = std::chrono::steady_clock;

std::string node_name(std::size_t i) { return "n" + std::to_string(10000 + i); }

/// Times each entry, by what it is.
class Timed {
 public:
  explicit Timed(Spec spec)
      : story_(std::move(spec), {"m1", "m2", "m3"}, kEngineLevel, story_actions(), Bounds{}) {}

  ClientAnswer tell(const char* what, Command command) {
    const auto began = Clock::now();
    ClientAnswer answer = story_.tell(std::move(command));
    const double ms = std::chrono::duration<double, std::milli>(Clock::now() - began).count();
    took_[what].push_back(ms);
    return answer;
  }
  EngineStory& story() { return story_; }

  void print() {
    for (auto& [what, all] : took_) {
      std::ranges::sort(all);
      const auto at = [&](double q) { return all[std::size_t(q * double(all.size() - 1))]; };
      double sum = 0;
      for (const double one : all) sum += one;
      std::printf("%-12s %6zu entries: median %8.3f  p99 %8.3f  max %8.3f ms, %8.1f ms in all\n",
                  what.c_str(), all.size(), at(0.5), at(0.99), all.back(), sum);
    }
    took_.clear();
  }

 private:
  EngineStory story_;
  std::map<std::string, std::vector<double>> took_;
};

/// An observer's word on `nodes`, in one entry.
command::ReportOpinions report(const State& state, const std::string& observer,
                               const std::vector<std::string>& nodes, Verdict grade,
                               std::uint64_t sequence) {
  command::ReportOpinions said{observer, "i-" + observer, {}};
  for (const std::string& node : nodes) {
    const bool well = grade == Verdict::Healthy;
    said.opinions.push_back({.node = node,
                             .watch_revision = watch_revision_of(state, node, observer),
                             .sequence = sequence,
                             .classes = {{.question = {FaultClass::Reachability},
                                          .grade = grade,
                                          .outcome = well ? Outcome::Pass : Outcome::Refused,
                                          .ends_start = well}}});
  }
  return said;
}

/// What was heard, as a leader proposes it.
void tell_all(Timed& timed, const char* what, Hearing& hearing) {
  while (auto heard = hearing.next()) {
    timed.tell(what, *std::move(heard));
    hearing.applied();
  }
}

void look(Timed& timed, const std::string& pid) {
  DirectorView view{
      .process = pid, .servers = {}, .problem = "", .seen = Index{timed.story().index}};
  for (const auto& [name, node] : timed.story().engine.state().nodes) {
    ServerView& server = view.servers[name];
    server.admin = node.admin == Admin::InService ? ServerAdmin::Ready : ServerAdmin::Maint;
    server.evidence = node.verdict == Verdict::Down ? Evidence::Fails : Evidence::None;
  }
  Hearing hearing;
  hearing.take(news_of(timed.story().engine.state(),
                       command::ReportDirectors{"m1", {{"chat", std::move(view)}}}));
  tell_all(timed, "director", hearing);
}

/// Entries that only go on with whoever waits for a turn.
void take_turns(Timed& timed) {
  for (int i = 0; i < 10'000 && is_unsettled(timed.story().engine.state()); ++i) {
    timed.tell("turns", command::Wake{});
  }
}

void answer_all(Timed& timed) {
  auto& performed = timed.story().performed;
  take_turns(timed);
  while (!performed.empty()) {
    Hearing hearing;
    for (const Task& task : std::exchange(performed, {})) {
      const bool out = task.action == kIsolate;
      hearing.take(command::TaskFinished{task.key,
                                         {TaskState::Done,
                                          "",
                                          {{"pid", std::string("7")},
                                           {"found", std::string(out ? "ready" : "maint")},
                                           {"set", std::string(out ? "maint" : "ready")}}}});
    }
    tell_all(timed, "answers", hearing);
    take_turns(timed);
  }
}

void say(Timed& timed, const std::vector<std::string>& nodes, Verdict grade) {
  static std::uint64_t sequence = 0;
  ++sequence;
  std::map<std::string, std::vector<std::string>> by_observer;
  for (const std::string& node : nodes) {
    for (const std::string& observer : timed.story().node(node).observers) {
      by_observer[observer].push_back(node);
    }
  }
  Hearing hearing;
  for (const auto& [observer, its] : by_observer) {
    hearing.take(report(timed.story().engine.state(), observer, its, grade, sequence));
  }
  tell_all(timed, "opinions", hearing);
}

}  // namespace

int main(int argc, char** argv) {
  const std::size_t nodes = argc > 1 ? std::strtoul(argv[1], nullptr, 10) : 3000;
  const std::size_t down = argc > 2 ? std::strtoul(argv[2], nullptr, 10) : nodes / 3;
  std::vector<std::string> names;
  for (std::size_t i = 0; i < nodes; ++i) names.push_back(node_name(i));
  Timed timed(story_spec(names));
  look(timed, "7");
  say(timed, names, Verdict::Healthy);
  std::puts("all are healthy");
  timed.print();
  const std::vector<std::string> dead(names.begin(), names.begin() + std::ptrdiff_t(down));
  say(timed, dead, Verdict::Down);
  look(timed, "7");
  answer_all(timed);
  for (int second = 0; second < 5; ++second) {
    timed.story().now = timed.story().now + std::chrono::seconds(1);
    timed.tell("wake", command::Wake{});
    look(timed, "7");
    answer_all(timed);
  }
  std::printf("%zu are down\n", down);
  timed.print();
  say(timed, dead, Verdict::Healthy);
  for (int second = 0; second < 5; ++second) {
    timed.story().now = timed.story().now + std::chrono::seconds(1);
    timed.tell("wake", command::Wake{});
    look(timed, "7");
    answer_all(timed);
  }
  std::puts("they are back");
  timed.print();
  return 0;
}
