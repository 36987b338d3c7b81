// Reads: a GET becomes a Question on the member that is asked. The question is rendered where the
// state is. The member then adds its own looks and the age of the answer.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "api/routes/answers.h"
#include "api/views/state_parts.h"

namespace fettle::api {

void get_view(const Request& request, Backend& backend, Done done);

/// Nullopt: the answer is short, and is rendered from the state itself.
std::optional<StateParts> parts_for(const Question& question);

struct Reading {
  /// Of the group, a short answer needs only `self`: the member that asks.
  Snapshot snapshot;
  /// False for an agent that may only look. It gets no files, revisions, leases, evidence or
  /// options of receivers, whatever its question says.
  bool secrets = false;
  /// Fills in the terms of fences, which the state leaves out. Null: the snapshot has them.
  std::function<Term(Index)> term_at;
};
/// Pure. The question may come from a hostile agent.
Result<Rendered> render(const Question& question, const Reading& reading);

/// An earlier answer to the question, as the agent `self` shows it when no voter answers.
std::string as_read_last(const Question& question, std::string answer, const std::string& self);

}  // namespace fettle::api
