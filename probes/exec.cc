// A script probe. As for Nagios plugins, exit code 0 passes, 1 warns, and 2 fails. Any other end,
// also a timeout, says nothing of the node. Nor does a 2 with output only on stderr, which is how a
// shell, Python or grep reports an error of its own. With a `pass` condition, that alone decides.
#include <charconv>
#include <cmath>
#include <utility>

#include "base/text.h"
#include "core/model/look_rules.h"
#include "core/model/template.h"
#include "core/model/urls.h"
#include "io/loop/one_answer.h"
#include "probes/host/host_context.h"
#include "probes/probe.h"

namespace fettle::probes {
namespace {

/// `42`, or the 42 of `OK | used=42MB;80;90`.
std::optional<double> value_in_output(std::string_view text) {
  const std::size_t equals = text.find('=', text.find('|'));
  if (equals != std::string_view::npos) text.remove_prefix(equals + 1);
  double value = 0;
  const bool is_number = std::from_chars(text.begin(), text.end(), value).ec == std::errc();
  return is_number && std::isfinite(value) ? std::optional(value) : std::nullopt;
}

class ExecProbe final : public Probe {
 public:
  ExecProbe(const core::ProbeSpec& spec, const Target& target, ProbeContext& context)
      : host_(context.host),
        name_(spec.name),
        has_pass_(!spec.pass.empty()),
        rules_(spec),
        answer_(context.loop) {
    const core::Values node{{"node.name", target.node},
                            {"node.address", to_string(target.address)},
                            {"node.port", double(target.address.port)}};
    const auto fill_in = [&](std::string& text) {
      text = core::fill(text, core::lookup_in(node)).value_or(text);
    };
    program_ = {.argv = core::list_option(spec.options, "command"),
                .environment = {core::kProgramPath, "LANG=C", "FETTLE_NODE=" + target.node,
                                "FETTLE_SERVICE=" + target.service},
                .returns_output = true,
                .user = core::text_option(spec.options, "user"),
                .variables = core::texts_option(spec.options, "env"),
                .unprivileged = true,
                .tells_streams_apart = !has_pass_ && spec.affects != core::Affects::None};
    for (std::string& word : program_.argv) fill_in(word);
    for (auto& [name, value] : program_.variables) fill_in(value);
  }

  void look(core::Duration timeout, Done done) override {
    answer_.begin(timeout, std::move(done), [this, timeout] {
      run_.reset();
      return Look{.detail = "the program was killed at its `timeout`", .latency = timeout};
    });
    if (host_ == nullptr || !host_->run_program)
      return answer_.answer({core::Outcome::Nothing, "no program is run here"});
    program_.within = 2 * timeout;
    run_ = host_->run_program(program_,
                              [this, began = io::Loop::now()](const core::TaskResult& result) {
                                Look look = look_of(result);
                                look.latency = io::Loop::now() - began;
                                add_complaint(look);
                                answer_.answer(std::move(look));
                              });
  }

 private:
  /// The first output of a fault stands for the later ones, so that changing figures cause no new
  /// reports.
  void add_complaint(Look& look) {
    const core::Sample sample{
        .outcome = look.outcome, .latency = look.latency, .readings = look.readings};
    const core::Outcome ruled = rules_.outcome(sample);
    if (std::exchange(outcome_, ruled) != ruled) {
      const std::string why = rules_.why(sample, ruled);
      complaint_ = "its probe `" + name_ + "` ended with " +
                   core::without_secrets(look.detail + (why.empty() ? "" : " (" + why + ")"));
    }
    if (ruled == core::Outcome::Warned || ruled == core::Outcome::BadBody)
      look.host.text = complaint_;
  }

  [[nodiscard]] Look look_of(const core::TaskResult& result) const {
    constexpr std::array kByCode{core::Outcome::Pass, core::Outcome::Warned,
                                 core::Outcome::BadBody};
    Look look{.detail = shortened(result.text, kDetailBytesMax)};
    const std::int64_t code = core::integer_option(result.output, core::kOutputCode, -1);
    if (code < 0) return look;
    if (code == 2 && core::flag_option(result.output, core::kOnlyStderr))
      return {core::Outcome::Nothing, look.detail};
    const std::string text = core::text_option(result.output, core::kOutputText);
    if (has_pass_ || code < std::ssize(kByCode))
      look.outcome = kByCode.at(has_pass_ ? 0 : std::size_t(code));
    look.readings = {{"code", double(code)}, {"text", text}};
    if (const auto value = value_in_output(text)) look.readings["value"] = *value;
    return look;
  }

  HostContext* host_;
  std::string name_;
  core::Outcome outcome_ = core::Outcome::Pass;
  std::string complaint_;
  bool has_pass_;
  core::LookRules rules_;
  core::RunProgram program_;
  io::OneAnswer<Look> answer_;
  std::shared_ptr<void> run_;
};

}  // namespace

// NOLINTNEXTLINE(misc-use-internal-linkage): registry.cc declares it
Result<std::unique_ptr<Probe>> make_exec(const core::ProbeSpec& spec, const Target& target,
                                         ProbeContext& context) {
  return std::make_unique<ExecProbe>(spec, target, context);
}

}  // namespace fettle::probes
