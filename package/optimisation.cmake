# What a Debug build optimises, so that the tests are quick. A release build has -O2 throughout.
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" OR NOT BUILD_TESTING OR FETTLE_SANITIZE MATCHES "thread|fuzzer")
  return()
endif()

# The tests spend most of their time in the core. Precompiled headers must have its level of optimisation.
fettle_precompile(fettle_core_headers ${FETTLE_STATE_HEADERS})
target_precompile_headers(fettle_core REUSE_FROM fettle_core_headers)
target_compile_options(fettle_core_headers PRIVATE -Og)
target_compile_options(fettle_core PRIVATE -Og)

# The linker takes the first copy of a template for the whole program, so the core comes first.
foreach(program fettled fettle core_stories_test core_test spec_test fettle-sim-plain)
  target_link_options(${program} PRIVATE LINKER:--whole-archive,$<TARGET_FILE:fettle_core>,--no-whole-archive)
endforeach()
