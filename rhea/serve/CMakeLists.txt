rhea_module(serve TORCH COLD LINK rhea_eval rhea_inference rhea_pretrained nlohmann_json::nlohmann_json)
target_link_libraries(rhea_serve PRIVATE PkgConfig::httplib xlsxwriter::xlsxwriter)

# Each file of the chat page becomes a string literal: page/chat.js is included as "page/chat.js.inc".
foreach(name index.html chat.css chat.js request.js response.js pictures.js form.html form.js)
  rhea_embed(page/${name}.inc ${CMAKE_CURRENT_SOURCE_DIR}/page/${name})
endforeach()
rhea_embed(page/markdown-it.js.inc ${markdown_it_script})
target_include_directories(rhea_serve PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
