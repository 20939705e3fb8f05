if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  rhea_script_test(long.aarch64 build/aarch64_test.py programs)
  set_tests_properties(long.aarch64 PROPERTIES TIMEOUT 5400 RUN_SERIAL ON)
endif()
