#include "probes/slots/slot_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "probes/engine_json.h"

namespace fettle::probes {

std::vector<core::Slot> parse_slots(std::string_view body) {
  const auto count = [](const nlohmann::json& from, const char* name) -> std::optional<double> {
    const nlohmann::json& value = field(from, name);
    return value.is_number_unsigned() ? std::optional(value.get<double>()) : std::nullopt;
  };
  const nlohmann::json list = parse_json(body);
  std::vector<core::Slot> slots;
  if (!list.is_array()) return slots;
  for (const nlohmann::json& entry : list) {
    if (!field(entry, "is_processing").is_boolean()) return {};
    const nlohmann::json& next = field(entry, "next_token");
    const nlohmann::json& token = next.is_array() && !next.empty() ? next.front() : next;
    core::Slot slot{.busy = field(entry, "is_processing").get<bool>(),
                    .task = count(entry, "id_task").value_or(0),
                    .context = count(entry, "n_ctx").value_or(0),
                    .written = count(token, "n_decoded").value_or(0),
                    .read = count(entry, "n_prompt_tokens_processed"),
                    .held = count(entry, "n_prompt_tokens")};
    if (slot.read) *slot.read += count(entry, "n_prompt_tokens_cache").value_or(0);
    slots.push_back(slot);
  }
  return slots;
}

SlotReader::SlotReader(const Target& target, ProbeContext& context, std::string path,
                       double batch_tokens)
    : path_(std::move(path)),
      batch_tokens_(batch_tokens),
      progress_(batch_tokens),
      patience_(context.loop),
      asker_(target, context) {
  asker_.connection().set_keep(false);
  asker_.set_on_body([this](std::string_view bytes, core::Duration /*since*/) {
    constexpr std::size_t kBodyBytesMax = std::size_t{1} << 20U;  // 256 slots take half of it
    body_ += bytes;
    return body_.size() <= kBodyBytesMax;
  });
}

void SlotReader::read(core::Duration timeout, std::function<void()> done, io::Descriptor socket) {
  done_ = std::move(done);
  patience_.start(std::min(timeout / 2, kPatience), [this] {
    progress_.unanswered();
    finish();
  });
  if (std::exchange(asking_, true)) return;
  asker_.connection().use_socket(std::move(socket));
  ask();
}

void SlotReader::ask() {
  // A step that ends between two requests may go unseen, so this is longer than any step.
  constexpr core::Duration kOpenFor = std::chrono::minutes(10);
  const auto ended = [this](const Look& look) {
    asking_ = false;
    std::vector<core::Slot> slots = parse_slots(std::exchange(body_, {}));
    if (look.outcome == core::Outcome::Pass && !slots.empty()) {
      progress_.take(std::move(slots), io::Loop::now());
    } else if (look.outcome == core::Outcome::Timeout && !look.unconnected) {
      progress_.unanswered();
    } else {
      progress_ = core::SlotProgress(batch_tokens_);
    }
    finish();
  };
  asker_.begin(kOpenFor, ended, [this] {
    asker_.ask({.path = path_}, [this](const io::HttpAnswer& answer) {
      asker_.look().answer(answer.status == 200 ? core::Outcome::Pass : core::Outcome::Nothing, "");
    });
  });
}

void SlotReader::finish() {
  patience_.stop();
  if (const auto done = std::exchange(done_, nullptr)) done();
}

}  // namespace fettle::probes
