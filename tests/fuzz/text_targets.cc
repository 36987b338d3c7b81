// Fuzz targets for what other programs and operators write.
#include <algorithm>
#include <cmath>
#include <tuple>

#include "base/bytes.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/text.h"
#include "cli/setup/haproxy.h"
#include "core/detect/xid.h"
#include "core/model/ip_range.h"
#include "core/model/template.h"
#include "core/model/urls.h"
#include "directors/haproxy_answers.h"
#include "directors/haproxy_log.h"
#include "io/clients/container_answers.h"
#include "io/clients/smtp_reply.h"
#include "io/host/drm_usage.h"
#include "probes/completion.h"
#include "probes/counters.h"
#include "probes/host/kernel_record.h"
#include "spec/member_file.h"
#include "spec/parse.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace {

using Chunks = std::vector<std::string_view>;

bool is_printable_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; });
}

/// The text before and after the first `separator`, for a target that needs two inputs.
std::pair<std::string_view, std::string_view> split_at(std::string_view input, char separator) {
  const std::size_t at = input.find(separator);
  if (at == std::string_view::npos) return {input, ""};
  return {input.substr(0, at), input.substr(at + 1)};
}

/// `[a%b]:80` is accepted although it is no IPv6 address, and is printed without its brackets. No
/// such host resolves, and the engine parses URLs, so refusing it would need a level.
bool can_be_printed(const core::Address& address) {
  return address.host.contains(':') || !address.host.contains('%');
}

void check_director_look(const core::DirectorLook& look, bool cut) {
  FETTLE_ASSERT(!look.process.empty() && is_printable_ascii(look.process));
  for (const auto& [name, server] : look.servers) {
    const core::ServerView& view = server.view;
    FETTLE_ASSERT(is_printable_ascii(view.why_not) && is_printable_ascii(view.address));
    FETTLE_ASSERT(!view.sends || (view.admin == core::ServerAdmin::Ready && view.why_not.empty()));
  }
  FETTLE_ASSERT(!cut || (look.requests && !look.requests->whole));
  if (!look.requests) return;
  for (const core::RequestLook& request : look.requests->running) {
    FETTLE_ASSERT(request.timeout >= core::Duration{0});
  }
}

auto read_metrics(const Chunks& chunks) {
  static const std::map<std::string, std::vector<std::string>> kWanted{
      {"running", {"vllm:num_requests_running", "llamacpp:requests_processing", "tgi_queue_size"}},
      {"heartbeat", {"vllm:iteration_tokens_total_count", "nv_trt_llm_general_metrics"}},
      {"asleep", {R"(vllm:engine_sleep_state{sleep_state="discard_all"})"}},
      {"short", {"m", R"(m{a="b"})"}}};
  probes::Counters counters(kWanted);
  for (const std::string_view chunk : chunks) counters.take(chunk);
  auto found = counters.found();
  return std::pair(std::move(found), counters.ranks());
}

/// Nothing: the response is too large.
auto read_completion(const Chunks& chunks)
    -> std::optional<std::tuple<core::Outcome, std::string, core::Values>> {
  constexpr int kOk = 200;
  probes::Completion completion;
  for (const std::string_view chunk : chunks) {
    if (!completion.take(chunk, std::chrono::seconds(1))) return std::nullopt;
  }
  const auto result = completion.judge(kOk, "Count");
  FETTLE_ASSERT(completion.text().size() <= probes::Completion::kTextMax);
  FETTLE_ASSERT(!has_control(result.detail));
  FETTLE_ASSERT(result.detail.empty() == (result.outcome == core::Outcome::Pass));
  return std::tuple(result.outcome, result.detail, completion.readings());
}

/// One value of each type, and a text that is half as long as a template may grow.
const core::Values& example_values() {
  static const core::Values kValues{{"ready", true},
                                    {"tokens", 3.0},
                                    {"ttft", core::Duration(std::chrono::seconds(2))},
                                    {"node.name", std::string("chat-${a}")},
                                    {"text", std::string(core::kFilledBytesMax / 2, 'x')}};
  return kValues;
}

