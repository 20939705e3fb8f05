add_executable(line_editor_runner e2e/line_editor_runner.cpp)
target_link_libraries(line_editor_runner PRIVATE rhea_chat)
rhea_script_test(e2e.line_editor e2e/line_editor_test.py $<TARGET_FILE:line_editor_runner>)
