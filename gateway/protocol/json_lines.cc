#include "gateway/protocol/json_lines.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

#include "gateway/formats/json_spans.h"
#include "gateway/protocol/request_record.h"

namespace fettle::gateway {
namespace lines {

using Json = nlohmann::json;
template <std::size_t N>
using Names = std::array<std::string_view, N>;

constexpr Names<3> names(Admin /*of*/) { return {"ready", "drain", "maint"}; }
constexpr Names<3> names(HostCheck /*of*/) { return {"none", "listener", "connection"}; }
constexpr Names<kAttemptEnds> names(AttemptEnd /*of*/) {
  return {"whole", "not_connected", "failed", "cut", "refused", "left", "overtaken", "dropped"};
}
constexpr Names<3> names(Saved /*of*/) { return {"moved", "continued", "waited"}; }
constexpr Names<3> names(TokensDue /*of*/) { return {"never", "after_first", "from_start"}; }
constexpr Names<5> names(core::TextKind /*of*/) {
  return {"unknown", "words", "other_script", "signs", "jumble"};
}
constexpr Names<13> names(Lost /*of*/) {
  return {"server_error", "not_repeatable", "not_continuable", "unproven",  "two_deaths",
          "fatal",        "refused",        "attempts",        "no_server", "client_left",
          "unserved",     "ended",          "shutdown"};
}
constexpr Names<9> names(RequestResult /*of*/) {
  return {"running", "waiting", "rescuing", "ok", "saved", "lost", "refused", "rejected", "left"};
}
// The alternatives of a variant. It is written as an object with one of these keys.
constexpr Names<10> names(const Order* /*of*/) {
  return {"configure", "keep_only", "set",           "suspicions",  "end_attempts",
          "survey",    "follow",    "list_requests", "end_request", "listen_at"};
}
constexpr Names<2> names(const Report* /*of*/) { return {"attempt", "rescue"}; }
constexpr Names<2> names(const std::variant<Saved, Lost>* /*of*/) { return {"saved", "lost"}; }

template <typename T, typename Of>
concept Is = std::is_same_v<std::remove_const_t<T>, Of>;

/// A message is constant while it is written.
template <typename T>
constexpr bool is_written(T& /*message*/) {
  return std::is_const_v<T>;
}

// Each lists the fields of one structure, for writing and for reading.
void each(Is<TlsConfig> auto& v, auto&& f) {
  f("ca", v.ca), f("cert", v.cert), f("key", v.key), f("server_name", v.server_name);
}
void each(Is<ServerConfig> auto& v, auto&& f) {
  f("name", v.name), f("host", v.host), f("port", v.port), f("tls", v.tls);
  f("version", v.version), f("starts_as", v.starts_as), f("models", v.models);
  f("remote_models", v.remote_models), f("last_resort", v.last_resort);
}
void each(Is<ServiceConfig> auto& v, auto&& f) {
  f("name", v.name), f("listen", v.listen), f("models", v.models);
  f("health_path", v.health_path), f("paths", v.paths), f("wait_us", v.wait);
  f("body_max", v.body_max), f("last_node", v.last_node), f("hold_back", v.hold_back);
  f("proven", v.continuation.proven), f("proof_ended", v.proof_ended), f("servers", v.servers);
  f("wait_is_fixed", v.wait_is_fixed), f("engine", v.engine), f("keep_alive", v.keep_alive);
  f("transparent", v.transparent), f("also_listen", v.also_listen);
  f("posts_are_work", v.posts_are_work), f("maintained_until_ms", v.maintained_until_ms);
  f("leaves_within_us", v.leaves_within);
  if constexpr (!std::is_const_v<std::remove_reference_t<decltype(v)>>) {
    // A list that 0.7.0 has saved names only the engine.
    if (v.engine == "ollama") v.host_check = HostCheck::Listener;
  }
  f("host_check", v.host_check);
}
void each(Is<Configure> auto& v, auto&& f) { each(v.service, f); }
void each(Is<KeepOnly> auto& v, auto&& f) { f("services", v.services); }
void each(Is<SetServer> auto& v, auto&& f) {
  f("service", v.service), f("server", v.server), f("admin", v.admin), f("weight", v.weight);
  f("vacate", v.vacate);
}
void each(Is<Suspicions> auto& v, auto&& f) {
  f("service", v.service), f("hanging", v.stalled), f("dead", v.dead), f("slow", v.slow);
  f("failing", v.failing), f("full", v.full), f("batching", v.batching);
  f("recovering", v.recovering), f("repair_takes_us", v.repair_takes), f("loaded", v.loaded);
  f("avoided", v.avoided), f("spare", v.spare), f("preparing", v.preparing);
  f("starting", v.starting), f("stopped", v.stopped), f("starts_in_us", v.starts_in);
  f("dropped", v.dropped), f("asleep", v.asleep);
}
void each(Is<EndAttempts> auto& v, auto&& f) { f("service", v.service), f("server", v.server); }
void each(Is<EndRequest> auto& v, auto&& f) { f("id", v.id); }
void each(Is<ListenAt> auto& v, auto&& f) {
  f("engine_port", v.engine_port), f("addresses", v.addresses);
}
void each(Is<Survey> auto& v, auto&& f) {
  f("service", v.service), f("requests", v.requests), f("config", v.config);
  f("traffic", v.traffic);
}
void each(Is<ListRequests> auto& v, auto&& f) {
  f("id", v.id), f("service", v.service), f("server", v.server), f("results", v.results);
  f("limit", v.limit);
}
void each(Is<TokenTotals> auto& v, auto&& f) {
  f("output_tokens", v.output), f("prompt_tokens", v.prompt), f("cached_tokens", v.cached);
}
void each(Is<ServerTraffic> auto& v, auto&& f) {
  each(v.tokens, f), f("saved", v.saved), f("lost", v.lost), f("waiting", v.waiting);
  f("first_tokens", v.first_tokens), f("first_token_us", v.first_token_us);
}
void each(Is<Buckets> auto& v, auto&& f) { f("counts", v.counts), f("sum_us", v.sum_us); }
void each(Is<RequestTimes> auto& v, auto&& f) {
  f("operation", v.operation), f("model", v.model), f("error", v.error);
  f("duration", v.duration), f("first_token", v.first_token), f("per_token", v.per_token);
}
void each(Is<ServiceTraffic> auto& v, auto&& f) {
  each(v.tokens, f), f("rescuing", v.rescuing), f("first_tokens", v.first_tokens);
  f("times", v.times);
}
void each(Is<Follow> auto& v, auto&& f) {
  f("older", v.older), f("pid", v.pid), f("only_websockets", v.only_websockets);
}
void each(Is<ServerStatus> auto& v, auto&& f) {
  f("name", v.name), f("admin", v.admin), f("weight", v.weight);
  f("check_fails", v.check_fails), f("running", v.running), f("ended", v.ended);
  f("traffic", v.traffic), f("ended_remote", v.ended_remote);
}
void each(Is<RunningAttempt> auto& v, auto&& f) {
  f("id", v.id), f("server", v.server), f("inference", v.inference);
  f("request_bytes", v.request_bytes), f("age_us", v.age), f("progress", v.progress);
  f("first_token_us", v.first_token), f("due", v.due), f("model", v.model);
  f("request", v.request), f("client", v.client), f("target", v.target);
  f("load_options", v.load_options);
  // These are rarely set, and a missing field is read as false.
  if (is_written(v) && !v.client_paced && !v.prepares && !v.looks_wrong && !v.stateful) return;
  f("client_paced", v.client_paced), f("prepares", v.prepares), f("looks_wrong", v.looks_wrong);
  f("stateful", v.stateful);
}
void each(Is<core::HarmSpell> auto& v, auto&& f) {
  f("id", v.id), f("server", v.place), f("age_us", v.age), f("failed", v.harm.lost.failed);
  f("cut", v.harm.lost.cut), f("moved", v.harm.saved.moved), f("waited", v.harm.saved.waited);
  f("continued", v.harm.saved.continued), f("longest_wait_ms", v.harm.longest_wait_ms);
}
void each(Is<ServiceStatus> auto& v, auto&& f) {
  f("listen", v.listen), f("listen_fails", v.listen_fails), f("servers", v.servers);
  f("running", v.running), f("requests", v.requests), f("saved", v.saved), f("lost", v.lost);
  f("waiting", v.waiting), f("refused", v.refused), f("config", v.config);
  f("traffic", v.traffic), f("left_until_ms", v.left_until_ms), f("open", v.open);
  f("spells", v.spells);
}
void each(Is<Reply> auto& v, auto&& f) {
  f("error", v.error), f("not_found", v.not_found), f("process", v.process);
  f("version", v.version), f("older_runs", v.older_runs), f("status", v.status);
  f("save_fails", v.save_fails), f("requests", v.requests), f("after_crash", v.after_crash);
}
void each(Is<Origin> auto& v, auto&& f) {
  f("client", v.client), f("method", v.method), f("path", v.path), f("bytes", v.bytes);
  f("agent", v.agent);
}
void each(Is<AttemptReport> auto& v, auto&& f) {
  f("service", v.service), f("server", v.server), f("end", v.end), each(v.origin, f);
  f("inference", v.inference), f("status", v.status), f("streamed", v.streamed);
  f("took_us", v.took), f("first_token_us", v.first_token), f("progress", v.progress);
  f("due", v.due), f("model", v.model), f("looks_wrong", v.looks_wrong), f("tokens", v.tokens);
  f("text", v.text), f("remote", v.remote), f("load_options", v.load_options);
}
void each(Is<RescueReport> auto& v, auto&& f) {
  f("service", v.service), f("server", v.server), each(v.origin, f), f("result", v.result);
  f("had_begun", v.had_begun), f("pause_us", v.pause);
  f("inference", v.inference), f("model", v.model), f("identity", v.identity);
  f("took_us", v.took), f("status", v.status), f("error", v.error), f("remote", v.remote);
}

// These two are only written, and are public.
void each(const AttemptRecord& v, auto&& f) {
  f("node", v.node), f("start_ms", v.start_ms), f("first_token_ms", v.first_token_ms);
  f("end_ms", v.end_ms), f("end", v.end), f("status", v.status), f("cause", v.cause);
  f("error", v.error), f("continues", v.continues);
}
void each(const RequestRecord& v, auto&& f) {
  f("id", v.id), f("at", to_string(v.at)), f("service", v.service), f("client", v.origin.client);
  f("user_agent", v.origin.agent), f("method", v.origin.method), f("path", v.origin.path);
  f("model", v.model), f("result", v.result), f("reason", v.reason), f("status", v.status);
  f("streamed", v.streamed), f("request_bytes", v.origin.bytes);
  f("response_bytes", v.response_bytes), f("took_ms", v.took_ms);
  f("first_token_ms", v.first_token_ms), f("pause_ms", v.pause_ms);
  f("prompt_tokens", v.prompt_tokens), f("cached_tokens", v.cached_tokens);
  f("output_tokens", v.output_tokens), f("output_tokens_estimated", v.output_tokens_estimated);
  f("attempts", v.attempts), f("attempts_left_out", v.attempts_left_out);
}

template <typename T>
concept Optional = requires(T v) { v.has_value(); };
template <typename T>
concept Variant = requires(T v) { v.index(); };
template <typename T>
concept Map = requires { typename T::mapped_type; };
template <typename T>
concept List = requires(T v) { v.begin(); };

/// It stands for itself in a JSON string.
constexpr bool is_plain(char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }

/// Writes the text directly: a survey may list tens of thousands of attempts.
class Writer {
 public:
  template <typename T>
  void value(const T& v) {
    if constexpr (Is<T, bool>) {
      out += v ? "true" : "false";
    } else if constexpr (std::is_integral_v<T>) {
      out += std::to_string(v);
    } else if constexpr (Is<T, double>) {
      std::array<char, 32> digits{};
      out.append(digits.data(),
                 std::to_chars(digits.begin(), digits.end(), v, std::chars_format::fixed, 1).ptr);
    } else if constexpr (Is<T, Duration>) {
      value(std::chrono::ceil<std::chrono::microseconds>(std::max(v, Duration{0})).count());
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      text(v);
    } else if constexpr (std::is_enum_v<T>) {
      text(names(v).at(std::size_t(v)));
    } else {
      container(v);
    }
  }

