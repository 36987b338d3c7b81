# `fettle up`. The first library decides and is pure; the second runs the programs.
fettle_library(up_rules SOURCES config.cc engine_command.cc in_place.cc sentences.cc servers.cc
  LINKS fettle_proposal fettle_gateway_protocol)
fettle_library(up
  SOURCES child.cc engine_output.cc engine_parent.cc feeds.cc first_start.cc folder.cc port_claims.cc
    in_place_host.cc read_options.cc session.cc supervisor.cc up.cc
  LINKS fettle_up_rules fettle_setup)
