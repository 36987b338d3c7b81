# The compiler's usual protections, for every build but Debug. check_hardening.sh checks the result.
if(CMAKE_BUILD_TYPE STREQUAL "Debug" OR FETTLE_SANITIZE)
  add_compile_options(-D_GLIBCXX_ASSERTIONS) # so that the tests fail where a release would abort
  return()
endif()
set(FETTLE_HARDENED ON)

# Some compilers predefine another level of _FORTIFY_SOURCE.
add_compile_options(-fstack-protector-strong -fstack-clash-protection -D_GLIBCXX_ASSERTIONS
  "SHELL:-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3")
add_link_options(LINKER:-z,relro,-z,now,-z,noexecstack)

# Debian's and Ubuntu's compilers make position-independent programs by default, but Red Hat's do not.
# CMake's own property would give libraries and programs different flags, and they share precompiled headers.
string(APPEND CMAKE_C_FLAGS " -fPIE")
string(APPEND CMAKE_CXX_FLAGS " -fPIE")
string(APPEND CMAKE_EXE_LINKER_FLAGS " -pie")
