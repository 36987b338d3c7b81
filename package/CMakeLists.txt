# The .deb and the .rpm, made by `./dev package` (make_packages.sh): what `cmake --install` installs, and
# the scripts beside this file, which both dpkg and rpm run. They do what debhelper's scripts do for
# other services.
set(FETTLE_MAINTAINER "Fettle <root@localhost>" CACHE STRING "Maintainer of the Debian package")

# `./dev reference` writes all but fettle-gateway.8 from the programs' own definitions.
install(FILES fettle.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME fettle)
foreach(page fettle.1 fettled.8 fettle-gateway.8)
  string(REGEX MATCH "[0-9]$" section ${page})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page})
  execute_process(COMMAND gzip -9nc ${CMAKE_CURRENT_SOURCE_DIR}/${page}
    OUTPUT_FILE ${CMAKE_CURRENT_BINARY_DIR}/${page}.gz COMMAND_ERROR_IS_FATAL ANY)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${page}.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endforeach()

set(programs $<TARGET_FILE:fettle> $<TARGET_FILE:fettled> $<TARGET_FILE:fettle-gateway>)
if(FETTLE_HARDENED)
  add_test(NAME package_hardening COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_hardening.sh ${programs})
  set_tests_properties(package_hardening PROPERTIES LABELS unit)
endif()
if(FETTLE_PORTABLE AND NOT FETTLE_SANITIZE)
  add_test(NAME package_libraries COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_libraries.sh ${programs}
    ${FETTLE_PRIVATE_COPIES})
  set_tests_properties(package_libraries PROPERTIES LABELS unit)
endif()

if(FETTLE_PORTABLE)
  install(FILES ${FETTLE_PRIVATE_COPIES} DESTINATION ${FETTLE_PRIVATE_DIR})
  # The licences and versions of the private libraries, and of what is compiled into the programs.
  set(contained /usr/include/CLI/CLI.hpp /usr/include/fmt/format.h /usr/include/nlohmann/json.hpp
    /usr/include/spdlog/spdlog.h /usr/share/llhttp/llhttp.c ${FETTLE_YAML_ARCHIVE} ${FETTLE_PRIVATE_ORIGINALS})
  list(JOIN contained "\" \"" contained)
  install(CODE "execute_process(COMMAND \"${CMAKE_CURRENT_SOURCE_DIR}/add_licenses.sh\"
    \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DOCDIR}/licenses\" \"${CMAKE_SYSROOT}/\"
    \"${contained}\" COMMAND_ERROR_IS_FATAL ANY)")
else()
  set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON) # such a build needs more than libraries.txt lists
endif()

set(debian_name_x86_64 amd64)
set(debian_name_aarch64 arm64)
set(CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${debian_name_${CMAKE_SYSTEM_PROCESSOR}})
set(CPACK_RPM_PACKAGE_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR})

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME fettle)
set(CPACK_PACKAGE_CONTACT ${FETTLE_MAINTAINER})
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "self-healing watchdog for AI service nodes")
set(CPACK_DEBIAN_PACKAGE_DESCRIPTION
"A daemon on every host probes the nodes of AI services. When a quorum of
observers agrees that a node is down, Fettle takes it out of traffic, alerts,
and gives the traffic back when the node is well. It steers HAProxy, nginx,
Traefik, LiteLLM, or a gateway that reads a file. Its own gateway also saves
the requests of a node that fails.")
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(scripts ${CMAKE_CURRENT_SOURCE_DIR})
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA "${scripts}/postinst;${scripts}/prerm;${scripts}/postrm")
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_INSTALL_DEFAULT_DIRECTORY_PERMISSIONS
  OWNER_READ OWNER_WRITE OWNER_EXECUTE GROUP_READ GROUP_EXECUTE WORLD_READ WORLD_EXECUTE)

set(deb_needs systemd)
if(NOT FETTLE_PORTABLE)
  list(APPEND deb_needs libwebsockets-evlib-uv)
endif()
set(rpm_needs systemd)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS libraries.txt)
file(STRINGS libraries.txt rows REGEX "^lib")
foreach(row IN LISTS rows)
  string(REGEX MATCH "^([^ ]+) +\\|([^|]*)\\| (.*)" row "${row}")
  list(APPEND deb_needs "${CMAKE_MATCH_3}")
  list(APPEND rpm_needs "${CMAKE_MATCH_1}()(64bit)")
  separate_arguments(versions UNIX_COMMAND "${CMAKE_MATCH_2}")
  foreach(version IN LISTS versions)
    list(APPEND rpm_needs "${CMAKE_MATCH_1}(${version})(64bit)")
  endforeach()
endforeach()
list(REMOVE_DUPLICATES deb_needs)
list(JOIN deb_needs ", " CPACK_DEBIAN_PACKAGE_DEPENDS)
list(JOIN rpm_needs ", " CPACK_RPM_PACKAGE_REQUIRES)
# ca-certificates: whom the receivers trust that are told over TLS. tzdata: how clocks go at the places
# of maintenance windows. nftables: closes a moved engine's port to hosts outside the cluster.
set(CPACK_DEBIAN_PACKAGE_RECOMMENDS "ca-certificates, nftables, tzdata")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "bash-completion, haproxy | nginx")

set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_DESCRIPTION ${CPACK_DEBIAN_PACKAGE_DESCRIPTION})
set(CPACK_RPM_PACKAGE_VENDOR Fettle)
set(CPACK_RPM_PACKAGE_RELOCATABLE OFF)
set(CPACK_PACKAGE_RELOCATABLE OFF)
set(CPACK_RPM_PACKAGE_AUTOREQPROV no) # it would offer the private libraries to other packages
set(CPACK_RPM_PACKAGE_REQUIRES_POST systemd)
set(CPACK_RPM_PACKAGE_REQUIRES_PREUN systemd)
set(CPACK_RPM_POST_INSTALL_SCRIPT_FILE ${scripts}/postinst)
set(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE ${scripts}/prerm)
set(CPACK_RPM_POST_UNINSTALL_SCRIPT_FILE ${scripts}/postrm)
set(CPACK_RPM_SPEC_MORE_DEFINE "%define _build_id_links none\nRecommends: ca-certificates, nftables, tzdata")
# Folders of other packages. On RHEL some have other modes, so owning them would be a conflict.
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION /usr/sbin /usr/lib/systemd /usr/lib/systemd/system
  /usr/lib/sysusers.d /usr/share/man /usr/share/man/man1 /usr/share/man/man8)

# The unit names the daemon by CMAKE_INSTALL_PREFIX, so that must be /usr and not a temporary folder.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_VERBATIM_VARIABLES ON)
include(CPack)
