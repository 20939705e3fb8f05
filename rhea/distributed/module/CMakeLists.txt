# librhea_nccl.so: constructs c10d's NCCL backend. It is built only against a CUDA build of libtorch, and is a module so that
# librhea.so still runs with a CPU build.
if(NOT EXISTS ${torch_dir}/lib/libtorch_cuda.so)
  message(STATUS "NCCL: none, because this is a CPU build of libtorch")
  return()
endif()

# c10d's header includes those of NCCL and CUDA: from NVIDIA's wheels beside torch, or from a toolkit.
file(GLOB wheel_headers ${torch_dir}/../nvidia/*/include)
set(include_dirs)
foreach(header nccl.h cuda_runtime.h cublas_v2.h cusparse.h cusolverDn.h crt/host_config.h nv/target)
  unset(found)
  find_path(found ${header} NO_CACHE HINTS ${wheel_headers} $ENV{CUDA_HOME}/include PATHS /usr/local/cuda/include PATH_SUFFIXES cccl)
  if(NOT found)
    message(WARNING "NCCL: none, because ${header} is missing. Ranks on GPUs will use Gloo through host memory; see docs/installation.md")
    return()
  endif()
  list(APPEND include_dirs ${found})
endforeach()

# Headers of different CUDA versions, or a libtorch without NCCL, must not stop the whole build.
set(libraries torch::torch ${torch_dir}/lib/libtorch_cuda.so ${torch_dir}/lib/libc10_cuda.so)
if(NOT RHEA_NCCL_BUILDS_WITH STREQUAL "${torch_dir} ${RHEA_TORCH_VERSION}")
  try_compile(builds SOURCES ${CMAKE_CURRENT_SOURCE_DIR}/nccl_backend.cpp NO_CACHE OUTPUT_VARIABLE log
              CMAKE_FLAGS "-DINCLUDE_DIRECTORIES=${include_dirs}" COMPILE_DEFINITIONS -DUSE_C10D_NCCL -fPIC
              LINK_OPTIONS -shared -Wl,--no-undefined LINK_LIBRARIES ${libraries})
  if(NOT builds)
    message(WARNING "NCCL: none, because its module does not build. Ranks on GPUs will use Gloo through host memory.\n${log}")
    return()
  endif()
  set(RHEA_NCCL_BUILDS_WITH "${torch_dir} ${RHEA_TORCH_VERSION}" CACHE INTERNAL "")
endif()
message(STATUS "NCCL: that of libtorch")

add_library(rhea_nccl MODULE nccl_backend.cpp)
target_include_directories(rhea_nccl SYSTEM PRIVATE ${include_dirs})
target_compile_definitions(rhea_nccl PRIVATE USE_C10D_NCCL)
target_link_libraries(rhea_nccl PRIVATE rhea_options ${libraries})
add_dependencies(programs rhea_nccl)
