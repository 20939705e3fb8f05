# Limits the compile jobs to those that fit in memory, for every way to start Ninja: tools/build.sh, pip or by hand.
execute_process(COMMAND bash ${CMAKE_SOURCE_DIR}/tools/count_jobs.sh OUTPUT_VARIABLE jobs OUTPUT_STRIP_TRAILING_WHITESPACE
                COMMAND_ERROR_IS_FATAL ANY)
set_property(GLOBAL APPEND PROPERTY JOB_POOLS compile=${jobs})
set(CMAKE_JOB_POOL_COMPILE compile)
file(WRITE ${CMAKE_BINARY_DIR}/jobs.txt ${jobs}) # tools/build.sh configures again when the number changes
