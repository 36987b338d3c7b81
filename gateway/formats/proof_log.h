// ProofLog: the outcomes of a proof's requests so far, and the first request that has none.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "gateway/formats/adapter.h"
#include "gateway/formats/proof.h"
#include "gateway/formats/sample.h"

namespace fettle::gateway {

class ProofLog {
 public:
  struct Outcome {
    Sample sample;
    bool matches = false;
    bool matches_as_echo = false;
  };
  using Judge = std::function<void(Outcome&)>;

  void rewind() { read_ = 0; }
  /// The outcome of the script's next request. Nothing: it has not been answered.
  const Outcome* recall() { return read_ < outcomes_.size() ? &outcomes_[read_++] : nullptr; }
  /// Only the first call of a run counts.
  void ask(Api api, std::string body, Judge judge = nullptr) {
    if (request_) return;
    request_ = {.path = std::string(adapter_of(api).dialect.path), .body = std::move(body)};
    api_ = api;
    judge_ = std::move(judge);
  }
  [[nodiscard]] const std::optional<Proof::Request>& request() const { return request_; }
  void responded(std::uint16_t status, std::string_view content_type, std::string_view body) {
    Outcome& outcome = outcomes_.emplace_back();
    outcome.sample = Sample::read(api_, status, content_type, body);
    if (judge_) judge_(outcome);
    request_.reset();
  }

 private:
  std::deque<Outcome> outcomes_;  // their addresses stay
  std::size_t read_ = 0;
  std::optional<Proof::Request> request_;
  Api api_ = Api::Chat;
  Judge judge_;
};

}  // namespace fettle::gateway
