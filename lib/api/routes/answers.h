// Answers: what the route files share: how a result or an error becomes a Response, and how a
// command is written. Internal to api/.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/routes/routes.h"

namespace fettle::api {

using Done = std::function<void(Response)>;
using Answered = std::function<Response(const core::ClientAnswer&)>;

Response ok(const nlohmann::ordered_json& body);
Response error(const Error& error, const std::string& path);
/// As error(), with the key to ask again if nobody knows whether it happened.
Response write_error(Error failed, const Request& request);
core::Caller caller_of(const Request& request);
/// Commits the command, and goes on with `then` if that went well. It has no idempotency key: a
/// kept answer must not stand for the right to go on.
void write_then(const Request& request, Backend& backend, core::Command command, Done done,
                std::function<void()> then);
/// Commits the command; `view` makes the answer of what was done.
void write(const Request& request, Backend& backend, core::Command command, Done done,
           Answered view);
/// As write(), or the answer why there is no command.
void write_or_refuse(const Request& request, Backend& backend, Result<core::Command> command,
                     Done done, Answered view);
/// An answer that only says what was done.
Response message_view(const core::ClientAnswer& answer);

/// The body as an object that has no other keys than `known`: a misspelt key must not be ignored.
Result<nlohmann::json> body_of(const Request& request,
                               std::initializer_list<std::string_view> known);
/// The text under `key`, at most kReasonBytesMax long; empty if there is none.
inline constexpr std::size_t kReasonBytesMax = 1024;
Result<std::string> text_in(const nlohmann::json& body, const char* key);
/// `for`; 0: it is not given.
Result<core::Duration> length_in(const nlohmann::json& body);
/// True or false; false if there is none.
Result<bool> flag_in(const nlohmann::json& body, const char* key);
/// `/v1/nodes` has the parts `v1` and `nodes`.
std::vector<std::string> parts_of(const std::string& path);
/// True if `?consistency=stale` was asked for; Invalid: it is neither that nor `linearizable`.
Result<bool> wants_stale(const Request& request);

}  // namespace fettle::api
