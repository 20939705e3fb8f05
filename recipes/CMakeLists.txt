# Each recipe NAME.cpp is the program rhea-NAME, on librhea.so as a copied one would be.
# Those in this list are compiled together, under the rules of cmake/programs.cmake.
set(grouped chat classifier distill distill_fault_tolerant dpo dpo_fault_tolerant eval finetune finetune_fault_tolerant generate
    grpo grpo_fault_tolerant predict pretrain pretrain_diloco pretrain_fault_tolerant pretrain_torchft serve)
file(GLOB recipes CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cpp)
list(FILTER recipes EXCLUDE REGEX "/(flow|llama)\\.cpp$") # only to be copied
foreach(source ${recipes})
  get_filename_component(name ${source} NAME_WE)
  if(name IN_LIST grouped)
    rhea_program(${name} ${source})
  else()
    rhea_program(${name} ${source} ALONE)
  endif()
endforeach()
