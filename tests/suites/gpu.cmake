rhea_runner(mock_cuda/contracts_test.cpp torch_tests seeded_gtest_main rhea_options torch::torch)

# The mock would collide with the real backend of a CUDA build of libtorch.
if(NOT EXISTS ${torch_dir}/lib/libtorch_cuda.so)
  add_library(mock_cuda MODULE mock_cuda/runtime.cpp mock_cuda/kernels.cpp mock_cuda/cuda_only_ops.cpp mock_cuda/attention.cpp
              mock_cuda/jiterator.cpp mock_cuda/nccl.cpp)
  set_target_properties(mock_cuda PROPERTIES RHEA_LEVEL 0 DEFINE_SYMBOL "")
  target_link_libraries(mock_cuda PRIVATE rhea_options torch::torch)
  rhea_use_precompiled(mock_cuda torch)
  rhea_scalable_test(e2e.gpu e2e/gpu_test.py $<TARGET_FILE:mock_cuda>)

  rhea_runner(mock_cuda/ops_test.cpp torch_tests seeded_gtest_main rhea rhea_options)
  set(on_mock env LD_PRELOAD=$<TARGET_FILE:mock_cuda> OMP_NUM_THREADS=1)
  add_test(NAME gpu.contracts COMMAND ${on_mock} $<TARGET_FILE:contracts_test> --gtest_brief=1)
  foreach(capability 75 90)
    add_test(NAME gpu.ops.sm${capability} COMMAND ${on_mock} MOCK_CUDA_CAPABILITY=${capability} $<TARGET_FILE:ops_test> --gtest_brief=1)
  endforeach()
endif()

rhea_script_test(long.cuda_build build/cuda_build_test.py)
rhea_script_test(long.null_cuda null_cuda/budgets_test.py)
set_tests_properties(long.cuda_build long.null_cuda PROPERTIES TIMEOUT 7200 RUN_SERIAL ON)