std::vector<core::ValueSpec> example_names() {
  std::vector<core::ValueSpec> names;
  for (const auto& [name, value] : example_values()) {
    names.push_back({.name = name, .type = core::type_of(value)});
  }
  return names;
}

/// The replies up to the first error, and whether there was one.
std::pair<std::vector<std::pair<int, std::vector<std::string>>>, bool> read_replies(
    const Chunks& chunks) {
  std::vector<std::pair<int, std::vector<std::string>>> replies;
  std::string received;
  for (const std::string_view chunk : chunks) {
    received += chunk;
    auto taken = io::take_reply(received);
    for (; taken && *taken; taken = io::take_reply(received)) {
      const io::Reply& reply = **taken;
      FETTLE_ASSERT(reply.shown().size() <= io::kShownBytesMax && !has_control(reply.shown()));
      const auto mechanisms = reply.offers("auth");
      FETTLE_ASSERT(!mechanisms || mechanisms->empty() || mechanisms->starts_with(' '));
      replies.emplace_back(reply.code, reply.lines);
    }
    if (!taken) return {replies, true};
    FETTLE_ASSERT(received.size() <= io::kReplyBytesMax);
  }
  return {replies, false};
}

}  // namespace

bool run_haproxy_answers(std::string_view input) {
  const std::vector<std::string> one{"be_chat"};
  const std::vector<std::string> two{"be_chat", "be_http"};
  const auto whole = directors::haproxy::read_look(input, one, false);
  if (whole) check_director_look(*whole, false);
  if (const auto cut = directors::haproxy::read_look(input, two, true)) {
    check_director_look(*cut, true);
  }
  return whole && !whole->servers.empty();
}

bool run_haproxy_log(std::string_view input) {
  const auto request = directors::haproxy::read_log_line(input, 1);
  if (!request) return false;
  FETTLE_ASSERT(!request->server.empty() && request->server.size() <= 100);
  FETTLE_ASSERT(request->backend.size() <= 100);
  FETTLE_ASSERT(request->took >= core::Duration{0} && request->took <= std::chrono::days(365));
  FETTLE_ASSERT(request->speaks || request->asks == core::RequestKind::Unknown);
  return true;
}

/// Input: a configuration, and after a form feed the response to `show servers state`.
bool run_haproxy_config(std::string_view input) {
  namespace setup = cli::setup;
  const auto [configuration, servers_state] = split_at(input, '\f');
  setup::Haproxy haproxy = setup::parse_haproxy(configuration);
  FETTLE_ASSERT(haproxy.proxies.size() <= setup::kProxiesMax);
  setup::take_servers_state(haproxy, servers_state);
  // All of this is printed to a terminal or written to a spec.
  setup::Words shown = haproxy.admin_sockets;
  shown.insert(shown.end(), {haproxy.chroot, haproxy.request_log});
  setup::Words backends;
  for (const setup::Proxy& proxy : haproxy.proxies) {
    FETTLE_ASSERT(proxy.servers.size() <= setup::kServersMax);
    if (!proxy.servers.empty()) backends.push_back(proxy.name);
    shown.push_back(proxy.name);
    for (const setup::Server& server : proxy.servers) {
      shown.insert(shown.end(), {server.name, server.options.ca_file, server.options.server_name});
      if (!server.address || !can_be_printed(*server.address)) continue;
      FETTLE_ASSERT(core::parse_address(to_string(*server.address)) == server.address);
    }
  }
  const std::string socket = haproxy.admin_sockets.empty() ? "" : haproxy.admin_sockets.front();
  FETTLE_ASSERT(std::ranges::all_of(shown, is_printable_ascii));
  FETTLE_ASSERT(std::ranges::all_of(setup::advise(haproxy, backends, socket), is_printable_ascii));
  return !backends.empty();
}

