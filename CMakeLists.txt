cmake_minimum_required(VERSION 4.4)
project(fettle VERSION 0.7.0 LANGUAGES C CXX)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "Release or Debug" FORCE)
endif()
option(BUILD_TESTING "Build the tests, which need GoogleTest and Node.js" ON)
option(FETTLE_WERROR "Treat warnings as errors on Debian 12 (our presets switch it on; packagers need not)" OFF)
option(FETTLE_DEMO "Compile in the fewest files, for the quickest first build" OFF)
option(FETTLE_BENCH "Build the bench's client" OFF)
set(FETTLE_SEEDS "" CACHE STRING "Seeds of each profile that the simulator's tests run; empty: few")
set(FETTLE_SANITIZE "" CACHE STRING "Sanitizers to build with: empty, address, thread or fuzzer")

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # we have none, and the scan would preprocess every file again
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_OPTIMIZE_DEPENDENCIES ON) # a static library is compiled without waiting for those that it links
set(CMAKE_ARCHIVE_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)

try_compile(has_library SOURCE_FROM_CONTENT check.cc
  "#include <version>\nstatic_assert(_GLIBCXX_RELEASE >= 16);\nint main() {}" NO_CACHE)
if(NOT has_library)
  message(FATAL_ERROR "${CMAKE_CXX_COMPILER} is too old. Use g++ 16 or later, or Clang 22 with its "
    "libstdc++. README.md says how to get it.")
endif()

execute_process(COMMAND bash -c ". package/system.sh && system_name" WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  OUTPUT_VARIABLE system OUTPUT_STRIP_TRAILING_WHITESPACE)
string(COMPARE EQUAL "${system}" "debian 12" FETTLE_ON_DEBIAN_12)

include(GNUInstallDirs)
enable_testing()

# What every target of ours is built with, and the two ways to declare one.

add_library(fettle_options INTERFACE)
target_include_directories(fettle_options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_SOURCE_DIR}/lib)
target_compile_options(fettle_options INTERFACE
  -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wsign-conversion -Wold-style-cast
  -Wnon-virtual-dtor -Woverloaded-virtual -Wno-missing-field-initializers
  $<$<CXX_COMPILER_ID:Clang>:-Werror=unused-result>) # g++ reports it despite a cast to void
# Assertions name their file from the root, so that a compiler cache serves every clone.
target_compile_options(fettle_options INTERFACE -fmacro-prefix-map=${CMAKE_SOURCE_DIR}=.)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  target_compile_options(fettle_options INTERFACE -fpch-preprocess # the compiler cache needs it
    --param=ggc-min-heapsize=1500000 # KiB that the compiler may take before it spends time on collecting garbage
    -Wno-maybe-uninitialized -Wno-free-nonheap-object # the optimiser sees these in libstdc++'s own code
    $<$<COMPILE_LANGUAGE:CXX>:-Wno-subobject-linkage> # it takes files compiled together for headers
    $<$<COMPILE_LANGUAGE:CXX>:-Wno-dangling-reference>) # it reports each lookup whose key is a temporary
endif()
# Another system's compiler or libraries may warn about more, which must not stop a user's build.
if(FETTLE_WERROR AND FETTLE_ON_DEBIAN_12)
  target_compile_options(fettle_options INTERFACE -Werror)
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O0")
set(CMAKE_C_FLAGS_DEBUG "-O1 -g1")
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -ffunction-sections -fdata-sections")
set(CMAKE_C_FLAGS_RELEASE "-O2 -ffunction-sections -fdata-sections")
set(CMAKE_EXE_LINKER_FLAGS_RELEASE -Wl,--gc-sections)
# The checks that are left out take a third of the tests' time, and find little that the address sanitizer would not.
set(FETTLE_ASAN_OPTIONS -fsanitize=address,undefined -fno-sanitize=null,alignment,vptr,object-size
  -fno-sanitize-recover=all -fno-omit-frame-pointer -O0)
if(FETTLE_SANITIZE STREQUAL "address")
  add_compile_options(${FETTLE_ASAN_OPTIONS})
  add_link_options(-fsanitize=address,undefined)
elseif(FETTLE_SANITIZE STREQUAL "thread")
  add_compile_options(-fsanitize=thread -O1)
  add_link_options(-fsanitize=thread)
