// A group robot of DingTalk (钉钉): {"msgtype": "text", "text": {"content": "…"}}. With a secret
// the URL's query tells the time in milliseconds and signs it.
#include "alerts/answer_code.h"
#include "alerts/message.h"
#include "base/text.h"
#include "io/loop/base64.h"

namespace fettle::alerts {
namespace {

/// DingTalk refuses a body of more than 20,000 bytes; this leaves room for JSON's own signs.
constexpr std::size_t kDingtalkBytesMax = 15'000;

class Dingtalk final : public Receiver {
 public:
  Dingtalk(HttpHook hook, core::Options options, std::string secret)
      : hook_(std::move(hook)), options_(std::move(options)), secret_(std::move(secret)) {}

  void deliver(const Delivery& delivery, std::function<void(const Receipt&)> done) override {
    if (!secret_.empty()) {
      const std::string now = std::to_string(io::Loop::wall_now().ms);
      const std::string sign = io::base64(hmac_sha256(secret_, now + "\n" + secret_));
      hook_.set_query("timestamp=" + now + "&sign=" + url_part(sign));
    }
    const std::string text = titled_text(options_, delivery, kDingtalkBytesMax);
    hook_.post({}, R"({"msgtype":"text","text":{"content":)" + json_text(text) + "}}",
               std::move(done));
  }
  void look(std::function<void(Status)> done) override { hook_.look(std::move(done)); }

 private:
  HttpHook hook_;
  core::Options options_;
  std::string secret_;
};

}  // namespace

Result<std::unique_ptr<Receiver>> make_dingtalk(const core::ReceiverSpec& spec,
                                                ReceiverContext& context) {
  // -1: the system is busy; the others: more than 20 messages in a minute.
  FETTLE_TRY(HttpHook hook,
             HttpHook::of(spec, context, by_code({"errcode", "errmsg", {-1, 130101, 410100}})));
  FETTLE_TRY(std::string secret, optional_secret(spec, "sign_secret", context));
  return std::make_unique<Dingtalk>(std::move(hook), spec.options, std::move(secret));
}

}  // namespace fettle::alerts
