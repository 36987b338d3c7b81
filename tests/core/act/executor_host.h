// One host under virtual time: a durable journal, an executor that can crash, and what it did.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/act/executor.h"

namespace fettle::core {

using std::chrono::seconds;
namespace ex = executor;

inline TaskKey key_of(std::uint64_t run, std::uint32_t attempt = 1) {
  return {.generation = 1, .run = RunId{run}, .step = 0, .attempt = attempt, .host = "gpu1"};
}

inline Fence fence_of(std::uint64_t index, std::uint64_t term = 5) {
  return {.generation = 1, .term = Term{term}, .index = Index{index}};
}

inline Task task_of(std::uint64_t run, const Fence& fence) {
  Task task;
  task.key = key_of(run);
  task.fence = fence;
  task.action = "traffic.isolate";
  task.resource = "be_chat/vllm1";
  task.deadline = Time{} + seconds(5);
  return task;
}

class Host {
 public:
  Host() { restart(); }

  void says(const ex::Event& event) {
    for (const ex::Effect& effect : executor_->step(now_, event)) take(effect);
  }
  void performs(std::uint64_t run, const Fence& fence) {
    Task task = task_of(run, fence);
    task.deadline = now_ + seconds(5);
    says(ex::Perform{task});
  }
  void acted(std::uint64_t run, TaskState state = TaskState::Done, const std::string& text = "") {
    says(ex::Acted{key_of(run), {state, text, {}}});
  }
  /// All of it, from the order to the durable answer.
  void does(std::uint64_t run, const Fence& fence) {
    performs(run, fence);
    syncs();
    acted(run);
    syncs();
  }
  void inspected(std::uint64_t run, Finding finding) {
    says(ex::Inspected{key_of(run), finding, {}});
  }
  /// The disk catches up: every write becomes durable and is said to be.
  void syncs() {
    while (!unsynced_.empty()) sync_one(true);
  }
  /// The oldest write becomes durable; whether the executor hears of it before a crash is `said`.
  void sync_one(bool said) {
    const ex::Journal write = unsynced_.front();
    unsynced_.erase(unsynced_.begin());
    generation_ = write.generation;
    term_ = write.term;
    if (write.entry) durable_.insert_or_assign(write.entry->key, *write.entry);
    if (said) says(ex::Journaled{write.write});
  }
  /// kill -9: whatever is not durable is gone, and so is any act.
  void restart() {
    std::vector<JournalEntry> journal;
    for (const auto& [key, entry] : durable_) journal.push_back(entry);
    unsynced_.clear();
    executor_.emplace(journal, generation_, term_);
  }
  void wait(Duration length) {
    now_ = now_ + length;
    if (executor_->deadline() <= now_) says(ex::Tick{});
  }
  /// `act 17`, `inspect 17`, `kill 17`, `answer 17 done: text` since it was last asked.
  std::vector<std::string> did() { return std::exchange(did_, {}); }
  Term persisted_term() const { return term_; }
  Time deadline() const { return executor_->deadline(); }
  std::size_t journal_size() const { return durable_.size(); }

 private:
  void take(const ex::Effect& effect) {
    const auto run = [](const TaskKey& key) { return std::to_string(key.run.value); };
    if (const auto* e = std::get_if<ex::Journal>(&effect)) unsynced_.push_back(*e);
    if (const auto* e = std::get_if<ex::Act>(&effect)) did_.push_back("act " + run(e->task.key));
    if (const auto* e = std::get_if<ex::Inspect>(&effect)) {
      did_.push_back("inspect " + run(e->entry.key));
    }
    if (const auto* e = std::get_if<ex::Kill>(&effect)) did_.push_back("kill " + run(e->key));
    if (const auto* e = std::get_if<ex::Answer>(&effect)) {
      did_.push_back(std::string(e->closes ? "answer " : "tell ") + run(e->key) + " " +
                     std::string(to_string(e->result.state)) +
                     (e->result.text.empty() ? "" : ": ") + e->result.text);
    }
    if (const auto* e = std::get_if<ex::Forget>(&effect)) {
      std::erase_if(durable_, [&](const auto& d) { return d.second.fence.index < e->below; });
    }
  }

  Time now_;
  std::optional<Executor> executor_;
  std::vector<ex::Journal> unsynced_;
  std::map<TaskKey, JournalEntry> durable_;
  std::uint64_t generation_ = 1;
  Term term_;
  std::vector<std::string> did_;
};

}  // namespace fettle::core
