# The presets' toolchain: GCC 16 or later from PATH, or else conda-forge's, which ./dev installs in build/gcc.
# `cmake -P package/gcc.cmake` fails if there is neither.
function(fettle_is_gcc_16 result program)
  execute_process(COMMAND ${program} -dumpversion OUTPUT_VARIABLE version OUTPUT_STRIP_TRAILING_WHITESPACE)
  if(NOT version VERSION_GREATER_EQUAL 16)
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

find_program(FETTLE_GXX NAMES g++-16 g++ x86_64-conda-linux-gnu-g++ aarch64-conda-linux-gnu-g++
  PATHS ${CMAKE_CURRENT_LIST_DIR}/../build/gcc/bin VALIDATOR fettle_is_gcc_16 REQUIRED)
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES FETTLE_GXX)
string(REGEX REPLACE "g\\+\\+(-16)?$" "gcc\\1" CMAKE_C_COMPILER ${FETTLE_GXX})
set(CMAKE_CXX_COMPILER ${FETTLE_GXX})

# conda-forge's GCC would use a C library of its own, and not find the system's libraries.
set(CMAKE_C_FLAGS_INIT --sysroot=/)
set(CMAKE_CXX_FLAGS_INIT --sysroot=/)
