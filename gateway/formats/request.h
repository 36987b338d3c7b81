// What the gateway knows of a request by its path and body. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/gateway/tokens_due.h"
#include "gateway/formats/prompt.h"

namespace fettle::gateway {

/// Which events its response has, if it is a stream.
enum class Api : std::uint8_t {
  Other,  // no final event is known
  Chat,
  Completions,
  Responses,
  Messages,  // Anthropic's
  OllamaChat,
  OllamaGenerate,
  LlamaCompletion  // llama.cpp's own `/completion` and `/infill`
};

struct Route {
  enum class Is : std::uint8_t {
    Closed,     // it passes only if the service lists it
    Inference,  // it may be repeated
    ModelList,  // `GET /v1/models`
    Other       // it passes, and is not repeated: lists, versions, stored responses, `OPTIONS`
  };
  Is is = Is::Closed;
  Api api = Api::Other;
  std::string stored_id;    // the stored response that the path names
  std::string_view engine;  // the only profile at which it passes by default; empty: at all
  bool is_own_api = false;  // Inference at a path whose effects Fettle does not know
};
/// `path`: without its query, as it was sent. Only an exact spelling passes.
Route route_of(std::string_view method, std::string_view path);
/// The route at a service whose POSTs are all work. Only the common APIs are known there: any
/// program may have a `/predict`, and it may start a job that must not run twice.
Route as_work(Route route, std::string_view method, std::string_view path);
/// For a request at which an engine of that profile may not check its API key: a path at which it
/// does. Empty for all others. `target`: the path and the query.
std::string_view key_check_for(std::string_view engine, std::string_view method,
                               std::string_view target);

struct RequestFacts {
  std::string model;      // empty: it names none
  std::string stored_id;  // the stored response that it follows
  /// It refers to state at a server in any way, leaves work behind (`background`), or has a tool
  /// that the server runs.
  bool stateful = false;
  /// It has a picture, a video or a grammar, which a server prepares before its engine begins.
  bool needs_preparing = false;
  /// At a server that has loaded its model.
  core::TokensDue due = core::TokensDue::Never;
  bool streams = false;
  Prompt prompt;
  /// Those of its `options` that make Ollama reload a model if they change, except `num_ctx`, which
  /// Ollama reports. A JSON object of numbers and flags. Nothing: it has none.
  std::optional<std::string> load_options;
};
/// `body` may be only the beginning of the body, a form with a file, or anything else. What cannot
/// be read stays empty: the engine judges the request. The cost is linear, and small.
RequestFacts read_request(Api api, std::string_view content_type, std::string_view body);

/// The `id` of a response of the Responses API, by the beginning of its body, be that JSON or an
/// event. Empty: it has none.
std::string stored_id_in(std::string_view beginning);

/// An error in the form of the API, which its SDKs raise. `code`: such as `no_server`.
std::string error_body(Api api, std::uint16_t status, std::string_view code,
                       std::string_view message);

}  // namespace fettle::gateway
