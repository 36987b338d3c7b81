# A unit names its program where it is installed, which is known only then: --prefix may change it.
# It is written only there, so that two installations at the same time do not meet in one file.
foreach(program fettled fettle-gateway)
  string(TOUPPER FETTLE_${program} variable)
  string(REPLACE FETTLE- "" variable ${variable}) # FETTLE_FETTLED, FETTLE_GATEWAY
  install(CODE "
    get_filename_component(${variable} \"${CMAKE_INSTALL_SBINDIR}/${program}\"
      ABSOLUTE BASE_DIR \"\${CMAKE_INSTALL_PREFIX}\")
    get_filename_component(FETTLE_DOCS \"${CMAKE_INSTALL_DOCDIR}\"
      ABSOLUTE BASE_DIR \"\${CMAKE_INSTALL_PREFIX}\")
    set(fettle_unit \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${program}.service\")
    configure_file(\"${CMAKE_CURRENT_SOURCE_DIR}/${program}.service.in\"
      \"\$ENV{DESTDIR}\${fettle_unit}\" @ONLY
      FILE_PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES \"\${fettle_unit}\")")
endforeach()
install(FILES fettle.sysusers DESTINATION lib/sysusers.d RENAME fettle.conf)
