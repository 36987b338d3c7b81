// Request: what a client has sent, as the gateway keeps it for its attempts.
#pragma once

#include <string>

#include "gateway/formats/request.h"
#include "gateway/rules/http.h"
#include "gateway/rules/kept.h"

namespace fettle::gateway {

struct Request {
  RequestHead head;
  Route route;
  RequestFacts facts;
  std::string body;
  bool whole = true;  // else `body` is its beginning, and upload() brings the rest
  Kept kept;

  /// The stored response that it refers to; empty: none.
  [[nodiscard]] const std::string& stored_id() const {
    return route.stored_id.empty() ? facts.stored_id : route.stored_id;
  }
  [[nodiscard]] bool is_repeatable() const {
    return route.is == Route::Is::Inference && whole && !facts.stateful && !route.is_own_api;
  }
  /// Of the other requests that pass, only those about a stored response change anything.
  [[nodiscard]] bool may_be_sent_twice() const {
    const bool only_reads =
        (route.is == Route::Is::Other || route.is == Route::Is::ModelList) && stored_id().empty();
    return is_repeatable() || (only_reads && whole);
  }
};

}  // namespace fettle::gateway
