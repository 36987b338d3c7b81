fettle_library(api
  SOURCES answers.cc discovery.cc doctor.cc drill_routes.cc events.cc exposition.cc foreseen_view.cc history_views.cc
    incoming.cc kv_changes.cc kv_routes.cc lease_routes.cc member_routes.cc metrics.cc node_details.cc rollout_routes.cc
    access_routes.cc access_views.cc entrance.cc gate.cc questions.cc reads.cc state_parts.cc
    routes.cc server.cc slo_views.cc spec_diff.cc spec_routes.cc streams.cc telling_routes.cc views.cc
  LINKS fettle_io fettle_core nlohmann_json::nlohmann_json PkgConfig::websockets)
