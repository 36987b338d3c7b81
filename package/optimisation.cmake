# How much each part is optimised. docs/dev/benchmarks.md has the times.
if(FETTLE_SANITIZE MATCHES "thread|fuzzer" OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  return()
endif()

# Inlines only what is smaller than its call, and compiles in about half the time of -O2.
set(lightly -O1 "SHELL:-mllvm -inline-threshold=0 -mllvm -inlinehint-threshold=0")

# fettle_optimise(NAME OPTIONS TARGET ...): with headers that are precompiled with the same options.
# Clang 22 rejects those of another level of optimisation.
function(fettle_optimise name options)
  fettle_precompile(fettle_${name}_headers <filesystem> <nlohmann/json.hpp> OURS ${FETTLE_STATE_HEADERS})
  target_compile_options(fettle_${name}_headers PRIVATE ${options})
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE ${options})
    target_precompile_headers(${target} REUSE_FROM fettle_${name}_headers)
  endforeach()
endfunction()

# fettle_share_test_code(): the inline functions and templates of the tests' precompiled headers are
# compiled once, into the object of empty.cc, and each test program links that. These programs also get
# no line tables for their own files. Both together save about a quarter of their build.
function(fettle_share_test_code)
  get_property(programs GLOBAL PROPERTY FETTLE_TEST_PROGRAMS)
  target_compile_options(fettle_test_headers PRIVATE -g0 -fpch-codegen -ffunction-sections -fdata-sections
    "SHELL:-Xclang -building-pch-with-obj")
  set(code $<FILTER:$<TARGET_OBJECTS:fettle_test_headers>,INCLUDE,empty.cc.o>)
  foreach(program IN LISTS programs)
    get_target_property(has_own_headers ${program} DISABLE_PRECOMPILE_HEADERS)
    if(NOT has_own_headers)
      target_compile_options(${program} PRIVATE -g0)
      # The unused functions of that object may call libraries that the program does not link.
      target_link_libraries(${program} PRIVATE ${code} -Wl,--gc-sections)
    endif()
  endforeach()
endfunction()

if(CMAKE_BUILD_TYPE STREQUAL "Release")
  # The gateway's libraries keep -O2, because users' requests pass through them. Nothing in it or in the
  # daemon gets -O0, because the linker takes the first copy of a template for the whole program.
  fettle_optimise(daemon "${lightly}" fettled fettle-gateway fettle_actions fettle_alerts fettle_api fettle_core
    fettle_daemon fettle_directors fettle_group fettle_io fettle_manual fettle_migration fettle_probes fettle_raft
    fettle_spec fettle_spec_edit fettle_store)
  # The CLI mostly waits for the daemon. FORTIFY_SOURCE needs optimisation.
  fettle_optimise(cli "-O0;-U_FORTIFY_SOURCE" fettle fettle_cli fettle_proposal fettle_setup fettle_up fettle_up_rules)
elseif(CMAKE_BUILD_TYPE STREQUAL "Debug" AND BUILD_TESTING)
  # The tests spend most of their time in the core. It is linked first, so that its templates are taken.
  fettle_optimise(core "${lightly}" fettle_core)
  foreach(program fettled fettle core_stories_test core_test spec_test fettle-sim-plain)
    target_link_options(${program} PRIVATE
      LINKER:--whole-archive,$<TARGET_FILE:fettle_core>,--no-whole-archive)
  endforeach()
  if(NOT FETTLE_SANITIZE)
    fettle_share_test_code()
  endif()
endif()
