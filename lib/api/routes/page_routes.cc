#include "api/routes/page_routes.h"

#include <algorithm>

#include "api/routes/answers.h"
#include "api/routes/page_files.h"

namespace fettle::api {
namespace {

constexpr std::string_view kPageFolder = "/page/";

/// Trusted types without a policy: the browser refuses to turn any string into markup.
constexpr const char* kPagePolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

const char* media_type_of(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

}  // namespace

bool is_page(std::string_view path) { return path == "/" || path.starts_with(kPageFolder); }

Response page_response(const std::string& path) {
  const std::string name = path == "/" ? "index.html" : path.substr(kPageFolder.size());
  const auto files = page_files();
  const auto file = std::ranges::find(files, std::string_view(name), &PageFile::name);
  if (file == files.end()) return error({Code::NotFound, "no such path"}, path);
  return {.content_type = media_type_of(name),
          .body = std::string(file->text),
          .headers = {{"content-security-policy:", kPagePolicy},
                      {"x-content-type-options:", "nosniff"},
                      {"x-frame-options:", "DENY"},
                      {"referrer-policy:", "no-referrer"},
                      {"cross-origin-opener-policy:", "same-origin"},
                      {"cross-origin-resource-policy:", "same-origin"}}};
}

}  // namespace fettle::api
