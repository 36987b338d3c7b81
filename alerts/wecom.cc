// A group robot of WeCom (企业微信): {"msgtype": "text", "text": {"content": "…"}}.
#include "alerts/answer_code.h"
#include "alerts/message.h"
#include "alerts/posting.h"

namespace fettle::alerts {
namespace {

/// WeCom refuses a longer content.
constexpr std::size_t kWecomBytesMax = 2048;

/// `<@somebody>` would call that person.
std::string wecom_escaped(const std::string& text) {
  std::string safe;
  for (const char c : text) {
    if (c == '@' && safe.ends_with('<')) safe += ' ';
    safe += c;
  }
  return safe;
}

Post wecom_post(const core::Options& options, const Delivery& delivery) {
  const std::string text = titled_text(options, delivery, kWecomBytesMax, wecom_escaped);
  return {R"({"msgtype":"text","text":{"content":)" + json_text(text) + "}}"};
}

}  // namespace

Result<std::unique_ptr<Receiver>> make_wecom(const core::ReceiverSpec& spec,
                                             ReceiverContext& context) {
  // -1: the system is busy; 45009: more than 20 messages in a minute; 45033: too many at once.
  FETTLE_TRY(HttpHook hook,
             HttpHook::of(spec, context, by_code({"errcode", "errmsg", {-1, 45009, 45033}})));
  return std::make_unique<Posting>(std::move(hook), std::bind_front(wecom_post, spec.options));
}

}  // namespace fettle::alerts
