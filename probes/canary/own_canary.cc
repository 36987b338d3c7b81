// Happy path: the node's InferencePolicy allows a canary → read its file → send it → a status of
// 200 to 299, with a result as the options demand → Pass. Failures: as those of any `http` probe,
// but one that users may not notice is Nonsense. 429, 503 and 529 say that the node is full. Other
// 4xx, a redirect and a file that cannot be read, are about our request.
#include "probes/canary/own_canary.h"

#include <utility>

#include "base/text.h"
#include "io/loop/blocking_call.h"
#include "io/loop/files.h"
#include "probes/asker.h"
#include "probes/canary/own_request.h"
#include "probes/completion.h"
#include "probes/host/host_context.h"
#include "probes/http_readings.h"
#include "probes/probed_node.h"

namespace fettle::probes {
namespace {

class OwnCanary final : public Probe {
 public:
  /// Of the uploaded file, and of the response.
  static constexpr std::size_t kBytesMax = std::size_t{8} << 20U;

  OwnCanary(const core::ProbeSpec& spec, const Target& target, ProbeContext& context)
      : options_(spec.options),
        target_(target),
        host_(context.host),
        canary_{.probe = spec.name, .yields = core::canary_yields(spec), .takes_turn = true},
        node_(target, context),
        asker_(target, context),
        reading_(context.loop, "upload of " + target.node + "/" + spec.name) {
    asker_.connection().set_body_max(kBytesMax);
    asker_.connection().set_keep(false);
  }

  void look(core::Duration timeout, Done done) override {
    sent_.reset();
    is_open_ = true;
    asker_.begin(
        timeout, [this, done = std::move(done)](Look look) { done(concluded(std::move(look))); },
        [this] { begin(); });
  }

 private:
  void begin() {
    if (node_.hints().stopped)
      return give_up("nodes crashed after this canary, so it stays off until the spec changes");
    const auto decision = node_.policy().canary(canary_, node_.situation());
    if (decision.is != core::InferencePolicy::Decision::Is::Send) {
      return asker_.look().answer(core::Obstacle::Resting, core::Outcome::Nothing,
                                  kRestingPrefix + std::string(decision.why));
    }
    const std::string path = core::text_option(options_, "file");
    if (path.empty()) return send(std::nullopt);
    if (host_ == nullptr || !host_->may_upload || !host_->may_upload(path))
      return give_up("`allow.uploads` of this member lacks " + path);
    const auto upload = std::make_shared<Result<std::string>>();
    const bool began = reading_.start([upload, path] { *upload = io::read_file(path, kBytesMax); },
                                      [this, upload] {
                                        if (!is_open_) return;
                                        *upload ? send(**upload) : give_up(upload->error().what);
                                      });
    if (!began) give_up("reading " + path + " hangs");
  }

  void give_up(const std::string& why) {
    asker_.look().answer(core::Obstacle::Request, core::Outcome::CannotProbe, why);
  }

  void send(const std::optional<std::string>& upload) {
    sent_ = io::Loop::now();
    node_.policy().send(canary_, /*evicts=*/false, node_.situation());
    node_.record().canary_waits = node_.record().canary_in_doubt = true;
    asker_.ask(
        own_request(options_, target_, upload),
        [this](const io::HttpAnswer& answer) { judge(answer); }, /*open=*/false);
  }

  void judge(const io::HttpAnswer& answer) {
    constexpr int kFirstRedirect = 300, kFirstError = 400;
    constexpr std::size_t kQuotedBytesMax = 120;
    Look look = read_response(answer, options_);
    if (answer.status >= kFirstRedirect) {
      look.outcome = answer.status < kFirstError ? core::Outcome::CannotProbe
                                                 : outcome_of_status(answer.status);
      look.detail = "status " + std::to_string(answer.status);
    } else {
      node_.record().canary_responded = io::Loop::now();
    }
    if (has_passed_ && is_hidden_from_users(look.outcome)) look.outcome = core::Outcome::Nonsense;
    has_passed_ = has_passed_ || look.outcome == core::Outcome::Pass;
    const std::string quoted = printable(beginning(answer.body, kQuotedBytesMax));
    if (look.outcome != core::Outcome::Pass && !quoted.empty()) look.detail += ": " + quoted;
    asker_.look().answer(look.outcome, look.detail, std::move(look.readings));
  }

  /// Users may get the same fault with status 200: whisper.cpp has its error in the body, and
  /// Gradio reports it after it has accepted the job. Their responses outweigh any outcome but
  /// Nonsense.
  [[nodiscard]] bool is_hidden_from_users(core::Outcome outcome) {
    using enum core::Outcome;
    return outcome == BadBody || (outcome == BadStatus && node_.situation().users.outcome == Pass);
  }

  Look concluded(Look look) {
    using enum core::Outcome;
    is_open_ = false;
    if (!sent_ && look.outcome == Timeout) look = {.detail = "its request could not be prepared"};
    look.sent = sent_;
    look.skipped = look.cause.obstacle == core::Obstacle::Resting;
    node_.record().canary_waits = false;
    node_.record().canary_in_doubt = sent_ && look.outcome != Pass && look.outcome != CannotProbe;
    return look;
  }

  core::Options options_;
  Target target_;
  HostContext* host_;
  core::InferencePolicy::Canary canary_;
  ProbedNode node_;
  Asker asker_;
  io::BlockingCall reading_;
  std::optional<core::Time> sent_;
  bool is_open_ = false;
  bool has_passed_ = false;  // until then, its request or its check may be wrong
};

}  // namespace

std::unique_ptr<Probe> make_own_canary(const core::ProbeSpec& spec, const Target& target,
                                       ProbeContext& context) {
  return std::make_unique<OwnCanary>(spec, target, context);
}

}  // namespace fettle::probes
