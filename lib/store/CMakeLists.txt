fettle_library(store SOURCES database.cc disk.cc group_store.cc host_store.cc reserve.cc reserve_vfs.cc
  superblock.cc wal_scan.cc
  LINKS fettle_raft fettle_core fettle_base SQLite3::SQLite3)
