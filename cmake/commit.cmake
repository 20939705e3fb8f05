# The library rhea_commit defines rhea::cli::commit(), which names the commit that is being built. Its source is generated at build
# time, so a new commit needs no reconfiguration and recompiles only that file.
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp)
add_custom_command(OUTPUT ${commit_source}
  COMMAND ${CMAKE_COMMAND} -Dtree=${PROJECT_SOURCE_DIR} -Doutput=${commit_source} -P ${CMAKE_CURRENT_LIST_DIR}/write_commit.cmake
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/write_commit.cmake
  DEPFILE ${commit_source}.d
  COMMENT "Looking up the commit"
  VERBATIM)
add_library(rhea_commit STATIC ${commit_source})
