add_library(no_flock MODULE e2e/no_flock.cpp)
rhea_script_test(e2e.cluster e2e/cluster_test.py $<TARGET_FILE:no_flock>)
