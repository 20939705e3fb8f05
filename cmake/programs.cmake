# Programs that are compiled together. A short program spends nearly all of its compile time in headers, so one unit includes the
# sources of many, each in a namespace. The linker then selects a program's main() and drops the others. Static
# initializers run in all programs of the group.
# tests/build/standalone_test.py checks that each recipe also compiles alone.

# The default linker takes twice as long to read libtorch's symbols, for each program.
if(NOT SKBUILD AND NOT CMAKE_CROSSCOMPILING)
  include(CheckLinkerFlag)
  check_linker_flag(C -fuse-ld=gold RHEA_HAS_GOLD)
endif()

# rhea_program_group(GROUP [LEVEL n] [PRECOMPILED set] LINK targets...): begins a group, whose programs have the same settings.
function(rhea_program_group group)
  cmake_parse_arguments(arg "" "LEVEL;PRECOMPILED" "LINK" ${ARGN})
  set(unit ${CMAKE_BINARY_DIR}/units/${group}.cpp)
  file(GENERATE OUTPUT ${unit} CONTENT "$<TARGET_PROPERTY:${group},RHEA_INCLUDES>$<TARGET_PROPERTY:${group},RHEA_NAMESPACES>"
       CONDITION $<COMPILE_LANGUAGE:CXX>)
  add_library(${group} OBJECT ${unit})
  set_target_properties(${group} PROPERTIES RHEA_LEVEL "${arg_LEVEL}")
  target_link_libraries(${group} PUBLIC rhea_options ${arg_LINK})
  # Only the global main() may end without a return.
  target_compile_options(${group} PRIVATE -ffunction-sections -fdata-sections -Werror=return-type)
  target_link_options(${group} INTERFACE LINKER:--gc-sections $<$<BOOL:${RHEA_HAS_GOLD}>:-fuse-ld=gold>)
  if(arg_PRECOMPILED)
    rhea_use_precompiled(${group} ${arg_PRECOMPILED})
  endif()
endfunction()

# Adds SOURCE to the group's unit, with the function ID_main as its entry point.
function(rhea_add_to_group group id source)
  file(STRINGS ${source} includes REGEX "^#include ")
  list(JOIN includes "\n" includes)
  set_property(TARGET ${group} APPEND_STRING PROPERTY RHEA_INCLUDES "${includes}\n")
  file(READ ${source} text)
  string(REGEX REPLACE "(^|\n)#include " "\\1// #include " text "${text}") # some of libtorch's headers have no guard
  get_filename_component(source ${source} ABSOLUTE)
  file(RELATIVE_PATH path ${CMAKE_BINARY_DIR} ${source})
  rhea_write_unit(programs/${id} "#line 1 \"${path}\"\n${text}")
  set_property(TARGET ${group} APPEND_STRING PROPERTY RHEA_NAMESPACES
    "namespace ${id} {\n#include \"programs/${id}.cpp\"\n}
extern \"C\" int ${id}_main(int argc, char** argv) { return ${id}::main(argc, argv); }\n")
endfunction()

# rhea_group_sources(GROUP sources...): adds sources without a main(), whose functions the group's programs call.
function(rhea_group_sources group)
  if(NOT RHEA_UNITY)
    target_sources(${group} PRIVATE ${ARGN})
    return()
  endif()
  foreach(source ${ARGN})
    rhea_include_line(${source})
    set_property(TARGET ${group} APPEND_STRING PROPERTY RHEA_INCLUDES "${line}")
  endforeach()
endfunction()

# rhea_grouped_program(GROUP NAME SOURCE [ALONE]): the executable NAME. A source that cannot stand in a namespace is always compiled
# alone: one with macros, conditions, named namespaces, specializations, includes from its own folder or a main() without arguments.
function(rhea_grouped_program group name source)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  file(STRINGS ${source} needs_own_unit REGEX "^(#define|#if|namespace [^ ]+ {|template ?<>|#include \"[^/]+\"|int main\\(\\))")
  add_executable(${name})
  set_target_properties(${name} PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(${name} PRIVATE ${group})
  if(needs_own_unit OR "ALONE" IN_LIST ARGN OR NOT RHEA_UNITY)
    target_sources(${name} PRIVATE ${source})
    get_target_property(level ${group} RHEA_LEVEL)
    set_target_properties(${name} PROPERTIES RHEA_LEVEL "${level}")
  else()
    file(READ ${source} text)
    string(MD5 hash "${text}") # programs with the same text share their code
    get_target_property(id ${group} RHEA_PROGRAM_${hash})
    if(NOT id)
      string(MAKE_C_IDENTIFIER program_${name} id)
      rhea_add_to_group(${group} ${id} ${source})
      set_target_properties(${group} PROPERTIES RHEA_PROGRAM_${hash} ${id})
    endif()
    target_link_options(${name} PRIVATE LINKER:--defsym=main=${id}_main,--undefined=${id}_main)
  endif()
endfunction()

# rhea_program(NAME SOURCE [ALONE]): rhea-NAME, which `ninja programs` builds and cmake --install installs.
add_custom_target(programs)
rhea_program_group(rhea_programs LEVEL ${RHEA_COLD_LEVEL} PRECOMPILED torch LINK rhea)
function(rhea_program name source)
  rhea_grouped_program(rhea_programs rhea-${name} ${source} ${ARGN})
  add_dependencies(programs rhea-${name})
  set_property(GLOBAL APPEND PROPERTY RHEA_PROGRAMS rhea-${name})
endfunction()
