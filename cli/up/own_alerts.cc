#include "cli/up/own_alerts.h"

#include <sys/stat.h>

#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>

#include "alerts/sender.h"
#include "base/bytes.h"
#include "cli/setup/words.h"
#include "cli/up/shared_state.h"
#include "cli/up/stored.h"
#include "io/loop/files.h"
#include "io/loop/service.h"
#include "spec/forms.h"

namespace fettle::cli::up {
namespace {

using About = OwnAlert::About;

/// A file's first line is the alert's ID, and each further one a hash of what it has reported.
std::string file_of_alert(const Paths& paths, About about) {
  return paths.folder + (about == About::Gpu ? "/alert-gpu" : "/alert-outage");
}

bool is_reminder_due(const std::string& file) {
  constexpr std::time_t kRemindsAfterSeconds = 14400;
  struct stat entry{};
  return stat(file.c_str(), &entry) != 0 ||
         std::time(nullptr) - entry.st_mtime >= kRemindsAfterSeconds;
}

alerts::Delivery delivery_for(const Settings& settings, const OwnAlert& alert,
                              const std::string& id) {
  using enum core::Severity;
  const core::WallTime now = io::Loop::wall_now();
  alerts::Delivery out{.cluster = settings.cluster(),
                       .service = settings.command.empty() ? "fettle" : settings.service(),
                       .lasts = alert.about != About::Notice};
  std::string state = alert.news == "unwatched" ? " is not watched" : " is down";
  state += ": action needed";
  if (alert.about == About::Gpu)
    std::tie(out.severity, state) = std::pair(Warning, " lacks a GPU: action needed");
  if (!out.lasts) std::tie(out.severity, state) = std::pair(Info, ": for your information");
  if (alert.news.empty()) {
    std::tie(out.severity, state) = std::pair(Info, ": resolved");
    out.status = core::AlertStatus::Resolved;
  }
  out.title = out.service + " on " + setup::ascii(settings.host) + state;
  // Some receivers show no title.
  out.text = out.service + " on " + setup::ascii(settings.host) + ": " + alert.in_full();
  out.key = out.cluster + "/up-" + id + "/" + std::string(to_string(out.status)) + "/" +
            std::to_string(now.ms);
  using Json = nlohmann::ordered_json;
  out.json = Json{{"version", 1},
                  {"key", out.key},
                  {"status", to_string(out.status)},
                  {"severity", to_string(out.severity)},
                  {"cluster", out.cluster},
                  {"incidents", Json::array()},
                  {"runs", Json::array()},
                  {"title", out.title},
                  {"text", out.text},
                  {"sent_at", to_string(now)}}
                 .dump(-1, ' ', false, Json::error_handler_t::replace);
  return out;
}

Result<std::string> deliver(const Settings& settings, const alerts::Delivery& delivery) {
  io::Loop loop;
  io::HttpPoster poster(loop);
  io::MailPoster mail(loop);
  const auto secret = [all = settings.secrets()](const std::string& name) -> Result<std::string> {
    if (!all.contains(name)) return fail(Code::NotFound, "there is no secret named " + name);
    return spec::read_secret(all.at(name));
  };
  alerts::Sender sender(loop, {poster, mail, secret});
  Result<std::string> result = "";
  for (const core::ReceiverSpec& receiver : receivers_of(settings)) {
    alerts::Receipt receipt;
    sender.send(receiver, delivery, [&](const alerts::Receipt& got) {
      receipt = got;
      loop.stop();
    });
    loop.run();
    if (receipt.result == core::DeliveryResult::Delivered) return receiver.name;
    result = fail(Code::Io,
                  "An alert did not reach " + receiver.name + ": " + printable(receipt.reason));
  }
  return result;
}

}  // namespace

Result<std::string> send_own_alert(const Settings& settings, const OwnAlert& alert) {
  constexpr std::size_t kFileBytesMax = 4096, kUpdatesMax = 4;
  const std::string file = file_of_alert(settings.paths, alert.about);
  setup::Words lines = setup::split(io::read_file(file, kFileBytesMax).value_or(""), "\n");
  const bool is_open = !lines.empty();
  if (!is_open) lines = {std::to_string(io::Loop::wall_now().ms)};
  if (is_reminder_due(file)) lines.resize(1);
  const std::string source =
      std::to_string(stable_hash(settings.digest() + settings.receiver_url)) + " ";
  if (!lines.back().starts_with(source)) lines.resize(1);
  const std::string news = source + std::to_string(stable_hash(alert.news));
  const bool is_known = alert.about == About::Notice
                            ? is_open
                            : setup::has(lines, news) || lines.size() > kUpdatesMax;
  if (alert.news.empty() ? !is_open : is_known) return "";
  FETTLE_TRY(std::string receiver, deliver(settings, delivery_for(settings, alert, lines.front())));
  lines.push_back(news);
  if (alert.news.empty()) {
    unlink(file.c_str());
  } else if (!receiver.empty() && alert.about != About::Notice) {
    // On a full disk the alert is repeated, which is better than none.
    std::ignore = io::write_file_atomic(file, joined(lines, "\n"), kPrivateFile);
  }
  return receiver;
}

void alert_of_end(const Settings& settings) {
  constexpr int kTries = 3;
  const std::string why = SharedState::get().end();
  if (why.empty()) return;
  Settings newest = settings;
  const auto record = SharedState::get().watched ? read_record(settings.paths) : std::nullopt;
  if (record) newest.file_secrets = record->file_secrets;
  if (record && newest.file) newest.file->text = record->file;
  OwnAlert alert{About::Outage, why.substr(0, why.find(" Error: ")),
                 "Requests fail, because `fettle up` has ended. " + why +
                     (settings.is_unit ? " systemd starts it again every 30 s." : "")};
  // No command runs in a container that has ended.
  if (settings.container) {
    alert.text += " The log: `docker compose -p " + settings.container->project + " logs " +
                  settings.container->service + "`.";
  } else if (!settings.command.empty()) {
    alert.text += " The log: `" + settings.cli() + " logs`.";
  }
  for (int i = 0; i < kTries; ++i) {
    std::this_thread::sleep_for(std::chrono::seconds(i));
    const auto sent = send_own_alert(newest, alert);
    if (sent && !sent->empty())
      std::fprintf(stderr, "fettle: An alert was sent to %s\n", sent->c_str());
    if (sent) return;
    if (i + 1 == kTries) std::fprintf(stderr, "fettle: %s\n", sent.error().what.c_str());
  }
}

OwnAlertQueue::OwnAlertQueue(io::Loop& loop, const Settings& settings,
                             std::function<void(const std::string&)> say)
    : settings_(settings), say_(std::move(say)), sending_(loop, "alerts"), next_(loop) {}

void OwnAlertQueue::add(const OwnAlert& alert) {
  waiting_[alert.about] = alert;
  send_next();
}

void OwnAlertQueue::send_next() {
  static constexpr core::Duration kAgainAfter = std::chrono::seconds(30);
  if (waiting_.empty()) return;
  const OwnAlert alert = waiting_.begin()->second;
  const auto sent = std::make_shared<Result<std::string>>();
  const auto done = [this, alert, sent] {
    if (!*sent) {
      say_(sent->error().what);
      waiting_.emplace(alert.about, alert);
    } else if (!(*sent)->empty()) {
      say_("An alert was sent to " + **sent);
    }
    next_.start(*sent ? core::Duration{0} : kAgainAfter, [this] { send_next(); });
  };
  if (sending_.start([sent, alert, all = settings_] { *sent = send_own_alert(all, alert); },
                     done)) {
    waiting_.erase(alert.about);
  } else {
    next_.start(std::chrono::seconds(1), [this] { send_next(); });
  }
}

}  // namespace fettle::cli::up
