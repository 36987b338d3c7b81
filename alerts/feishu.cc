// A custom robot of Feishu (飞书), or Lark: {"msg_type": "text", "content": {"text": "…"}}. With a
// secret the body tells the time in seconds and signs it.
#include "alerts/answer_code.h"
#include "alerts/message.h"
#include "io/loop/base64.h"

namespace fettle::alerts {
namespace {

/// Feishu refuses a body of more than 20 KB; this leaves room for JSON's own signs.
constexpr std::size_t kFeishuBytesMax = 15'000;

/// `<at user_id="all">` would call everybody.
std::string escaped(const std::string& text) {
  std::string safe;
  for (const char c : text) {
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (letter && safe.ends_with('<')) safe += ' ';
    safe += c;
  }
  return safe;
}

class Feishu final : public Receiver {
 public:
  Feishu(HttpHook hook, core::Options options, std::string secret)
      : hook_(std::move(hook)), options_(std::move(options)), secret_(std::move(secret)) {}

  void deliver(const Delivery& delivery, std::function<void(const Receipt&)> done) override {
    const std::string text = titled_text(options_, delivery, kFeishuBytesMax, escaped);
    hook_.post(
        {}, "{" + signature() + R"("msg_type":"text","content":{"text":)" + json_text(text) + "}}",
        std::move(done));
  }
  void look(std::function<void(Status)> done) override { hook_.look(std::move(done)); }

 private:
  /// The time and the secret are the key here, and what is signed is empty.
  std::string signature() const {
    if (secret_.empty()) return "";
    const std::string now = std::to_string(io::Loop::wall_now().ms / 1000);
    return R"("timestamp":")" + now + R"(","sign":")" +
           io::base64(hmac_sha256(now + "\n" + secret_, "")) + R"(",)";
  }

  HttpHook hook_;
  core::Options options_;
  std::string secret_;
};

}  // namespace

Result<std::unique_ptr<Receiver>> make_feishu(const core::ReceiverSpec& spec,
                                              ReceiverContext& context) {
  // 11232: more than 5 messages in a second or 100 in a minute.
  FETTLE_TRY(HttpHook hook, HttpHook::of(spec, context, by_code({"code", "msg", {11232}})));
  FETTLE_TRY(std::string secret, optional_secret(spec, "sign_secret", context));
  return std::make_unique<Feishu>(std::move(hook), spec.options, std::move(secret));
}

}  // namespace fettle::alerts
