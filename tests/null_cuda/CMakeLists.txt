# A project of its own, which null_runtime.py builds against a CUDA build of torch. The programs come from the usual build.
cmake_minimum_required(VERSION 3.25)
project(null_cuda LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 20)
set(CMAKE_LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
get_filename_component(root ../.. ABSOLUTE)
include(${root}/cmake/torch.cmake)

add_library(rhea_options INTERFACE)
target_include_directories(rhea_options INTERFACE ${root})
target_compile_options(rhea_options INTERFACE -Wall -Wextra -O1 -DNDEBUG)
add_custom_target(programs)
add_subdirectory(${root}/rhea/distributed/module nccl)

# With the driver's soname, it also answers those who load the driver with dlopen().
add_library(cuda SHARED log.cpp device.cpp memory.cpp launches.cpp streams.cpp cublas.cpp nccl.cpp)
set_target_properties(cuda PROPERTIES SOVERSION 1)
file(GLOB wheel_headers ${torch_dir}/../nvidia/cu[0-9]*/include)
target_include_directories(cuda SYSTEM PRIVATE ${wheel_headers})
target_link_libraries(cuda PRIVATE rhea_options)

add_library(nvidia-ml SHARED nvml.cpp)
set_target_properties(nvidia-ml PROPERTIES SOVERSION 1)
target_link_libraries(nvidia-ml PRIVATE rhea_options)

add_library(null_trace SHARED trace.cpp)
target_link_libraries(null_trace PRIVATE cuda rhea_options torch::torch)
