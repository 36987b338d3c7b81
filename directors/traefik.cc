// Traefik by a file of its file provider. Traefik watches the file; its API shows what is in force.
#include "base/text.h"
#include "directors/files/blocking.h"
#include "directors/files/file_balancer.h"
#include "directors/traefik/responses.h"
#include "directors/traefik/service_file.h"

namespace fettle::directors {
namespace traefik {
namespace {

class Traefik final : public FileBalancer {
 public:
  explicit Traefik(const core::Options& options)
      : file_(core::text_option(options, "file")),
        service_(core::text_option(options, "service_name")),
        url_(core::text_option(options, "api")) {
    if (url_.ends_with('/')) url_.pop_back();
    version_url_ = url_ + "/api/version";
    url_ += "/api/http/services/" + url_part(service_) + "@file";
  }

  [[nodiscard]] std::string path() const override { return file_; }

  [[nodiscard]] Result<Listing> parse(const std::string& text) const override {
    return parse_service(text, file_, service_);
  }

  [[nodiscard]] Result<std::string> render(const std::string& text,
                                           const Listing& listing) const override {
    return render_service(text, file_, listing);
  }

  Status activate(const Listing& listing, core::Time until) override {
    const auto is_loaded = [&]() -> Status {
      const auto servers = loaded(listing, until);
      if (servers) return {};
      return fail(Code::Timeout, servers.error().what);
    };
    return wait_until(is_loaded, until);
  }

  Status observe(const Listing& listing, bool /*requests*/, Observation& seen,
                 core::Time until) override {
    seen.survey.costly = true;  // at each change it forgets its own health checks
    FETTLE_CHECK(check_version(until));
    FETTLE_TRY(const auto servers, loaded(listing, until));
    for (auto& [address, look] : seen.survey.servers) {
      look.check_fails = servers.contains(address) && servers.at(address).check_fails;
      if (!look.check_fails || !look.view.sends) continue;
      look.view.sends = false;
      look.view.why_not = "its health check fails";
    }
    return {};
  }

  [[nodiscard]] bool logs_to_file() const override { return true; }

  std::vector<core::EndedRequest> read_line(std::string_view line, std::uint64_t salt) override {
    auto request = read_access_line(line, salt);
    if (!request) return {};
    return {std::move(*request)};
  }

 private:
  /// Traefik 2 has no weight at a server. A version that it does not tell is taken for a good one.
  Status check_version(core::Time until) {
    if (version_checked_) return {};
    const auto body = get_body(version_url_, until);
    if (body && is_traefik_2(*body)) {
      return fail(Code::Invalid,
                  version_url_ + ": this is Traefik 2, which Fettle cannot steer. Use Traefik 3");
    }
    version_checked_ = body || body.error().code != Code::Unreachable;
    return {};
  }

  /// It fails unless Traefik has each server of the listing, with its weight.
  [[nodiscard]] Result<std::map<std::string, LoadedServer>> loaded(const Listing& listing,
                                                                   core::Time until) const {
    FETTLE_TRY(const std::string body, get_body(url_, until));
    FETTLE_TRY(auto servers, read_service(body, url_));
    for (const Listed& server : listing.servers) {
      const auto found = servers.find(server.address);
      const std::uint32_t weight = found == servers.end() ? 0 : found->second.weight;
      if (weight == (server.down ? 0 : server.weight)) continue;
      return fail(Code::Timeout, "Traefik has not loaded " + file_ +
                                     ". It must watch the folder, and no file there may be broken");
    }
    return servers;
  }

  std::string file_;
  std::string service_;
  std::string url_;
  std::string version_url_;
  bool version_checked_ = false;
};

}  // namespace
}  // namespace traefik

Result<std::unique_ptr<Director>> make_traefik(const core::Options& options,
                                               const DirectorContext& context) {
  return make_file_director("traefik", options, context,
                            std::make_shared<traefik::Traefik>(options));
}

}  // namespace fettle::directors