  std::string out;

 private:
  template <typename T>
  void container(const T& v) {
    out += List<T> && !Map<T> ? '[' : '{';
    if constexpr (Variant<T>) {
      std::visit([&](const auto& one) { field(names(&v).at(v.index()), one); }, v);
    } else if constexpr (Map<T>) {
      for (const auto& [key, one] : v) field(key, one);
    } else if constexpr (List<T>) {
      for (const auto& one : v) value(one), out += ',';
    } else {
      each(v, [&](std::string_view key, const auto& one) { field(key, one); });
    }
    if (out.back() == ',') out.pop_back();
    out += List<T> && !Map<T> ? ']' : '}';
  }

  template <typename T>
  void field(std::string_view key, const T& v) {
    if constexpr (Optional<T>) {
      if (v) field(key, *v);
    } else {
      text(key), out += ':', value(v), out += ',';
    }
  }

  void text(std::string_view v) {
    if (std::ranges::all_of(v, is_plain)) {
      out.append(1, '"').append(v).append(1, '"');
    } else {
      out += Json(v).dump(-1, ' ', false, Json::error_handler_t::replace);
    }
  }
};

/// Reads the text directly, for the same reason. Each method gets one value's span, and returns
/// false for a value of the wrong form. `place` then names it.
class Reader {
 public:
  template <typename T>
  bool value(std::string_view from, T& v) {
    if constexpr (Is<T, bool>) {
      v = from == "true";
      return v || from == "false";
    } else if constexpr (Is<T, std::string>) {
      return text(from, v);
    } else if constexpr (std::is_integral_v<T>) {
      return number(from, std::numeric_limits<T>::max(), v);
    } else if constexpr (Is<T, Duration>) {
      constexpr std::uint64_t kYearUs = std::uint64_t{365} * 24 * 3600 * 1000 * 1000;
      std::int64_t us = 0;
      const bool read = number(from, kYearUs, us);
      v = std::chrono::microseconds(us);
      return read;
    } else if constexpr (std::is_enum_v<T>) {
      return word(from, v);
    } else if constexpr (Optional<T>) {
      return from == "null" || value(from, v.emplace());
    } else if constexpr (List<T> && !Map<T>) {
      return from.starts_with('[') && list(from, v);
    } else {
      return from.starts_with('{') && object(from, v);
    }
  }

