// Happy path: /api/ps → /api/show of each model, until one names the runner's file → the process is
// ended → a request for one token succeeds. Failures: no such runner or model, and nothing is
// ended; the model is not served within its time.
#include "probes/slots/replace_runner.h"

#include <utility>

#include "base/text.h"
#include "io/loop/one_answer.h"
#include "probes/asker.h"
#include "probes/canary/ollama_status.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

class RunnerReplacement {
 public:
  RunnerReplacement(ProbeContext& context, core::RunnerOrder order, core::RunnerOrder::Done done)
      : order_(std::move(order)),
        record_(context.memory->join(order_.service, order_.node)),
        answer_(context.loop),
        pause_(context.loop) {
    answer_.begin(order_.within, std::move(done), [this] { return failure("its time was over"); });
    const auto suspect = record_->runners.suspect();
    if (!suspect || !record_->target) {
      answer_.answer(failure("no single runner hangs any more"));
      return;
    }
    runner_ = *suspect;
    constexpr std::size_t kBodyBytesMax = std::size_t{4} << 20U;  // /api/show lists all tensors
    asker_ = std::make_unique<Asker>(*record_->target, context);
    asker_->connection().set_body_max(kBodyBytesMax);
    list_models();
  }

 private:
  /// Beside a frozen runner, Ollama may take 10 s to respond.
  static constexpr core::Duration kDescribesWithin = std::chrono::seconds(30);
  /// Ollama may give a request to a runner whose end it has not noticed yet.
  static constexpr int kLoadsMax = 3;
  using Body = Result<std::string>;

  [[nodiscard]] core::TaskResult failure(const std::string& why) const {
    const std::string what =
        ended_.empty() ? "ended no runner: " : ended_ + ", but that model is not served: ";
    return {core::TaskState::Failed, what + why, {}};
  }

  /// A GET if `body` is null.
  void ask(const std::string& path, const nlohmann::json& body, core::Duration timeout,
           const std::function<void(const Body&)>& then) {
    io::HttpRequest request{.path = path};
    if (!body.is_null()) {
      request.method = "POST";
      request.headers["Content-Type"] = "application/json";
      request.body = dump_json(body);
    }
    const auto ended = [this, then](const Look& look) {
      then(look.outcome == core::Outcome::Pass ? Body(body_) : fail(Code::Io, look.detail));
    };
    const auto responded = [this](const io::HttpAnswer& response) {
      body_ = response.body;
      const std::string error = text_field(parse_json(body_), "error");
      asker_->look().answer(
          response.status == 200 && error.empty() ? core::Outcome::Pass : core::Outcome::BadStatus,
          "status " + std::to_string(response.status) + ": " +
              printable(shortened(error, kDetailBytesMax)));
    };
    asker_->begin(timeout, answer_.if_open(ended),
                  [this, request, responded] { asker_->ask(request, responded); });
  }

  void list_models() {
    ask("/api/ps", nullptr, kDescribesWithin, [this](const Body& body) {
      if (!body) return answer_.answer(failure("/api/ps: " + body.error().what));
      models_ = parse_running_models(*body).value_or(std::vector<RunningModel>{});
      models_.resize(std::min(models_.size(), NodeRecord::kModelsMax));
      find_model();
    });
  }

  void find_model() {
    if (models_.empty()) return answer_.answer(failure("no loaded model has the hung one's file"));
    ask("/api/show", {{"model", models_.back().name}}, kDescribesWithin, [this](const Body& body) {
      if (!body) return answer_.answer(failure("/api/show: " + body.error().what));
      if (text_field(parse_json(*body), "modelfile").contains(runner_.file)) {
        embeds_ = parse_model_facts(*body).serves == core::RequestKind::Embeddings;
        return end_runner();
      }
      models_.pop_back();
      find_model();
    });
  }

  void end_runner() {
    order_.end_process(runner_.pid, answer_.if_open([this](const core::TaskResult& result) {
      if (result.state != core::TaskState::Done) return answer_.answer(failure(result.text));
      const std::string model = printable(shortened(models_.back().name, kDetailBytesMax / 2));
      ended_ =
          "ended only the runner of " + model + " (process " + std::to_string(runner_.pid) + ")";
      ended_at_ = io::Loop::now();
      record_->runners.ended(runner_, model, ended_at_);
      load();
    }));
  }

  /// With the context that the model had. One that never expired is pinned again.
  [[nodiscard]] nlohmann::json load_request() const {
    constexpr std::int64_t kYearSeconds = std::int64_t{365} * 24 * 3600;
    const RunningModel& model = models_.back();
    nlohmann::json request{{"model", model.name},
                           {embeds_ ? "input" : "prompt", "1"},
                           {"stream", false},
                           {"options", {{"num_predict", 1}}}};
    if (model.context_length > 0) request["options"]["num_ctx"] = model.context_length;
    if (parse_rfc3339(model.expires_at) > (io::Loop::wall_now().ms / 1000) + kYearSeconds)
      request["keep_alive"] = -1;
    return request;
  }

  [[nodiscard]] core::Duration load_time_left() const {
    return ended_at_ + runner_.loads_within - io::Loop::now();
  }

  void load() {
    ask(embeds_ ? "/api/embed" : "/api/generate", load_request(), load_time_left(),
        [this](const Body& body) { loaded(body); });
  }

  void loaded(const Body& body) {
    constexpr core::Duration kPause = std::chrono::seconds(2);
    if (body && (embeds_ || field(parse_json(*body), "done") == true))
      record_->runners.forget_missing();
    // Users' requests may have come first, and kept the new runner's slots.
    if (record_->runners.missing_model(io::Loop::now()).empty()) {
      const core::Duration took =
          std::chrono::ceil<std::chrono::seconds>(io::Loop::now() - ended_at_);
      return answer_.answer(
          {core::TaskState::Done,
           ended_ + "; that model was served again within " + core::to_string(took),
           {}});
    }
    if (++loads_ < kLoadsMax && load_time_left() > 2 * kPause)
      return pause_.start(kPause, answer_.if_open([this] { load(); }));
    answer_.answer(failure(body ? "its response is unfinished" : body.error().what));
  }

  core::RunnerOrder order_;
  std::shared_ptr<NodeRecord> record_;
  io::OneAnswer<core::TaskResult> answer_;
  io::Timer pause_;
  std::unique_ptr<Asker> asker_;
  std::string body_;
  core::RunnerWatch::Suspect runner_;
  std::vector<RunningModel> models_;  // the last is being checked, or is the runner's
  bool embeds_ = false;
  std::string ended_;  // what was done, in words
  core::Time ended_at_;
  int loads_ = 0;
};

}  // namespace

std::shared_ptr<void> replace_runner(ProbeContext& context, core::RunnerOrder order,
                                     core::RunnerOrder::Done done) {
  return std::make_shared<RunnerReplacement>(context, std::move(order), std::move(done));
}

}  // namespace fettle::probes
