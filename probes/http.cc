// Happy path: GET on the kept connection → a status of 200 to 299, with everything that is to be
// read → Pass. The status, the body and what was read of it are readings, which `pass` and `warn`
// judge. Failures: as the connection ends; another status is BadStatus; what is not HTTP, and an
// answer that lacks what is to be read, is BadBody; 401, 403, 404 and 429 are about our question,
// not the node's health: "could not look". A kept connection that the node's side closes raises the
// alarm.
// One that posts is a canary (canary/own_canary.h).
#include <utility>

#include "probes/asker.h"
#include "probes/canary/model_list.h"
#include "probes/canary/own_canary.h"
#include "probes/http_readings.h"

namespace fettle::probes {
namespace {

class HttpProbe final : public Probe {
 public:
  HttpProbe(const Target& target, std::string path, core::Options options, ProbeContext& context)
      : path_(std::move(path)), options_(std::move(options)), asker_(target, context) {
    asker_.connection().set_on_idle_closed([this] {
      if (on_alarm_) on_alarm_();
    });
  }

  void look(core::Duration timeout, Done done) override {
    const auto ended = [done = std::move(done)](Look look) {
      if (look.outcome == core::Outcome::WrongModel) look.host.text = look.detail;  // for alerts
      done(std::move(look));
    };
    asker_.begin(timeout, ended, [this] {
      asker_.ask({.path = path_}, [this](const io::HttpAnswer& answer) { judge(answer); });
    });
  }

 private:
  void judge(const io::HttpAnswer& answer) {
    // llama.cpp polls a kept connection 100 times a second. That can take more CPU time than an
    // idle engine may use, so its hang would count as a spin.
    const auto server = answer.headers.find("server");
    asker_.connection().set_keep(server == answer.headers.end() || server->second != "llama.cpp");
    const int status = answer.status;
    Look read = read_response(answer, options_);
    core::Values& readings = read.readings;
    core::Outcome outcome = core::Outcome::BadStatus;
    if (is_about_our_question(status)) outcome = core::Outcome::CannotProbe;
    if (status >= 200 && status < 300) outcome = read.outcome;
    const bool lacks = outcome == core::Outcome::BadBody;
    if (lacks && path_.ends_with("/models")) {
      const auto list = parse_model_list(answer.body);
      if (list && list->models.empty()) {
        return asker_.look().answer(core::Outcome::WrongModel, kListsNoModel, std::move(readings));
      }
    }
    asker_.look().answer(outcome, lacks ? read.detail : "status " + std::to_string(status),
                         std::move(readings));
  }

  std::string path_;
  core::Options options_;
  Asker asker_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_http(const core::ProbeSpec& spec, const Target& target,
                                         ProbeContext& context) {
  const std::string path = core::text_option(spec.options, "path");
  if (core::is_canary(spec.question())) return make_own_canary(spec, target, context);
  return std::make_unique<HttpProbe>(target, path.empty() ? "/health" : path, spec.options,
                                     context);
}

}  // namespace fettle::probes
