#include "io/clients/container_api.h"

#include <utility>

#include "base/text.h"
#include "core/model/container_name.h"

namespace fettle::io {
namespace {

/// Seconds since 1970 with a fraction. With whole seconds, the newest events would be missed.
std::string api_time(core::WallTime time) {
  return std::to_string(time.ms / 1000) + "." + std::to_string(1000 + (time.ms % 1000)).substr(1);
}

}  // namespace

ContainerApi::ContainerApi(Loop& loop, std::vector<std::string> sockets, std::string name)
    : connection_(loop), sockets_(std::move(sockets)), name_(std::move(name)) {
  connection_.set_keep(false);
  connection_.set_body_max(kBodyBytesMax);
}

void ContainerApi::inspect(Done<Container> done) {
  find([this, done = std::move(done)](const Result<Container>& found) {
    if (found) {
      id_ = found->id;
      return done(found);
    }
    const Code code = found.error().code;
    if (code != Code::NotFound && code != Code::Unreachable) return done(found);
    const bool searches = id_.empty();
    if (searches && at_ + 1 < sockets_.size()) {
      one_responded_ = one_responded_ || code == Code::NotFound;
      ++at_;
      return inspect(done);
    }
    if (searches) at_ = 0;
    if (std::exchange(one_responded_, false) || code == Code::NotFound) {
      return done(fail(Code::NotFound, "there is no container " + name_ + " on this host"));
    }
    if (!searches || sockets_.size() == 1) return done(found);
    done(fail(Code::Unreachable, "no container runtime is reachable at " +
                                     joined(sockets_, " or ") +
                                     ": start it, or set `container_socket` in fettled.yaml"));
  });
}

void ContainerApi::find(Done<Container> done) {
  const std::size_t slash = name_.find('/');
  if (slash == std::string::npos) return inspect_at(name_, std::move(done));
  const std::string filters = R"({"label":[")" + std::string(kComposeProject) + "=" +
                              name_.substr(0, slash) + R"(",")" + kComposeService + "=" +
                              core::without_replica(name_).substr(slash + 1) + R"("]})";
  list_where("&filters=" + url_part(filters),
             [this, done = std::move(done)](const Result<std::vector<ListedContainer>>& all) {
               if (!all) return done(std::unexpected(all.error()));
               const auto one = container_of_service(*all, name_);
               if (!one) return done(std::unexpected(one.error()));
               inspect_at(one->id, done);
             });
}

void ContainerApi::list(Done<std::vector<ListedContainer>> done) {
  list_where("", std::move(done));
}

void ContainerApi::list_where(const std::string& query, Done<std::vector<ListedContainer>> done) {
  request("GET", "/containers/json?all=1" + query, kRespondsWithin,
          [this, done = std::move(done)](const Result<std::string>& body) {
            if (!body) return done(std::unexpected(body.error()));
            const auto all = parse_container_list(*body);
            done(all ? all : unreadable(all.error()));
          });
}

void ContainerApi::inspect_at(const std::string& name_or_id, Done<Container> done) {
  request("GET", "/containers/" + url_part(name_or_id) + "/json", kRespondsWithin,
          [this, name_or_id, done = std::move(done)](const Result<std::string>& body) {
            if (!body) return done(std::unexpected(body.error()));
            const auto container = parse_container(*body);
            if (!container) return done(unreadable(container.error()));
            // The API also takes a name such as `db` for the beginning of another container's ID.
            const bool meant = container->name == name_or_id || container->id == name_or_id;
            done(meant ? container : fail(Code::NotFound, "no container"));
          });
}

void ContainerApi::image_id(const std::string& image, Done<std::string> done) {
  request("GET", "/images/" + url_part(image) + "/json", kRespondsWithin,
          [this, image, done = std::move(done)](const Result<std::string>& body) {
            if (body) return done(parse_image_id(*body));
            if (body.error().code != Code::Unreachable || at_ + 1 == sockets_.size())
              return done(body);
            ++at_;
            image_id(image, done);
          });
}

void ContainerApi::events(core::WallTime since, std::function<void(const ContainerEvents&)> done) {
  constexpr core::Duration kEventsWithin = std::chrono::seconds(3);
  // Some versions of Podman do not end the stream at `until`, so the body is kept as it comes.
  auto body = std::make_shared<std::string>();
  connection_.set_on_body([body](std::string_view part) {
    body->append(part);
    return body->size() <= kBodyBytesMax;
  });
  request("GET",
          "/events?stream=false&since=" + api_time(since) + "&until=" + api_time(Loop::wall_now()) +
              "&filters=" + url_part(R"({"container":[")" + id_ + R"("]})"),
          kEventsWithin, [this, body, done = std::move(done)](const Result<std::string>&) {
            connection_.set_on_body(nullptr);
            done(parse_container_events(*body, id_));
          });
}

namespace {

/// Empty for a time of zero.
std::string time_query(const std::string& name, core::WallTime at) {
  if (at.ms == 0) return "";
  return "&" + name + "=" + std::to_string(at.ms / 1000) + "." +
         std::to_string(1000 + (at.ms % 1000)).substr(1);
}

}  // namespace

