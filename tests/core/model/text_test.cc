// What others sent, as it reaches a log or a terminal.
#include "base/text.h"

#include <gtest/gtest.h>

namespace fettle {
namespace text_test {

TEST(Text, NobodyForgesALineOrSteersATerminal) {
  EXPECT_EQ(printable("gone\n2026-01-01 info spec.applied"),
            "gone\\x0a2026-01-01 info spec.applied");
  EXPECT_EQ(printable("\x1b[2K\x7f"), "\\x1b[2K\\x7f");
  EXPECT_EQ(printable("\xc2\x9b"
                      "2K"),
            "\\x9b2K")
      << "one character that terminals take for ESC [";
}

TEST(Text, WhatIsPlainStaysAsItIs) {
  for (const char* plain : {"", "connection refused", "Würfel — getauscht", "\xc2\xa0", "\xc2"}) {
    EXPECT_EQ(printable(plain), plain);
    EXPECT_FALSE(has_control(plain));
  }
}

}  // namespace text_test
}  // namespace fettle
