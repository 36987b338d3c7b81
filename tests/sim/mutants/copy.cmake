# The simulator's copy of the pure sources, with the planted defects of defects/ in it. The build fails if
# one of them no longer matches. Link fettle_mutant_options to compile against the copy's headers.
set(FETTLE_MUTANT_COPY ${CMAKE_BINARY_DIR}/with_defects)
set(FETTLE_MUTANT_INCLUDES -iquote${FETTLE_MUTANT_COPY} -iquote${FETTLE_MUTANT_COPY}/lib)

set(patterns)
foreach(folder lib/core lib/raft lib/group gateway/formats gateway/protocol gateway/rules)
  foreach(ending cc h inc)
    list(APPEND patterns ${CMAKE_SOURCE_DIR}/${folder}/*.${ending})
  endforeach()
endforeach()
file(GLOB_RECURSE FETTLE_MUTANT_FILES RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS ${patterns})
file(GLOB defects CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/defects/*.txt)
list(TRANSFORM FETTLE_MUTANT_FILES PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE originals)
list(TRANSFORM FETTLE_MUTANT_FILES PREPEND ${FETTLE_MUTANT_COPY}/ OUTPUT_VARIABLE copies)

add_custom_command(OUTPUT ${FETTLE_MUTANT_COPY}.stamp BYPRODUCTS ${copies}
  COMMAND ${FETTLE_NODE} ${CMAKE_CURRENT_LIST_DIR}/substitutions.js ${FETTLE_MUTANT_COPY} ${FETTLE_MUTANT_FILES}
  COMMAND ${CMAKE_COMMAND} -E touch ${FETTLE_MUTANT_COPY}.stamp
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/substitutions.js ${defects} ${originals}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} COMMENT "Applying the planted defects" VERBATIM)
add_custom_target(mutant_sources DEPENDS ${FETTLE_MUTANT_COPY}.stamp)

add_library(fettle_mutant_options INTERFACE)
target_compile_definitions(fettle_mutant_options INTERFACE FETTLE_MUTANTS)
target_compile_options(fettle_mutant_options INTERFACE ${FETTLE_MUTANT_INCLUDES})
add_dependencies(fettle_mutant_options mutant_sources)

# fettle_mutant_library(NAME FOLDER): the static library fettle_NAME_mutants of the copy's FOLDER.
function(fettle_mutant_library name folder)
  set(sources ${FETTLE_MUTANT_FILES})
  list(FILTER sources INCLUDE REGEX "^${folder}/.*\\.cc$")
  list(TRANSFORM sources PREPEND ${FETTLE_MUTANT_COPY}/)
  add_library(fettle_${name}_mutants STATIC ${sources})
  target_link_libraries(fettle_${name}_mutants PUBLIC fettle_options fettle_mutant_options fettle_base)
endfunction()
