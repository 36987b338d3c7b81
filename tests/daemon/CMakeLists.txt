fettle_test(watchdog_test SOURCES watchdog_test.cc LINKS fettle_daemon)
fettle_test(links_test SOURCES links_test.cc LINKS fettle_daemon)
fettle_test(agent_links_test SOURCES agent_links_test.cc LINKS fettle_daemon)
fettle_test(readers_test SOURCES readers_test.cc LINKS fettle_daemon)
