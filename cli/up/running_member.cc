#include "cli/up/running_member.h"

#include <csignal>

#include "base/text.h"
#include "cli/commands/names.h"
#include "cli/up/shared_state.h"
#include "gateway/formats/proof.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/protocol/model_differences.h"
#include "io/net/socket_store.h"

namespace fettle::cli::up {
namespace {

constexpr core::Duration kPollEvery = std::chrono::milliseconds(250);
constexpr core::Duration kRestingPollEvery = std::chrono::seconds(4);
constexpr core::Duration kRestsAfter = std::chrono::seconds(5);
constexpr core::Duration kGatewayFrozenAfter = std::chrono::seconds(10);
constexpr core::Duration kFettledFrozenAfter = std::chrono::seconds(30);
constexpr core::Duration kListensWithin = std::chrono::seconds(60);
constexpr core::Duration kStopsWithin = std::chrono::seconds(35);  // the gateway takes up to 30 s
constexpr core::Duration kStopsAtOnceWithin = std::chrono::seconds(1);

std::vector<std::string> gateway_command(const Settings& settings, const Programs& programs) {
  std::vector<std::string> command{programs.gateway, "--socket", settings.paths.gateway_socket(),
                                   "--state", settings.paths.gateway_state()};
  if (!settings.access_log.empty()) {
    command.insert(command.end(), {"--access-log", settings.access_log});
  }
  if (settings.gateway_memory > 0) {
    command.insert(command.end(), {"--memory", std::to_string(settings.gateway_memory)});
  }
  return command;
}

}  // namespace

RunningMember::RunningMember(io::Loop& loop, const Settings& settings, const Programs& programs,
                             Events events)
    : paths_(settings.paths),
      has_gateway_(settings.has_gateway),
      is_verbose_(programs.print_logs),
      events_(std::move(events)),
      began_(to_string(io::Loop::wall_now())),
      poll_(loop),
      deadline_(loop),
      asking_(loop, "outlook"),
      gateway_(loop, gateway_command(settings, programs), programs.environment, child_events()),
      fettled_(loop, {programs.fettled, "--config", paths_.member()}, programs.environment,
               child_events()),
      feed_(loop, paths_.socket(), [this](const auto& all) { take_events(all); }),
      surveys_(loop, paths_.gateway_socket(), gateway::kOrderBytesMax,
               [this](std::string_view line) { return take_survey(line); }),
      reports_(loop, paths_.gateway_socket(), gateway::kOrderBytesMax,
               [this](std::string_view line) { return take_report(line); }) {
  reports_.set_on_closed([this] { stir(); });
  if (!is_verbose_ && !settings.command.empty()) engine_.emplace(settings.service());
}

Child::Events RunningMember::child_events() {
  // fettled logs each event, so none waits for a resting poll.
  return {.on_log =
              [this](const std::string& line) {
                stir();
                events_.on_log(line);
              },
          .on_end = [this](const std::string& how) { take_end(how); }};
}

void RunningMember::use_files(std::vector<std::string> services) {
  services_ = std::move(services);
  reload_due_ = has_started();
  stir();
  if (has_started()) return;
  // After the crash of an earlier session, no failure here may end the engine.
  phase_ = SharedState::get().watched.exchange(true) ? Phase::Serving : Phase::Starting;
  if (has_gateway_) {
    // Its ports stay open through its crash, and clients wait for the next process.
    gateway_.pass(io::make_socket_queue(), io::kSocketQueueVariable);
    gateway_.start();
  }
  if (phase_ != Phase::Stopping) fettled_.start();
}

void RunningMember::renew() {
  gateway_silent_ = fettled_silent_ = 0;
  std::ignore = gateway_.signal(SIGHUP);
  std::ignore = fettled_.signal(SIGKILL);
  began_ = to_string(io::Loop::wall_now());
  feed_.rewind();
  stir();
}

void RunningMember::stir() {
  if (rests()) poll_.start_repeating(kPollEvery, [this] { poll(); });
  quick_polls_ = kRestsAfter / kPollEvery;
}

/// It counts polls and not time, so that a pause of this process or of the host ends nothing.
void RunningMember::poll() {
  if (!serves() || gateway_silent_ > 0 || fettled_silent_ > 0) {
    stir();
  } else if (!rests() && --quick_polls_ == 0) {
    poll_.start_ticking(kRestingPollEvery, [this] { poll(); });
  }
  if (std::cmp_equal(++polls_, kListensWithin / kPollEvery) && phase_ == Phase::Starting) {
    return events_.on_started(
        fail(Code::Timeout, (has_gateway_ ? "The gateway" : "fettled") +
                                (" does not listen after " + core::to_string(kListensWithin)) +
                                ". See why with --verbose."));
  }
  if (serves() || !has_gateway_) feed_.poll();
  end_if_frozen(fettled_, fettled_silent_, paths_.socket(), kFettledFrozenAfter);
  if (!has_gateway_) return;
  reports_.open(gateway::to_line(gateway::Follow{}));
  note_rescues();
  for (const std::string& line : refusals_.take(io::Loop::now())) note(line);
  const std::string& service = services_[polls_ % services_.size()];
  surveys_.open(gateway::to_line(gateway::Survey{.service = service, .config = true}));
  end_if_frozen(gateway_, gateway_silent_, paths_.gateway_socket(), kGatewayFrozenAfter);
}

void RunningMember::end_if_frozen(const Child& child, int& silent_polls, const std::string& socket,
                                  core::Duration after) const {
  silent_polls = serves() && child.runs() ? silent_polls + 1 : 0;
  if (silent_polls < after / kPollEvery) return;
  silent_polls = 0;
  // Without the folder it could not be asked, and no other could start.
  const bool has_folder =
      access(socket.c_str(), F_OK) == 0 || access(paths_.member().c_str(), F_OK) == 0;
  if (has_folder && child.signal(SIGKILL))
    note(child.name() + " has not responded for " + core::to_string(after) + ".");
}

void RunningMember::take_events(const std::vector<nlohmann::ordered_json>& events) {
  fettled_silent_ = 0;
  if (!events.empty()) stir();
  if (phase_ == Phase::Starting) begin_serving("");
  // SIGHUP would end a fettled that has only just started. This one has responded.
  if (reload_due_ && fettled_.signal(SIGHUP)) reload_due_ = false;
  for (const nlohmann::ordered_json& event : events) {
    if (says_healthy(event)) events_.on_healthy();
    if (event.value("at", "") < began_) continue;
    began_.clear();  // the clock may be set back
    const std::string line = engine_ ? engine_->sentence(event) : event_sentence(event);
    if (!line.empty()) note(line);
    outlook_due_ = outlook_due_ || (engine_ && changes_outlook(event));
  }
  if (outlook_due_) ask_for_outlook();
}

void RunningMember::ask_for_outlook() {
  const auto text = std::make_shared<std::string>();
  outlook_due_ = !asking_.start(
      [text, socket = paths_.socket()] {
        const auto services = read_services({.socket = socket});
        if (services && !services->empty())
          *text = outlook_sentences(services->front().at("summary"));
      },
      [this, text] {
        if (std::exchange(outlook_, *text) != *text && !text->empty() && serves()) note(*text);
      });
}

bool RunningMember::take_survey(std::string_view line) {
  gateway_silent_ = 0;
  const auto reply = gateway::parse_reply(line);
  if (!reply || !reply->status) return false;
  if (phase_ == Phase::Starting) begin_serving(reply->status->listen_fails);
  if (phase_ != Phase::Serving || !reply->status->config) return false;
  const gateway::ServiceConfig& service = *reply->status->config;
  refusals_.add(service.name, *reply);
  note_differences(service);
  note_proof(service);
  return false;
}

void RunningMember::note_proof(const gateway::ServiceConfig& service) {
  const std::string name = printable(service.name);
  const bool is_proven = gateway::continues_chat(service.continuation);
  if (is_proven && proven_.insert(service.name).second) {
    note("Responses of " + name + " now go on after a crash." +
         (service.proof_ended ? "" : " Reasoning and tool calls are still being tested."));
  } else if (!is_proven && service.proof_ended && proven_.insert(service.name).second) {
    note("With the model of " + name +
         ", a crash cuts a running chat response, which cannot go on. New requests still wait.");
  }
  const auto table = gateway::proven_as_table(service.continuation, service.hold_back);
  if (!service.proof_ended || std::exchange(tables_[service.name], table) == table || table.empty())
    return;
  std::string text = "Streams of " + name + " that are continued: " +
                     printable(gateway::proven_in_words(service.continuation)) + ".";
  if (is_verbose_) {
    for (const std::string& row : table) text += "\n  " + printable(row);
  }
  note(text);
}

void RunningMember::note_differences(const gateway::ServiceConfig& service) {
  const std::vector<std::string> lines = gateway::model_differences(service);
  const std::vector<std::string> before = std::exchange(differences_[service.name], lines);
  for (const std::string& line : lines) {
    if (std::ranges::count(before, line) == 0) note(line + ".");
  }
  if (lines.empty() && !before.empty()) {
    note("The nodes of " + printable(service.name) + " list the same models again.");
  }
}

void RunningMember::begin_serving(const std::string& listen_fails) {
  if (!listen_fails.empty())
    return events_.on_started(fail(Code::Conflict, "The gateway cannot listen: " + listen_fails));
  phase_ = Phase::Serving;
  events_.on_started({});
}

bool RunningMember::take_report(std::string_view line) {
  gateway_silent_ = 0;
  if (!line.starts_with(R"({"rescue")")) return true;  // each request has an attempt's line
  const auto report = gateway::parse_report(line);
  const auto* rescue = report ? std::get_if<gateway::RescueReport>(&*report) : nullptr;
  if (rescue == nullptr) return true;
  gateway::RescueReport counted = *rescue;
  if (engine_) counted.server.clear();
  rescues_.add(counted);
  stir();
  return true;
}

void RunningMember::note_rescues() {
  for (const std::string& line : rescues_.take()) note(line);
}

void RunningMember::take_end(const std::string& how) {
  stir();
  if (phase_ == Phase::Serving) return note(how + ". Starting it again.");
  if (phase_ == Phase::Starting) return events_.on_started(fail(Code::Io, how));
  note_rescues();
  if (!gateway_.runs() && !fettled_.runs()) events_.on_stopped();
}

void RunningMember::stop() {
  const bool again = std::exchange(phase_, Phase::Stopping) == Phase::Stopping;
  fettled_.stop();
  gateway_.stop();
  const core::Duration within = again ? kStopsAtOnceWithin : kStopsWithin;
  deadline_.start(gateway_.runs() || fettled_.runs() ? within : core::Duration{0},
                  events_.on_stopped);
}

}  // namespace fettle::cli::up
