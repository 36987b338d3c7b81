#include "alerts/message.h"

#include <openssl/hmac.h>

#include <array>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "core/model/template.h"

namespace fettle::alerts {

std::string Delivery::cause() const {
  const std::size_t number = key.rfind('/');
  const std::size_t state =
      number == 0 || number == std::string::npos ? std::string::npos : key.rfind('/', number - 1);
  return key.substr(0, state);
}

std::string as_it_is(const std::string& text) { return text; }

std::string mentioning_nobody(const std::string& text) { return without_mentions(text); }

Delivery Delivery::in_short() const {
  constexpr std::size_t kShortTextBytes = 600;
  Delivery brief = *this;
  brief.text = shortened(text, kShortTextBytes);
  auto body = nlohmann::ordered_json::parse(json, nullptr, false);
  if (!body.is_object()) return brief;
  body["incidents"] = body["runs"] = nlohmann::ordered_json::array();
  body["text"] = brief.text;
  body["shortened"] = true;
  body.erase("padding");
  brief.json = body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return brief;
}

core::Values template_values(const Delivery& delivery, Escape escape) {
  return {{"text", escape(delivery.text)},
          {"title", escape(delivery.title)},
          {"severity", std::string(to_string(delivery.severity))},
          {"status", std::string(to_string(delivery.status))},
          {"cluster", escape(delivery.cluster)},
          {"service", escape(delivery.service)}};
}

std::string message_text(const core::Options& options, const Delivery& delivery,
                         std::size_t bytes_max, Escape escape) {
  const std::string wanted = core::text_option(options, "template");
  if (wanted.empty()) return shortened(escape(delivery.text), bytes_max);
  const core::Values values = template_values(delivery, escape);
  const auto text = core::fill(wanted, core::lookup_in(values));
  return shortened(text ? *text : escape(delivery.text), bytes_max);
}

std::string titled_text(const core::Options& options, const Delivery& delivery,
                        std::size_t bytes_max, Escape escape) {
  if (delivery.title.empty() || !core::text_option(options, "template").empty())
    return message_text(options, delivery, bytes_max, escape);
  return shortened(escape(delivery.title) + "\n" + escape(delivery.text), bytes_max);
}

Result<std::string> optional_secret(const core::ReceiverSpec& spec, const std::string& option,
                                    const ReceiverContext& context) {
  const std::string name = core::text_option(spec.options, option);
  return name.empty() ? std::string() : context.secrets(name);
}

std::string hmac_sha256(const std::string& secret, const std::string& text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> mac{};
  unsigned size = 0;
  HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), mac.data(), &size);
  return {reinterpret_cast<const char*>(mac.data()), size};
}

}  // namespace fettle::alerts