elseif(FETTLE_SANITIZE STREQUAL "fuzzer")
  add_compile_options(-fsanitize=address,undefined,fuzzer-no-link -fno-sanitize-recover=all
    -fno-sanitize=null,alignment,vptr,function,object-size,pointer-overflow -O1)
  add_link_options(-fsanitize=address,undefined)
endif()
include(package/hardening.cmake)

# Voters must compute the same state on every processor. These two are the defaults of plain x86-64.
# Arm has an unsigned char, and a fused multiply-add, which rounds differently.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" OR CMAKE_CXX_FLAGS MATCHES "(^| )-m")
  add_compile_options(-fsigned-char -ffp-contract=off)
endif()

# Every library we use (docs/dev/dependencies.md says why).
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(OpenSSL 3.0 REQUIRED)
find_package(CURL REQUIRED)
find_package(SQLite3 REQUIRED)
find_package(yaml-cpp CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(CLI11 CONFIG REQUIRED)
find_path(FETTLE_SPDLOG_INCLUDE spdlog/async_logger.h REQUIRED) # headers only, as is its fmt
pkg_check_modules(uv REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(websockets REQUIRED IMPORTED_TARGET libwebsockets)
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(systemd REQUIRED IMPORTED_TARGET libsystemd)
if(BUILD_TESTING)
  find_package(GTest CONFIG REQUIRED)
  find_program(FETTLE_NODE node REQUIRED)
endif()
include(package/linking.cmake)

# llhttp is a library on most systems. Debian 12 has only its C sources, which are not ours to warn about.
find_path(FETTLE_LLHTTP_INCLUDE llhttp.h PATHS /usr/share/include/llhttp /usr/include/llhttp REQUIRED)
find_library(FETTLE_LLHTTP_LIBRARY llhttp)
if(FETTLE_LLHTTP_LIBRARY AND NOT FETTLE_LLHTTP_DIR)
  add_library(llhttp INTERFACE)
  target_link_libraries(llhttp INTERFACE ${FETTLE_LLHTTP_LIBRARY})
  target_include_directories(llhttp SYSTEM INTERFACE ${FETTLE_LLHTTP_INCLUDE})
else()
  find_path(FETTLE_LLHTTP_DIR llhttp.c PATHS /usr/share/llhttp REQUIRED DOC "Folder with llhttp.c, api.c and http.c")
  add_library(llhttp STATIC ${FETTLE_LLHTTP_DIR}/llhttp.c ${FETTLE_LLHTTP_DIR}/api.c ${FETTLE_LLHTTP_DIR}/http.c)
  target_include_directories(llhttp SYSTEM PUBLIC ${FETTLE_LLHTTP_INCLUDE})
endif()

# fettle_precompile(TARGET <header> ... [INCLUDES flag ...]): precompiled headers for other targets to reuse.
# Those must have the same optimisation, and agree about FETTLE_MUTANTS. INCLUDES repeats the target's own
# include flags, for the compiler cache.
set(CMAKE_PCH_WARN_INVALID OFF)
set(CMAKE_PCH_PROLOGUE "") # the default would turn off the warnings in our headers
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/empty.cc CONTENT "")
function(fettle_precompile target)
  cmake_parse_arguments(arg "" "" "INCLUDES" ${ARGN})
  add_library(${target} OBJECT ${CMAKE_BINARY_DIR}/empty.cc)
  target_link_libraries(${target} PRIVATE fettle_options)
  target_precompile_headers(${target} PRIVATE <algorithm> <array> <chrono> <cstdint> <deque> <expected> <format>
    <functional> <map> <memory> <optional> <ranges> <set> <sstream> <string> <string_view> <utility> <variant>
    <vector> ${arg_UNPARSED_ARGUMENTS})
  # Precompiled headers contain the paths of their clone, so they are not cached themselves. For the files
  # that use them, the compiler cache compares the headers' text, in the file beside them.
  set_target_properties(${target} PROPERTIES CXX_COMPILER_LAUNCHER "")
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()
  endif()
  set(header ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
  add_custom_command(OUTPUT ${header}.gch.sum DEPENDS ${header} DEPFILE ${header}.d VERBATIM
    COMMAND ${CMAKE_CXX_COMPILER} ${flags} -std=c++23 ${arg_INCLUDES} -I${CMAKE_SOURCE_DIR} -I${CMAKE_SOURCE_DIR}/lib
      -fmacro-prefix-map=${CMAKE_SOURCE_DIR}=. -E -P -dD -xc++ ${header} -o ${header}.gch.sum
      -MD -MF ${header}.d -MT ${header}.gch.sum)
  target_sources(${target} PRIVATE ${header}.gch.sum)
endfunction()

# Parsing these takes several seconds for each file, above all for the replicated state and its commands.
set(FETTLE_STATE_HEADERS ${CMAKE_SOURCE_DIR}/lib/core/state/applying.h
  ${CMAKE_SOURCE_DIR}/lib/core/state/command.h)
fettle_precompile(fettle_headers <filesystem> <nlohmann/json.hpp>)
fettle_precompile(fettle_state_headers <filesystem> <nlohmann/json.hpp> ${FETTLE_STATE_HEADERS})
if(BUILD_TESTING)
  # Put a new header first in its list. CMake gives the generated header the time of the first file,
  # so existing build folders would miss one that is appended.
  fettle_precompile(fettle_test_headers <filesystem> <nlohmann/json.hpp> <gtest/gtest.h> ${FETTLE_STATE_HEADERS})
  target_link_libraries(fettle_test_headers PRIVATE GTest::gtest)
endif()

# fettle_together(TARGET): its files are compiled many at once, so that the templates which they share
# are compiled once: a build takes a third of the time. The price: two files of such a target may
# not use one name for different things. Test files have a namespace each for that.
option(FETTLE_TOGETHER "Compile the files of a folder together (off for tools that go by file)" ON)
function(fettle_together target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD ${FETTLE_TOGETHER} UNITY_BUILD_BATCH_SIZE 100)
endfunction()

# fettle_library(NAME SOURCES a.cc ... LINKS targets ...): one folder, one static library fettle_NAME.
# A folder without sources (headers only) becomes an interface library.
function(fettle_library name)
  cmake_parse_arguments(arg "" "" "SOURCES;LINKS" ${ARGN})
  if(arg_SOURCES)
    add_library(fettle_${name} STATIC ${arg_SOURCES})
    target_link_libraries(fettle_${name} PUBLIC fettle_options ${arg_LINKS})
    fettle_together(fettle_${name})
    if(NOT name MATCHES "^(base|model|raft|net|manual|gateway_.*)$")
      target_precompile_headers(fettle_${name} REUSE_FROM fettle_state_headers)
    else()
      target_precompile_headers(fettle_${name} REUSE_FROM fettle_headers)
    endif()
  else()
    add_library(fettle_${name} INTERFACE)
    target_link_libraries(fettle_${name} INTERFACE fettle_options ${arg_LINKS})
  endif()
endfunction()

set(FETTLE_REPORT_SKIPS ${CMAKE_SOURCE_DIR}/tests/support/report_skips.sh)

# fettle_slow(NAME ...): tests and programs of this folder that ./dev test neither builds nor runs.
# ./dev test --long --only slow does.
function(fettle_slow)
  foreach(name IN LISTS ARGN)
    if(NOT TARGET ${name} AND NOT TEST ${name})
      message(FATAL_ERROR "fettle_slow: there is no test or program ${name}")
    endif()
    if(TARGET ${name})
      set_property(GLOBAL APPEND PROPERTY FETTLE_SLOW_PROGRAMS ${name})
    endif()
    if(TEST ${name})
      set_property(TEST ${name} APPEND PROPERTY LABELS slow)
    endif()
  endforeach()
endfunction()

# fettle_test(NAME SOURCES a_test.cc ... LINKS targets ... [SLOW] [TIMEOUT seconds]): one GoogleTest
# program, with the label `unit`. A test of the pure folders alone is also `pure`: ./dev test --quick
# runs these, and the target pure_tests builds them.
add_custom_target(pure_tests)
function(fettle_test name)
  cmake_parse_arguments(arg "SLOW" "TIMEOUT" "SOURCES;LINKS;ARGS" ${ARGN})
  set(labels unit)
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 300)
  endif()
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE fettle_options ${arg_LINKS} GTest::gtest_main)
  target_precompile_headers(${name} REUSE_FROM fettle_test_headers)
  fettle_together(${name})
  # Run from the sources' root, so that a compiler cache serves every clone.
  target_compile_definitions(${name} PRIVATE FETTLE_SOURCE_DIR=".")
  add_test(NAME ${name} COMMAND ${FETTLE_REPORT_SKIPS} $<TARGET_FILE:${name}> ${arg_ARGS}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  set(beyond ${arg_LINKS})
  list(REMOVE_ITEM beyond fettle_base fettle_core fettle_raft fettle_group fettle_spec fettle_proposal fettle_up_rules
    fettle_migration fettle_gateway_formats fettle_gateway_protocol fettle_gateway_rules
    nlohmann_json::nlohmann_json)
  if(NOT beyond)
    list(APPEND labels pure)
    add_dependencies(pure_tests ${name})
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" TIMEOUT ${arg_TIMEOUT}
    SKIP_RETURN_CODE 77)
  if(arg_SLOW)
    fettle_slow(${name})
  endif()
