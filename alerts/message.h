// Message: shared by the receivers for people. It makes a message's text by the `template`, bounded
// and with the words of others made harmless, and signs it.
#pragma once

#include <string>

#include "alerts/receiver.h"

namespace fettle::alerts {

/// Makes the words of others harmless in a format: they call nobody and format nothing.
using Escape = std::string (*)(const std::string& text);
std::string as_it_is(const std::string& text);
std::string mentioning_nobody(const std::string& text);

/// What a template can name (core/model/message_values.h).
core::Values template_values(const Delivery& delivery, Escape escape);

/// The message by the option `template`, in which only the spec's own words stay as they are. At
/// most `bytes_max` bytes, the last of them `…` if there was more.
std::string message_text(const core::Options& options, const Delivery& delivery,
                         std::size_t bytes_max, Escape escape = as_it_is);
/// The same for a chat without titles: the title is the first line, unless there is a `template`.
std::string titled_text(const core::Options& options, const Delivery& delivery,
                        std::size_t bytes_max, Escape escape = as_it_is);

/// The secret that the option names; empty if it names none.
Result<std::string> optional_secret(const core::ReceiverSpec& spec, const std::string& option,
                                    const ReceiverContext& context);

/// The 32 bytes of the HMAC-SHA256.
std::string hmac_sha256(const std::string& secret, const std::string& text);

}  // namespace fettle::alerts
