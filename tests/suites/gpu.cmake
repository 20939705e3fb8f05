# The mock would collide with the real backend of a CUDA build of libtorch.
if(NOT EXISTS ${torch_dir}/lib/libtorch_cuda.so)
  add_library(mock_cuda MODULE mock_cuda/runtime.cpp mock_cuda/kernels.cpp mock_cuda/cuda_only_ops.cpp mock_cuda/nccl.cpp)
  set_target_properties(mock_cuda PROPERTIES RHEA_LEVEL 0 DEFINE_SYMBOL "")
  target_link_libraries(mock_cuda PRIVATE rhea_options torch::torch)
  rhea_use_precompiled(mock_cuda torch)
  rhea_scalable_test(e2e.gpu e2e/gpu_test.py $<TARGET_FILE:mock_cuda>)
endif()

rhea_script_test(long.cuda_build build/cuda_build_test.py)
set_tests_properties(long.cuda_build PROPERTIES TIMEOUT 7200 RUN_SERIAL ON)
