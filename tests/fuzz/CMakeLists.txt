set(fuzz_sources targets.cc balancer_targets.cc binary_targets.cc format_targets.cc relay_targets.cc
  setup_targets.cc text_targets.cc watchdog_targets.cc)
fettle_test(fuzz_replay_test SOURCES replay_test.cc ${fuzz_sources}
  LINKS fettle_group fettle_migration fettle_proposal fettle_probes fettle_directors
    fettle_actions fettle_gateway_relay)

if(FETTLE_SANITIZE STREQUAL "fuzzer")
  # Only the parsers of the libraries above: instrumented code is slow to compile, and libFuzzer
  # scans all of its counters after each input.
  set(parsers cli/setup/advice.cc cli/setup/haproxy.cc cli/setup/words.cc
    directors/haproxy_answers.cc directors/haproxy_requests.cc
    directors/haproxy_log.cc directors/json_fields.cc
    directors/request_lines.cc directors/endpoints/endpoints_file.cc directors/files/listing.cc
    directors/nginx/advice.cc directors/nginx/config.cc directors/nginx/request_log.cc
    directors/nginx/upstream_file.cc directors/traefik/responses.cc
    directors/traefik/service_file.cc lib/group/wire.cc lib/io/loop/files.cc
    lib/io/clients/container_answers.cc lib/io/clients/smtp_reply.cc lib/io/net/frame.cc
    gateway/protocol/json_lines.cc gateway/relay/http_reader.cc gateway/relay/http_writer.cc
    actions/error_line.cc actions/log_errors.cc actions/log_line.cc
    actions/evidence_text.cc probes/host/kernel_record.cc probes/slots/parse_slots.cc
    directors/files/roster_containers.cc lib/spec/edit/yaml_edit.cc lib/io/host/drm_usage.cc
    cli/setup/signs.cc lib/io/host/log_lines.cc probes/canary/own_request.cc actions/container_log.cc
    cli/setup/in_place.cc cli/setup/unit/drop_in.cc
    cli/setup/override/compose_model.cc cli/setup/override/container_command.cc
    cli/setup/override/container_settings.cc cli/setup/override/relocate.cc
    lib/io/host/process_stat.cc lib/io/host/start_record.cc
    cli/setup/listeners.cc lib/io/host/proc_files.cc
    probes/completion.cc probes/counters.cc probes/engine_json.cc)
  list(TRANSFORM parsers PREPEND ${CMAKE_SOURCE_DIR}/)
  file(GLOB formats CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/gateway/formats/*.cc)
  add_executable(fettle-fuzz fuzzer.cc ${fuzz_sources} ${parsers} ${formats})
  target_link_libraries(fettle-fuzz PRIVATE fettle_migration llhttp nlohmann_json::nlohmann_json fettle::yaml)
  target_link_options(fettle-fuzz PRIVATE -fsanitize=fuzzer)
  target_precompile_headers(fettle-fuzz REUSE_FROM fettle_headers)
endif()
