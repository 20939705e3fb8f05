# cmake --install: the programs, librhea.so, the headers, recipes and configurations, and the package that
# find_package(Rhea) reads. Consumers link Rhea::rhea.
include(CMakePackageConfigHelpers)

if(SKBUILD)
  # The wheel's prefix is site-packages/rhea_llm/native, beside the torch and pyarrow packages.
  set(torch_rpath $ORIGIN/../../../torch/lib)
  set(arrow_rpath $ORIGIN/../../../pyarrow)
  set(package_torch_dir "\${PACKAGE_PREFIX_DIR}/../../torch")
  set(recipe_toolchain COMPILER {compiler} TORCH_DIR {torch})
  include(wheel)
else()
  set(torch_rpath ${RHEA_TORCH_LIBRARY_DIR})
  set(arrow_rpath ${RHEA_ARROW_LIBRARY_DIR})
  set(package_torch_dir ${torch_dir})
  set(recipe_toolchain COMPILER ${CMAKE_CXX_COMPILER} TORCH_DIR ${torch_dir})
endif()

get_property(programs GLOBAL PROPERTY RHEA_PROGRAMS)
list(APPEND programs rhea-cli)
set_target_properties(rhea ${programs} PROPERTIES INSTALL_RPATH "$ORIGIN/../lib;${torch_rpath}")

if(TARGET rhea_arrow)
  set_target_properties(rhea_arrow PROPERTIES INSTALL_RPATH ${arrow_rpath})
  install(TARGETS rhea_arrow LIBRARY DESTINATION lib)
endif()
if(TARGET rhea_nccl)
  set_target_properties(rhea_nccl PROPERTIES INSTALL_RPATH "${torch_rpath}")
  install(TARGETS rhea_nccl LIBRARY DESTINATION lib)
endif()
if(TARGET rhea_xgrammar)
  install(TARGETS rhea_xgrammar rhea-try-grammar LIBRARY DESTINATION lib RUNTIME DESTINATION bin)
  install(FILES ${xgrammar_dir}/LICENSE ${xgrammar_dir}/NOTICE DESTINATION share/rhea/licenses/xgrammar)
endif()
install(FILES ${markdown_it_dir}/LICENSE DESTINATION share/rhea/licenses/markdown-it OPTIONAL)
install(TARGETS rhea_wire_module rhea_pictures LIBRARY DESTINATION lib)
install(TARGETS rhea EXPORT RheaTargets LIBRARY DESTINATION lib)
install(TARGETS ${programs} RUNTIME DESTINATION bin)
install(SCRIPT cmake/install_headers.cmake)
install(DIRECTORY recipes configs DESTINATION share/rhea)
install(EXPORT RheaTargets NAMESPACE Rhea:: DESTINATION lib/cmake/Rhea)

configure_package_config_file(cmake/RheaConfig.cmake.in ${CMAKE_BINARY_DIR}/RheaConfig.cmake INSTALL_DESTINATION lib/cmake/Rhea)
write_basic_package_version_file(${CMAKE_BINARY_DIR}/RheaConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_BINARY_DIR}/RheaConfig.cmake ${CMAKE_BINARY_DIR}/RheaConfigVersion.cmake cmake/torch.cmake
        DESTINATION lib/cmake/Rhea)

# `rhea run my_recipe.cpp` compiles against the installation, not against the tree that it was built in.
set(recipe_command ${CMAKE_BINARY_DIR}/install/recipe_command.txt)
rhea_write_recipe_command(${recipe_command} ${recipe_toolchain} LIBRARY_DIR {prefix}/lib INCLUDE_DIRS {prefix}/include)
install(FILES ${recipe_command} DESTINATION share/rhea)
