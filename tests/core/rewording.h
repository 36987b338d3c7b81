// Rewording: checks, at each entry of a story, that a version with other sentences holds the same
// state (kGateFreeWording).
//
// A twin of the story's engine applies the same entries. After each one, the sentences that the
// twin has just written are reworded, as if a different version had applied every entry. A rule
// that depends on the words makes the two hashes differ. A sentence in a field that `prose()` does
// not mark is found by its spaces: no entry of the log holds it.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>

#include "core/engine/engine.h"
#include "core/state/codec.h"

namespace fettle::core::rewording {

/// An archive (base/bytes.h) that visits every text of a value.
class TextWalk {
 public:
  using Visit = std::function<void(std::string& text, bool is_prose)>;
  static constexpr bool kReading = false;
  std::uint32_t level = kEveryField;

  explicit TextWalk(Visit visit) : visit_(std::move(visit)) {}

  template <typename... T>
  void operator()(const T&... values) {
    (walk(const_cast<T&>(values)), ...);  // NOLINT(cppcoreguidelines-pro-type-const-cast)
  }
  template <typename... T>
  void prose(T&... values) {
    const bool before = std::exchange(in_prose_, true);
    (*this)(values...);
    in_prose_ = before;
  }

 private:
  template <typename T>
  void walk(T& value) {
    if constexpr (std::is_same_v<T, std::string>) {
      visit_(value, in_prose_);
    } else if constexpr (requires { fields(*this, value); }) {
      fields(*this, value);
    } else if constexpr (requires { value.second; }) {
      (*this)(value.second);  // a key is no sentence
    } else if constexpr (requires { value.has_value(); }) {
      if (value) (*this)(*value);
    } else if constexpr (requires { value.index(); }) {
      std::visit([this](auto& held) { (*this)(held); }, value);
    } else if constexpr (std::ranges::range<T>) {
      for (const auto& one : value) (*this)(one);
    }
  }

  Visit visit_;
  bool in_prose_ = false;
};

class Twins {
 public:
  void before(Index index, const LogEntry& entry, const Engine& engine) {
    log_ += encode_entry(entry);
    twin_ = nullptr;
    if (engine.state().level < kGateFreeWording) return;
    // A story may also change its engine without an entry. The twin then starts from there.
    twin_ = &twins_.try_emplace(&engine, engine).first->second;
    if (twin_->digest() != engine.digest()) *twin_ = engine;
    twin_->apply(index, entry);
  }

  void after(const Engine& engine) {
    if (twin_ == nullptr || twin_->state().applied != engine.state().applied) return;
    const std::uint64_t index = engine.state().applied.value;
    EXPECT_EQ(twin_->digest(), engine.digest())
        << "entry " << index << ": a rule depends on the words of a sentence";
    State state = twin_->state();
    TextWalk([&](std::string& text, bool is_prose) { reword(text, is_prose, index); })(state);
    EXPECT_TRUE(twin_->load(encode(state)));
    twin_ = nullptr;
  }

 private:
  void reword(std::string& text, bool is_prose, std::uint64_t index) {
    const bool is_sentence = text.find(' ', 1) != std::string::npos && !text.contains('\0');
    if (!is_sentence || text.starts_with(kMark) || log_.contains(text)) return;
    if (is_prose) {
      text = kMark + std::to_string(index) + "] " + text;
    } else {
      ADD_FAILURE() << "mark the field of this sentence with prose(): " << text;
      log_ += text;  // once is enough
    }
  }

  static constexpr const char* kMark = "[reworded at ";
  std::string log_;
  std::map<const Engine*, Engine> twins_;
  Engine* twin_ = nullptr;
};

}  // namespace fettle::core::rewording
