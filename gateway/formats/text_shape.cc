#include "gateway/formats/text_shape.h"

#include <algorithm>
#include <bitset>

namespace fettle::gateway {
namespace {

enum class Glyph : std::uint8_t { Space, Digit, Sign, Lower, Upper, Foreign };

/// By the first byte of a character in UTF-8.
Glyph glyph_of(unsigned char byte) {
  constexpr unsigned char kAccented = 0xc3, kGreek = 0xce, kVietnamese = 0xe1, kSymbols = 0xe2,
                          kWideSigns = 0xef;
  if (byte <= ' ') return Glyph::Space;
  if (byte >= '0' && byte <= '9') return Glyph::Digit;
  if (byte >= 'A' && byte <= 'Z') return Glyph::Upper;
  if ((byte >= 'a' && byte <= 'z') || (byte >= kAccented && byte < kGreek) || byte == kVietnamese)
    return Glyph::Lower;
  return byte < kAccented || byte == kSymbols || byte >= kWideSigns ? Glyph::Sign : Glyph::Foreign;
}

struct GlyphCounts {
  int all = 0;  // without spaces
  int latin = 0, foreign = 0;
  int pieces = 0;  // runs of Latin letters; a capital after a small letter begins one
  int capitals = 0;
  int vowels = 0;
  int spaces = 0;
  int switches = 0;        // between Latin and other letters
  std::bitset<4> scripts;  // of those other letters

  explicit GlyphCounts(std::string_view text) {
    Glyph before = Glyph::Space;
    bool was_foreign = false;
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      if ((byte & 0xc0U) == 0x80U) continue;
      const Glyph glyph = glyph_of(byte);
      ++(glyph == Glyph::Space ? spaces : all);
      if (glyph >= Glyph::Lower && was_foreign != (glyph == Glyph::Foreign)) {
        was_foreign = !was_foreign;
        ++switches;
      }
      if (glyph == Glyph::Foreign) add_foreign(byte);
      if (glyph == Glyph::Lower || glyph == Glyph::Upper) add_latin(byte, glyph, before);
      before = glyph;
    }
  }

 private:
  void add_latin(unsigned char byte, Glyph glyph, Glyph before) {
    ++latin;
    if (before != glyph && before != Glyph::Upper) ++pieces;
    if (glyph == Glyph::Upper) ++capitals;
    if (byte > 'z' || std::string_view("aeiouy").contains(static_cast<char>(byte | 0x20U)))
      ++vowels;
  }
  void add_foreign(unsigned char byte) {
    constexpr unsigned char kHebrew = 0xd6, kChinese = 0xe3, kKorean = 0xea;
    ++foreign;
    scripts.set(byte < kHebrew ? 0 : byte < kChinese ? 1 : byte < kKorean ? 2 : 3);
  }
};

/// Random characters have mixed case in short pieces, and random letters have few vowels. Random
/// tokens of a real vocabulary keep changing between scripts.
bool is_jumble(const GlyphCounts& has) {
  const bool has_mixed_case = has.capitals * 6 > has.latin && has.capitals * 6 < has.latin * 5;
  if (has_mixed_case && has.latin < has.pieces * 3 && has.latin * 4 >= has.all &&
      has.spaces * 8 < has.all)
    return true;
  if (has.latin >= 40 && has.latin * 10 >= has.all * 9 && has.vowels * 7 < has.latin * 2)
    return true;
  return has.scripts.count() >= 2 && has.switches >= 6 && has.latin > has.foreign;
}

}  // namespace

core::TextKind kind_of_text(std::string_view text) {
  constexpr std::size_t kReadBytesMax = 512;
  constexpr int kCharactersMin = 16;
  const GlyphCounts has(text.substr(text.size() - std::min(text.size(), kReadBytesMax)));
  if (has.all < kCharactersMin) return core::TextKind::Unknown;
  if (is_jumble(has)) return core::TextKind::Jumble;
  if ((has.latin + has.foreign) * 4 < has.all) return core::TextKind::Signs;
  return has.foreign * 8 > has.latin ? core::TextKind::OtherScript : core::TextKind::Words;
}

}  // namespace fettle::gateway
