#include "probes/asker.h"

#include <utility>

namespace fettle::probes {

Asker::Asker(const Target& target, ProbeContext& context)
    : connection_(context.loop), access_(target, context, [this] { connection_.give_up(); }) {
  look().set_connected([this] { return connection_.connected(); });
}

void Asker::begin(core::Duration timeout, Probe::Done done, std::function<void()> ask) {
  access_.begin(timeout, std::move(done), std::move(ask));
}

void Asker::ask(io::HttpRequest request, Answered answered, bool open) {
  auto shown = access_.credentials();
  look().set_status(0);
  if (!shown && !open) {
    return look().answer(core::Obstacle::Secret, core::Outcome::CannotProbe, shown.error().what);
  }
  if (shown) request.headers.merge(std::move(*shown));
  request.headers.insert(access_.headers().begin(), access_.headers().end());
  request.host = access_.host();
  asked_ = io::Loop::now();
  connection_.request(access_.to(), std::move(request), OneLook::kNoOwnLimit,
                      [this, answered = std::move(answered)](const io::HttpResult& result) {
                        const auto* failure = std::get_if<io::HttpFailure>(&result);
                        if (failure != nullptr) return access_.fail_with(*failure);
                        const auto& answer = std::get<io::HttpAnswer>(result);
                        look().set_status(answer.status);
                        answered(answer);
                      });
}

void Asker::set_on_body(std::function<bool(std::string_view, core::Duration since)> fn) {
  connection_.set_on_body([this, fn = std::move(fn)](std::string_view bytes) {
    return fn(bytes, io::Loop::now() - asked_);
  });
}

}  // namespace fettle::probes
