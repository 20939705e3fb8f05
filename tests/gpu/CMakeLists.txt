add_library(op_checker MODULE op_checker.cpp)
set_target_properties(op_checker PROPERTIES DEFINE_SYMBOL "")
rhea_test_target(op_checker torch_tests torch::torch)

# What ./run_tests.sh --gpu needs.
add_custom_target(gpu_tests DEPENDS programs op_checker)
if(TARGET mock_cuda)
  add_dependencies(gpu_tests mock_cuda)
endif()
