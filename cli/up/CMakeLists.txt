# `fettle up`. The first library decides and is pure; the second runs the programs.
fettle_library(up_rules
  SOURCES changes.cc login_gpus.cc shared_trial.cc trial_judge.cc
    config.cc engine_command.cc engine_events.cc sentences.cc servers.cc user_unit.cc
  LINKS fettle_proposal fettle_gateway_protocol)
fettle_library(up
  SOURCES child.cc engine_follower.cc engine_output.cc engine_parent.cc engine_search.cc feeds.cc folder.cc
    first_start_changes.cc
    install.cc last_run.cc leftovers.cc other_users.cc member_files.cc own_alerts.cc port_claims.cc read_options.cc
    entrypoint.cc hand_over.cc lost_gpu.cc output_log.cc repeat.cc running_member.cc session.cc step_aside.cc stored.cc supervisor.cc trial.cc up.cc
  LINKS fettle_up_rules fettle_setup fettle_actions fettle_alerts)
