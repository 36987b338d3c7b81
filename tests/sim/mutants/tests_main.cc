// GoogleTest's main program, with `--mutant NAME` to switch on a planted defect.
#include <gtest/gtest.h>

#include <iostream>
#include <string_view>

#include "tests/sim/mutants/switches.h"

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc == 3 && std::string_view(argv[1]) == "--mutant") {
    fettle::enable_mutant(argv[2]);
  } else if (argc != 1) {
    std::cerr << "usage: " << argv[0] << " [--mutant NAME] [GoogleTest's flags]\n";
    return 2;
  }
  return RUN_ALL_TESTS();
}