  std::string place;

 private:
  using Members = std::vector<std::pair<std::string, std::string_view>>;

  static bool text(std::string_view from, std::string& v) {
    if (!from.starts_with('"')) return false;
    v = from.substr(1, from.size() - 2);
    if (std::ranges::all_of(v, is_plain)) return true;
    const Json parsed = Json::parse(from, nullptr, false);
    if (parsed.is_string()) parsed.get_to(v);
    return parsed.is_string();
  }

  template <typename T>
  static bool number(std::string_view from, std::uint64_t most, T& v) {
    std::uint64_t read = 0;
    const auto [stop, error] = std::from_chars(from.begin(), from.end(), read);
    if (error != std::errc{} || stop != from.end() || read > most) return false;
    v = static_cast<T>(read);
    return true;
  }

  template <typename T>
  static bool word(std::string_view from, T& v) {
    const auto all = names(v);
    const auto found = std::ranges::find(all, spans::text_of(from));
    if (found != all.end()) v = static_cast<T>(found - all.begin());
    return found != all.end();
  }

  template <typename T>
  bool list(std::string_view from, T& v) {
    bool good = true;
    spans::Scanner scan(from);
    scan.items([&] {
      typename T::value_type one{};
      good = good && value(scan.value(), one);
      if (good) v.insert(v.end(), std::move(one));
    });
    return good && !scan.failed();
  }

