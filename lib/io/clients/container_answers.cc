#include "io/clients/container_answers.h"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <utility>

#include "base/text.h"

namespace fettle::io {
namespace {

using nlohmann::json;

constexpr std::size_t kRuntimeTextBytesMax = 300;

/// A discarded value if it is not JSON. The callback bounds the depth.
json runtime_json(std::string_view body) {
  constexpr int kDepthMax = 16;
  const auto keep = [](int depth, json::parse_event_t, json&) { return depth <= kDepthMax; };
  return json::parse(body, keep, false);
}

const json& member_of(const json& object, const char* key) {
  static const json kAbsent;
  const auto found = object.find(key);
  return found == object.end() ? kAbsent : *found;
}

std::string text_member(const json& object, const char* key) {
  const json& value = member_of(object, key);
  if (!value.is_string()) return "";
  return printable(beginning(value.get<std::string>(), kRuntimeTextBytesMax));
}

std::int64_t number_member(const json& object, const char* key) {
  const json& value = member_of(object, key);
  return value.is_number_integer() ? value.get<std::int64_t>() : 0;
}

/// Podman may leave out the `sha256:` of an image's ID.
std::string without_algorithm(const std::string& id) { return id.substr(id.find(':') + 1); }

std::vector<std::string> command_in(const json& container) {
  std::vector<std::string> words{text_member(container, "Path")};
  if (words.front().empty()) return {};
  for (const json& word : member_of(container, "Args")) {
    if (word.is_string()) words.push_back(word.get<std::string>());
  }
  return words;
}

/// An ID goes into paths and command lines.
bool is_container_id(const std::string& id) {
  constexpr std::size_t kDigits = 64;
  return id.size() == kDigits && id.find_first_not_of("0123456789abcdef") == std::string::npos;
}

std::string without_slash(const std::string& name) {
  return name.starts_with('/') ? name.substr(1) : name;
}

/// RFC 3339, in Podman with the host's offset. "Never" is the year 1, and gives 0.
Result<core::WallTime> runtime_time(const std::string& text, const char* key) {
  const auto wrong = [&] { return fail(Code::Corrupt, std::string(key) + " is not a time"); };
  std::tm parts{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts);
  if (rest == nullptr) return wrong();
  std::int64_t ms = 0;
  if (*rest == '.') {
    ++rest;
    for (std::int64_t unit = 100; *rest >= '0' && *rest <= '9'; unit /= 10, ++rest) {
      ms += (*rest - '0') * unit;
    }
  }
  std::tm zone{};
  if (strptime(rest, "%z", &zone) == nullptr) return wrong();
  return core::WallTime{std::max<std::int64_t>(((timegm(&parts) - zone.tm_gmtoff) * 1000) + ms, 0)};
}

Result<core::WallTime> time_member(const json& object, const char* key) {
  return runtime_time(text_member(object, key), key);
}

std::string label_of(const ListedContainer& container, const char* name) {
  const auto found = container.labels.find(name);
  return found == container.labels.end() ? "" : found->second;
}

std::vector<ContainerAddress> addresses_in(const json& container) {
  std::vector<ContainerAddress> all;
  for (const json& network : member_of(member_of(container, "NetworkSettings"), "Networks")) {
    all.push_back({.ip = text_member(network, "IPAddress"),
                   .prefix_bits = number_member(network, "IPPrefixLen"),
                   .gateway = text_member(network, "Gateway")});
  }
  return all;
}

std::map<std::string, std::string> texts_in(const json& object) {
  std::map<std::string, std::string> texts;
  for (const auto& [key, value] : object.items()) {
    if (value.is_string()) texts[key] = value.get<std::string>();
  }
  return texts;
}

/// The payload of the frames: a byte for the stream, three zeros, and the length, big-endian.
std::string without_frames(std::string_view body) {
  constexpr std::size_t kHeadBytes = 8;
  std::string text;
  while (body.size() >= kHeadBytes && static_cast<unsigned char>(body[0]) <= 2 &&
         body.substr(1, 3) == std::string_view("\0\0\0", 3)) {
    std::size_t size = 0;
    for (const char byte : body.substr(4, 4)) size = size << 8U | static_cast<unsigned char>(byte);
    const std::string_view payload = body.substr(kHeadBytes, size);
    text += payload;
    body.remove_prefix(kHeadBytes + payload.size());
  }
  return text.append(body);
}

bool has_stop_event(const Container& container, const ContainerEvents& events) {
  // Podman's `kill` may be any signal, such as one that reloads.
  constexpr std::chrono::milliseconds kEndsWithin = std::chrono::minutes(2);
  return events.stopped > container.started &&
         std::chrono::milliseconds(container.finished.ms - events.stopped.ms) < kEndsWithin;
}

}  // namespace

Result<std::vector<ListedContainer>> parse_container_list(std::string_view body) {
  const json list = runtime_json(body);
  if (!list.is_array()) return fail(Code::Corrupt, "it is not a JSON list");
  std::vector<ListedContainer> all;
  for (const json& entry : list) {
    ListedContainer& one = all.emplace_back();
    one.id = text_member(entry, "Id");
    if (!is_container_id(one.id)) return fail(Code::Corrupt, "a container has no valid Id");
    one.status = text_member(entry, "State");
    one.created_s = number_member(entry, "Created");
    for (const json& name : member_of(entry, "Names")) {
      // A link adds a name of the form /other/alias.
      const std::string plain = name.is_string() ? without_slash(name.get<std::string>()) : "/";
      if (!plain.contains('/')) one.name = printable(beginning(plain, kRuntimeTextBytesMax));
    }
    one.labels = texts_in(member_of(entry, "Labels"));
    one.addresses = addresses_in(entry);
    one.host_network = text_member(member_of(entry, "HostConfig"), "NetworkMode") == "host";
    one.image = text_member(entry, "Image");
    for (const json& port : member_of(entry, "Ports")) {
      const std::int64_t published = number_member(port, "PublicPort");
      if (published != 0) one.published_ports.push_back(published);
    }
    std::ranges::sort(one.published_ports);
  }
  return all;
}

std::string compose_service_of(const ListedContainer& container) {
  const std::string project = label_of(container, kComposeProject);
  const std::string service = label_of(container, kComposeService);
  const bool one_off = label_of(container, "com.docker.compose.oneoff") == "True" ||
                       container.labels.contains("com.docker.compose.hook");
  return project.empty() || service.empty() || one_off ? "" : project + "/" + service;
}

std::uint32_t replica_number_of(const ListedContainer& container) {
  const std::string text = label_of(container, kComposeNumber);
  std::uint32_t number = 0;
  const std::string_view digits = text;
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
  return error == std::errc{} && end == digits.end() ? number : 0;
}

bool goes_by(const ListedContainer& container, const std::string& name) {
  if (!name.contains('/')) return container.name == name;
  const std::string service = compose_service_of(container);
  return name == service || name == service + "/" + std::to_string(replica_number_of(container));
}

Result<ListedContainer> container_of_service(const std::vector<ListedContainer>& all,
                                             const std::string& service) {
  const auto rank = [](const ListedContainer& container) {
    return std::pair(container.status == "running", container.created_s);
  };
  const ListedContainer* best = nullptr;
  std::map<std::string, std::string> replicas;  // a name for each replica's number
  for (const ListedContainer& one : all) {
    if (!goes_by(one, service)) continue;
    if (best == nullptr || rank(one) > rank(*best)) best = &one;
    replicas.emplace(label_of(one, kComposeNumber), one.name);
  }
  if (best == nullptr) return fail(Code::NotFound, "no container");
  if (replicas.size() == 1) return *best;
  std::vector<std::string> names;
  names.reserve(replicas.size());
  for (const auto& [number, name] : replicas) names.push_back(name);
  return fail(Code::Conflict,
              "the Compose service " + service + " has several containers (" + few(names) +
                  "): name one as PROJECT/SERVICE/NUMBER. For engines, use `discover`");
}

Result<Container> parse_container(std::string_view body) {
  const json whole = runtime_json(body);
  const json& state = member_of(whole, "State");
  const json& host = member_of(whole, "HostConfig");
  const json& policy = member_of(host, "RestartPolicy");
  Container container;
  container.id = text_member(whole, "Id");
  container.name = without_slash(text_member(whole, "Name"));
  container.status = text_member(state, "Status");
  if (!is_container_id(container.id) || container.status.empty()) {
    return fail(Code::Corrupt, "it is not the JSON of a container");
  }
  constexpr std::int64_t kPidMax = std::int64_t{1} << 22U;
  const std::int64_t pid = number_member(state, "Pid");
  container.pid = pid > 0 && pid <= kPidMax ? static_cast<std::uint32_t>(pid) : 0;
  container.exit_code = number_member(state, "ExitCode");
  container.oom_killed = member_of(state, "OOMKilled") == true;
  container.error = text_member(state, "Error");
  container.health = text_member(member_of(state, "Health"), "Status");
  FETTLE_TRY(container.started, time_member(state, "StartedAt"));
  FETTLE_TRY(container.finished, time_member(state, "FinishedAt"));
  container.restart_policy = text_member(policy, "Name");
  if (container.restart_policy.empty()) container.restart_policy = "no";
  container.restarts_max = number_member(policy, "MaximumRetryCount");
  container.restarts = number_member(whole, "RestartCount");
  container.stop_timeout_s = number_member(member_of(whole, "Config"), "StopTimeout");
  container.auto_remove = member_of(host, "AutoRemove") == true;
  container.addresses = addresses_in(whole);
  container.image = text_member(member_of(whole, "Config"), "Image");
  container.image_id = without_algorithm(text_member(whole, "Image"));
  container.command = command_in(whole);
  for (const json& mount : member_of(whole, "Mounts"))
    container.mounts[text_member(mount, "Destination")] = text_member(mount, "Source");
  return container;
}

std::string parse_image_id(std::string_view body) {
  return without_algorithm(text_member(runtime_json(body), "Id"));
}

std::optional<ContainerEvent> parse_container_event(std::string_view line) {
  const json whole = runtime_json(line);
  const json& actor = member_of(whole, "Actor");
  const json& attributes = member_of(actor, "Attributes");
  ContainerEvent event;
  event.container.id = text_member(actor, "ID");
  if (text_member(whole, "Type") != "container" || !is_container_id(event.container.id)) {
    return std::nullopt;
  }
  event.container.name = text_member(attributes, "name");
  event.container.labels = texts_in(attributes);
  event.action = text_member(whole, "Action");
  event.signal = text_member(attributes, "signal");
  event.exit_code = text_member(attributes, "exitCode");
  event.at = core::WallTime{number_member(whole, "timeNano") / 1'000'000};
  return event;
}

void add_event(ContainerEvents& events, const ContainerEvent& event) {
  static const std::set<std::string> kEndingSignals{"2", "3", "9", "15"};
  const std::string& action = event.action;
  const bool ends = action == "kill" && kEndingSignals.contains(event.signal);
  if (action == "die" || action == "died") {
    events.earlier_deaths = {events.died, events.earlier_deaths[0]};
    events.died = event.at;
    events.exit_code = event.exit_code;
    events.cleaned_up = false;
  }
  // Podman 4.3 mostly writes no `stop` event. But its stop cleans up, beside the cleanup that
  // follows every end.
  const bool cleans_again = action == "cleanup" && std::exchange(events.cleaned_up, true);
  if (ends) events.signalled = std::max(events.signalled, event.at);
  // Podman does not name the signal.
  if (ends || cleans_again || action == "stop" || (action == "kill" && event.signal.empty())) {
    events.stopped = std::max(events.stopped, event.at);
  }
}

ContainerEvents parse_container_events(std::string_view body, const std::string& id) {
  ContainerEvents events;
  for (const auto line : std::views::split(body, '\n')) {
    const json event = runtime_json(std::string_view(line));
    const json& actor = member_of(event, "Actor");
    if (text_member(actor, "ID") != id) continue;
    const json& attributes = member_of(actor, "Attributes");
    add_event(events, {.action = text_member(event, "Action"),
                       .signal = text_member(attributes, "signal"),
                       .exit_code = text_member(attributes, "exitCode"),
                       .at = core::WallTime{number_member(event, "timeNano") / 1'000'000}});
  }
  return events;
}

bool policy_restarts(const Container& container) {
  if (container.restart_policy != "on-failure") return container.restart_policy != "no";
  return container.exit_code != 0 &&
         (container.restarts_max == 0 || container.restarts < container.restarts_max);
}

bool is_being_stopped(const Container& container, const ContainerEvents& events,
                      core::WallTime now) {
  const std::chrono::seconds patience(std::clamp<std::int64_t>(container.stop_timeout_s, 60, 3600));
  return events.signalled > container.started &&
         std::chrono::milliseconds(now.ms - events.signalled.ms) < patience + kEventsLag;
}

EndedBy ended_by(const Container& container, const ContainerEvents& events) {
  if (container.started.ms == 0 || has_stop_event(container, events)) return EndedBy::Order;
  return events.died > container.started ? EndedBy::Itself : EndedBy::Unknown;
}

bool has_just_ended(const Container& container, core::WallTime now) {
  const std::chrono::milliseconds ago(now.ms - container.finished.ms);
  return ago < kEventsLag && ago > -kEventsLag;
}

std::vector<std::string> parse_container_log(std::string_view body) {
  constexpr std::size_t kLineBytesMax = 1000;
  const std::string text = without_frames(body);
  std::vector<std::string> lines;
  for (const auto part : std::views::split(text, '\n')) {
    std::string_view line(part);
    while (line.ends_with('\r')) line.remove_suffix(1);
    line.remove_prefix(line.rfind('\r') + 1);  // a progress bar: its last state
    if (!line.empty()) lines.push_back(beginning(std::string(line), kLineBytesMax));
  }
  return lines;
}

std::vector<std::pair<core::WallTime, std::string>> parse_stamped_log(std::string_view body) {
  const std::string text = without_frames(body);
  std::vector<std::pair<core::WallTime, std::string>> lines;
  core::WallTime at;
  for (const auto part : std::views::split(text, '\n')) {
    std::string_view line(part);
    if (line.empty()) continue;
    if (const auto stamp = runtime_time(std::string(line.substr(0, line.find(' '))), "it")) {
      at = *stamp;
      line.remove_prefix(line.find(' ') + 1);
    }
    lines.emplace_back(at, line);
  }
  return lines;
}

std::string exec_request(const std::vector<std::string>& argv,
                         const std::vector<std::string>& environment) {
  const json request{
      {"Cmd", argv}, {"Env", environment}, {"AttachStdout", true}, {"AttachStderr", true}};
  return request.dump(-1, ' ', false, json::error_handler_t::replace);
}

Result<std::string> parse_exec_id(std::string_view body) {
  std::string id = text_member(runtime_json(body), "Id");
  if (is_container_id(id)) return id;
  return fail(Code::Corrupt, "the command got no ID");
}

Result<std::int64_t> parse_exec_exit_code(std::string_view body) {
  const json exec = runtime_json(body);
  if (member_of(exec, "Running") == false && member_of(exec, "ExitCode").is_number_integer()) {
    return number_member(exec, "ExitCode");
  }
  return fail(Code::Corrupt, "the command has no exit code");
}

std::string parse_container_error(std::string_view body) {
  std::string message = text_member(runtime_json(body), "message");
  if (!message.empty()) return message;
  return printable(beginning(std::string(body.substr(0, body.find('\n'))), kRuntimeTextBytesMax));
}

}  // namespace fettle::io
