add_executable(contracts_test contracts_test.cpp)
rhea_test_target(contracts_test torch_tests seeded_gtest_main torch::torch)

# The mock would collide with the real backend of a CUDA build of libtorch.
if(NOT EXISTS ${torch_dir}/lib/libtorch_cuda.so)
  rhea_unit(mock_cuda runtime.cpp kernels.cpp cuda_only_ops.cpp attention.cpp jiterator.cpp nvrtc.cpp nccl.cpp)
  add_library(mock_cuda MODULE ${unit})
  set_target_properties(mock_cuda PROPERTIES DEFINE_SYMBOL "")
  rhea_test_target(mock_cuda torch_tests torch::torch)

  add_executable(ops_test ops_test.cpp)
  rhea_test_target(ops_test torch_tests seeded_gtest_main rhea)
endif()
