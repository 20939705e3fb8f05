# Chooses the sources that are compiled outside their unit, so that a second edit recompiles only that file.
#
# A change to a source inside a unit reruns CMake. The choice changes only then, when the unit must be compiled anyway:
#   - Sources with uncommitted edits leave the unit. Above the limit, those that left first go back.
#   - After a pull, or more edits at once than the limit, none leaves, and the committed ones go back.
# Each source is always compiled exactly once, so a poor choice costs only time.
include(${CMAKE_CURRENT_LIST_DIR}/git.cmake)
set(RHEA_MAX_EDITED 8 CACHE STRING "The most edited sources of a unit that are compiled outside it. 0 keeps the units whole")

function(rhea_find_uncommitted result)
  set(tree ${CMAKE_SOURCE_DIR})
  git(changed diff --name-only HEAD -- *.cpp)
  git(added ls-files --others --exclude-standard -- *.cpp)
  string(REGEX MATCHALL "[^\n]+" paths "${changed}\n${added}")
  list(TRANSFORM paths PREPEND ${tree}/)
  set(${result} "${paths}" PARENT_SCOPE)
endfunction()

set(follows_edits OFF)
if(EXISTS ${CMAKE_SOURCE_DIR}/.git AND RHEA_MAX_EDITED GREATER 0 AND NOT SKBUILD)
  set(follows_edits ON)
  rhea_find_uncommitted(uncommitted_sources)
endif()

# rhea_intersect(LIST items...): keeps only these items in the list.
function(rhea_intersect list_name)
  set(others "${${list_name}}")
  list(REMOVE_ITEM others ${ARGN})
  list(REMOVE_ITEM ${list_name} ${others})
  set(${list_name} "${${list_name}}" PARENT_SCOPE)
endfunction()

# rhea_changed_sources(UNIT sources...): sets `changed` to the sources whose text is new since the last run of CMake.
function(rhea_changed_sources name)
  set(changed "")
  set(hashes "")
  foreach(source ${ARGN})
    file(MD5 ${source} hash)
    list(APPEND hashes ${hash})
    if(NOT hash IN_LIST RHEA_HASHES_OF_${name})
      list(APPEND changed ${source})
    endif()
  endforeach()
  set(RHEA_HASHES_OF_${name} "${hashes}" CACHE INTERNAL "")
  set(changed "${changed}" PARENT_SCOPE)
endfunction()

# Updates `outside` for a unit in which these sources have changed.
function(rhea_move_sources)
  set(edited ${ARGN})
  rhea_intersect(edited ${uncommitted_sources})
  list(LENGTH edited count)
  if(count EQUAL 0 OR count GREATER RHEA_MAX_EDITED)
    rhea_intersect(outside ${uncommitted_sources})
  else()
    list(PREPEND outside ${edited})
    list(SUBLIST outside 0 ${RHEA_MAX_EDITED} outside)
  endif()
  set(outside "${outside}" PARENT_SCOPE)
endfunction()

# rhea_edited_sources(UNIT sources...): sets `outside` to the sources to compile alone. All paths are absolute.
function(rhea_edited_sources name)
  set(outside "")
  if(follows_edits)
    set(outside "${RHEA_OUTSIDE_OF_${name}}")
    rhea_intersect(outside ${ARGN})
    rhea_changed_sources(${name} ${ARGN})
    list(REMOVE_ITEM changed ${outside})
    if(changed)
      rhea_move_sources(${changed})
    endif()
    set(inside ${ARGN})
    list(REMOVE_ITEM inside ${outside})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${inside})
  endif()
  set(RHEA_OUTSIDE_OF_${name} "${outside}" CACHE INTERNAL "")
  set(outside "${outside}" PARENT_SCOPE)
endfunction()
