# Puts the code of extending.md's worked examples where the page says it goes, in a folder that
# overlays the tree: cmake -DFROM=<source> -DTO=<overlay> "-DTABLES=…" "-DCODE=…" -P extract.cmake.
# A block of code names its file behind the fence's language.

file(READ ${FROM}/docs/dev/extending.md page)

function(take_block path into)
  set(fence "\n```cpp ${path}\n")
  string(FIND "${page}" "${fence}" begin)
  if(begin EQUAL -1)
    message(FATAL_ERROR "docs/dev/extending.md has no block of code for ${path}")
  endif()
  string(LENGTH "${fence}" length)
  math(EXPR begin "${begin} + ${length}")
  string(SUBSTRING "${page}" ${begin} -1 rest)
  string(FIND "${rest}" "\n```\n" end)
  string(SUBSTRING "${rest}" 0 ${end} block)
  set(${into} "${block}\n" PARENT_SCOPE)
endfunction()

foreach(path ${TABLES})
  take_block(${path} entry)
  file(READ ${FROM}/${path} kinds)
  file(WRITE ${TO}/${path} "${kinds}${entry}")
endforeach()
foreach(path ${CODE})
  take_block(${path} code)
  file(WRITE ${TO}/${path} "${code}")
endforeach()