bool run_prometheus(std::string_view input) {
  core::parse_metric(input);
  const auto whole = read_metrics({input});
  const auto& [found, ranks] = whole;
  for (const auto& [name, value] : found) FETTLE_ASSERT(std::isfinite(value));
  FETTLE_ASSERT(ranks.size() <= probes::Counters::kRanksMax);
  FETTLE_ASSERT(read_metrics(chunks_of(input)) == whole);
  return !found.empty();
}

bool run_completions(std::string_view input) {
  const auto whole = read_completion({input});
  FETTLE_ASSERT(read_completion(chunks_of(input)) == whole);
  return whole && std::get<core::Outcome>(*whole) == core::Outcome::Pass;
}

bool run_expressions(std::string_view input) {
  const auto expression = core::Expression::read(input);
  if (!expression) {
    FETTLE_ASSERT(expression.error().at <= input.size() && !expression.error().what.empty());
    return false;
  }
  FETTLE_ASSERT(input.size() <= core::kExpressionBytesMax);
  const auto value = expression->value(core::lookup_in(example_values()));
  // A result that needs no values must stay the same when they are known.
  const auto constant = expression->value([](const std::string&) { return std::nullopt; });
  FETTLE_ASSERT(!constant || constant == value);
  const auto type = expression->check(example_names());
  if (!type) {
    FETTLE_ASSERT(type.error().at < input.size());
    return false;
  }
  FETTLE_ASSERT(value && core::type_of(*value) == *type);
  std::set<std::string> names;
  expression->names(names);
  for (const std::string& name : names) FETTLE_ASSERT(example_values().contains(name));
  return true;
}

bool run_templates(std::string_view input) {
  const core::Lookup lookup = core::lookup_in(example_values());
  std::string escaped;
  for (const char c : input) escaped.append(c == '$' ? 2 : 1, c);
  FETTLE_ASSERT(core::fill(escaped, lookup).value() == input);

  const auto filled = core::fill(input, lookup);
  // The bound is checked at each expression. Plain text after the last one may exceed it.
  FETTLE_ASSERT(!filled || filled->size() <= core::kFilledBytesMax + input.size());
  if (const auto error = core::misread_in(input, example_names())) {
    FETTLE_ASSERT(error->at <= input.size() && !error->what.empty());
    return false;
  }
  FETTLE_ASSERT(filled || filled.error().code == Code::Refused);
  std::set<std::string> names;
  core::names_in(input, names);
  for (const std::string& name : names) FETTLE_ASSERT(example_values().contains(name));
  return filled && !names.empty();
}

bool run_urls(std::string_view input) {
  const std::string redacted = core::without_secrets(input);
  const auto parts = core::parts_of_url(input);
  if (!parts) return false;
  // The target goes into the request line of HTTP.
  FETTLE_ASSERT(parts->target.starts_with('/') && is_printable_ascii(parts->target));
  FETTLE_ASSERT(parts->target.find_first_of(" #") == std::string::npos);
  const std::string scheme = parts->tls ? "https://" : "http://";
  const auto again = core::parts_of_url(scheme + to_string(parts->at) + parts->target);
  FETTLE_ASSERT(again ? again->at == parts->at && again->target == parts->target
                      : !can_be_printed(parts->at));
  // In a text, a URL ends at a quote.
  if (input.find_first_of("\"'`<>") == std::string_view::npos && !redacted.contains("secret")) {
    FETTLE_ASSERT(!core::without_secrets(std::string(input) + "/secret").contains("secret"));
  }
  return true;
}

/// Input: an address, a blank and a range.
bool run_ip_ranges(std::string_view input) {
  const auto [ip, range] = split_at(input, ' ');
  FETTLE_ASSERT(!core::is_loopback(ip) || ip == "localhost" || core::is_hosts_own(ip));
  if (!core::is_in_range(ip, range)) return false;
  FETTLE_ASSERT(core::is_ip_range(ip) && core::is_ip_range(range));
  FETTLE_ASSERT(core::is_in_range(ip, ip) && core::is_in_range(ip, "::/0"));
  // Two addresses share a prefix, whichever of them names the range.
  const auto [first, length] = split_at(range, '/');
  const bool same_family = ip.contains(':') == first.contains(':');
  if (same_family && !length.empty() && !ip.contains('/')) {
    FETTLE_ASSERT(core::is_in_range(first, std::string(ip) + "/" + std::string(length)));
  }
  return true;
}

