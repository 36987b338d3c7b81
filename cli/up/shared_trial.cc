#include "cli/up/shared_trial.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"

namespace fettle::cli::up {

template <typename Archive>
void fields(Archive& archive, Launch& launch) {  // NOLINT(misc-use-internal-linkage): for ADL
  archive(launch.given, launch.command, launch.folder, launch.environment);
}

Launch SharedTrial::running() const {
  const State state = state_;
  return load(state.phase == Phase::Runs ? 1U - state.good : state.good);
}

Launch SharedTrial::next() const {
  const State state = state_;
  return state.phase == Phase::Staged ? load(1U - state.good) : running();
}

Status SharedTrial::stage(const Launch& launch) {
  FETTLE_CHECK(store(1U - state_.load().good, launch));
  advance(Phase::None, Phase::Staged);
  return {};
}

bool SharedTrial::begin() {
  advance(Phase::Failed, Phase::TakenBack);
  return advance(Phase::Staged, Phase::Runs) || phase() == Phase::Runs;
}

void SharedTrial::accept() { advance(Phase::Runs, Phase::Served); }

void SharedTrial::reject(const std::string& why) {
  if (phase() != Phase::Staged && phase() != Phase::Runs) return;
  if (!has_failure_.exchange(true))
    shortened(why, kFailureBytesMax).copy(failure_.data(), kFailureBytesMax);
  if (!advance(Phase::Staged, Phase::Withdrawn)) advance(Phase::Runs, Phase::Failed);
}

void SharedTrial::close() {
  run = 0;
  is_first_start = false;
  failure_ = {};
  has_failure_ = false;
  advance(phase(), Phase::None);
}

Status SharedTrial::store(std::size_t slot, const Launch& launch) {
  const std::string bytes = encode(launch);
  if (bytes.size() > kLaunchBytesMax)
    return fail(Code::Invalid, "The command and its variables are too long.");
  slots_.at(slot).size = bytes.copy(slots_.at(slot).bytes.data(), kLaunchBytesMax);
  return {};
}

Launch SharedTrial::load(std::size_t slot) const {
  auto launch =
      decode<Launch>(std::string_view(slots_.at(slot).bytes.data(), slots_.at(slot).size));
  FETTLE_ASSERT(launch.has_value());
  return *std::move(launch);
}

/// The phase and the slot change together, since the session and the engine's parent may both act.
bool SharedTrial::advance(Phase from, Phase to) {
  State state{from, state_.load().good};
  const auto good = static_cast<std::uint8_t>(to == Phase::Served ? 1U - state.good : state.good);
  return state_.compare_exchange_strong(state, {to, good});
}

}  // namespace fettle::cli::up
