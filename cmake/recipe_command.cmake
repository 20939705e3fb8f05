# Writes the command with which `rhea run my_recipe.cpp` compiles: the text before the source file, the text after it, and the
# path of librhea.so. cli/own_recipe/compile_command.cpp reads the file and expands {prefix}, {torch} and {compiler}.
function(rhea_write_recipe_command file)
  cmake_parse_arguments(arg "" "COMPILER;LIBRARY_DIR;TORCH_DIR" "INCLUDE_DIRS" ${ARGN})
  list(JOIN arg_INCLUDE_DIRS "' -I'" includes)
  set(torch "'${arg_TORCH_DIR}'")
  file(GENERATE OUTPUT ${file} CONTENT
"${arg_COMPILER} -std=c++20 -O1 -g1 -fopenmp -I'${includes}' -isystem ${torch}/include -isystem ${torch}/include/torch/csrc/api/include
'${arg_LIBRARY_DIR}'/librhea.so -Xlinker -rpath='${arg_LIBRARY_DIR}':${torch}/lib -L${torch}/lib -ltorch_cpu -lc10 ${RHEA_TRUST_LIBRARIES}
${arg_LIBRARY_DIR}/librhea.so
")
endfunction()