std::string ContainerApi::log_path(const std::string& lines, core::WallTime since) const {
  return "/containers/" + id_ + "/logs?stdout=1&stderr=1&tail=" + lines +
         time_query("since", since);
}

void ContainerApi::stamped_log(std::size_t lines, core::WallTime since, Done<std::string> done) {
  request("GET", log_path(std::to_string(lines), since) + "&timestamps=1", kRespondsWithin,
          std::move(done));
}

void ContainerApi::stamped_log_between(core::WallTime since, core::WallTime until,
                                       Done<std::string> done) {
  const std::string end = "&timestamps=1&until=" + std::to_string(until.ms / 1000);
  request("GET", log_path("all", since) + end, kRespondsWithin, std::move(done));
}

void ContainerApi::log(std::size_t lines, core::WallTime since, core::WallTime until,
                       Done<std::vector<std::string>> done) {
  request("GET", log_path(std::to_string(lines), since) + time_query("until", until),
          kRespondsWithin, [done = std::move(done)](const Result<std::string>& body) {
            if (!body) return done(std::unexpected(body.error()));
            done(parse_container_log(*body));
          });
}

void ContainerApi::order(const std::string& verb, core::Duration kill_after, Done<void> done) {
  // A start includes the hooks that set up GPUs.
  constexpr core::Duration kStartsWithin = std::chrono::minutes(1);
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(kill_after).count();
  const std::string query = verb == "start" || seconds <= 0 ? "" : "?t=" + std::to_string(seconds);
  request("POST", "/containers/" + id_ + "/" + verb + query, kill_after + kStartsWithin,
          [this, verb, done = std::move(done)](const Result<std::string>& body) {
            if (body) return done({});
            const auto& [code, what, cause] = body.error();
            if (code == Code::Timeout || code == Code::Corrupt) return done(fail(code, what));
            done(fail(Code::Refused, "cannot " + verb + " container " + name_ + ": " + what));
          });
}

void ContainerApi::exec(const std::vector<std::string>& argv,
                        const std::vector<std::string>& environment, Done<Ran> done) {
  const auto created = [this, done = std::move(done)](const Result<std::string>& body) {
    if (!body) return done(std::unexpected(body.error()));
    const auto id = parse_exec_id(*body);
    if (!id) return done(unreadable(id.error()));
    start_exec(*id, done);
  };
  request("POST", "/containers/" + id_ + "/exec", kRespondsWithin, created,
          exec_request(argv, environment));
}

/// The response is the command's output, and ends with it.
void ContainerApi::start_exec(const std::string& id, Done<Ran> done) {
  const auto ended = [this, id, done = std::move(done)](const Result<std::string>& output) {
    if (!output) return done(std::unexpected(output.error()));
    request("GET", "/exec/" + id + "/json", kRespondsWithin,
            [this, done, lines = parse_container_log(*output)](const Result<std::string>& body) {
              if (!body) return done(std::unexpected(body.error()));
              const auto code = parse_exec_exit_code(*body);
              if (!code) return done(unreadable(code.error()));
              done(Ran{.exit_code = *code, .output = lines});
            });
  };
  request("POST", "/exec/" + id + "/start", kRespondsWithin, ended,
          R"({"Detach":false,"Tty":false})");
}

void ContainerApi::request(const char* method, std::string path, core::Duration within,
                           Done<std::string> done, std::string json) {
  HttpRequest request{.method = method, .path = std::move(path), .host = "localhost"};
  if (!json.empty()) request.headers["Content-Type"] = "application/json";
  request.body = std::move(json);
  connection_.request({.unix_path = socket()}, std::move(request), within,
                      [this, within, done = std::move(done)](HttpResult result) {
                        done(body_of(std::move(result), within));
                      });
}

/// Unreachable: nothing was sent.
Result<std::string> ContainerApi::body_of(HttpResult result, core::Duration within) const {
  const std::string runtime = "the container runtime at " + socket();
  if (const auto* failure = std::get_if<HttpFailure>(&result)) {
    if (failure->timeout) {
      return fail(Code::Timeout, runtime + " did not respond within " + core::to_string(within));
    }
    const bool unsent = failure->end == End::Refused || failure->end == End::Full ||
                        failure->end == End::Local || failure->end == End::Shortage;
    if (unsent) return fail(Code::Unreachable, runtime + " is not reachable: " + failure->text);
    return unreadable({.what = failure->text});
  }
  auto& response = std::get<HttpAnswer>(result);
  constexpr int kAlreadySo = 304;
  constexpr int kNotFound = 404;
  if (response.status / 100 == 2 || response.status == kAlreadySo) return std::move(response.body);
  return fail(response.status == kNotFound ? Code::NotFound : Code::Refused,
              runtime + " responded " + std::to_string(response.status) + ": " +
                  parse_container_error(response.body));
}

std::unexpected<Error> ContainerApi::unreadable(const Error& error) const {
  return fail(Code::Corrupt,
              "the container runtime at " + socket() + " gave no valid response: " + error.what);
}

}  // namespace fettle::io
