# Unity builds. Most of a source's compile time goes into library headers and their templates, so a unit includes many sources.
# CMake's own unity files hold absolute paths, which would keep clones from sharing the compiler cache.
set(RHEA_UNITY ${CMAKE_UNITY_BUILD})
set(CMAKE_UNITY_BUILD OFF)
set(RHEA_SPLIT "" CACHE STRING "Modules to compile file by file, for quicker edits: data;ops")

# Headers that change often. The sources that include one get a unit of their own, so that an edit spares the rest of the module.
set(unit_header_config rhea/config/dataset_config.h) # train_config.h includes it
set(unit_header_model rhea/models/model.h)
set(smallest_unit_bytes 40000) # fewer bytes of source compile faster than the headers of another unit

# Sets `includes` to all that FILE includes, directly or through our headers. The answer may go stale between two runs of CMake,
# so nothing but the speed of the build may depend on it.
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

# rhea_unit(NAME sources...): sets `unit` to one file that includes the sources, or without a unity build to the sources.
function(rhea_unit name)
  set(unit ${ARGN})
  if(RHEA_UNITY)
    set(text "")
    foreach(source ${ARGN})
      rhea_include_line(${source})
      string(APPEND text "${line}")
    endforeach()
    rhea_write_unit(${name} "${text}")
  endif()
  set(unit ${unit} PARENT_SCOPE)
endfunction()

# Sets `group` to the first of config and model whose header SOURCE includes, or else to rest.
function(rhea_group_of source)
  rhea_find_includes(${source})
  foreach(name config model)
    if(unit_header_${name} IN_LIST includes)
      set(group ${name} PARENT_SCOPE)
      return()
    endif()
  endforeach()
  set(group rest PARENT_SCOPE)
endfunction()

# rhea_module_units(NAME sources...): sets `units` to one unit for each group of the sources. A small group joins the one before.
function(rhea_module_units name)
  if(name IN_LIST RHEA_SPLIT)
    set(units ${ARGN} PARENT_SCOPE)
    return()
  endif()
  foreach(source ${ARGN})
    rhea_group_of(${source})
    list(APPEND sources_of_${group} ${source})
    file(SIZE ${source} bytes)
    math(EXPR bytes_of_${group} "${bytes_of_${group}} + ${bytes}")
  endforeach()

  set(groups "")
  foreach(group config model rest)
    if(groups AND bytes_of_${group} LESS smallest_unit_bytes)
      list(GET groups -1 previous)
      list(APPEND sources_of_${previous} ${sources_of_${group}})
    elseif(sources_of_${group})
      list(APPEND groups ${group})
    endif()
  endforeach()

  set(units "")
  foreach(group ${groups})
    rhea_unit(${name}.${group} ${sources_of_${group}})
    list(APPEND units ${unit})
  endforeach()
  set(units ${units} PARENT_SCOPE)
endfunction()
