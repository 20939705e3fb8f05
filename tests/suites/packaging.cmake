rhea_script_test(build.check_system build/check_system_test.py)
rhea_script_test(build.launcher install/launcher_test.py)

# One compilation serves both: long.wheel tests the wheel that pip built in long.pip_install.
rhea_script_test(long.pip_install install/pip_install_test.py ${CMAKE_BINARY_DIR}/wheel-test)
rhea_script_test(long.wheel install/wheel_test.py ${CMAKE_BINARY_DIR}/wheel-test)
set_tests_properties(long.pip_install PROPERTIES FIXTURES_SETUP wheel TIMEOUT 5400 RUN_SERIAL ON)
set_tests_properties(long.wheel PROPERTIES FIXTURES_REQUIRED wheel RUN_SERIAL ON)
