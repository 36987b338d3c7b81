// Slack's incoming webhooks take {"text": "…"}. In it `&`, `<` and `>` are Slack's own signs:
// written as they are, the words of others could call everybody.
#include "alerts/http_hook.h"
#include "alerts/message.h"
#include "alerts/posting.h"

namespace fettle::alerts {
namespace {

/// Slack cuts what is longer.
constexpr std::size_t kSlackBytesMax = 40'000;

std::string slack_escaped(const std::string& text) {
  std::string safe;
  for (const char c : text) {
    if (c == '&') {
      safe += "&amp;";
    } else if (c == '<') {
      safe += "&lt;";
    } else if (c == '>') {
      safe += "&gt;";
    } else {
      safe += c;
    }
  }
  return safe;
}

Post slack_post(const core::Options& options, const Delivery& delivery) {
  // Markup would change a text such as `__init__`, but an operator's template may use it.
  const bool has_template = !core::text_option(options, "template").empty();
  return {R"({"text":)" + json_text(titled_text(options, delivery, kSlackBytesMax, slack_escaped)) +
          (has_template ? "}" : R"(,"mrkdwn":false})")};
}

}  // namespace

Result<std::unique_ptr<Receiver>> make_slack(const core::ReceiverSpec& spec,
                                             ReceiverContext& context) {
  FETTLE_TRY(HttpHook hook, HttpHook::of(spec, context, by_status_and_reason));
  return std::make_unique<Posting>(std::move(hook), std::bind_front(slack_post, spec.options));
}

}  // namespace fettle::alerts
