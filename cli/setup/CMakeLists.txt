# `fettle setup`. The first library decides and is pure; the second looks at the host and acts.
fettle_library(proposal
  SOURCES access_advice.cc advice.cc cluster.cc containers.cc coverage.cc deaths.cc engines.cc gateway.cc
    engine_ports.cc haproxy.cc in_place.cc listeners.cc model_list.cc plan.cc pools.cc restart_advice.cc services.cc signs.cc words.cc yaml.cc
    compose/compose_plan.cc edit/compose_file.cc edit/connection.cc edit/splice.cc
    override/compose_call.cc override/compose_model.cc override/container_command.cc override/container_settings.cc
    override/dot_env.cc override/launcher.cc override/override_plan.cc override/relocate.cc
    adopt/adopted_files.cc adopt/adoption.cc adopt/description.cc adopt/engine_unit.cc adopt/file_rights.cc adopt/own_file.cc
    membership/config_edits.cc membership/model_match.cc parts/host_parts.cc
    unit/drop_in.cc unit/engine_units.cc unit/open_moves.cc unit/other_commands.cc
    unit/unit_plan.cc unit/unit_start.cc
  LINKS fettle_core fettle_spec_edit nlohmann_json::nlohmann_json)
fettle_library(setup
  SOURCES ask.cc config_files.cc find_balancers.cc find_containers.cc first_start.cc litellm_config.cc look.cc
    host_access.cc in_place_host.cc named_servers.cc nginx_config.cc report.cc running_haproxy.cc setup.cc tls_client.cc
    compose/compose_setup.cc join_host.cc process_owner.cc steps.cc traefik_config.cc write.cc
    edit/connect.cc edit/nginx_host.cc edit/nginx_locations.cc edit/nginx_logs.cc
    override/docker_cli.cc override/override_removal.cc override/override_setup.cc override/program_copy.cc
    override/project_commands.cc override/project_files.cc override/project_folder.cc
    adopt/adopt.cc adopt/running_up.cc parts/find_parts.cc
    membership/invitation.cc membership/move.cc membership/own_member.cc membership/rejoin.cc membership/takeover.cc
    unit/closed_ports.cc unit/exec_unit.cc unit/find_units.cc unit/follow_unit.cc unit/move_units.cc unit/restore_units.cc
    unit/running_requests.cc unit/status_check.cc
  LINKS fettle_proposal fettle_cli fettle_gateway_protocol)
