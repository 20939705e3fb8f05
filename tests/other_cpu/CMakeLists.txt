# A sanitizer's runtime must be the first library, and has its own handler for SIGSEGV.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64" OR RHEA_SANITIZE)
  return()
endif()

rhea_unit(other_cpu preload.cpp cpu_model.cpp instruction.cpp vector_unit.cpp tile_unit.cpp)
add_library(other_cpu MODULE ${unit})
set_target_properties(other_cpu PROPERTIES RHEA_LEVEL 2 CXX_VISIBILITY_PRESET hidden)
target_link_libraries(other_cpu PRIVATE rhea_options ${CMAKE_DL_LIBS})
# Other libraries ask CPUID in their constructors, so this one starts before them.
target_link_options(other_cpu PRIVATE LINKER:-z,initfirst LINKER:-z,now)

add_executable(other_cpu_probe probe.cpp)
target_link_libraries(other_cpu_probe PRIVATE rhea_options)

# These replace functions of librhea.so. They are also loaded into programs without libtorch, so they take only its headers.
foreach(name no_peak_speed wrong_kernels)
  add_library(${name} MODULE ${name}.cpp)
  target_link_libraries(${name} PRIVATE rhea_options ${CMAKE_DL_LIBS})
  target_include_directories(${name} SYSTEM PRIVATE ${torch_dir}/include)
endforeach()
