pkg_check_modules(httplib REQUIRED IMPORTED_TARGET cpp-httplib)
rhea_module(serve TORCH LINK rhea_inference rhea_pretrained rhea_eval nlohmann_json::nlohmann_json)
target_link_libraries(rhea_serve PRIVATE PkgConfig::httplib)

# Each file of the chat page becomes a string literal: page/chat.js is included as "page/chat.js.inc".
foreach(name index.html chat.css chat.js)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS page/${name})
  file(READ page/${name} text)
  file(CONFIGURE OUTPUT page/${name}.inc CONTENT "R\"page(@text@)page\"\n" @ONLY)
endforeach()
target_include_directories(rhea_serve PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