bool run_container_api(std::string_view input) {
  const auto container = io::parse_container(input);
  if (container) FETTLE_ASSERT(!has_control(container->name + container->error + container->id));
  const auto list = io::parse_container_list(input);
  if (list) std::ignore = io::container_of_service(*list, "llm/chat");
  std::ignore = io::parse_container_events(input, std::string(64, 'a'));
  FETTLE_ASSERT(!has_control(io::parse_container_error(input)));
  for (const std::string& line : io::parse_container_log(input))
    FETTLE_ASSERT(!line.contains('\n'));
  return container || list;
}

bool run_kernel_records(std::string_view input) {
  probes::KernelLines kept;
  while (!input.empty()) {
    const std::string_view record = input.substr(0, input.find('\n'));
    input.remove_prefix(std::min(input.size(), record.size() + 1));
    const auto line = probes::parse_kernel_record(record);
    if (!line) continue;
    FETTLE_ASSERT(std::stoull(std::string(record)) < 8);
    FETTLE_ASSERT(!has_control(line->text) && line->monotonic >= core::Duration{0});
    FETTLE_ASSERT(line->text.size() <= probes::KernelLine::kTextBytesMax);
    const auto kill = probes::parse_oom_kill(line->text);
    FETTLE_ASSERT((kill && kill->pid > 0) == (line->topic == probes::KernelLine::Topic::Memory));
    kept.add(*line);
    FETTLE_ASSERT(kept.all().back().text == line->text);
  }
  return !kept.empty();
}

bool run_smtp_replies(std::string_view input) {
  const auto whole = read_replies({input});
  FETTLE_ASSERT(read_replies(chunks_of(input)) == whole);
  const auto& [replies, failed] = whole;
  return !replies.empty() && !failed;
}

/// Input: a spec file, a member file or a duration.
bool run_spec_files(std::string_view input) {
  const auto duration = read_duration(input);
  FETTLE_ASSERT(!duration || read_duration(core::to_string(*duration)) == duration);
  const auto strict = core::parse_duration(input);
  FETTLE_ASSERT(!strict || strict == duration);
  const core::SourceFile file{"a.yaml", std::string(input)};
  const spec::ParsedMember member = spec::parse_member(file, "gpu1");
  FETTLE_ASSERT(member.member.has_value() == member.diagnostics.empty());
  const spec::Parsed parsed = spec::parse_tests({file});
  FETTLE_ASSERT(parsed.spec.has_value() == parsed.diagnostics.empty());
  if (!parsed.spec) return duration || member.member;
  // The group stores the sources, and an operator may apply them again.
  const spec::Parsed again = spec::parse(parsed.spec->sources, spec::Strictness::Apply);
  FETTLE_ASSERT(again.spec && encode(*again.spec) == encode(*parsed.spec));
  return true;
}

bool run_drm_usage(std::string_view input) {
  const io::DrmUsage usage = io::parse_drm_usage(input);
  FETTLE_ASSERT(usage.engines.size() <= io::DrmUsage::kEnginesMax);
  for (const auto& [name, engine] : usage.engines) FETTLE_ASSERT(input.contains("-" + name + ":"));
  return !usage.engines.empty();
}

bool run_xids(std::string_view input) {
  const auto xid = core::parse_xid(input);
  if (!xid) return false;
  FETTLE_ASSERT(input.starts_with(xid->of_switch ? "nvidia-nvswitch" : "NVRM: "));
  FETTLE_ASSERT(xid->pid >= 0 && !core::rule_for(*xid, {}).what.empty());
  const auto again = core::parse_xid("NVRM: Xid (PCI:" + xid->pci + "): 1, text");
  FETTLE_ASSERT(again && again->pci == xid->pci);
  return true;
}

}  // namespace fettle::fuzz
