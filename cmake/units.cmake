# Unity builds. Most of a source's compile time goes into library headers and their templates, so a unit includes many sources.
# CMake's own unity files hold absolute paths, which would keep clones from sharing the compiler cache.
set(RHEA_UNITY ${CMAKE_UNITY_BUILD})
set(CMAKE_UNITY_BUILD OFF)
set(RHEA_SPLIT "" CACHE STRING "Modules to compile file by file, for edits all over them: data;ops")
include(${CMAKE_CURRENT_LIST_DIR}/edited_sources.cmake)

# Each unit costs about six seconds for its headers and their templates, so a module is one unit up to the size below.
# In a larger module, the sources that include the config get their own, so that a new key spares the others.
set(unit_header_config rhea/config/dataset_config.h) # train_config.h includes it
set(largest_unit_bytes 350000)
set(smallest_unit_bytes 40000) # fewer bytes of source compile faster than the headers of another unit

# Sets `includes` to all that FILE includes, directly or through our headers. The answer chooses a source's unit, optimization
# level and precompiled headers (module.cmake). It may go stale between two runs of CMake, so no dependency may rest on it.
function(rhea_find_includes file)
  get_property(is_known GLOBAL PROPERTY includes_of_${file} SET)
  if(NOT is_known AND EXISTS ${file})
    set_property(GLOBAL PROPERTY includes_of_${file} "") # ends a cycle
    file(STRINGS ${file} found REGEX "^#include .(rhea|cli|ATen|torch)/")
    list(TRANSFORM found REPLACE "^#include .([^\">]+).*" "\\1")
    foreach(header ${found})
      rhea_find_includes(${CMAKE_SOURCE_DIR}/${header})
      list(APPEND found ${includes})
    endforeach()
    list(REMOVE_DUPLICATES found)
    set_property(GLOBAL PROPERTY includes_of_${file} "${found}")
  endif()
  get_property(found GLOBAL PROPERTY includes_of_${file})
  set(includes "${found}" PARENT_SCOPE)
endfunction()

# Sets `includes` to those of FILE's whole unit, so that no flags change when a source leaves it.
function(rhea_find_unit_includes file)
  get_property(sources GLOBAL PROPERTY whole_unit_of_${file})
  if(NOT sources)
    set(sources ${file})
  endif()
  set(found "")
  foreach(source ${sources})
    rhea_find_includes(${source})
    list(APPEND found ${includes})
  endforeach()
  set(includes "${found}" PARENT_SCOPE)
endfunction()

# Sets `line` to the #include of SOURCE in a unit.
function(rhea_include_line source)
  get_filename_component(source ${source} ABSOLUTE)
  file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${source})
  set(line "#include \"${path}\"\n" PARENT_SCOPE)
endfunction()

# Writes units/NAME.cpp unless it has this text already, and sets `unit` to its path.
function(rhea_write_unit name text)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/units/${name}.cpp CONTENT "@text@" @ONLY)
  set(unit ${CMAKE_BINARY_DIR}/units/${name}.cpp PARENT_SCOPE)
endfunction()

# rhea_unit(NAME sources...): sets `unit` to the files to compile: one that includes the sources, and the edited sources that it
# leaves out. Without a unity build, these are the sources.
function(rhea_unit name)
  set(sources ${ARGN})
  if(NOT RHEA_UNITY)
    set(unit ${sources} PARENT_SCOPE)
    return()
  endif()
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  cmake_path(GET name STEM module)
  if(module IN_LIST RHEA_SPLIT)
    set(outside ${sources})
  else()
    rhea_edited_sources(${name} ${sources})
  endif()

  set(text "")
  foreach(source ${sources})
    if(NOT source IN_LIST outside)
      rhea_include_line(${source})
      string(APPEND text "${line}")
    endif()
  endforeach()
  rhea_write_unit(${name} "${text}")
  foreach(file ${unit} ${outside})
    set_property(GLOBAL PROPERTY whole_unit_of_${file} ${sources})
  endforeach()
  set(unit ${unit} ${outside} PARENT_SCOPE)
endfunction()

# Sets `bytes` to the total size of the files.
function(rhea_total_size)
  set(total 0)
  foreach(source ${ARGN})
    file(SIZE ${source} size)
    math(EXPR total "${total} + ${size}")
  endforeach()
  set(bytes ${total} PARENT_SCOPE)
endfunction()

# rhea_module_units(NAME sources...): sets `units` to the files of the module's one or two units.
function(rhea_module_units name)
  set(with_config "")
  set(rest "")
  foreach(source ${ARGN})
    rhea_find_includes(${source})
    if(unit_header_config IN_LIST includes)
      list(APPEND with_config ${source})
    else()
      list(APPEND rest ${source})
    endif()
  endforeach()

  rhea_total_size(${rest})
  set(rest_bytes ${bytes})
  rhea_total_size(${ARGN})
  if(NOT with_config OR rest_bytes LESS smallest_unit_bytes OR bytes LESS largest_unit_bytes)
    rhea_unit(${name} ${with_config} ${rest})
    set(units ${unit} PARENT_SCOPE)
    return()
  endif()
  rhea_unit(${name}.config ${with_config})
  set(config_unit ${unit})
  rhea_unit(${name}.rest ${rest})
  set(units ${config_unit} ${unit} PARENT_SCOPE)
endfunction()