endfunction()

# fettle_folder_test(NAME [EXCEPT a_test.cc ...] LINKS targets ...): one program of all *_test.cc in and
# below this folder. Prefer it to another program, which would compile the same templates again.
function(fettle_folder_test name)
  cmake_parse_arguments(arg "" "" "EXCEPT;LINKS" ${ARGN})
  file(GLOB_RECURSE sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *_test.cc)
  list(REMOVE_ITEM sources ${arg_EXCEPT})
  fettle_test(${name} SOURCES ${sources} LINKS ${arg_LINKS} TIMEOUT 900)
endfunction()

# fettle_sanitize(NAME pattern ...): the test program NAME runs under AddressSanitizer and UBSan in the
# preset `dev` too. It links none of our libraries, but its own copy of the sources that the patterns
# name, from the root. So all of our code in it is instrumented, or it does not link.
function(fettle_sanitize name)
  list(TRANSFORM ARGN PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS ${patterns})
  add_library(${name}_code OBJECT ${sources})
  target_link_libraries(${name}_code PRIVATE fettle_options)
  target_link_libraries(${name} PRIVATE ${name}_code)
  set_target_properties(${name}_code PROPERTIES UNITY_BUILD ${FETTLE_TOGETHER} UNITY_BUILD_BATCH_SIZE 0
    EXPORT_COMPILE_COMMANDS OFF)
  set_target_properties(${name} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
  if(FETTLE_SANITIZE OR NOT CMAKE_BUILD_TYPE STREQUAL "Debug")
    return()
  endif()
  # The library's assertions find an index beyond a container's size, but within its capacity. Annotated
  # vectors would too, but they need an instrumented GoogleTest.
  target_compile_options(${name}_code PUBLIC ${FETTLE_ASAN_OPTIONS})
  target_link_options(${name} PRIVATE -fsanitize=address,undefined)
endfunction()

# fettle_slow_cases(NAME Suite.Case ...): moves these cases of a GoogleTest program into the slow test
# NAME_slow. A pattern may contain `*`.
function(fettle_slow_cases name)
  list(JOIN ARGN ":" cases)
  add_test(NAME ${name}_slow COMMAND ${FETTLE_REPORT_SKIPS} $<TARGET_FILE:${name}> --gtest_filter=${cases}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
  get_test_property(${name} LABELS labels)
  set_tests_properties(${name}_slow PROPERTIES LABELS "${labels};slow" TIMEOUT 900 SKIP_RETURN_CODE 77
    FAIL_REGULAR_EXPRESSION "Running 0 tests")
  set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT GTEST_FILTER=-${cases})
endfunction()

# fettle_node_test(NAME FILE [LABELS e2e] [TIMEOUT seconds] [SERIAL] [ENVIRONMENT NAME=value ...]
# [ONLY regex]): one file for Node's test runner, with the built programs in FETTLE_BIN_DIR. If it skips a
# test and fails none, ctest reports it as skipped. SERIAL runs it alone. ONLY selects tests by name, and
# must match one. Each test in the file sets its own time limit; TIMEOUT only ends a runner that hangs,
# and must not be lower than their sum.
function(fettle_node_test name file)
  cmake_parse_arguments(arg "SERIAL" "TIMEOUT;ONLY" "LABELS;ENVIRONMENT" ${ARGN})
  if(NOT arg_LABELS)
    set(arg_LABELS e2e)
  endif()
  if(NOT arg_TIMEOUT)
    set(arg_TIMEOUT 1200)
  endif()
  if(arg_SERIAL)
    list(APPEND arg_LABELS serial)
  endif()
  cmake_path(ABSOLUTE_PATH file)
  list(APPEND arg_ENVIRONMENT FETTLE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  set(options --test-reporter=tap) # with --test, a second process would only relay the output
  if(arg_ONLY)
    list(APPEND options --test-name-pattern=${arg_ONLY})
  endif()
  add_test(NAME ${name} COMMAND ${FETTLE_REPORT_SKIPS} ${FETTLE_NODE} ${options} ${file})
  set_tests_properties(${name} PROPERTIES LABELS "${arg_LABELS}" TIMEOUT ${arg_TIMEOUT}
    RUN_SERIAL ${arg_SERIAL} SKIP_RETURN_CODE 77 ENVIRONMENT "${arg_ENVIRONMENT}"
    FAIL_REGULAR_EXPRESSION "\n# pass 0\n")
endfunction()

# fettle_mostly_waits(TEST ...): long system tests that use little processor time. They start first and run one
# after another, in a job that ./dev test adds for them.
function(fettle_mostly_waits)
  foreach(name IN LISTS ARGN)
    if(TEST ${name})
      set_tests_properties(${name} PROPERTIES COST 200 RESOURCE_LOCK waiting_job)
    endif()
  endforeach()
endfunction()

foreach(folder lib/base lib/core lib/raft lib/group lib/spec lib/io lib/store lib/api lib/manual
               lib/migration gateway directors probes actions alerts daemon cli systemd)
  add_subdirectory(${folder})
endforeach()
if(BUILD_TESTING)
  add_subdirectory(tests)
  foreach(target fettle_core_mutants fettle_raft_mutants fettle_group_mutants fettle_noise fettle-sim
                 raft_stories_mutants)
    fettle_together(${target})
  endforeach()
endif()
include(package/optimisation.cmake)
include(package/demo.cmake)
# tests/repo/walkthrough puts its own in the place of these.
set_source_files_properties(lib/spec/kinds.cc probes/registry.cc actions/registry.cc alerts/registry.cc
  DIRECTORY lib/spec probes actions alerts PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

if(FETTLE_PORTABLE)
  fettle_portable(fettle fettled fettle-gateway)
endif()

# Nothing is ever installed into /etc: what stands there is the operator's.
install(TARGETS fettle DESTINATION ${CMAKE_INSTALL_BINDIR})
install(TARGETS fettled fettle-gateway DESTINATION ${CMAKE_INSTALL_SBINDIR})
install(FILES README.md CHANGELOG.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} REGEX "/docs/dev$" EXCLUDE)
install(DIRECTORY etc/ DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
# The manual links to the examples by their place in the source tree.
install(CODE "file(CREATE_LINK examples
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DOCDIR}/etc\" SYMBOLIC)")
add_subdirectory(package) # the last one: it packs what is installed above

if(NOT BUILD_TESTING)
  return()
endif()

# What ./dev test builds. system_programs: what the tests with the label `e2e` start. default_programs:
# every program and preloaded library that is not slow.
add_custom_target(system_programs)
add_dependencies(system_programs fettled fettle fettle-gateway fettle-stop-thread fettle-soak-target
  fettle-nvml-double fettle-stream-load fettle-delay-switch)
if(NOT FETTLE_SANITIZE)
  add_dependencies(system_programs fettle-clock-shim)
endif()
function(fettle_programs folder result)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  get_directory_property(folders DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    if(type MATCHES "^(EXECUTABLE|SHARED_LIBRARY|MODULE_LIBRARY)$")
      list(APPEND ${result} ${target})
    endif()
  endforeach()
  foreach(inner IN LISTS folders)
    fettle_programs(${inner} ${result})
  endforeach()
  return(PROPAGATE ${result})
endfunction()
fettle_programs(${CMAKE_SOURCE_DIR} programs)
get_property(slow_programs GLOBAL PROPERTY FETTLE_SLOW_PROGRAMS)
list(REMOVE_ITEM programs ${slow_programs})
add_custom_target(default_programs)
add_dependencies(default_programs ${programs})
