#include "directors/endpoints/gateway.h"

#include <unistd.h>

#include "directors/endpoints/endpoints_file.h"
#include "directors/files/blocking.h"
#include "directors/files/side_files.h"
#include "directors/json_fields.h"

namespace fettle::directors::endpoints {
namespace {

std::optional<std::string> text_at(const std::string& path) {
  auto text = read_owned(path);
  return text ? std::optional(std::move(*text)) : std::nullopt;
}

class Gateway final : public FileBalancer {
 public:
  Gateway(const core::Options& options, std::string read_back)
      : file_(core::text_option(options, "file")),
        template_{.before = core::list_option(options, "template.before"),
                  .each = core::list_option(options, "template.each"),
                  .out = core::list_option(options, "template.out"),
                  .after = core::list_option(options, "template.after")},
        reload_(core::list_option(options, "reload")),
        read_back_(std::move(read_back)) {}

  [[nodiscard]] std::string path() const override {
    return template_.is_empty() ? file_ : side_file(file_, ".json");
  }
  [[nodiscard]] bool is_generated() const override { return true; }

  [[nodiscard]] Result<Listing> parse(const std::string& text) const override {
    return parse_endpoints(text, path());
  }

  [[nodiscard]] Result<std::string> render(const std::string& /*text*/,
                                           const Listing& listing) const override {
    return render_endpoints(listing);
  }

  Status activate(const Listing& listing, core::Time until) override {
    if (!template_.is_empty()) FETTLE_CHECK(write_filled(fill_template(template_, listing)));
    Status done = reload_.empty() ? Status{} : run_program(reload_, until);
    if (done)
      done = wait_until(
          [&]() -> Status {
            const auto body = confirm(listing, until);
            return body ? Status{} : std::unexpected(body.error());
          },
          until);
    // Not Refused: the gateway may have read the file already.
    if (!done) return fail(Code::Io, done.error().what);
    return {};
  }

  bool is_stale(const Listing& listing, bool /*first*/) override {
    return !template_.is_empty() && text_at(file_) != fill_template(template_, listing);
  }

  Status observe(const Listing& listing, bool /*requests*/, Observation& seen,
                 core::Time until) override {
    seen.survey.costly = !reload_.empty();
    seen.log_writer = geteuid();
    if (read_back_.empty()) {
      seen.survey.confirmed = false;
      seen.survey.warnings.push_back("without `read_back`, nothing confirms that " + file_ +
                                     " is in force");
    }
    FETTLE_TRY(const std::string body, confirm(listing, until));
    const nlohmann::json response = parse_json(body, "").value_or(nlohmann::json{});
    for (const nlohmann::json& address : field_of(response, "unknown")) {
      if (address.is_string()) seen.survey.servers.erase(address.get<std::string>());
    }
    return {};
  }

  std::vector<core::EndedRequest> read_line(std::string_view line, std::uint64_t salt) override {
    auto request = read_report(line, salt);
    if (!request) return {};
    return {std::move(*request)};
  }

 private:
  /// The response. If it is JSON, `unknown` may list the addresses that the gateway cannot steer.
  [[nodiscard]] Result<std::string> confirm(const Listing& listing, core::Time until) const {
    if (read_back_.empty()) return "";
    FETTLE_TRY(std::string body, get_body(read_back_, until));
    if (body.contains(listing.generation())) return body;
    return fail(Code::Timeout, read_back_ + " does not show the generation of " + file_);
  }

  /// A file that was there before Fettle first wrote it is kept as a side file.
  [[nodiscard]] Status write_filled(const std::string& text) const {
    const std::string copy = side_file(file_, ".written");
    const std::optional<std::string> found = text_at(file_);
    const std::optional<std::string> written = text_at(copy);
    if (found && !written) FETTLE_CHECK(replace_file(side_file(file_, ".before"), *found));
    if (found && written && found != written && found != text) {
      return fail(Code::Refused,
                  file_ +
                      ":1: somebody has edited this file, so Fettle leaves it alone. Change the "
                      "spec's `template` instead, and remove the file");
    }
    FETTLE_CHECK(replace_file(file_, text));
    return replace_file(copy, text);
  }

  std::string file_;
  Template template_;
  std::vector<std::string> reload_;
  std::string read_back_;
};

}  // namespace

std::shared_ptr<FileBalancer> make_gateway(const core::Options& options, std::string read_back) {
  return std::make_shared<Gateway>(options, std::move(read_back));
}

}  // namespace fettle::directors::endpoints