  template <typename T>
  bool object(std::string_view from, T& v) {
    constexpr std::size_t kUsualMembers = 12;
    Members members;
    members.reserve(kUsualMembers);
    spans::Scanner scan(from);
    scan.members([&](std::string_view key) { members.emplace_back(key, scan.value()); });
    bool good = !scan.failed();
    if constexpr (Variant<T>) {
      good = good && alternative(members, v);
    } else if constexpr (Map<T>) {
      for (const auto& [key, one] : members) good = good && value(one, v[key] = {});
    } else {
      each(v, [&](std::string_view key, auto& one) { good = good && field(members, key, one); });
    }
    return good;
  }

  /// Of equal keys the last counts. Empty: there is none.
  static std::string_view find(const Members& members, std::string_view key) {
    for (const auto& [name, one] : std::views::reverse(members)) {
      if (name == key) return one;
    }
    return {};
  }

  template <typename T, std::size_t I = 0>
  bool alternative(const Members& members, T& v) {
    if constexpr (I == std::variant_size_v<T>) {
      return false;
    } else {
      const std::string_view key = names(&v).at(I);
      if (!find(members, key).empty()) return field(members, key, v.template emplace<I>());
      return alternative<T, I + 1>(members, v);
    }
  }

  bool field(const Members& members, std::string_view key, auto& v) {
    const std::string_view found = find(members, key);
    if (found.empty() || value(found, v)) return true;
    place = place.empty() ? std::string(key) : std::string(key) + "." + place;
    return false;
  }
};

std::string write(const auto& message) {
  Writer writer;
  writer.value(message);
  writer.out += '\n';
  return std::move(writer.out);
}

template <typename T>
Result<T> read(std::string_view line) {
  // The scanner is no validator, and orders may come from a file or a person.
  const std::string_view json = spans::Scanner(line).value();
  if (!json.starts_with('{') || (Is<T, Order> && !Json::accept(line)))
    return fail(Code::Invalid, "the message is no JSON object");
  Reader reader;
  T message{};
  if (reader.value(json, message)) return message;
  if (reader.place.empty()) return fail(Code::Invalid, "the kind of message is not known");
  return fail(Code::Invalid, "`" + reader.place + "` has a wrong type or value");
}

}  // namespace lines

std::string_view name_of(Admin admin) { return lines::names(admin).at(std::size_t(admin)); }
std::string_view name_of(AttemptEnd end) { return lines::names(end).at(std::size_t(end)); }
std::string_view name_of(Saved how) { return lines::names(how).at(std::size_t(how)); }
std::string_view name_of(Lost why) { return lines::names(why).at(std::size_t(why)); }
std::string_view name_of(TokensDue due) { return lines::names(due).at(std::size_t(due)); }
std::string_view name_of(RequestResult result) {
  return lines::names(result).at(std::size_t(result));
}

std::string to_json(const RequestRecord& record) {
  lines::Writer writer;
  writer.value(record);
  return std::move(writer.out);
}

std::string to_line(const Order& order) { return lines::write(order); }
std::string to_line(const Reply& reply) { return lines::write(reply); }
std::string to_line(const Report& report) { return lines::write(report); }

RunningLines::RunningLines(Reply reply) {
  constexpr std::string_view kEmptyList = R"("running":[])";  // in a text, its quotes are escaped
  reply.status->running.emplace();
  text_ = to_line(reply);
  const std::size_t inside = text_.find(kEmptyList) + kEmptyList.size() - 1;
  tail_ = text_.substr(inside);
  text_.erase(inside);
}

void RunningLines::add(const RunningAttempt& attempt) {
  lines::Writer writer{std::move(text_)};
  if (std::exchange(has_attempt_, true)) writer.out += ',';
  writer.value(attempt);
  text_ = std::move(writer.out);
}

std::string RunningLines::take(bool last) {
  if (last) text_ += tail_;
  return std::exchange(text_, {});
}

Result<Order> parse_order(std::string_view line) { return lines::read<Order>(line); }
Result<Reply> parse_reply(std::string_view line) { return lines::read<Reply>(line); }
Result<Report> parse_report(std::string_view line) { return lines::read<Report>(line); }

}  // namespace fettle::gateway
