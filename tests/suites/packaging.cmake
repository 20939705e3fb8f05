rhea_script_test(build.check_system build/check_system_test.py)
rhea_script_test(build.launcher install/launcher_test.py)

rhea_script_test(long.pip_install install/pip_install_test.py)
rhea_script_test(long.wheel install/wheel_test.py ${CMAKE_BINARY_DIR}/wheel-test)
rhea_script_test(long.no_root install/no_root_test.py ${CMAKE_BINARY_DIR}/no-root-test)
set_tests_properties(long.pip_install long.wheel long.no_root PROPERTIES TIMEOUT 7200 RUN_SERIAL ON)

rhea_script_test(python.api python/api_test.py)
rhea_scalable_test(python.notebook python/notebook_test.py)
rhea_script_test(python.trackers python/trackers_test.py)
