#include "core/engine/revisions.h"

#include <algorithm>

#include "base/bytes.h"
#include "core/engine/apply_spec.h"
#include "core/engine/usable.h"
#include "core/state/codec.h"

namespace fettle::core {

void keep_revision(Applying& ap, const Spec& spec, const std::string& by) {
  auto& kept = ap.state.revisions;
  kept.push_back({.number = ap.state.revision,
                  .by = by,
                  .at = ap.state.wall,
                  .spec = encode_tagged(spec, ap.state.level)});
  std::size_t bytes = 0;
  for (const Revision& one : kept) bytes += one.spec.size();
  while (kept.size() > kRevisionsKept || (bytes > kRevisionsBytesMax && kept.size() > 1)) {
    bytes -= kept.front().spec.size();
    kept.erase(kept.begin());
  }
}

Result<Spec> spec_of(const Revision& revision) {
  Result<Spec> spec = decode_tagged<Spec>(revision.spec, kEveryField);
  if (spec) return spec;
  return fail(Code::Conflict, "revision " + std::to_string(revision.number) +
                                  " was kept by another version of Fettle, which wrote it in "
                                  "another way: apply its files again");
}

std::string not_kept(const std::string& revision) {
  return "revision " + revision + " is not kept. Those that are: fettle spec --history";
}

ClientAnswer rollback(Applying& ap, const command::Rollback& command) {
  const auto& kept = ap.state.revisions;
  const auto found = std::ranges::find(kept, command.revision, &Revision::number);
  const std::string number = std::to_string(command.revision);
  if (found == kept.end()) {
    return refused(Code::NotFound, not_kept(number));
  }
  Result<Spec> spec = spec_of(*found);
  if (!spec) return refused(spec.error());
  const command::ApplySpec apply{
      .spec = *std::move(spec),
      .base = command.base,
      .any_base = command.base == 0,
      .removal = command.removal,
      .by = who_said(command.by, command.reason) + " (back to revision " + number + ")"};
  const Status usable = check_usable(apply);
  if (!usable) return refused(usable.error());
  ClientAnswer answer = apply_spec(ap, apply);
  if (answer.ok) answer.text += ". The files on the hosts are as they were: correct them, too";
  return answer;
}

}  // namespace fettle::core
