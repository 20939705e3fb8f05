rhea_module(inference TORCH LINK rhea_models rhea_chat rhea_metrics nlohmann_json::nlohmann_json)

# librhea_xgrammar.so: loaded at the first schema. It shares nothing with its host but interfaces.
if(TARGET xgrammar)
  add_library(rhea_xgrammar MODULE module/xgrammar_backend.cpp)
  target_link_libraries(rhea_xgrammar PRIVATE rhea_options xgrammar)
  target_compile_options(rhea_xgrammar PRIVATE -fvisibility=hidden)
  target_link_options(rhea_xgrammar PRIVATE -Wl,--exclude-libs,ALL)
  add_executable(rhea-try-grammar module/try_grammar.cpp)
  target_link_libraries(rhea-try-grammar PRIVATE rhea_options ${CMAKE_DL_LIBS})
  add_dependencies(rhea_xgrammar rhea-try-grammar)
  add_dependencies(programs rhea_xgrammar)
endif()
