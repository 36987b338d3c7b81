// Happy path: GET on the kept connection → a status of 200 to 299, with everything that is to be
// read → Pass. The status, the body and what was read of it are readings, which `pass` and `warn`
// judge. Failures: as the connection ends; another status is BadStatus; what is not HTTP, and an
// answer that lacks what is to be read, is BadBody; 401, 403, 404 and 429 are about our question,
// not the node's health: "could not look". A kept connection that the node's side closes raises the
// alarm.
#include <utility>

#include "base/text.h"
#include "probes/asker.h"
#include "probes/canary/model_list.h"
#include "probes/json_place.h"

namespace fettle::probes {
namespace {

/// What to read of an answer, by the readings' names.
struct Wanted {
  core::Texts json;     // places in its body
  core::Texts headers;  // in lower case
};

/// Adds what is wanted to the readings. Says what is missing, or nothing.
std::string read(const io::HttpAnswer& answer, const Wanted& wanted, core::Values& readings) {
  std::string missing;
  for (const auto& [name, header] : wanted.headers) {
    const auto found = answer.headers.find(header);
    if (found == answer.headers.end()) {
      missing = "its response has no header " + header;
    } else {
      readings[name] = found->second;
    }
  }
  if (wanted.json.empty()) return missing;
  const auto body = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  if (body.is_discarded()) return "its body is not JSON";
  for (const auto& [name, place] : wanted.json) {
    if (auto value = value_at(body, place)) {
      readings[name] = *std::move(value);
    } else {
      missing = "its body has no value at " + place;
    }
  }
  return missing;
}

class HttpProbe final : public Probe {
 public:
  HttpProbe(const Target& target, std::string path, Wanted wanted, ProbeContext& context)
      : path_(std::move(path)), wanted_(std::move(wanted)), asker_(target, context) {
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
    const int status = answer.status;
    core::Values readings{{"status", double(status)}, {"text", answer.body}};
    const std::string missing = read(answer, wanted_, readings);
    core::Outcome outcome = core::Outcome::BadStatus;
    if (is_about_our_question(status)) outcome = core::Outcome::CannotProbe;
    if (status >= 200 && status < 300) {
      outcome = missing.empty() ? core::Outcome::Pass : core::Outcome::BadBody;
    }
    const bool lacks = outcome == core::Outcome::BadBody;
    if (lacks && path_.ends_with("/models")) {
      const auto list = parse_model_list(answer.body);
      if (list && list->models.empty()) {
        return asker_.look().answer(core::Outcome::WrongModel, kListsNoModel, std::move(readings));
      }
    }
    asker_.look().answer(outcome, lacks ? missing : "status " + std::to_string(status),
                         std::move(readings));
  }

  std::string path_;
  Wanted wanted_;
  Asker asker_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_http(const core::ProbeSpec& spec, const Target& target,
                                         ProbeContext& context) {
  const std::string path = core::text_option(spec.options, "path");
  Wanted wanted{core::texts_option(spec.options, "json"),
                core::texts_option(spec.options, "header")};
  for (auto& [name, header] : wanted.headers) header = lower_case(header);
  return std::make_unique<HttpProbe>(target, path.empty() ? "/health" : path, std::move(wanted),
                                     context);
}

}  // namespace fettle::probes
