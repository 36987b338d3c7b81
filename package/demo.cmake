# The preset `demo` compiles each of these groups of libraries as one file. Over half of the functions that the
# compiler emits are copies of templates, and each file has its own.

# fettle_join(NAME LIBRARY ...): the first library gets the code of all, so it must come first in a link.
# Other presets get the test demo_NAME instead, which fails if two of these files use one name for different things.
function(fettle_join name first)
  set(includes)
  foreach(library ${first} ${ARGN})
    get_target_property(folder ${library} SOURCE_DIR)
    get_target_property(sources ${library} SOURCES)
    foreach(source IN LISTS sources)
      cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder})
      string(APPEND includes "#include \"${source}\"\n")
    endforeach()
  endforeach()
  set(joined ${CMAKE_BINARY_DIR}/joined_${name}.cc)
  file(CONFIGURE OUTPUT ${joined} CONTENT "${includes}")
  if(FETTLE_DEMO)
    set_property(TARGET ${ARGN} PROPERTY SOURCES ${CMAKE_BINARY_DIR}/empty.cc)
    set_property(TARGET ${first} PROPERTY SOURCES ${joined})
  elseif(BUILD_TESTING)
    separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
    add_test(NAME demo_${name} COMMAND ${CMAKE_CXX_COMPILER} ${flags} -std=c++23 -fsyntax-only -w -I. -Ilib
      -isystem ${FETTLE_LLHTTP_INCLUDE} ${joined} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(demo_${name} PROPERTIES LABELS unit TIMEOUT 900)
  endif()
endfunction()

# A name of one file may shadow that of another here. The other presets check the same sources for warnings.
if(FETTLE_DEMO)
  target_compile_options(fettle_options INTERFACE -w)
endif()
fettle_join(core fettle_core)
fettle_join(cli fettle_logs fettle_uninstall fettle_up fettle_up_rules fettle_setup fettle_proposal fettle_cli)
