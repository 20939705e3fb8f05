rhea_runner(parity/families_runner.cpp torch_tests rhea rhea_options)
rhea_script_test(parity.families parity/families_test.py $<TARGET_FILE:families_runner>)
rhea_scalable_test(export.architectures export/architectures_test.py)
rhea_script_test(e2e.moe e2e/moe_test.py)
rhea_script_test(e2e.phi3 e2e/phi3_test.py)

# The example of docs/new_family.md. Its table comes before rhea_pretrained, so the linker never takes the library's.
set(example ${CMAKE_CURRENT_BINARY_DIR}/new_family)
set(example_inputs ${CMAKE_SOURCE_DIR}/docs/new_family.md ${CMAKE_SOURCE_DIR}/rhea/pretrained/families/families.cpp)
add_custom_command(OUTPUT ${example}/example.cpp ${example}/families.cpp
  COMMAND ${RHEA_TEST_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/docs/extract_family.py ${example_inputs} ${example}
  DEPENDS docs/extract_family.py ${example_inputs})
add_library(new_family OBJECT ${example}/example.cpp ${example}/families.cpp)
set_target_properties(new_family PROPERTIES RHEA_LEVEL 0)
target_link_libraries(new_family PRIVATE rhea_pretrained GTest::gtest)
rhea_use_precompiled(new_family torch_tests)
foreach(runner pretrained_runner gguf_runner)
  add_executable(new_family_${runner} parity/${runner}.cpp)
  set_target_properties(new_family_${runner} PROPERTIES RHEA_LEVEL 0)
  target_link_libraries(new_family_${runner} PRIVATE new_family rhea_pretrained GTest::gtest)
  rhea_use_precompiled(new_family_${runner} torch_tests)
endforeach()
rhea_script_test(docs.new_family docs/new_family_test.py $<TARGET_FILE:new_family_pretrained_runner> $<TARGET_FILE:new_family_gguf_runner>)
